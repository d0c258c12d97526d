package kube

import (
	"context"
	"fmt"
	"hash/fnv"
	"log/slog"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"netchecker/internal/excerpt"
	"netchecker/mesh/coverage"
)

const (
	// eventQueue bounds the Events that wait: what does not fit is in the findings all the same.
	eventQueue = 64
	// eventEvery and eventBurst bound what a cluster in trouble gets from us on top of it.
	eventEvery, eventBurst = time.Second, 25
	// eventAgain is how long the same Event of the same node is not repeated, also by another server.
	eventAgain = 10 * time.Minute
	// eventShare is how many findings may open on a node in that time, and as many again together with others: one
	// agent that makes up trouble with everybody leaves room for what is true.
	eventShare = 4
	// eventRetry is the pause before the API server is asked again, eventKeep how long it is worth it.
	eventRetry, eventKeep = 5 * time.Second, 10 * time.Minute
	// maxEventText is what Kubernetes takes.
	maxEventText = 1024
)

// Event is an Event of a node. Kubernetes keeps one for each Node, Reason and Topic, whichever server writes it.
type Event struct {
	Node, Reason, Topic, Text string
	Warning                   bool
	// At is when it happened; Record sets it.
	At time.Time
}

// Recorder writes Events to Kubernetes.
type Recorder struct {
	client kubernetes.Interface
	name   string
	log    *slog.Logger
	queue  chan Event
	limit  *rate.Limiter
	denied *denials
	// forbidden logs missing rights.
	forbidden sync.Once

	mu   sync.Mutex // guards what follows
	slot int64
	used map[share]int // in the slot
}

// share is what is said of a node alone, or of it and others.
type share struct {
	node    string
	isAlone bool
}

// Recorder returns one that speaks for the pod by that name. Record needs Run.
func (a *Access) Recorder(name string, log *slog.Logger) *Recorder {
	return &Recorder{
		client: a.client,
		denied: &a.denied,
		name:   name,
		log:    log,
		queue:  make(chan Event, eventQueue),
		limit:  rate.NewLimiter(rate.Every(eventEvery), eventBurst),
	}
}

// Admit reports whether a finding about these nodes fits into the share of each, and counts it if so.
func (r *Recorder) Admit(nodes []string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if slot := slotOf(time.Now()); slot != r.slot {
		r.used, r.slot = map[share]int{}, slot
	}
	isAlone := len(nodes) == 1
	if slices.ContainsFunc(nodes, func(node string) bool { return r.used[share{node, isAlone}] >= eventShare }) {
		return false
	}
	for _, node := range nodes {
		r.used[share{node, isAlone}]++
	}
	return true
}

// Write makes one attempt. It returns an error only if another may succeed, and logs the others.
func (r *Recorder) Write(ctx context.Context, e Event) error {
	if err := r.limit.Wait(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTime)
	defer cancel()
	_, err := r.client.CoreV1().Events(metav1.NamespaceDefault).Create(ctx, r.object(&e), metav1.CreateOptions{})
	if apierrors.IsAlreadyExists(err) {
		err = nil
	}
	r.denied.record(coverage.Denial{Verb: "create", Resource: "events", Namespace: metav1.NamespaceDefault,
		Effect: "findings are not written as Events"}, err)
	switch {
	case mayPass(err), apierrors.IsInternalError(err), apierrors.IsTimeout(err):
		return err
	case apierrors.IsForbidden(err):
		r.forbidden.Do(func() {
			r.log.Warn("events may not be written: findings are in the log and the API only", "error", err)
		})
	case err != nil:
		r.log.Debug("cannot write event", "node", e.Node, "error", err)
	}
	return nil
}

// Record queues an Event that is written once in eventAgain at most. It never blocks.
func (r *Recorder) Record(e Event) {
	e.At = time.Now()
	e.Topic = fmt.Sprintf("%s\x00%d", e.Topic, slotOf(e.At))
	select {
	case r.queue <- e:
	default:
		r.log.Warn("cannot write event: the API server does not accept them", "node", e.Node, "reason", e.Reason)
	}
}

// Run writes what Record has queued, until ctx ends.
func (r *Recorder) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case e := <-r.queue:
			for r.Write(ctx, e) != nil && time.Since(e.At) <= eventKeep {
				select {
				case <-ctx.Done():
					return nil
				case <-time.After(eventRetry):
				}
			}
		}
	}
}

// mayPass reports whether a request failed for lack of an answer, or with one that asks to come again later.
func mayPass(err error) bool {
	isAnswer := err == nil || apierrors.ReasonForError(err) != metav1.StatusReasonUnknown
	return !isAnswer || apierrors.IsTooManyRequests(err) || apierrors.IsServiceUnavailable(err) ||
		apierrors.IsServerTimeout(err)
}

// slotOf numbers the periods of eventAgain.
func slotOf(at time.Time) int64 { return at.UnixNano() / int64(eventAgain) }

// name is the same for all that is not to be said twice: Kubernetes itself refuses the second, of another server too.
func (e *Event) name() string {
	h := fnv.New64a()
	fmt.Fprintf(h, "%s\x00%s", e.Reason, e.Topic)
	return fmt.Sprintf("%s.netchecker-%x", e.Node, h.Sum64())
}

// object is the Event as Kubernetes has it, in the namespace that nodes' Events are in.
func (r *Recorder) object(e *Event) *corev1.Event {
	kind := corev1.EventTypeNormal
	if e.Warning {
		kind = corev1.EventTypeWarning
	}
	at := metav1.NewTime(e.At)
	return &corev1.Event{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: metav1.NamespaceDefault,
			Name:      e.name(),
		},
		// kubectl describe looks for the node's name as UID, which is how the kubelet writes its own.
		InvolvedObject: corev1.ObjectReference{APIVersion: "v1", Kind: "Node", Name: e.Node, UID: types.UID(e.Node)},
		Reason:         e.Reason,
		Message:        excerpt.Of(e.Text, maxEventText),
		Type:           kind,
		Count:          1,
		FirstTimestamp: at,
		LastTimestamp:  at,

		Source:              corev1.EventSource{Component: "netchecker-server", Host: r.name},
		ReportingController: "netchecker/server",
		ReportingInstance:   r.name,
	}
}

package kube

import (
	"context"
	"fmt"
	"hash/fnv"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/time/rate"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"netchecker/mesh/coverage"
)

const (
	// eventQueue bounds the Events that wait: what does not fit is in the findings all the same.
	eventQueue = 64
	// eventEvery and eventBurst bound what a cluster in trouble gets from us on top of it.
	eventEvery, eventBurst = 10 * time.Second, 25
	// eventAgain is how long the same Event of the same node is not repeated, also by another server.
	eventAgain = 10 * time.Minute
	// eventShare is how much may be said of a node in that time, and as much again of it together with others: one
	// agent that makes up trouble with everybody leaves room for what is true.
	eventShare = 4
	// eventRetry is the pause before the API server is asked again, eventKeep how long it is worth it.
	eventRetry, eventKeep = 5 * time.Second, 10 * time.Minute
	// maxEventText is what Kubernetes takes.
	maxEventText = 1024
)

// Event is something to be said of a node. Topic is what it is about: the same Reason and Topic of
// one node are said once in ten minutes.
type Event struct {
	Node, Reason, Topic, Text string
	Warning                   bool
	// With are other nodes that it is about as well.
	With []string
	at   time.Time
}

// Recorder writes Events to Kubernetes.
type Recorder struct {
	client kubernetes.Interface
	name   string
	log    *slog.Logger
	queue  chan Event
	limit  *rate.Limiter
	denied *denials

	mu   sync.Mutex // guards what follows
	slot int64
	said map[string]bool // the names of the Events taken in the slot
	used map[share]int   // in the slot
}

// share is what is said of a node alone, or of it and others.
type share struct {
	node    string
	isAlone bool
}

// Recorder returns one that speaks for the pod by that name. Run must run for anything to be written.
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

// Record takes an Event. It never blocks; what is too much is dropped with a line in the log. One agent that lies could
// use up all Events: so what Kubernetes would refuse, since it was said lately, takes the place of no other, and a node
// has a share.
func (r *Recorder) Record(e Event) {
	e.at = time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	if slot := e.slot(); slot != r.slot {
		r.said, r.used, r.slot = map[string]bool{}, map[share]int{}, slot
	}
	name := e.name()
	if r.said[name] || !r.hasShare(&e) {
		return
	}
	if !r.limit.Allow() {
		r.log.Warn("cannot write event: too many", "node", e.Node, "reason", e.Reason)
		return
	}
	select {
	case r.queue <- e:
		r.said[name] = true
		for _, of := range e.shares() {
			r.used[of]++
		}
	default:
		r.log.Warn("cannot write event: the API server does not accept them", "node", e.Node, "reason", e.Reason)
	}
}

// hasShare reports whether none of the nodes that an Event is about has used up its share. The caller holds mu.
func (r *Recorder) hasShare(e *Event) bool {
	isUsedUp := func(of share) bool { return r.used[of] >= eventShare }
	return !slices.ContainsFunc(e.shares(), isUsedUp)
}

// shares are those that an Event uses.
func (e *Event) shares() []share {
	list := []share{{e.Node, len(e.With) == 0}}
	for _, node := range e.With {
		list = append(list, share{node, false})
	}
	return list
}

// Run writes what Record takes, until ctx ends.
func (r *Recorder) Run(ctx context.Context) error {
	forbidden := false
	for {
		select {
		case <-ctx.Done():
			return nil
		case e := <-r.queue:
			err := r.write(ctx, &e)
			r.denied.record(coverage.Denial{Verb: "create", Resource: "events",
				Effect: "findings are not written as Events"}, err)
			if apierrors.IsForbidden(err) && !forbidden {
				r.log.Warn("events may not be written: findings are in the log and the API only", "error", err)
			} else if err != nil && ctx.Err() == nil {
				r.log.Debug("cannot write event", "node", e.Node, "error", err)
			}
			forbidden = forbidden || apierrors.IsForbidden(err)
		}
	}
}

// write tries again while the API server cannot be reached: a broken network is just when there
// is something to say.
func (r *Recorder) write(ctx context.Context, e *Event) error {
	for {
		try, cancel := context.WithTimeout(ctx, requestTime)
		_, err := r.client.CoreV1().Events(metav1.NamespaceDefault).Create(try, r.object(e), metav1.CreateOptions{})
		cancel()
		if apierrors.IsAlreadyExists(err) {
			return nil
		}
		if !mayPass(err) || time.Since(e.at) > eventKeep {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(eventRetry):
		}
	}
}

// mayPass reports whether a request failed for lack of an answer, or with one that asks to come again later.
func mayPass(err error) bool {
	isAnswer := err == nil || apierrors.ReasonForError(err) != metav1.StatusReasonUnknown
	return !isAnswer || apierrors.IsTooManyRequests(err) || apierrors.IsServiceUnavailable(err) ||
		apierrors.IsServerTimeout(err)
}

// slot is the time in which the same Event is not said twice.
func (e *Event) slot() int64 { return e.at.UnixNano() / int64(eventAgain) }

// name is the same for all that is not to be said twice: Kubernetes itself refuses the second, of another server too.
func (e *Event) name() string {
	h := fnv.New64a()
	fmt.Fprintf(h, "%s\x00%s\x00%d", e.Reason, e.Topic, e.slot())
	return fmt.Sprintf("%s.netchecker-%x", e.Node, h.Sum64())
}

// object is the Event as Kubernetes has it, in the namespace that nodes' Events are in.
func (r *Recorder) object(e *Event) *corev1.Event {
	kind := corev1.EventTypeNormal
	if e.Warning {
		kind = corev1.EventTypeWarning
	}
	at := metav1.NewTime(e.at)
	return &corev1.Event{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: metav1.NamespaceDefault,
			Name:      e.name(),
		},
		// kubectl describe looks for the node's name as UID, which is how the kubelet writes its own.
		InvolvedObject: corev1.ObjectReference{APIVersion: "v1", Kind: "Node", Name: e.Node, UID: types.UID(e.Node)},
		Reason:         e.Reason,
		Message:        bounded(e.Text, maxEventText),
		Type:           kind,
		Count:          1,
		FirstTimestamp: at,
		LastTimestamp:  at,

		Source:              corev1.EventSource{Component: "netchecker-server", Host: r.name},
		ReportingController: "netchecker/server",
		ReportingInstance:   r.name,
	}
}

// bounded cuts a text that is longer than so many bytes.
func bounded(text string, most int) string {
	if len(text) <= most {
		return text
	}
	return strings.ToValidUTF8(text[:most-3], "") + "..."
}

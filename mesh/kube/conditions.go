package kube

import (
	"cmp"
	"context"
	"encoding/json"
	"hash/fnv"
	"log/slog"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	applycorev1 "k8s.io/client-go/applyconfigurations/core/v1"
	"k8s.io/client-go/kubernetes"

	"netchecker/internal/excerpt"
	"netchecker/mesh"
	"netchecker/mesh/coverage"
)

// NetworkReady is the type of the condition that says whether the network of a node works.
const NetworkReady corev1.NodeConditionType = "NetcheckerNetworkReady"

const (
	// conditionWrites bounds the conditions that one call of Write writes. It is called once a second, and other
	// requests of the same client must not wait for all nodes of a large cluster.
	conditionWrites = 10
	// heartbeatEvery is how old the heartbeat of a condition becomes before it is renewed. The node's name adds up to
	// half of that, so that not all are due at once. Each renewal goes to everybody who watches nodes.
	heartbeatEvery = 10 * time.Minute
	// writeAgain is how long to wait before the same condition is written again: the watch may not have shown it yet,
	// and what was refused will be refused again.
	writeAgain = 30 * time.Second
)

// Conditions writes the condition NetcheckerNetworkReady of nodes. It is not safe for concurrent use.
type Conditions struct {
	client kubernetes.Interface
	log    *slog.Logger
	denied *denials
	// written is what was last written of each node, or tried to.
	written map[string]writtenCondition
	// isForbidden says that writing is forbidden and that the log says so.
	isForbidden bool
}

type writtenCondition struct {
	mesh.NodeCondition
	at time.Time
}

// Conditions returns a writer of conditions.
func (a *Access) Conditions(log *slog.Logger) *Conditions {
	return &Conditions{client: a.client, log: log, denied: &a.denied, written: map[string]writtenCondition{}}
}

// dueCondition is a condition that is to be written; the lowest urgency comes first.
type dueCondition struct {
	node      string
	want      mesh.NodeCondition
	urgency   int
	heartbeat time.Time
}

// Write brings the conditions of nodes closer to what they should say: a few at a time, broken nodes first. nodes are
// all nodes of the cluster, from Cluster.Nodes. What fails is left to a later call.
func (c *Conditions) Write(ctx context.Context, nodes map[string]Node, want map[string]mesh.NodeCondition) {
	maps.DeleteFunc(c.written, func(name string, _ writtenCondition) bool { _, exists := nodes[name]; return !exists })
	due := c.due(nodes, want)
	for _, d := range due[:min(len(due), conditionWrites)] {
		c.written[d.node] = writtenCondition{d.want, time.Now()}
		err := c.write(ctx, d.node, nodes[d.node].Network.Status, d.want)
		c.denied.record(coverage.Denial{Verb: "patch", Resource: "nodes/status",
			Effect: "node conditions are not written"}, err)
		switch {
		case err == nil:
			c.isForbidden = false
		case apierrors.IsNotFound(err): // it was deleted a moment ago
		case apierrors.IsConflict(err):
			delete(c.written, d.node)
		default:
			c.fails(d.node, err)
			return
		}
	}
}

// due lists what is to be written, the most urgent first.
func (c *Conditions) due(nodes map[string]Node, want map[string]mesh.NodeCondition) (list []dueCondition) {
	now := time.Now()
	for name, condition := range want {
		condition.Message = excerpt.Of(condition.Message, maxEventText)
		is, last := nodes[name], c.written[name]
		if last.NodeCondition == condition && now.Sub(last.at) < writeAgain {
			continue
		}
		d := dueCondition{node: name, want: condition, heartbeat: is.Heartbeat}
		switch {
		case is.Network == condition:
			if d.urgency = 2; now.Sub(is.Heartbeat) < heartbeatOf(name) {
				continue
			}
		case condition.Status == mesh.ConditionTrue:
			d.urgency = 1
		}
		list = append(list, d)
	}
	slices.SortFunc(list, func(a, b dueCondition) int {
		return cmp.Or(a.urgency-b.urgency, a.heartbeat.Compare(b.heartbeat), cmp.Compare(a.node, b.node))
	})
	return list
}

// heartbeatOf is how old the heartbeat of a node's condition may become.
func heartbeatOf(node string) time.Duration {
	h := fnv.New32a()
	h.Write([]byte(node))
	return heartbeatEvery + heartbeatEvery/2*time.Duration(h.Sum32()%1000)/1000
}

// write patches one condition and leaves all others alone. Its transition is when its status last changed.
func (c *Conditions) write(
	ctx context.Context, node string, was mesh.ConditionStatus, want mesh.NodeCondition,
) error {
	now := metav1.Now()
	condition := applycorev1.NodeCondition().WithType(NetworkReady).WithStatus(corev1.ConditionStatus(want.Status)).
		WithReason(want.Reason).WithMessage(want.Message).WithLastHeartbeatTime(now)
	if was != want.Status {
		condition.WithLastTransitionTime(now)
	}
	patch, err := json.Marshal(map[string]any{"status": applycorev1.NodeStatus().WithConditions(condition)})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTime)
	defer cancel()
	_, err = c.client.CoreV1().Nodes().PatchStatus(ctx, node, patch)
	return err
}

// fails notes that a condition was not written. What the API server did not answer may be tried again at once.
func (c *Conditions) fails(node string, err error) {
	if mayPass(err) {
		delete(c.written, node)
	}
	if !apierrors.IsForbidden(err) || c.isForbidden {
		c.log.Debug("cannot write condition", "node", node, "error", err)
		return
	}
	c.isForbidden = true
	c.log.Warn("conditions of nodes may not be written: allow the server to patch nodes/status, "+
		"or start it without -node-conditions", "error", err)
}

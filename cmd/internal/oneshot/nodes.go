package oneshot

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"

	"netchecker/mesh"
)

const (
	// joinGrace is how long a node that appears during the run need not work.
	joinGrace = 2 * time.Minute
	// maxSeeds is how many nodes are named as seeds of the gossip.
	maxSeeds = 3
)

// Why a node is left out, to follow its name.
const (
	notSelected = "not matched by --node-selector"
	notLinux    = "not Linux"
	isVirtual   = "virtual, without DaemonSets"
	isJoining   = "joined during the test"
	isLeaving   = "being removed"
	isServiced  = "cordoned and not ready"
)

// nodeTracker classifies the nodes at each observation.
type nodeTracker struct {
	selector Selector
	affinity nodeaffinity.RequiredNodeAffinity
	// joined is when each node was first seen; zero for those of the first list. It is nil before that list.
	joined map[string]time.Time
}

// nodeSet is the nodes at one moment.
type nodeSet struct {
	// ready are the nodes that must pass the test, and notReady those that should but cannot, with the reason.
	ready    []string
	notReady map[string]string
	// leftOut lists the other nodes by reason.
	leftOut map[string][]string
	// inTransit holds the nodes that are joining, leaving, gone or down for maintenance. Their faults do not count.
	inTransit map[string]bool
	cordoned  []string
	seeds     []string
}

func newNodeTracker(agents *appsv1.DaemonSet, selector Selector) nodeTracker {
	pod := &corev1.Pod{Spec: agents.Spec.Template.Spec}
	return nodeTracker{selector: selector, affinity: nodeaffinity.GetRequiredNodeAffinity(pod)}
}

func (r *run) listNodes(ctx context.Context) (*nodeSet, error) {
	list, err := r.client.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("list nodes: %w", err)
	}
	return r.nodes.classify(list.Items, time.Now()), nil
}

func (t *nodeTracker) classify(nodes []corev1.Node, now time.Time) *nodeSet {
	set := &nodeSet{notReady: map[string]string{}, leftOut: map[string][]string{}, inTransit: map[string]bool{}}
	firstSeen := now
	if t.joined == nil {
		t.joined, firstSeen = map[string]time.Time{}, time.Time{}
	}
	for name := range t.joined {
		set.inTransit[name] = true // unless it is still listed
	}
	slices.SortFunc(nodes, func(a, b corev1.Node) int { return mesh.CompareNames(a.Name, b.Name) })
	for i := range nodes {
		n := &nodes[i]
		delete(set.inTransit, n.Name)
		if _, known := t.joined[n.Name]; !known {
			t.joined[n.Name] = firstSeen
		}
		if n.Spec.Unschedulable {
			set.cordoned = append(set.cordoned, n.Name)
		}
		if reason := t.exclusion(n); reason != "" {
			set.leftOut[reason] = append(set.leftOut[reason], n.Name)
		} else if reason := t.transit(n, now); reason != "" {
			set.leftOut[reason], set.inTransit[n.Name] = append(set.leftOut[reason], n.Name), true
		} else if reason := whyNotReady(n); reason != "" {
			set.notReady[n.Name] = reason
		} else {
			set.addReady(n)
		}
	}
	return set
}

// exclusion returns why a node gets no agents.
func (t *nodeTracker) exclusion(n *corev1.Node) string {
	switch fits, _ := t.affinity.Match(n); {
	case fits:
		return ""
	case !t.selector.matches(n.Labels):
		return notSelected
	case n.Labels[corev1.LabelOSStable] != "linux":
		return notLinux
	}
	return isVirtual
}

// transit returns why a node with agents need not work now.
func (t *nodeTracker) transit(n *corev1.Node, now time.Time) string {
	isDoomed := func(t corev1.Taint) bool {
		return t.Key == "ToBeDeletedByClusterAutoscaler" || t.Key == "karpenter.sh/disrupted"
	}
	switch {
	case n.DeletionTimestamp != nil || slices.ContainsFunc(n.Spec.Taints, isDoomed):
		return isLeaving
	case now.Sub(t.joined[n.Name]) < joinGrace:
		return isJoining
	case n.Spec.Unschedulable && whyNotReady(n) != "":
		return isServiced
	}
	return ""
}

func whyNotReady(n *corev1.Node) string {
	for _, c := range n.Status.Conditions {
		if c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue {
			return ""
		} else if c.Type == corev1.NodeReady && c.Message != "" {
			return strings.TrimSuffix(c.Message, ".")
		}
	}
	return "no reason given"
}

func (s *nodeSet) addReady(n *corev1.Node) {
	s.ready = append(s.ready, n.Name)
	at := slices.IndexFunc(n.Status.Addresses, func(a corev1.NodeAddress) bool {
		return a.Type == corev1.NodeInternalIP
	})
	if at >= 0 && len(s.seeds) < maxSeeds {
		s.seeds = append(s.seeds, n.Status.Addresses[at].Address)
	}
}

// exceptions describes the nodes that are not tested.
func (s *nodeSet) exceptions() (parts []string) {
	if names := slices.SortedFunc(maps.Keys(s.notReady), mesh.CompareNames); len(names) > 0 {
		parts = append(parts, fmt.Sprintf("%s (NotReady: %s)", enumerate(names), s.notReady[names[0]]))
	}
	for _, reason := range slices.Sorted(maps.Keys(s.leftOut)) {
		parts = append(parts, fmt.Sprintf("%s (%s)", enumerate(s.leftOut[reason]), reason))
	}
	return parts
}

func (s *nodeSet) whyNone() string {
	if parts := s.exceptions(); len(parts) > 0 {
		return strings.Join(parts, "; ")
	}
	return "the cluster has none"
}

// check does not pass with a node that is NotReady: the network may be the reason.
func (s *nodeSet) check() Check {
	text := count(len(s.ready), "node") + " tested."
	if len(s.ready) == 1 {
		text += " There is no path between nodes to test."
	}
	parts := s.exceptions()
	if len(parts) > 0 {
		text += " Left out: " + strings.Join(parts, "; ") + "."
	}
	if len(s.notReady) > 0 {
		text += " To accept that, cordon a node that is NotReady or exclude it with --node-selector."
		return unknown(checkNodes, causeNodeNotReady, text).after(steadyTime)
	}
	return passed(checkNodes, text)
}

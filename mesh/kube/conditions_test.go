package kube

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"netchecker/mesh"
)

// board is a cluster whose conditions are written once a second.
type board struct {
	*Conditions
	t      *testing.T
	client *fake.Clientset
	said   *bytes.Buffer
	want   map[string]mesh.NodeCondition
	writes int
	// listed are the nodes after so many writes.
	listed map[string]Node
	after  int
}

func newBoard(t *testing.T, nodes int) *board {
	b := &board{t: t, client: fake.NewClientset(), said: &bytes.Buffer{}, want: map[string]mesh.NodeCondition{}}
	for i := range nodes {
		node := testNode(fmt.Sprintf("node%d", i+1), "z1", corev1.ConditionTrue)
		if err := b.client.Tracker().Add(node); err != nil {
			t.Fatal(err)
		}
	}
	b.client.PrependReactor("patch", "nodes", func(clienttesting.Action) (bool, runtime.Object, error) {
		b.writes++
		return false, nil, nil
	})
	b.Conditions = (&Access{client: b.client}).Conditions(slog.New(slog.NewTextHandler(b.said, nil)))
	return b
}

// nodes are what the Cluster makes of the nodes there are.
func (b *board) nodes() map[string]Node {
	if b.listed != nil && b.after == b.writes {
		return b.listed
	}
	list, err := b.client.CoreV1().Nodes().List(b.t.Context(), metav1.ListOptions{})
	if err != nil {
		b.t.Fatal(err)
	}
	b.listed, b.after = map[string]Node{}, b.writes
	for i := range list.Items {
		name, node := ExtraTaints{}.readNode(trimNode(&list.Items[i]))
		b.listed[name] = node
	}
	return b.listed
}

// run lets time pass and returns how many conditions were written.
func (b *board) run(d time.Duration) int {
	before := b.writes
	for range d / time.Second {
		b.Write(b.t.Context(), b.nodes(), b.want)
		time.Sleep(time.Second)
	}
	return b.writes - before
}

// condition is that of a node, as Kubernetes has it beside Ready.
func (b *board) condition(node string) corev1.NodeCondition {
	b.t.Helper()
	n, err := b.client.CoreV1().Nodes().Get(b.t.Context(), node, metav1.GetOptions{})
	if err != nil {
		b.t.Fatal(err)
	}
	all := n.Status.Conditions
	i := slices.IndexFunc(all, func(c corev1.NodeCondition) bool { return c.Type == NetworkReady })
	if i >= 0 && len(all) == 2 {
		return all[i]
	}
	b.t.Fatalf("conditions %+v, want Ready and ours", all)
	return corev1.NodeCondition{}
}

var (
	works  = mesh.NodeCondition{Status: mesh.ConditionTrue, Reason: "PathsOK", Message: "Fine."}
	broken = mesh.NodeCondition{Status: mesh.ConditionFalse, Reason: "OverlayBroken", Message: "The tunnel is down."}
)

func TestAConditionChangesWithItsNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBoard(t, 1)
		began := time.Now()
		b.want["node1"] = works
		if n := b.run(5 * time.Minute); n != 1 {
			t.Errorf("written %d times in five minutes", n)
		}
		c := b.condition("node1")
		if c.Status != "True" || c.Reason != "PathsOK" || c.Message != "Fine." ||
			!c.LastTransitionTime.Time.Equal(began) {
			t.Errorf("%+v, began %v", c, began)
		}
		b.run(30 * time.Minute)
		if c := b.condition("node1"); !c.LastTransitionTime.Time.Equal(began) ||
			time.Since(c.LastHeartbeatTime.Time) > heartbeatEvery*3/2+time.Second {
			t.Errorf("after a while: %+v, now %v", c, time.Now())
		}
		changed := time.Now()
		b.want["node1"] = broken
		b.run(time.Second)
		if c := b.condition("node1"); c.Status != "False" || c.Reason != "OverlayBroken" ||
			!c.LastTransitionTime.Time.Equal(changed) {
			t.Errorf("once it is broken: %+v, now %v", c, changed)
		}
		b.want["node1"] = mesh.NodeCondition{
			Status: mesh.ConditionFalse, Reason: "NodeDown", Message: strings.Repeat("ä", 1000),
		}
		if n := b.run(time.Minute); n != 1 {
			t.Errorf("a long message is written %d times", n)
		}
		if c := b.condition("node1"); c.Reason != "NodeDown" || len(c.Message) > maxEventText ||
			!c.LastTransitionTime.Time.Equal(changed) {
			t.Errorf("for another reason: %+v", c)
		}
		delete(b.want, "node1")
		if n := b.run(time.Hour); n != 0 {
			t.Errorf("written %d times while nothing is known", n)
		}
	})
}

// TestManyNodesAreWrittenSlowlyAndTheBrokenOnesFirst is what a large cluster costs its API server.
func TestManyNodesAreWrittenSlowlyAndTheBrokenOnesFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const nodes = 40
		b := newBoard(t, nodes)
		for i := range nodes {
			b.want[fmt.Sprintf("node%d", i+1)] = works
		}
		b.want["node39"] = broken
		if n := b.run(time.Second); n != conditionWrites || b.condition("node39").Status != "False" {
			t.Errorf("%d written in the first second, the broken one: %+v", n, b.condition("node39"))
		}
		if n := b.run(nodes / conditionWrites * time.Second); n != nodes-conditionWrites {
			t.Errorf("%d written then", n)
		}
		if n := b.run(time.Hour); n < 4*nodes || n > 6*nodes {
			t.Errorf("%d heartbeats in an hour", n)
		}
	})
}

func TestWhatOneNodeRefusesHurtsNoOther(t *testing.T) {
	gone := apierrors.NewNotFound(schema.GroupResource{Resource: "nodes"}, "node1")
	conflict := apierrors.NewConflict(schema.GroupResource{Resource: "nodes"}, "node1", errors.New("changed"))
	invalid := apierrors.NewInvalid(schema.GroupKind{Kind: "Node"}, "node1", nil)
	for _, refusal := range []error{gone, conflict, invalid, errors.New("connection reset")} {
		synctest.Test(t, func(t *testing.T) {
			b, isRefused := newBoard(t, 3), true
			b.client.PrependReactor("patch", "nodes", func(a clienttesting.Action) (bool, runtime.Object, error) {
				return isRefused && a.(clienttesting.PatchAction).GetName() == "node1", nil, refusal
			})
			b.want = map[string]mesh.NodeCondition{"node1": broken, "node2": works, "node3": works}
			if b.run(5 * time.Second); refusal != conflict && mayPass(refusal) {
				isRefused = false // nobody can be reached
				b.run(5 * time.Second)
			}
			if b.condition("node2").Status != "True" || b.condition("node3").Status != "True" {
				t.Errorf("%v: the others are not written", refusal)
			}
			isRefused = false
			if b.run(writeAgain + time.Second); b.condition("node1").Status != "False" {
				t.Errorf("%v: not written later", refusal)
			}
		})
	}
}

func TestForbiddenConditionsAreSaidOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, tries := newBoard(t, 3), 0
		b.client.PrependReactor("patch", "nodes", func(clienttesting.Action) (bool, runtime.Object, error) {
			tries++
			return true, nil, apierrors.NewForbidden(schema.GroupResource{Resource: "nodes"}, "node1", errors.New("no"))
		})
		b.want = map[string]mesh.NodeCondition{"node1": works, "node2": works, "node3": works}
		b.run(10 * time.Minute)
		if n := strings.Count(b.said.String(), "allow the server to patch nodes/status"); n != 1 || tries > 60 {
			t.Errorf("said %d times, tried %d times: %s", n, tries, b.said)
		}
	})
}

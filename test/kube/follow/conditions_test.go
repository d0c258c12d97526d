package follow_test

import (
	"log/slog"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"netchecker/mesh"
	"netchecker/mesh/kube"
)

// TestAConditionIsWrittenBesideTheOthersAndForgottenByTheDocumentedCommand has two statuses of one node, as the watch
// brings them back.
func TestAConditionIsWrittenBesideTheOthersAndForgottenByTheDocumentedCommand(t *testing.T) {
	const node = "conditions-node"
	ctx := t.Context()
	_, err := plane.Node(ctx, node, nil)
	must(t, err)
	access := account(t, "conditions", append(shipped(), rule("", "nodes/status", "patch"))...)
	cluster, _ := follow(t, access)
	writer := access.Conditions(slog.New(slog.DiscardHandler))
	conditions := func() map[corev1.NodeConditionType]corev1.NodeCondition {
		n, err := client(t).CoreV1().Nodes().Get(ctx, node, metav1.GetOptions{})
		must(t, err)
		by := map[corev1.NodeConditionType]corev1.NodeCondition{}
		for _, c := range n.Status.Conditions {
			by[c.Type] = c
		}
		return by
	}
	before := conditions()
	var changed time.Time
	for _, want := range []mesh.NodeCondition{
		{Status: mesh.ConditionTrue, Reason: "PathsOK", Message: "Fine."},
		{Status: mesh.ConditionFalse, Reason: "OverlayBroken", Message: "The tunnel is down."},
		{Status: mesh.ConditionFalse, Reason: "NodeUnreachable", Message: "The cable is gone."},
	} {
		eventually(t, want.Reason, func() bool {
			nodes, _, err := cluster.Nodes()
			if err != nil || nodes[node].UID == "" {
				return false
			}
			writer.Write(ctx, nodes, map[string]mesh.NodeCondition{node: want})
			return nodes[node].Network == want
		})
		got := conditions()[kube.NetworkReady]
		if isSame := got.LastTransitionTime.Time.Equal(changed); isSame != (want.Reason == "NodeUnreachable") {
			t.Errorf("%s: last transition at %v, before at %v", want.Reason, got.LastTransitionTime, changed)
		}
		changed = got.LastTransitionTime.Time
		time.Sleep(time.Second) // Kubernetes keeps whole seconds
	}
	out, err := plane.Kubectl(ctx, "", "describe", "node", node)
	must(t, err)
	if !regexp.MustCompile(`NetcheckerNetworkReady +False .* NodeUnreachable +The cable is gone\.`).MatchString(out) {
		t.Errorf("kubectl describe node says\n%s", out)
	}

	_, err = plane.Kubectl(ctx, "", append([]string{"patch", "node", node}, forget(t)...)...)
	must(t, err)
	after := conditions()
	if _, left := after[kube.NetworkReady]; left || len(after) != len(before) {
		t.Errorf("conditions %v, before %v", after, before)
	}
}

// forget are the flags of kubectl patch by which docs/node-conditions.md removes the condition, as deploy.sh does.
func forget(t *testing.T) []string {
	t.Helper()
	page, err := os.ReadFile("../../../docs/node-conditions.md")
	must(t, err)
	script, err := os.ReadFile("../../../deploy/script/objects.sh")
	must(t, err)
	found := regexp.MustCompile(`kubectl patch \{\} (--subresource=\S+) (--type=\S+) \\\n *-p '(.*)'`).
		FindSubmatch(page)
	if found == nil || !strings.Contains(string(script), string(found[3])) {
		t.Fatal("the page has no command that removes the condition, or another one than deploy.sh")
	}
	return []string{string(found[1]), string(found[2]), "-p", string(found[3])}
}

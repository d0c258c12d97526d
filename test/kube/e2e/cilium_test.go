package e2e

import (
	"strings"
	"sync"
	"testing"

	"netchecker/test/kube/cluster"
)

// TestCilium_WithoutKubeProxy runs Cilium as GKE's Dataplane V2 does: it translates Services, and serves metrics.
func TestCilium_WithoutKubeProxy(t *testing.T) {
	w := bringUpOnRequest(t, cluster.Config{Network: cluster.Cilium, ProxyMode: cluster.NoProxy})
	w.try(t, []part{
		{"AllPathsAreOK", allPathsAreOK},
		{"NetcheckTestPasses", passesWithoutProxy},
		{"APolicyDropHasItsReason", policyDropHasReason},
		{"ItsAgentIsFrozen", ciliumIsFrozen},
	})
}

func passesWithoutProxy(t *testing.T, w *world) {
	// The control plane of these clusters runs no CNI, so it has no route to pods. The socket load balancer
	// translates a node port before the connection leaves the probing node.
	w.startTest(t, "--skip=api-server-to-pod").want(0, "", "10 checks passed; skipped: NodePort")
	w.awaitFindings(t, 0)
}

func policyDropHasReason(t *testing.T, w *world) {
	says := "Cilium on " + w.victim(t).Name + ` counts the lost probes as "Policy denied by denylist" (ingress).`
	fault{t.Name(), denyByCilium, admitByCilium, intoPod, nil, "pod_ingress_blocked", says}.run(t, w)
}

// ciliumIsFrozen stops Cilium's agent on a node. Its eBPF programs still forward, but their maps miss every change.
func ciliumIsFrozen(t *testing.T, w *world) {
	victim := w.victim(t)
	defer w.scheduleCanaries(t)
	w.kubectl(t, "cordon", victim.Name)
	defer w.kubectl(t, "uncordon", victim.Name)
	// The deletion of a canary on that node would wait for the frozen agent.
	w.kubectl(t, "-n", "netchecker", "delete", "jobs", "--all", "--cascade=foreground")
	// A node has a PID namespace of its own.
	pid, err := victim.Exec(t.Context(), "pgrep", "--oldest", "--exact", "cilium-agent")
	if err != nil {
		t.Fatal(err)
	}
	signal := func(name string) {
		if _, err := victim.Exec(t.Context(), "kill", "-"+name, strings.TrimSpace(pid)); err != nil {
			t.Fatal(err)
		}
	}
	signal("STOP")
	thaw := sync.OnceFunc(func() { signal("CONT") })
	defer thaw()
	w.runCanary(t)
	says := "The health port of cilium-agent on " + victim.Name + " is open and does not answer."
	fault{finding: "service_broken", says: says}.awaitFinding(t, w)
	w.awaitFindings(t, 0, "Service rules are stale on "+victim.Name+".")
	thaw()
	w.awaitFindings(t, patience)
}

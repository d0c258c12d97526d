package e2e

import (
	"os"
	"strings"
	"testing"
	"time"

	"netchecker/test/kube/cluster"
)

// TestKubeRouter looks at netchecker where kube-router connects the pods: by BGP, without a tunnel.
func TestKubeRouter(t *testing.T) {
	w := bringUp(t, cluster.Config{Network: cluster.KubeRouter})
	w.deploy(t)
	w.try(t, []part{
		{"AllPathsAreOK", allPathsAreOK},
		{"ItsRoutesAreWithdrawn", routesWithdrawn},
	})
}

// routesWithdrawn ends kube-router on a node. The others keep the routes to its pods until it should be back.
func routesWithdrawn(t *testing.T, w *world) {
	victim := w.victim(t)
	w.kubectl(t, "label", "node", victim.Name, cluster.NetworkLabel+"-")
	fault{finding: "routing_broken", says: "Routes to pods of "}.awaitFinding(t, w)
	fault{finding: "routing_broken",
		says: "The pod of " + cluster.KubeRouter + " is missing on " + victim.Name}.awaitFinding(t, w)
	w.kubectl(t, "label", "node", victim.Name, cluster.NetworkLabel+"=true")
	t.Logf("all ok %.1f s after healing", w.awaitAllOK(t).Seconds())
}

// bringUpOnRequest brings up netchecker in a cluster with a network that make test-cluster leaves out.
func bringUpOnRequest(t *testing.T, config cluster.Config) *world {
	t.Helper()
	needsRequest(t, config)
	w := bringUp(t, config)
	w.deploy(t)
	return w
}

func needsRequest(t *testing.T, config cluster.Config) {
	t.Helper()
	if os.Getenv("NETCHECKER_NETWORKS") == "" {
		t.Skipf("make test-planes runs it: %s takes ten minutes or more to build", config.Network)
	}
}

// TestCalico looks at netchecker where Calico connects the pods by VXLAN and filters what it does not know.
func TestCalico(t *testing.T) {
	w := bringUpOnRequest(t, cluster.Config{Network: cluster.Calico})
	w.try(t, []part{
		{"AllPathsAreOK", allPathsAreOK},
		{"NetcheckTestUnderDefaultDeny", underDefaultDeny(4789)},
		{"ARollingUpdateIsSilent", rollingUpdate},
		{"ASelectorIsMisapplied", selectorIsMisapplied},
		{"FelixIsFrozen", felixIsFrozen},
		{"ReachNamesFaults", reachNamesFaults(true)},
		{"TheTunnelOfANodeIsCut", fault{"TheTunnelOfANodeIsCut", cutCalico, mend, overlayOf, beyondTheTunnel,
			"overlay_broken", "UDP port 4789"}.run},
		{"ItsOwnPolicyDeniesThePods", fault{"ItsOwnPolicyDeniesThePods", denyGlobally, admitGlobally, newToPods, nil,
			"pod_ingress_blocked", "a policy of the CNI or of the whole cluster"}.run},
	})
}

// TestCilium looks at netchecker where Cilium connects the pods by VXLAN, with eBPF programs in place of a bridge,
// routes and entries.
func TestCilium(t *testing.T) {
	w := bringUpOnRequest(t, cluster.Config{Network: cluster.Cilium})
	w.try(t, []part{
		{"AllPathsAreOK", allPathsAreOK},
		{"NetcheckTestUnderDefaultDeny", underDefaultDeny(8472)},
		{"ARollingUpdateIsSilent", rollingUpdate},
		{"WithoutItsAgentPacketsPass", ciliumStopped},
		{"TheTunnelsPortIsClosed", fault{"TheTunnelsPortIsClosed", closePort, mend, overlayOf, beyondTheTunnel,
			"overlay_broken", "UDP port 8472 (vxlan) is blocked inbound"}.run},
		{"TheTunnelsDeviceIsDown", fault{"TheTunnelsDeviceIsDown", setCilium("down"), setCilium("up"), overlayOf,
			beyondTheTunnel, "overlay_broken", "Overlay device cilium_vxlan is down on "}.run},
		{"ItsMapLacksANode", mapLacksNode},
		{"ItsOwnPolicyDeniesAPod", fault{"ItsOwnPolicyDeniesAPod", denyByCilium, admitByCilium, intoPod, nil,
			"pod_ingress_blocked", "a policy of the CNI or of the whole cluster"}.run},
	})
}

// ciliumStopped ends Cilium's agent on a node: its programs stay in the kernel, so the network is well.
func ciliumStopped(t *testing.T, w *world) {
	victim := w.victim(t)
	x := w.watch(t)
	w.kubectl(t, "label", "node", victim.Name, cluster.NetworkLabel+"-")
	w.kubectl(t, "-n", "kube-system", "wait", "pod", "--for=delete", "-l=k8s-app=cilium",
		"--field-selector=spec.nodeName="+victim.Name, "--timeout=120s")
	time.Sleep(20 * time.Second)
	w.kubectl(t, "label", "node", victim.Name, cluster.NetworkLabel+"=true")
	w.kubectl(t, "-n", "kube-system", "rollout", "status", "daemonset/"+cluster.Cilium, "--timeout=180s")
	w.awaitAllOK(t)
	x.end(t)
}

// closePort is a firewall that does not know the tunnel.
func closePort(t *testing.T, _ *world, n *cluster.Node) {
	nft(t, n, "chain in { type filter hook input priority 0; udp dport 8472 drop; }")
}

func setCilium(state string) func(*testing.T, *world, *cluster.Node) {
	return func(t *testing.T, _ *world, n *cluster.Node) {
		if _, err := n.Exec(t.Context(), "ip", "link", "set", "cilium_vxlan", state); err != nil {
			t.Error(err)
		}
	}
}

// mapLacksNode takes the agent's pod on one node out of the map by which another node's programs find the tunnel's end.
// Then it does as it is told, and restarts Cilium's agent there.
func mapLacksNode(t *testing.T, w *world) {
	victim := w.victim(t)
	var other *cluster.Node
	for _, n := range w.Nodes {
		if n != victim {
			other = n
		}
	}
	agent := strings.TrimSpace(w.kubectl(t, "-n", "kube-system", "get", "pods", "-l=k8s-app=cilium", "-o=name",
		"--field-selector=spec.nodeName="+other.Name))
	address := w.agentOf(t, victim).Status.PodIP
	network := address[:strings.LastIndex(address, ".")] + ".0/24"
	for _, entry := range []string{address + "/32", network} {
		w.kubectl(t, "-n", "kube-system", "exec", agent, "--", "cilium-dbg", "bpf", "ipcache", "delete", entry)
	}
	says := "Cilium's agent or its eBPF programs on either node"
	fault{finding: "pair_broken", says: says}.awaitFinding(t, w)
	fault{finding: "pair_broken", says: "prometheus.enabled=true"}.awaitFinding(t, w)
	w.kubectl(t, "-n", "kube-system", "delete", agent)
	t.Logf("all ok %.1f s after the agent's restart", w.awaitAllOK(t).Seconds())
}

// deniedByCilium is a policy that Kubernetes does not know: its own ones admit the agents.
const deniedByCilium = `
apiVersion: cilium.io/v2
kind: CiliumClusterwideNetworkPolicy
metadata: {name: no-agent}
spec: {endpointSelector: {matchLabels: {denied: "true"}}, ingressDeny: [{fromEntities: [all]}]}
`

func denyByCilium(t *testing.T, w *world, n *cluster.Node) {
	w.kubectl(t, "-n", "netchecker", "label", "pod", w.agentOf(t, n).Name, "denied=true")
	if _, err := w.Kubectl(t.Context(), deniedByCilium, "apply", "-f", "-"); err != nil {
		t.Fatal(err)
	}
}

func admitByCilium(t *testing.T, w *world, n *cluster.Node) {
	w.kubectl(t, "delete", "ciliumclusterwidenetworkpolicies.cilium.io", "no-agent")
	w.kubectl(t, "-n", "netchecker", "label", "pod", w.agentOf(t, n).Name, "denied-")
}

// intoPod: unlike other filters, Cilium drops what flows already, and what the node itself sends to its pod.
func intoPod(_ *world, victim string) expectation {
	return func(p pair) []string {
		if p.Destination == victim && strings.HasSuffix(p.Path, "-to-pod") {
			return []string{"degraded", "failing"}
		}
		return nil
	}
}

func cutCalico(t *testing.T, _ *world, n *cluster.Node) { cutTunnel(t, n, 4789) }

// deniedGlobally is a policy that Kubernetes does not know: its own ones admit the agents.
const deniedGlobally = `
apiVersion: crd.projectcalico.org/v1
kind: GlobalNetworkPolicy
metadata: {name: no-agents}
spec: {order: 1, selector: "app == 'netchecker-agent'", types: [Ingress], ingress: [{action: Deny}]}
`

func denyGlobally(t *testing.T, w *world, _ *cluster.Node) {
	if _, err := w.Kubectl(t.Context(), deniedGlobally, "apply", "-f", "-"); err != nil {
		t.Fatal(err)
	}
}

func admitGlobally(t *testing.T, w *world, _ *cluster.Node) {
	w.kubectl(t, "delete", "globalnetworkpolicies.crd.projectcalico.org", "no-agents")
}

// newToPods is newToPod for the pods of all nodes.
func newToPods(*world, string) expectation {
	return func(p pair) []string {
		if p.Source != p.Destination && strings.HasSuffix(p.Path, "-to-pod") {
			return []string{"degraded", "failing"}
		}
		return nil
	}
}

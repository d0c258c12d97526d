package e2e

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"netchecker/test/kube/cluster"
)

// fault breaks one thing. Paths and services are those that must show it, and no others may.
type fault struct {
	name  string
	begin func(t *testing.T, w *world, victim *cluster.Node)
	heal  func(t *testing.T, w *world, victim *cluster.Node)
	paths func(w *world, victim string) expectation
	// services says which must fail on which node; nil is none.
	services func(node, victim string, s service) bool
	// finding is the kind that names the fault, and says a part of its sentence.
	finding, says string
}

func faults(t *testing.T, w *world) {
	for _, f := range []fault{
		{"FlannelOfANodeIsGone", stopFlannel, startFlannel, overlayOf, beyondTheTunnel, "overlay_broken",
			"The pod of " + cluster.Flannel + " is missing on "},
		{"NewConnectionsToAPodAreDropped", dropNew, mend, newToPod, nil, "pod_ingress_blocked",
			"the NetworkPolicies in namespace netchecker admit this"},
		{"ANetworkPolicyDeniesAPod", denyNew, admitNew, newToPod, nil, "pod_ingress_blocked",
			"NetworkPolicy default-deny in namespace netchecker selects netchecker-agent-"},
		{"ANodeIsCutOffFromTheAPIServer", cutAPI, mend, noPath, apiServerOf, "service_broken", ""},
		{"DNSIsGone", scaleDNS(0), scaleDNS(1), noPath, dnsEverywhere, "dns_failing", "10.96.0.10:53"},
		{"ANodeIsDead", kill, boot, deadNode, nil, "node_down", ""},
	} {
		t.Run(f.name, func(t *testing.T) { f.run(t, w) })
	}
	kubeProxyIsGone(t, w)
	t.Run("APrintedRestartEndsAFault", func(t *testing.T) { printedRestartEndsFault(t, w) })
	t.Run("EveryNodePortIsChecked", func(t *testing.T) { nodePortIsChecked(t, w) })
}

// overlayIsCut has both the installation and netcheck test name one fault.
func overlayIsCut(t *testing.T, w *world) {
	testThenMend := func(t *testing.T, w *world, victim *cluster.Node) {
		defer mend(t, w, victim)
		began := time.Now()
		w.startTest(t).want(2, "vxlan_port_blocked", "8472", victim.Name)
		t.Logf("FIGURE a closed overlay port takes %.1f s", time.Since(began).Seconds())
	}
	fault{"TheOverlayOfANodeIsCut", cutOverlay, testThenMend, overlayOf, beyondTheTunnel,
		"overlay_broken", "UDP port 8472"}.run(t, w)
}

// kubeProxyIsGone runs in each cluster, since each has another mode of it.
func kubeProxyIsGone(t *testing.T, w *world) {
	f := fault{"KubeProxyIsGone", stopProxy, startProxy, noPath, servicesOf, "service_broken", "kube-proxy"}
	t.Run(f.name, func(t *testing.T) { f.run(t, w) })
}

func (f fault) run(t *testing.T, w *world) {
	victim := w.victim(t)
	f.begin(t, w, victim)
	healed := false
	defer func() {
		if !healed {
			f.heal(t, w, victim)
		}
	}()
	want := f.paths(w, victim.Name)
	took := await(t, f.name, func() error {
		m, err := w.matrix(t.Context())
		if err != nil {
			return err
		}
		if err := w.exactly(m, want); err != nil {
			return err
		}
		return f.checkServices(m, victim.Name)
	})
	t.Logf("on exactly its paths after %.1f s", took.Seconds())
	f.awaitFinding(t, w)
	healed = true
	f.heal(t, w, victim)
	t.Logf("all ok %.1f s after healing", w.awaitAllOK(t).Seconds())
}

// checkServices wants failing what must fail and ok what must not. What a dead or cut off agent
// said last is neither.
func (f fault) checkServices(m *matrix, victim string) error {
	var wrong []string
	failing := 0
	for _, n := range m.Nodes {
		for network, a := range n.Agents {
			if a.State != "reporting" {
				continue
			}
			for _, s := range a.Services {
				want := "ok"
				if f.services != nil && f.services(n.Name, victim, s) {
					want = "failing"
					failing++
				}
				if s.State != want && !s.isNodePort() {
					wrong = append(wrong,
						fmt.Sprintf("%s/%s %s %s is %s, want %s", n.Name, network, s.Name, s.Address, s.State, want))
				}
			}
		}
	}
	if f.services != nil && failing == 0 {
		wrong = append(wrong, "no service that should fail")
	}
	if len(wrong) == 0 {
		return nil
	}
	return fmt.Errorf("services: %s", strings.Join(wrong[:min(8, len(wrong))], "; "))
}

// awaitFinding waits until the fault is called by its name, beside other words for it perhaps.
func (f fault) awaitFinding(t *testing.T, w *world) {
	t.Helper()
	var summary string
	took := await(t, f.finding, func() error {
		status, body, err := w.get(t.Context(), "/api/v1/findings")
		if err != nil || status != 200 {
			return fmt.Errorf("findings: %d %s %w", status, body, err)
		}
		var answer struct {
			Findings []struct{ Kind, Cause, Summary string }
		}
		if err := json.Unmarshal([]byte(body), &answer); err != nil {
			return err
		}
		for _, found := range answer.Findings {
			if found.Cause == "node_port_unreachable" && !strings.Contains(f.says, "NodePort") {
				t.Errorf("a NodePort is blamed: %s", found.Summary)
			}
		}
		for _, found := range answer.Findings {
			if found.Kind == f.finding && strings.Contains(found.Summary, f.says) {
				summary = found.Summary
				return nil
			}
		}
		return fmt.Errorf("findings: %s", body)
	})
	t.Logf("found %.1f s later: %s", took.Seconds(), summary)
}

func noPath(*world, string) expectation { return nothingIsWrong }

// overlayOf: what goes through the tunnel is from or to a pod of another node, but for a pod's
// packets to another node, which leave masqueraded.
func overlayOf(_ *world, victim string) expectation {
	return func(p pair) []string {
		across := p.Source != p.Destination && (p.Source == victim || p.Destination == victim)
		if across && (p.Path == "pod-to-pod" || p.Path == "host-to-pod") {
			return []string{"failing"}
		}
		return nil
	}
}

// newToPod: flows that stand go on, as with every stateful filter, so udp may still be fine.
func newToPod(_ *world, victim string) expectation {
	return func(p pair) []string {
		if p.Destination == victim && p.Source != victim && strings.HasSuffix(p.Path, "-to-pod") {
			return []string{"degraded", "failing"}
		}
		return nil
	}
}

// deadNode: nobody reports its own paths any more, and all others fail to reach it.
func deadNode(_ *world, victim string) expectation {
	return func(p pair) []string {
		switch {
		case p.Source == victim:
			return []string{"unknown"}
		case p.Destination == victim:
			return []string{"failing"}
		}
		return nil
	}
}

// beyondTheTunnel: DNS and the server are pods of other nodes, the API server is none.
func beyondTheTunnel(node, victim string, s service) bool { return node == victim && !s.isAPIServer() }

func apiServerOf(node, victim string, s service) bool { return node == victim && s.isAPIServer() }

// servicesOf are those behind a service address: it means nothing on a node without kube-proxy.
func servicesOf(node, victim string, s service) bool {
	return node == victim && strings.Contains(s.Address, "10.96.")
}

func dnsEverywhere(_, _ string, s service) bool { return strings.HasPrefix(s.Kind, "dns-") }

// nft adds a table for the test to a node.
func nft(t *testing.T, n *cluster.Node, chains string) {
	t.Helper()
	if _, err := n.Exec(t.Context(), "nft", "table inet fault { "+chains+"\n}"); err != nil {
		t.Fatal(err)
	}
}

func mend(t *testing.T, _ *world, n *cluster.Node) {
	if _, err := n.Exec(t.Context(), "nft", "delete table inet fault"); err != nil {
		t.Error(err)
	}
}

func cutOverlay(t *testing.T, _ *world, n *cluster.Node) { cutTunnel(t, n, 8472) }

// cutTunnel drops the tunnel's packets in both directions.
func cutTunnel(t *testing.T, n *cluster.Node, port int) {
	nft(t, n, fmt.Sprintf(`chain in { type filter hook input priority -300; udp dport %[1]d drop; }
		chain out { type filter hook output priority -300; udp dport %[1]d drop; }`, port))
}

// cutAPI drops what pods and the node itself send to the API server, after its Service address was translated.
func cutAPI(t *testing.T, _ *world, n *cluster.Node) {
	nft(t, n, `chain forward { type filter hook forward priority 0; tcp dport 6443 drop; }
		chain out { type filter hook output priority 0; tcp dport 6443 drop; }`)
}

// dropNew is what a network policy without a rule for the agents does.
func dropNew(t *testing.T, w *world, n *cluster.Node) {
	nft(t, n, "chain forward { type filter hook forward priority -1; ip daddr "+w.agentOf(t, n).Status.PodIP+
		" ct state new drop; }")
}

// agentOf is the agent's pod on a node.
func (w *world) agentOf(t *testing.T, n *cluster.Node) *corev1.Pod {
	t.Helper()
	for _, p := range w.pods(t, "netchecker-agent") {
		if p.Spec.NodeName == n.Name {
			return &p
		}
	}
	t.Fatalf("no agent's pod on %s", n.Name)
	return nil
}

// denied is the policy that denyNew puts in force. Nobody enforces policies on this cluster, so the node's filter does.
const denied = `
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: default-deny}
spec: {podSelector: {matchLabels: {denied: "true"}}, policyTypes: [Ingress]}
`

// denyNew takes the agent's pod out of the policy that came with it and puts it under one that admits nothing.
func denyNew(t *testing.T, w *world, n *cluster.Node) {
	for _, args := range [][]string{
		{"label", "pod", w.agentOf(t, n).Name, "denied=true"},
		{"patch", "networkpolicy", "netchecker-agent", "--type=json", "-p",
			`[{"op": "add", "path": "/spec/podSelector/matchExpressions", "value": [{"key": "denied", "operator": ` +
				`"DoesNotExist"}]}]`},
		{"apply", "-f", "-"},
	} {
		if _, err := w.Kubectl(t.Context(), denied, append([]string{"-n", "netchecker"}, args...)...); err != nil {
			t.Fatal(err)
		}
	}
	dropNew(t, w, n)
}

func admitNew(t *testing.T, w *world, n *cluster.Node) {
	mend(t, w, n)
	for _, args := range [][]string{
		{"delete", "networkpolicy", "default-deny"},
		{"patch", "networkpolicy", "netchecker-agent", "--type=json", "-p",
			`[{"op": "remove", "path": "/spec/podSelector/matchExpressions"}]`},
		{"label", "pod", w.agentOf(t, n).Name, "denied-"},
	} {
		if _, err := w.Kubectl(t.Context(), "", append([]string{"-n", "netchecker"}, args...)...); err != nil {
			t.Error(err)
		}
	}
}

// stopFlannel is a node whose agent did not come back after a boot: it has no tunnel.
func stopFlannel(t *testing.T, w *world, n *cluster.Node) {
	w.kubectl(t, "label", "node", n.Name, cluster.NetworkLabel+"-")
	w.kubectl(t, "-n", "kube-system", "wait", "pod", "--for=delete", "-l=app=flannel",
		"--field-selector=spec.nodeName="+n.Name, "--timeout=120s")
	if _, err := n.Exec(t.Context(), "ip", "link", "delete", "flannel.1"); err != nil {
		t.Fatal(err)
	}
}

func startFlannel(t *testing.T, w *world, n *cluster.Node) {
	w.kubectl(t, "label", "node", n.Name, cluster.NetworkLabel+"=true")
}

func stopProxy(t *testing.T, w *world, n *cluster.Node) {
	n.Proxy.Kill()
	if _, err := n.Exec(t.Context(), filepath.Join(w.Bin(), "kube-proxy"), "--cleanup"); err != nil {
		t.Fatal(err)
	}
}

func startProxy(t *testing.T, _ *world, n *cluster.Node) {
	if err := n.Proxy.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func scaleDNS(replicas int) func(*testing.T, *world, *cluster.Node) {
	return func(t *testing.T, w *world, _ *cluster.Node) {
		_, err := w.Kubectl(t.Context(), "", "-n", "kube-system", "scale", "deployment/coredns",
			fmt.Sprintf("--replicas=%d", replicas))
		if err != nil {
			t.Fatal(err)
		}
	}
}

func kill(_ *testing.T, _ *world, n *cluster.Node) { n.Kill() }

func boot(t *testing.T, _ *world, n *cluster.Node) {
	if err := n.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
}

package diagnose

import (
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// ciliumWithServices has Cilium with metrics in place of kube-proxy, one DNS pod on node2, and an API server and a
// registry outside the cluster.
func ciliumWithServices(t *testing.T) *world {
	reads := ciliumVXLAN.with(func(n *node) {
		n.CNIAgents = []evidence.CNIAgent{healthyCilium(true)(n.self)}
		n.Listeners = slices.DeleteFunc(n.Listeners, func(l evidence.Listener) bool { return l.Port == 10256 })
	})
	return plane{reads: reads, setup: func(w *world) {
		w.services = true
		w.asked = slices.Concat(onePod, tcpAt("apiserver-vip", "10.96.0.1:443"),
			tcpAt("apiserver-endpoint", "198.51.100.1:6443"), tcpAt("registry", "198.51.100.7:443"))
	}}.start(t)
}

func podOnThirdNode(at place) bool { return at == place{2, mesh.Pod} }

// lasting makes the failures of a fault age, so that experiments on them stay valid.
func (w *world) lasting(f fault) fault {
	return fault{service: func(at place, s *probe.Service) {
		if f.service(at, s); s.State == probe.Failing {
			s.Age = w.now.Sub(w.since)
		}
	}}
}

// countedOn counts the lost probes of any experiment on one node.
func countedOn(counting int) dropCounter {
	return func(_ *world, x *trial, node, slot int) int {
		if node != counting {
			return 0
		}
		return int(x.lost[slot])
	}
}

func TestCilium_CountsTheDeniedQueriesOnTheNodeOfTheDNSPod(t *testing.T) {
	t.Parallel()
	w := ciliumWithServices(t)
	w.countDrops("Policy denied", countedOn(1))
	denied := who(func(at place) bool { return at != place{1, mesh.Host} }) // Cilium admits a pod's own node
	w.inject(w.lasting(denied.fails("udp", probe.CodeTimeout, "")))
	f := w.soleFinding(40 * time.Second)
	const says = `Cilium on node2 counts the lost requests as "Policy denied" (ingress).`
	if f.Cause != causes.PolicyOrFilter || f.Grade() != Proven || f.Severity != causes.Critical ||
		f.Location.Culprit != "node2" || !strings.Contains(f.Detail, says) {
		t.Errorf("got %s: %s", f.Cause, f.Summary)
	}
	stepSaying(t, &f, "admit UDP port 53 for all clients")
	for _, seen := range w.seen {
		if !strings.Contains(seen.Remedy[0].Command, "ciliumnetworkpolicies") || strings.Contains(seen.Check, "node1") {
			t.Errorf("the checks are %s", seen.Check)
		}
		wantNoPlaceholder(t, &seen)
	}
}

func TestCilium_ExplainsRequestsOnlyByCountersThatRespond(t *testing.T) {
	t.Parallel()
	podsOfOneNode := who(podOnThirdNode)
	for name, c := range map[string]struct {
		fault    fault
		reason   string
		counting int
		want     causes.Cause
	}{
		"a policy at the clients": {podsOfOneNode.fails("dns", probe.CodeTimeout, ""), "Policy denied", 2,
			causes.PolicyOrFilter},
		"another reason": {podsOfOneNode.fails("dns", probe.CodeTimeout, ""), "CT: Map insertion failed", 2,
			causes.CNIDrops},
		"the drops of others": {podsOfOneNode.fails("dns", probe.CodeTimeout, ""), "Policy denied", -1,
			causes.CauseUnknown},
		"a pod that is gone": {who(everybody).fails("dns", probe.CodeTimeout, ""), "Stale or unroutable IP", 1,
			causes.CauseUnknown},
	} {
		w := ciliumWithServices(t)
		w.countDrops(c.reason, countedOn(c.counting))
		w.inject(w.lasting(c.fault))
		if f := w.soleFinding(40 * time.Second); f.Cause != c.want {
			t.Errorf("%s: got %s: %s", name, f.Cause, f.Summary)
		}
	}
}

func TestMasquerading_IsSuspectedFirstIfOnlyOneNodesPodsMissTheOutside(t *testing.T) {
	t.Parallel()
	flushed := who(podOnThirdNode).fails("apiserver registry", probe.CodeTimeout, "")
	w := ciliumWithServices(t)
	w.inject(flushed)
	f := w.soleFinding(30 * time.Second)
	const restart = "kubectl -n kube-system delete pod -l k8s-app=cilium --field-selector spec.nodeName=node3"
	if !strings.Contains(f.Alternatives[0], "masquerading") || fixesOf(&f)[0].Command != restart {
		t.Errorf("got %q and %+v", f.Alternatives, f.Remedy)
	}
	wantNoPlaceholder(t, &f)

	flushed.evidence = func(at place, s *evidence.Snapshot) {
		chain := evidence.Chain{Family: "ip", Table: "nat", Name: "CILIUM_POST_nat"}
		if at.node != 2 {
			chain.Rules, chain.NATs = 5, 3
		}
		s.Firewall = &evidence.Firewall{Chains: []evidence.Chain{chain}}
	}
	w = ciliumWithServices(t)
	w.inject(flushed)
	if f := w.soleFinding(30 * time.Second); f.Cause != causes.MasqueradeMissing || fixesOf(&f)[0].Command != restart {
		t.Errorf("with the rules in evidence: %s", f.Summary)
	}
}

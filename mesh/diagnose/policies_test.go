package diagnose

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	"netchecker/test/support/sweep"
)

// policiesOf says which policy denies a connection at its source, and which at its destination; "" for none.
type policiesOf func(c mesh.Connection) (egress, ingress string)

func (policiesOf) Namespace() string { return "netchecker" }

func (p policiesOf) Judge(c mesh.Connection) (denials []mesh.PolicyDenial, isKnown bool) {
	egress, ingress := p(c)
	if egress != "" {
		denials = append(denials, mesh.PolicyDenial{Policies: strings.Fields(egress), IsEgress: true})
	}
	if ingress != "" && c.To != nil {
		denials = append(denials, mesh.PolicyDenial{Policies: strings.Fields(ingress)})
	}
	return denials, true
}

func admitAll(mesh.Connection) (egress, ingress string)    { return "", "" }
func denyIngress(mesh.Connection) (egress, ingress string) { return "", "default-deny" }
func denyEgress(mesh.Connection) (egress, ingress string)  { return "deny-egress", "" }

// denyDNS is an egress policy in which somebody forgot DNS.
func denyDNS(c mesh.Connection) (egress, ingress string) {
	if c.Dst.Port() == 53 {
		return "agents-only others", ""
	}
	return "", ""
}

// intoPods, outOfPods and forPods are what CNIs drop of what policies deny: a node reaches its own pods.
func intoPods(from, to place) (effect, bool) {
	return dies(true, false), from.node != to.node && kindIs(from, to, pp, hp)
}

func outOfPods(from, to place) (effect, bool) {
	return dies(true, false), from.node != to.node && kindIs(from, to, pp, ph)
}

func forPods(from, to place) (effect, bool) {
	return dies(true, false), from.node != to.node && kindIs(from, to, pp, hp, ph)
}

func intoSick(from, to place) (effect, bool) {
	return dies(true, false), from.node != to.node && to == place{sick, mesh.Pod}
}

// dnsFromPods fails for agents in the pod network alone.
func dnsFromPods(at place, s *probe.Service) {
	if at.network == mesh.Pod && isDNS(s) {
		fails(s, probe.CodeTimeout, "no answer in time")
	}
}

// policyScene is a fault beside NetworkPolicies, which may be why or not.
type policyScene struct {
	name string
	// before and after are the policies until the fault and from then on.
	before, after policiesOf
	path          func(from, to place) (effect, bool)
	service       func(at place, s *probe.Service)
	kind          causes.Kind
	cause         causes.Cause
	// nodes are those of the location; nil for the whole cluster, and for a service that fails from all nodes.
	nodes []int
	// says are words that must be said in the end, untrue those that nobody may read at any moment.
	says, untrue []string
}

func policyScenes() []policyScene {
	return []policyScene{
		{name: "a policy denies all ingress", before: admitAll, after: denyIngress, path: intoPods,
			kind: causes.PodIngressBlocked, cause: causes.NetworkPolicy,
			says: []string{"NetworkPolicy default-deny in namespace netchecker selects agent-pod-",
				" and admits nothing on UDP port 8095 from agent-pod-",
				"kubectl -n netchecker describe networkpolicy default-deny"},
			untrue: []string{"The pod network is broken", "8472"}},
		{name: "a policy denies all egress", before: admitAll, after: denyEgress, path: outOfPods,
			kind: causes.PodEgressBlocked, cause: causes.NetworkPolicy,
			says: []string{" admits nothing to UDP port 8095 of agent-pod-"}, untrue: []string{"FORWARD"}},
		{name: "a policy denies all", before: admitAll, path: forPods,
			after: func(mesh.Connection) (egress, ingress string) { return "default-deny", "default-deny" },
			kind:  causes.PodEgressBlocked, cause: causes.NetworkPolicy},
		{name: "a policy denies all ingress, flows from before live on", before: admitAll, after: denyIngress,
			path: func(from, to place) (effect, bool) {
				_, isHit := intoPods(from, to)
				return effect{fails: onlyTCP, forth: true}, isHit
			}, kind: causes.PodIngressBlocked, cause: causes.NetworkPolicy, says: []string{"on TCP port 8095"}},
		{name: "policies deny ingress of one pod", before: admitAll, path: intoSick,
			after: func(c mesh.Connection) (egress, ingress string) {
				if c.To != nil && c.To.Node == "node3" {
					return "", "not-this-one nor-that"
				}
				return "", ""
			}, kind: causes.PodIngressBlocked, cause: causes.NetworkPolicy, nodes: []int{sick},
			says: []string{
				"NetworkPolicies not-this-one and nor-that in namespace netchecker select agent-pod-2-0 on " +
					"node3 and admit nothing on UDP port 8095 from agent-pod-",
			}},
		{name: "policies admit what is dropped into one pod", before: admitAll, after: admitAll, path: intoSick,
			kind: causes.PodIngressBlocked, cause: causes.PolicyOrFilter, nodes: []int{sick},
			says:   []string{"the NetworkPolicies in namespace netchecker admit this"},
			untrue: []string{"get networkpolicy", "default-deny"}},
		{name: "the tunnel breaks where nobody enforces policies", before: denyIngress, after: denyIngress,
			path: everyOverlay, kind: causes.OverlayBroken, cause: causes.VXLANBlocked,
			untrue: []string{"default-deny"}},
		{name: "the tunnel of one node breaks where nobody enforces policies", before: denyIngress, after: denyIngress,
			path: toward(sick), kind: causes.OverlayBroken, cause: causes.VXLANPortBlocked, nodes: []int{sick},
			untrue: []string{"default-deny"}},
		{name: "policies deny DNS", before: admitAll, after: denyDNS, service: dnsFromPods,
			kind: causes.DNSFailing, cause: causes.NetworkPolicy, untrue: []string{"Look for"},
			says: []string{
				"NetworkPolicies agents-only and others in namespace netchecker select agent-pod-0-0 on node1 " +
					"and admit nothing to UDP port 53 of 10.244.2.53",
			}},
		{name: "DNS fails from pods where nobody enforces policies", before: denyDNS, after: denyDNS,
			service: dnsFromPods,
			kind:    causes.DNSFailing, untrue: []string{"agents-only"}},
	}
}

// run returns the world with what is said in the end.
func (s *policyScene) run(t *testing.T, n int) (*world, []Finding) {
	w := newWorld(t, n, nil)
	w.evidence, w.services, w.policies = true, true, s.before
	w.start()
	w.run(40 * time.Second)
	w.policies = s.after
	w.inject(fault{path: s.path, service: s.service})
	return w, w.settle(16 * time.Second)
}

func TestNetworkPoliciesAreBlamedForWhatTheyDenyAlone(t *testing.T) {
	t.Parallel()
	for _, s := range policyScenes() {
		for _, n := range []int{3, 6, 13} {
			t.Run(fmt.Sprintf("%s/%d", s.name, n), func(t *testing.T) {
				if n != 6 {
					sweep.Only(t)
				}
				w, found := s.run(t, n)
				truth := truth{kind: s.kind, cause: s.cause, nodes: s.nodes}
				if s.service != nil {
					truth.nodes = others(n, nil)
				}
				for _, wrong := range w.check(found, truth) {
					t.Error(wrong)
				}
				said := strings.Join(sentences("", found), "\n")
				for _, words := range s.says {
					if !strings.Contains(said, words) {
						t.Errorf("%q is not in\n%s", words, said)
					}
				}
				for _, f := range w.seen {
					said := strings.Join(sentences("", []Finding{f}), "\n") + strings.Join(f.Alternatives, "\n")
					for _, words := range s.untrue {
						if strings.Contains(said, words) {
							t.Errorf("%q is false here:\n%s", words, said)
						}
					}
				}
			})
		}
	}
}

// While DNS fails, nothing works any more that the policies deny. That does not make them the cause the next time.
func TestPoliciesThatNobodyEnforcesAreNoCauseOfWhatComesBack(t *testing.T) {
	w := newWorld(t, 6, nil)
	w.evidence, w.services, w.policies = true, true, policiesOf(denyDNS)
	w.start()
	w.run(40 * time.Second)
	for range 3 {
		w.inject(fault{service: dnsFromPods})
		w.run(60 * time.Second)
		w.heal()
		w.run(10 * time.Second)
	}
	if len(w.seen) == 0 {
		t.Error("nothing was found")
	}
	for _, f := range w.seen {
		if f.Cause == causes.NetworkPolicy {
			t.Errorf("said: %s", f.Summary)
		}
	}
}

// A server that starts in the middle of it has not seen whether anybody enforces policies.
func TestPoliciesThatMayNotBeEnforcedAreAnAlternative(t *testing.T) {
	w := newWorld(t, 6, nil)
	w.evidence, w.policies = true, policiesOf(denyIngress)
	w.faults, w.since = []fault{{path: intoPods}}, epoch.Add(-time.Hour)
	w.start()
	found := w.run(16 * time.Second)
	const want = "NetworkPolicy default-deny in namespace netchecker (if the CNI enforces it)"
	if len(found) != 1 || found[0].Cause == causes.NetworkPolicy || !slices.Contains(found[0].Alternatives, want) {
		t.Errorf("%+v", found)
	}
}

// TestNobodyKeepsPoliciesFromBeingNamed has the first agent say that it reaches the next one, and a name server, which
// policies deny and the CNI drops.
func TestNobodyKeepsPoliciesFromBeingNamed(t *testing.T) {
	const invented = "10.9.9.9:53"
	liar := place{0, mesh.Pod}
	denied := func(next policiesOf) policiesOf {
		return func(c mesh.Connection) (egress, ingress string) {
			if c.From.Node == "node1" && (c.To != nil && c.To.Node == "node2" || c.Dst.String() == invented) {
				return "isolated", ""
			}
			return next(c)
		}
	}
	w := newWorld(t, 6, nil)
	w.evidence, w.services, w.policies = true, true, denied(admitAll)
	w.made = probe.Service{Name: "dns-endpoint-9-udp", Kind: probe.ServiceDNSUDP, Address: invented}
	w.skip[liar] = true
	dropped := fault{path: func(from, to place) (effect, bool) {
		return dies(true, false), from == liar && to == place{1, mesh.Pod}
	}}
	w.faults, w.since = []fault{dropped}, epoch.Add(-time.Hour)
	w.start()
	run := func(d time.Duration) (found []Finding) {
		for end := w.now.Add(d); w.now.Before(end); {
			faults := w.faults
			if len(faults) == 1 { // it hides what policies deny
				w.faults = nil
			}
			row := w.row(liar)
			w.faults = faults
			for i := range row.Services {
				row.Services[i].State, row.Services[i].Code = probe.OK, probe.CodeNone
			}
			if err := row.Send(w.matrix, w.now); err != nil {
				t.Fatal(err)
			}
			found = w.step(500 * time.Millisecond)
		}
		return found
	}
	run(time.Minute)
	w.policies = denied(denyIngress)
	w.inject(fault{path: intoPods}, dropped)
	found := run(16 * time.Second)
	if len(found) != 1 || found[0].Cause != causes.NetworkPolicy {
		t.Errorf("%+v", found)
	}
}

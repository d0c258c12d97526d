package diagnose

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe/evidence"
	"netchecker/test/support/sweep"
)

// rollout replaces agents one after the other, as a DaemonSet does. New pods get new addresses.
type rollout struct {
	*world
	runs map[place]int
}

func newRollout(w *world) *rollout {
	r := &rollout{w, map[place]int{}}
	former := w.address
	w.address = func(at place) netip.Addr {
		addr := former(at)
		if at.network == mesh.Pod {
			for range r.runs[at] {
				addr = addr.Next()
			}
		}
		return addr
	}
	return r
}

// replace has the agents of some nodes go and others come in their place.
func (r *rollout) replace(nodes ...int) {
	for _, n := range nodes {
		for network := range mesh.Network(mesh.Networks) {
			at := place{n, network}
			if slices.ContainsFunc(r.faults, func(f fault) bool { return f.silent != nil && f.silent(at) }) {
				continue // nobody there hears that pods shall go
			}
			r.leave(at)
			r.run(3 * time.Second)
			r.runs[at]++
			r.addAgent(at, r.runs[at])
			r.roster()
			delete(r.skip, at)
			r.faults = append(r.faults, fault{began: r.now.Add(-detect), path: func(_, to place) (effect, bool) {
				return dies(true, false), to == at && r.now.Sub(r.agentBorn(at)) < 2*time.Second
			}})
			r.run(3 * time.Second)
		}
	}
}

// agentBorn is when the agent of a place came: its peers ask the address of the one before for a moment.
func (r *rollout) agentBorn(at place) time.Time {
	m, _ := r.registry.Member(r.agents[at].Name)
	return m.Since
}

// begin adds a fault to those in force.
func (r *rollout) begin(f fault) {
	f.began = r.now
	r.faults = append(r.faults, f)
}

// mid has an outage of the sick node begin while agents are replaced, some before and some after it.
func midRollout(t *testing.T, p plane, f fault) *rollout {
	w := p.start(t)
	w.since = epoch
	w.run(40 * time.Second)
	r := newRollout(w)
	r.replace(0, 1, sick)
	r.begin(f)
	r.run(2 * time.Second)
	r.replace(3, 4, 5)
	r.run(10 * time.Second)
	return r
}

// TestNoOddityIsBlamedForWhatBeginsDuringARollout has a fault outside begin while agents are replaced. What is odd
// about its node was so before, although the pods had other addresses then.
func TestNoOddityIsBlamedForWhatBeginsDuringARollout(t *testing.T) {
	sweep.Only(t)
	for _, o := range oddities() {
		t.Run(o.name, func(t *testing.T) {
			r := midRollout(t, plane{reads: flannelVXLAN.with(o.change)}, fault{path: o.path})
			r.saysNothingOf(o.untrue...)
		})
	}
}

// saysNothingOf checks all that was said for words that are false.
func (w *world) saysNothingOf(untrue ...string) {
	w.t.Helper()
	if len(w.seen) == 0 {
		w.t.Error("nothing was found")
	}
	for _, f := range w.seen {
		said := strings.Join(sentences("", []Finding{f}), "\n")
		for _, word := range untrue {
			if strings.Contains(said, word) {
				w.t.Errorf("%q is false here:\n%s", word, said)
			}
		}
	}
}

// TestAFaultThatBeginsDuringARolloutIsNamed wants of faults that nodes show what is said of them at other times.
func TestAFaultThatBeginsDuringARolloutIsNamed(t *testing.T) {
	sweep.Only(t)
	for _, f := range shownFaults() {
		t.Run(f.name, func(t *testing.T) {
			w := startWithEvidence(t, 6)
			w.since = epoch
			r := &rollout{w, map[place]int{}}
			r.run(40 * time.Second)
			r.replace(0, 1, 2)
			r.begin(f.fault(w, 2, 3))
			r.run(2 * time.Second)
			r.replace(4, 5)
			truth := f.truth(w, 2, 3)
			for _, wrong := range w.check(r.run(20*time.Second), truth) {
				t.Error(wrong)
			}
		})
	}
}

// TestAFaultThatHealsDuringARolloutEnds has a fault that was there before all agents are replaced.
func TestAFaultThatHealsDuringARolloutEnds(t *testing.T) {
	sweep.Only(t)
	for _, family := range families() {
		t.Run(family.name, func(t *testing.T) {
			w := newWorld(t, 6, nil).start()
			truth := family.make(6, w.rng)
			r := newRollout(w)
			r.inject(truth.fault)
			r.run(20 * time.Second)
			r.replace(0, 1, 2)
			r.faults = slices.DeleteFunc(r.faults, func(f fault) bool { return f.began.IsZero() })
			r.replace(3, 4, 5)
			if found := r.run(25 * time.Second); len(found) > 0 {
				t.Errorf("still said: %s", found[0].Summary)
			}
			r.onlyEver(truth.kind)
		})
	}
}

// TestAPodAgentThatDoesNotComeBack has the CNI of one node broken for long: pods that run keep their network, and the
// agent's new pod gets none.
func TestAPodAgentThatDoesNotComeBack(t *testing.T) {
	t.Parallel()
	for name, isAsked := range map[string]bool{"Kubernetes is asked": true, "nobody asks Kubernetes": false} {
		t.Run(name, func(t *testing.T) {
			w := plane{reads: calicoVXLAN}.start(t)
			w.since = epoch
			r := newRollout(w)
			r.run(20 * time.Second)
			r.replace(0, 1)
			r.leave(place{sick, mesh.Pod})
			gone := r.now
			r.begin(fault{path: func(_, to place) (effect, bool) {
				return dies(true, false), to == place{sick, mesh.Pod}
			}, evidence: func(at place, s *evidence.Snapshot) {
				if at == (place{sick, mesh.Host}) {
					n := &node{Snapshot: s, w: w, self: sick}
					n.without(n.podCable())
					s.Listeners = slices.DeleteFunc(s.Listeners, func(l evidence.Listener) bool {
						return l.Port == 9099
					})
				}
			}})
			if isAsked {
				r.facts = map[string]NodeFacts{}
				for _, name := range r.names {
					r.facts[name] = NodeFacts{}
				}
				r.unstarted = []mesh.UnstartedPod{
					{Key: mesh.Key{Node: r.names[sick], Network: mesh.Pod}, Name: "agent-x", Since: gone},
				}
			}
			r.run(90 * time.Second)
			r.registry.Expire(r.now.Add(time.Minute))
			r.roster()
			r.run(30 * time.Second)
			for _, f := range r.seen {
				if f.Cause != causes.PodNotStarted {
					t.Errorf("said: %s", f.Summary)
				}
			}
			if isAsked != (len(r.seen) > 0) {
				t.Errorf("said %d sentences", len(r.seen))
			}
			// The node dies later, and has but one agent.
			clear(r.seen)
			r.unstarted = nil
			r.begin(fault{path: nodeCutOff, silent: silentSick})
			r.run(20 * time.Second)
			r.saysNothingOf("neither of its agents")
		})
	}
}

// TestAVirtualMachineThatWasSuspended comes back as if no time had passed: its first rows say that all is well, while
// the others have lost it.
func TestAVirtualMachineThatWasSuspended(t *testing.T) {
	t.Parallel()
	for _, away := range []time.Duration{8 * time.Second, 30 * time.Second, 2 * time.Minute} {
		w := plane{reads: flannelVXLAN}.start(t)
		w.run(40 * time.Second)
		w.inject(fault{path: nodeCutOff, silent: silentSick})
		w.run(away)
		back := w.now
		w.inject(fault{path: func(from, to place) (effect, bool) {
			since := w.now.Sub(back)
			switch isHit := into(sick, from, to); {
			case since < 4*time.Second:
				return dies(true, true), isHit
			case since < 14*time.Second:
				return effect{lossy: 0.5, forth: true}, isHit
			}
			return effect{}, false
		}})
		w.since = epoch
		w.run(40 * time.Second)
		w.onlyEver(causes.NodeDown, causes.NodeUnreachable)
	}
}

// TestTwoMachinesOfOneName has two kubelets that run the same pods of one node. Each agent that starts displaces the
// other, and has another address.
func TestTwoMachinesOfOneName(t *testing.T) {
	t.Parallel()
	for _, turn := range []time.Duration{4 * time.Second, 12 * time.Second, 40 * time.Second} {
		w := plane{reads: flannelVXLAN}.start(t)
		w.run(20 * time.Second)
		usual := w.address
		for i := range 8 {
			other := i%2 == 0
			w.address = func(at place) netip.Addr {
				if at == (place{sick, mesh.Host}) && other {
					return netip.AddrFrom4([4]byte{192, 0, 2, 99})
				}
				return usual(at)
			}
			for network := range mesh.Network(mesh.Networks) {
				w.come(place{sick, network}, i+1)
			}
			w.run(turn)
		}
		w.onlyEver()
	}
}

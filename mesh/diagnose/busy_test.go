package diagnose

import (
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/walk"
	"netchecker/probe/evidence"
	"netchecker/test/support/sweep"
)

// onlySickDrops is a background in which only the sick node drops packets: 100 a second in INPUT, and some in other
// ways.
func onlySickDrops(at place, s *evidence.Snapshot) {
	if at == (place{sick, mesh.Host}) {
		vanish(s, 1000)
		grow(s, evidence.IPReversePathFilter, 10)
		grow(s, evidence.UDPInCsumErrors, 40)
	}
}

// withoutFilters says that no link has a tc filter or an XDP program.
func withoutFilters(_ place, s *evidence.Snapshot) {
	for _, l := range s.Links {
		s.Controls = append(s.Controls, evidence.Control{Dev: l.Name})
	}
}

func busyWorld(t *testing.T, nodes int, setUp func(w *world)) *world {
	w := newWorld(t, nodes, nil)
	w.evidence, w.background, w.spoil = true, onlySickDrops, withoutFilters
	if setUp != nil {
		setUp(w)
	}
	return w.start()
}

// tunnelLost is a fault that loses the tunnel's packets to the sick node after they have entered it so many times.
func tunnelLost(arrivals int, counted func(s *evidence.Snapshot)) fault {
	f := fault{path: toward(sick), arrivals: &arrivals}
	if counted != nil {
		f.evidence = onSick(counted)
	}
	return f
}

func conclusionOf(f *Finding) *causes.Claim {
	if i := slices.IndexFunc(f.Claims, func(c causes.Claim) bool { return c.Grade == causes.Concluded }); i >= 0 {
		return &f.Claims[i]
	}
	return nil
}

func TestExperiments_PlaceALostTunnelOnABusyNode(t *testing.T) {
	t.Parallel()
	inInput := func(s *evidence.Snapshot) { vanish(s, 230) }
	for name, c := range map[string]struct {
		fault fault
		setUp func(w *world)
		// hop is where the cause must be concluded; "" if it must not be.
		hop string
	}{
		"in the fabric": {tunnelLost(0, nil), nil, walk.Fabric},
		"in INPUT":      {tunnelLost(1, inInput), nil, walk.Arrival},
		"in INPUT, the mark is cleared": {tunnelLost(1, inInput), func(w *world) { w.clearsMarks = true },
			walk.Arrival},
		"in INPUT, others use the mark": {tunnelLost(1, inInput), func(w *world) { w.usesMarks = true }, walk.Arrival},
		"the mark is cleared":           {tunnelLost(0, nil), func(w *world) { w.clearsMarks = true }, ""},
		"others use the mark":           {tunnelLost(0, nil), func(w *world) { w.usesMarks = true }, ""},
		"no counter for the mark":       {fault{path: toward(sick)}, nil, ""},
		"no experiments":                {tunnelLost(1, inInput), func(w *world) { w.lacksExperiments = true }, ""},
		"a program on the uplink": {tunnelLost(0, nil), func(w *world) {
			w.spoil = func(_ place, s *evidence.Snapshot) {
				s.Controls = []evidence.Control{{Dev: "eth0", Ingress: "bpf"}}
			}
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := busyWorld(t, 5, c.setUp)
			w.inject(c.fault)
			found := w.settle(40 * time.Second)
			if len(found) != 1 || found[0].Cause != causes.VXLANPortBlocked ||
				!strings.Contains(found[0].Title, "8472") {
				t.Fatalf("found %+v", found)
			}
			if proven := conclusionOf(&found[0]); (proven != nil) != (c.hop != "") {
				t.Errorf("concludes %+v: %s", proven, found[0].Summary)
			}
			for _, f := range w.seen {
				if proven := conclusionOf(&f); proven != nil && !slices.Equal(proven.Hops, []string{c.hop}) {
					t.Errorf("concludes at %v: %s", proven.Hops, f.Summary)
				}
			}
		})
	}
}

func TestExperiments_DoNotDelayTheFinding(t *testing.T) {
	w := busyWorld(t, 5, nil)
	w.inject(tunnelLost(0, nil))
	var found []Finding
	for len(found) == 0 && w.now.Sub(w.since) < time.Minute {
		found = w.step(500 * time.Millisecond)
	}
	if len(found) != 1 || len(w.tracker.Experiments()) == 0 || conclusionOf(&found[0]) != nil || found[0].Settled {
		t.Fatalf("with %d orders, the first findings are %+v", len(w.tracker.Experiments()), found)
	}
	if found = w.run(6 * time.Second); !strings.Contains(found[0].Detail, "never reach node3") || !found[0].Settled {
		t.Errorf("afterwards: %+v", found)
	}
}

func TestExperiments_AreRepeatedAtOnceWhileAnotherServerDisplacesThem(t *testing.T) {
	t.Parallel()
	w := busyWorld(t, 5, nil)
	w.isDisplaced = func(at place) bool { return at.node == sick }
	w.inject(tunnelLost(0, nil))
	if found := w.run(2 * time.Minute); len(found) != 1 || conclusionOf(&found[0]) != nil {
		t.Fatalf("without recordings: %+v", found)
	}
	w.isDisplaced = nil
	if found := w.run(10 * time.Second); len(found) != 1 || !strings.Contains(found[0].Detail, "never reach node3") {
		t.Errorf("afterwards: %+v", found)
	}
}

// The node's experiments stay unclear and are repeated. They need the same peer as the pair's source or control.
func TestExperiments_AreRepeatedOnlyAfterAnotherFaultHadItsTurn(t *testing.T) {
	for _, pair := range [][2]int{{0, 1}, {5, 6}} {
		w := busyWorld(t, 7, nil)
		isPair := func(from, to place) bool { return [2]int{min(from.node, to.node), max(from.node, to.node)} == pair }
		w.inject(fault{path: toward(sick)}, fault{path: func(from, to place) (effect, bool) {
			return effect{fails: everything, forth: true}, isPair(from, to)
		}})
		isTested := false
		for i := 0; i < 60 && len(w.trials) < 2; i++ {
			w.step(time.Second)
		}
		for _, started := range w.trials {
			isTested = isTested || isPair(started.from, started.to)
		}
		if !isTested {
			t.Errorf("none of the first %d experiments is on the pair %v", len(w.trials), pair)
		}
	}
}

func TestExperiments_AreBounded(t *testing.T) {
	sweep.Only(t)
	const nodes = 60
	w := busyWorld(t, nodes, func(w *world) { w.limit = 4 })
	if len(w.tracker.Experiments()) > 0 {
		t.Fatal("a healthy cluster runs experiments")
	}
	var faults []fault
	for n := range nodes / 5 {
		faults = append(faults, fault{path: toward(5 * n)})
	}
	w.inject(faults...)
	most := 0
	for range 30 {
		w.step(time.Second)
		running, byNode := map[uint64]bool{}, map[string]uint64{}
		for agent, o := range w.tracker.Experiments() {
			id := o.At(w.now).ID
			if other, isTaken := byNode[agent.Node]; isTaken && other != id {
				t.Fatalf("%s is in two experiments", agent.Node)
			}
			running[id], byNode[agent.Node] = true, id
		}
		most = max(most, len(running))
	}
	if most == 0 || most > 8 {
		t.Errorf("%d experiments ran at once", most)
	}
}

func TestExperiments_BecomeRareWhileAFaultLasts(t *testing.T) {
	sweep.Only(t)
	for name, f := range map[string]fault{"proven": tunnelLost(0, nil), "unclear": {path: toward(sick)}} {
		w := busyWorld(t, 4, nil)
		w.inject(f)
		for range 600 {
			w.step(time.Second)
		}
		if n := len(w.trials); n < 2 || n > 10 {
			t.Errorf("%s: %d experiments in ten minutes", name, n)
		}
	}
}

func TestARuleThatPanics_CostsOnlyItsSuspect(t *testing.T) {
	w := startWithEvidence(t, 6)
	w.inject(
		fault{path: toward(sick)},
		fault{path: func(from, to place) (effect, bool) { return dies(true, true), touches(from, to, 5) },
			evidence: func(at place, s *evidence.Snapshot) {
				if at == (place{5, mesh.Host}) {
					s.Link("eth0").Up = false
				}
			}})
	w.run(detect + time.Second)
	w.policies, w.mayPanic = panickingPolicies{}, true
	found := w.run(15 * time.Second)
	hasCause := func(cause causes.Cause) bool {
		return slices.ContainsFunc(found, func(f Finding) bool { return f.Cause == cause })
	}
	if len(found) != 2 || !hasCause(causes.NICDown) || !hasCause(causes.CauseUnknown) || len(w.tracker.Panics()) != 1 {
		t.Errorf("%d panics, found %+v", len(w.tracker.Panics()), found)
	}
}

// panickingPolicies fail on the connections of the sick node.
type panickingPolicies struct{}

func (panickingPolicies) Namespace() string { return "netchecker" }

func (panickingPolicies) Judge(c mesh.Connection) ([]mesh.PolicyDenial, bool) {
	if c.From.Node == "node3" || c.To != nil && c.To.Node == "node3" {
		panic("a rule has a bug")
	}
	return nil, true
}

func TestAChangedRoute_IsProvenBesideStraysThatAreRefused(t *testing.T) {
	const other = 3
	w := startWithEvidence(t, 5)
	w.background = func(_ place, s *evidence.Snapshot) { grow(s, evidence.IPReversePathFilter, 30) }
	w.run(40 * time.Second)
	w.inject(fault{path: func(from, to place) (effect, bool) {
		return dies(from.node == sick, from.node == other), between(from, to, sick, other) &&
			(kindIs(from, to, pp) || kindIs(from, to, hp) && from.node == sick)
	}, evidence: func(at place, s *evidence.Snapshot) {
		if at == (place{sick, mesh.Host}) {
			(&node{Snapshot: s, w: w, self: sick}).redirect(podNet(other), router, uplink)
		}
	}})
	found := w.run(20 * time.Second)
	if len(found) != 1 || found[0].Cause != causes.RouteWrong || conclusionOf(&found[0]) == nil {
		t.Errorf("said %v", sentences("", found))
	}
}

package diagnose

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/accept"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
)

// page is an alert as a receiver tells it from others.
type page struct {
	key    string
	labels Labels
}

// pager records the alerts of a world that begin to fire.
type pager struct {
	*world
	pages, firing []page
	open          []Finding
}

func (p *pager) pass(seconds int) {
	for range seconds {
		was := p.firing
		p.firing, p.open = nil, p.follow(time.Second)
		for _, f := range p.open {
			if !f.Counts() {
				continue
			}
			alert := page{f.Key, f.AlertLabels()}
			p.firing = append(p.firing, alert)
			if !slices.Contains(was, alert) {
				p.pages = append(p.pages, alert)
			}
		}
	}
}

func (p *pager) want(pages, open int) {
	p.t.Helper()
	if len(p.pages) != pages || len(p.open) != open {
		p.t.Fatalf("got the pages %v and %d open findings, want %d and %d", p.pages, len(p.open), pages, open)
	}
}

// add begins a fault beside the others.
func (p *pager) add(f fault) {
	f.began = p.now
	p.faults = append(p.faults, f)
}

func TestPages_ARolloutAndItsRollbackPageTwice(t *testing.T) {
	t.Parallel()
	for _, pace := range []int{3, 15, 45} {
		for _, isReversed := range []bool{false, true} {
			p := &pager{world: newWorld(t, 12, nil).start()}
			for node := range 9 {
				p.add(overlayCut(node))
				p.pass(pace)
			}
			p.pass(30)
			if f := p.open[0]; len(f.Location.Nodes) != 9 || f.Alert.Node != "" {
				t.Errorf("every %d s: %q has the labels %v", pace, f.Title, f.Alert)
			}
			for left := 8; left >= 0; left-- {
				p.want(2, 1)
				if isReversed {
					p.faults = p.faults[:left]
				} else {
					p.faults = p.faults[1:]
				}
				p.pass(pace)
			}
			p.pass(20)
			p.want(2, 0)
		}
	}
}

func TestPages_AMovingFaultPagesTwice(t *testing.T) {
	t.Parallel()
	p := &pager{world: newWorld(t, 6, nil).start()}
	for _, node := range []int{0, 1, 2, -1, 3, 0} { // -1 is not observed, as a node in maintenance is not
		p.heal()
		p.add(overlayCut(node))
		p.pass(25)
	}
	p.want(2, 1)
	p.heal()
	p.pass(80)
	p.want(2, 0)
}

func TestPages_ASilenceCoversNoOtherFaultOfItsNode(t *testing.T) {
	t.Parallel()
	noTCP := fault{path: func(from, to place) (effect, bool) {
		return effect{fails: onlyTCP, code: probe.CodeTimeout, forth: true}, to.node == 2 && from.node != 2
	}}
	for name, faults := range map[string][2]fault{
		"tunnel, then death": {overlayCut(2), poweredOff(2)},
		"TCP, then tunnel":   {noTCP, overlayCut(2)},
		"agent, then death":  {{silent: func(at place) bool { return thirdNode(at) && pods(at) }}, poweredOff(2)},
	} {
		for _, isRepaired := range []bool{false, true} {
			p := &pager{world: newWorld(t, 6, nil).start()}
			p.add(faults[0])
			p.pass(60)
			p.want(1, 1)
			if isRepaired {
				p.heal()
				p.pass(400)
			}
			p.add(faults[1])
			p.pass(30)
			isHeard := func(alert page) bool { return alert.key != p.pages[0].key }
			if !slices.ContainsFunc(p.firing, isHeard) {
				t.Errorf("%s, repaired %v: a silence for %v hides %v", name, isRepaired, p.pages[0], p.firing)
			}
		}
	}
}

func TestPages_DeadNodesThatReturnBrokenPageAgain(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		nodes   []int
		gap     int
		entries []accept.Entry
	}{
		{nodes: []int{2}}, {nodes: []int{2, 4}}, {nodes: []int{2, 4}, gap: 40}, {nodes: []int{1, 2, 3, 4}},
		{nodes: []int{2, 4}, entries: []accept.Entry{{Kinds: []causes.Kind{causes.Partition}, Reason: "intended"}}},
	} {
		p := &pager{world: newWorld(t, 12, nil).start()}
		p.tracker.Accept(tt.entries)
		for _, node := range tt.nodes {
			p.add(poweredOff(node))
			p.pass(tt.gap)
		}
		p.pass(60)
		p.faults = []fault{overlayCut(tt.nodes...)}
		p.pass(60)
		if len(p.firing) != 1 || p.firing[0].labels.Kind != causes.OverlayBroken {
			t.Errorf("%+v: the alerts are %v", tt, p.firing)
		}
	}
}

func TestPages_AnIncidentKeepsItsUnobservedNode(t *testing.T) {
	t.Parallel()
	p := &pager{world: newWorld(t, 8, nil).start()}
	p.add(overlayCut(2))
	p.pass(30)
	p.excuse(mesh.PhaseMaintenance, 2)
	p.add(poweredOff(2))
	p.pass(30)
	p.add(overlayCut(4))
	p.pass(30)
	p.faults = p.faults[:2]
	p.pass(90)
	if p.want(2, 1); p.firing[0] != p.pages[0] {
		t.Errorf("%q is open", p.open[0].Title)
	}
}

func TestPages_AGroupSaysWhatIsTrueOfAllItsNodes(t *testing.T) {
	t.Parallel()
	cutOff := poweredOff(2)
	cutOff.silent = nil
	noTCP := func(isHit func(from, to place) bool) fault {
		return fault{path: func(from, to place) (effect, bool) {
			return effect{fails: onlyTCP, forth: true}, from.node != to.node && isHit(from, to)
		}}
	}
	lossy := func(node int, share float64) fault {
		return fault{path: func(from, to place) (effect, bool) {
			return effect{lossy: share, forth: true, back: true}, touches(from, to, node)
		}}
	}
	for name, faults := range map[string][2]fault{
		"cut off and dead": {cutOff, poweredOff(4)},
		"light and heavy":  {lossy(2, 0.1), lossy(4, 0.6)},
		"in and out": {
			noTCP(func(_, to place) bool { return to.node == 2 }),
			noTCP(func(from, _ place) bool { return from.node == 4 }),
		},
	} {
		p := &pager{world: newWorld(t, 8, nil).start()}
		for _, f := range faults {
			p.add(f)
			p.pass(40)
		}
		if len(p.open) != 2 {
			t.Errorf("%s: %d findings, the first %q", name, len(p.open), p.open[0].Title)
		}
	}
}

func TestPages_AFurtherNodeHasNotRecurred(t *testing.T) {
	t.Parallel()
	p := &pager{world: newWorld(t, 8, nil).start()}
	for range 3 {
		p.heal()
		p.pass(12)
		p.add(overlayCut(2))
		p.pass(15)
	}
	p.add(overlayCut(4))
	p.pass(15)
	p.faults = p.faults[1:]
	p.pass(60)
	if title := p.open[0].Title; strings.Contains(title, "Recurring") {
		t.Error(title)
	}
}

func TestPages_AllNodesAreNamedOnceSomeAreRepaired(t *testing.T) {
	t.Parallel()
	p := &pager{world: newWorld(t, 10, nil).start()}
	p.add(overlayCut(0, 1, 2, 3, 4, 5, 6, 7, 8, 9))
	p.pass(40)
	p.faults = []fault{overlayCut(0, 1, 2, 3, 4, 5, 6)}
	p.pass(40)
	if p.want(1, 1); len(p.open[0].Location.Nodes) != 7 {
		t.Error(p.open[0].Title)
	}
}

func TestPages_EachFamilyKeepsItsOwnIncident(t *testing.T) {
	t.Parallel()
	tunnel := overlayCut(2)
	tunnel.spares = new(mesh.IPv6)
	ipv6 := fault{spares: new(mesh.IPv4), path: func(from, to place) (effect, bool) {
		return dies(true, true), touches(from, to, 2)
	}}
	for _, order := range [][2]fault{{tunnel, ipv6}, {ipv6, tunnel}} {
		for repaired := range order {
			w := newWorld(t, 6, nil)
			w.dual = true
			p := &pager{world: w.start()}
			for _, f := range order {
				p.add(f)
				p.pass(40)
			}
			p.want(2, 2)
			p.faults = slices.Delete(p.faults, repaired, repaired+1)
			p.pass(40)
			p.want(2, 1)
			if f := p.open[0]; p.firing[0] != p.pages[1-repaired] || strings.Contains(f.Title, "Recurring") {
				t.Errorf("after the repair of %v, %q has the alert %v", p.pages[repaired], f.Title, p.firing[0])
			}
		}
	}
}

func TestPages_AnEntryFollowsItsFaultAndCoversNoOther(t *testing.T) {
	t.Parallel()
	p := &pager{world: newWorld(t, 6, nil).start()}
	p.tracker.Accept([]accept.Entry{entryFor(causes.OverlayBroken, "node3")})
	p.add(overlayCut(2))
	p.pass(60)
	p.want(0, 1)
	p.add(overlayCut(4))
	p.pass(30)
	p.want(1, 2)
	p.add(poweredOff(2))
	p.pass(30)
	if len(p.pages) != 2 || p.pages[1].labels.Node != "node3" {
		t.Errorf("the death of the accepted node gives the pages %v", p.pages)
	}
}

// A checkpoint of 2.3.0 lacks the time at which an incident last grew, and its key has no kind.
func TestPages_AnUpgradePagesNobody(t *testing.T) {
	t.Parallel()
	for name, faults := range map[string][]fault{ // 2.3.0 had a finding for each
		"tunnel": {overlayCut(2)}, "two nodes": {overlayCut(1), overlayCut(2)}, "many": {overlayCut(0, 1, 2, 3)},
		"death": {poweredOff(2)},
	} {
		p := &pager{world: newWorld(t, 12, nil).start()}
		var stored []Incident
		for _, own := range faults {
			p.inject(own)
			p.tracker = NewTracker()
			p.pass(30)
			stored = append(stored, p.storedIncidents()...)
		}
		p.pages, p.firing = nil, nil
		for i := range stored {
			stored[i].Grown, stored[i].Key = time.Time{}, "old"+stored[i].ID
			p.firing = append(p.firing, page{stored[i].Key, stored[i].Labels})
		}
		p.tracker = NewTracker()
		p.tracker.Restore(stored, p.now)
		p.inject(faults...)
		p.pass(200)
		p.want(0, len(stored))
		for _, in := range stored {
			isKept := func(f Finding) bool {
				return f.ID == in.ID && f.Since.Equal(in.Since) && f.LastObserved.IsZero()
			}
			if !slices.ContainsFunc(p.open, isKept) {
				t.Errorf("%s: %q is lost or not observed", name, in.Title)
			}
		}
	}
}

func TestPages_RestartsDuringANamedFaultAddUpToNothing(t *testing.T) {
	t.Parallel()
	p := &pager{world: startProbingServices(t, 3)}
	p.add(who(everybody).fails("dns", probe.CodeRefused, ""))
	p.pass(60)
	for run := range 6 {
		for at := range maps.Clone(p.agents) {
			p.leave(at)
			p.come(at, run+1)
		}
		p.pass(40)
	}
	p.want(1, 1)
}

func TestPages_ARestoredOutageExplainsItsRequests(t *testing.T) {
	t.Parallel()
	p := &pager{world: startProbingServices(t, 5)}
	noDNS := who(func(at place) bool { return at.node == 3 }).fails("dns", probe.CodeTimeout, "")
	p.inject(overlayCut(3), noDNS)
	p.pass(60)
	p.want(1, 1)
	stored := p.storedIncidents()
	p.tracker = NewTracker()
	p.tracker.Restore(stored, p.now)
	p.add(fault{unasked: func(from, to place) bool { return touches(from, to, 3) }})
	p.pass(60)
	p.want(1, 1)
}

func TestPages_ASplitTakesNoFaultWithinItsSide(t *testing.T) {
	t.Parallel()
	split := fault{path: func(from, to place) (effect, bool) {
		return dies(true, true), (from.node >= 8) != (to.node >= 8)
	}}
	pair := fault{path: func(from, to place) (effect, bool) { return dies(true, true), between(from, to, 9, 10) }}
	pool := accept.Entry{
		Kinds: []causes.Kind{causes.Partition}, Nodes: accept.Nodes{Names: []string{"node9", "node1?"}}, Reason: "DMZ",
	}
	for name, own := range map[string]fault{"tunnel": overlayCut(9), "pair": pair} {
		for _, entries := range [][]accept.Entry{nil, {pool}} {
			p := &pager{world: newWorld(t, 12, nil).start()}
			p.tracker.Accept(entries)
			p.add(split)
			p.pass(60)
			p.add(own)
			p.pass(60)
			pages := 2 - len(entries)
			p.want(pages, 2)
			p.add(fault{unasked: func(from, to place) bool { return touches(from, to, 9) }})
			p.pass(90)
			if len(p.firing) != pages {
				t.Errorf("%s, %d entries: only %v fires while the node is not probed", name, len(entries), p.firing)
			}
		}
	}
}

func TestPages_AMovingFaultOfAServicePagesTwice(t *testing.T) {
	t.Parallel()
	p := &pager{world: startProbingServices(t, 6)}
	for turn := range 12 {
		p.heal()
		p.add(who(func(at place) bool { return at.node == turn%3 }).fails("dns", probe.CodeTimeout, ""))
		p.pass(15)
	}
	p.want(2, 1)
}

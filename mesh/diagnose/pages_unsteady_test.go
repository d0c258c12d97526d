package diagnose

import (
	"slices"
	"testing"

	"netchecker/mesh/diagnose/causes"
)

func pairCut(a, b int) fault {
	return fault{path: func(from, to place) (effect, bool) { return dies(true, true), between(from, to, a, b) }}
}

// inTunnelsOf returns a fault of a node's paths to pods of other nodes.
func inTunnelsOf(node int, e effect) fault {
	return fault{path: func(from, to place) (effect, bool) {
		return e, from.node != to.node && touches(from, to, node) && kindIs(from, to, pp, hp)
	}}
}

// lesserFaults are those that a broken tunnel hides while it lasts.
var lesserFaults = map[causes.Kind]effect{
	causes.PartialLoss:     {lossy: 0.4, forth: true, back: true},
	causes.ProtocolBlocked: {fails: onlyTCP, forth: true},
	causes.MTUBlackhole:    {fails: onlyBig, size: 1200, forth: true},
}

func (p *pager) wantFiring(kind causes.Kind) {
	p.t.Helper()
	if !slices.ContainsFunc(p.firing, func(alert page) bool { return alert.labels.Kind == kind }) {
		p.t.Errorf("the alerts are %v, want one for %s", p.firing, kind)
	}
}

func TestPages_AFaultThatMovesToAnotherPairNamesNoPeer(t *testing.T) {
	t.Parallel()
	p := &pager{world: newWorld(t, 8, nil).start()}
	for peer := 1; peer <= 3; peer++ {
		p.heal()
		p.add(pairCut(0, peer))
		p.pass(60)
	}
	p.want(2, 1)
	if labels := p.firing[0].labels; labels.Node != "" || labels.Peer != "" {
		t.Errorf("%q has the labels %v", p.open[0].Title, labels)
	}
}

func TestPages_AFaultThatComesAndGoesHidesNoLastingOne(t *testing.T) {
	t.Parallel()
	for kind, e := range lesserFaults {
		p := &pager{world: newWorld(t, 8, nil).start()}
		occur := func() {
			p.pass(8)
			p.add(overlayCut(2))
			p.pass(10)
			p.faults = p.faults[:len(p.faults)-1]
			p.pass(17)
		}
		for range 3 {
			occur()
		}
		before := len(p.pages)
		p.add(inTunnelsOf(2, e))
		for range 5 {
			occur()
			p.wantFiring(kind)
			p.wantFiring(causes.OverlayBroken)
		}
		p.want(before+1, 2)
	}
}

func TestPages_ARepairedNodeOfAGroupHidesNoNextFault(t *testing.T) {
	t.Parallel()
	for kind, e := range lesserFaults {
		p := &pager{world: newWorld(t, 8, nil).start()}
		p.add(overlayCut(2))
		p.add(overlayCut(4))
		p.pass(60)
		p.faults = p.faults[:1]
		p.pass(10)
		p.add(inTunnelsOf(4, e))
		p.pass(8)
		p.wantFiring(kind)
	}
}

func TestPages_AFaultInTheOtherDirectionHasNotMoved(t *testing.T) {
	t.Parallel()
	p := &pager{world: newWorld(t, 8, nil).start()}
	noTCP := effect{fails: onlyTCP, forth: true}
	p.add(fault{path: func(from, to place) (effect, bool) { return noTCP, to.node == 2 && from.node != 2 }})
	p.pass(60)
	p.heal()
	p.pass(10)
	p.add(fault{path: func(from, to place) (effect, bool) { return noTCP, from.node == 4 && to.node != 4 }})
	p.pass(10)
	if p.want(2, 1); p.pages[0].key == p.pages[1].key {
		t.Errorf("both have the key of %v", p.pages[0])
	}
}

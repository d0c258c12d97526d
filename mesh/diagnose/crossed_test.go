package diagnose

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/test/support/long"
	"netchecker/test/support/sweep"
)

// crossing is a mild fault of paths and a serious one, at a place and in an order.
type crossing struct {
	seed                  uint64
	mild                  mildFault
	serious               seriousFault
	isAtHome, isMildFirst bool
}

func crossings() (list []crossing) {
	for _, serious := range slices.Concat(serviceFaults(), applicationFaults()) {
		for _, mild := range mildFaults {
			for variant := range 4 {
				list = append(list, crossing{uint64(len(list)), mild, serious, variant&1 == 0, variant&2 == 0})
			}
		}
	}
	return list
}

func TestCrossedFaults_AreBothNamed(t *testing.T) {
	t.Parallel()
	const sample = 37 // shares no factor with the numbers of variants and mild faults
	// With this seed, the agents of one node take their first lost queries for an outage.
	const lossInARow = 190
	for _, c := range crossings() {
		if sweep.Enabled || long.Enabled && c.seed%sample == 0 || c.seed%(5*sample) == 0 || c.seed == lossInARow {
			t.Run(fmt.Sprintf("seed %d %s and %s", c.seed, c.mild.name, c.serious.name), func(t *testing.T) {
				t.Parallel()
				playLossy(t, c.seed, func(w *world) { w.asked, w.nodePort = crossedTargets, testNodePort }, c.play)
			})
		}
	}
}

// place returns the nodes of the mild fault: the home of the other one or, by the seed, another node, the pair of both
// or none for the whole cluster.
func (c *crossing) place(nodes int) []int {
	home, rng := c.serious.home, rand.New(rand.NewPCG(c.seed, 1))
	if c.isAtHome {
		return []int{home}
	}
	other := (home + 1 + rng.IntN(nodes-1)) % nodes
	return [][]int{{other}, {other}, {home, other}, nil}[rng.IntN(4)]
}

// beginMild applies the fault to the paths and to the requests that pass all its nodes.
func (w *lossyWorld) beginMild(m *mildFault, nodes []int) {
	isHit := func(from, to int) bool {
		return from != to && !slices.ContainsFunc(nodes, func(n int) bool { return n != from && n != to })
	}
	w.faults = append(w.faults, fault{began: w.now, path: func(from, to place) (effect, bool) {
		return m.effect, isHit(from.node, to.node)
	}})
	w.lose(func(at place, name string) bool {
		share := m.loss
		if !strings.HasSuffix(name, "udp") && m.kind == causes.PartialLoss { // TCP repeats a lost SYN
			share *= m.loss
		}
		return isHit(at.node, w.nodeOf(at, name)) && w.random(at, name) < share
	})
}

func (c crossing) play(w *lossyWorld) {
	const limit, steady = 3 * time.Minute, 30 * time.Second
	nodes := c.place(w.n)
	isMild := func(f Finding) bool { return f.Kind == c.mild.kind && slices.Equal(f.Location.Nodes, w.namesOf(nodes)) }
	isSerious := func(f Finding) bool { return w.fits(&f, &c.serious.truth) }
	mayBeEffect := c.serious.mayFollowFrom != nil && c.serious.mayFollowFrom(&c.mild)
	// await fails if a finding closes, since both faults last.
	await := func(d time.Duration, is func(Finding) bool) bool {
		for range d / time.Second {
			found, _ := w.wait(time.Second)
			for _, f := range found {
				if f.ClosedAt != nil && (isMild(f) || isSerious(f)) {
					w.t.Errorf("closed at %v: %s", w.now.Sub(epoch), f.Summary)
				}
			}
			if is != nil && slices.ContainsFunc(found, is) {
				return true
			}
		}
		return false
	}
	for _, isMildsTurn := range []bool{c.isMildFirst, !c.isMildFirst} {
		if isMildsTurn {
			if w.beginMild(&c.mild, nodes); !await(limit, isMild) {
				w.t.Errorf("the mild fault at %v is not named", w.namesOf(nodes))
			}
		} else if c.serious.begin(w); !await(limit, isSerious) && !(mayBeEffect && c.isMildFirst) {
			w.t.Errorf("the serious fault is hidden by the one at %v", w.namesOf(nodes))
		}
		await(steady, nil)
	}
	for _, f := range w.seen {
		// Where the mild fault accounts for some nodes, a fault of all is named at the others.
		isThere := slices.Equal(f.Location.Nodes, w.namesOf(c.serious.nodes)) || mayBeEffect && c.serious.nodes == nil
		isLocated := f.Kind == c.serious.kind && f.Cause == "" && isThere
		if !isMild(f) && !isSerious(f) && !isLocated {
			w.t.Errorf("false beside %v: %s/%s %s", w.namesOf(nodes), f.Kind, f.Cause, f.Summary)
		}
	}
}

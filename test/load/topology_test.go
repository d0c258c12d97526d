//go:build load

package main

import (
	"math/rand/v2"
	"testing"
	"time"

	"netchecker/probe"
)

func TestNetwork_LosesTheStatedShares(t *testing.T) {
	const probes = 2_000_000
	n := network{random: rand.New(rand.NewPCG(1, 1)), node: 1, lossy: 2}
	var shares [probe.Fates]float64
	for i := range time.Duration(probes) {
		shares[n.fate(probe.UDP, n.lossy, int64(i*burstLength), lightLoss)] += 1.0 / probes
	}
	for fate, want := range map[probe.Fate]float64{
		probe.FateRequestLost: lightLoss.loss, probe.FateReplyLost: backgroundLoss, probe.FateLate: backgroundLoss,
	} {
		if got := shares[fate]; got < 0.85*want || got > 1.15*want {
			t.Errorf("fate %d: a share of %g, want %g", fate, got, want)
		}
	}
}

func TestRotation_KeepsGroupAndNetwork(t *testing.T) {
	for _, nodes := range []int{leastNodes, 101, mostNodes} {
		r := newTopology(nodes).rotation(1_234_567)
		for column := range r.columns() {
			to, network := r.apply(column), keyOf(column).Network
			if r.undo(to) != column || r.groupOf(to) != r.groupOf(column) || keyOf(to).Network != network {
				t.Fatalf("%d nodes: column %d becomes %d and then %d", nodes, column, to, r.undo(to))
			}
			if node := nodeAt(addrOf(column, column)); node != nodeOf(column) {
				t.Fatalf("the address of column %d is on node %d", column, node)
			}
		}
	}
}

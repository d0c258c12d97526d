package mesh

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"

	"netchecker/probe"
)

// TestSealAgreesWithALookAtEveryColumn has rows of long runs, since Seal passes over what repeats.
func TestSealAgreesWithALookAtEveryColumn(t *testing.T) {
	luck := rand.New(rand.NewPCG(1, 1))
	for range 200 {
		dests := make([]Dest, 1+luck.IntN(100))
		for i := range dests {
			dests[i].Key = Key{Node: fmt.Sprint("node", i), Network: Network(luck.IntN(Networks))}
		}
		table, err := NewTable(dests)
		if err != nil {
			t.Fatal(err)
		}
		own := luck.IntN(len(dests))
		row := NewRow(Agent{Key: table.Dest(own).Key, IPv4: netip.MustParseAddr("10.0.0.1")}, table)
		var counts [Networks][probe.States]int32
		var bad []uint32
		states := byte(0x55)
		for i := range dests {
			if luck.IntN(20) == 0 {
				states = []byte{0x55, 0x15, 0, byte(luck.Uint32())}[luck.IntN(4)]
			}
			if row.planes[statesPlane][i] = states; i == own {
				continue
			}
			counts[table.Dest(i).Network][pathStates[states]]++
			if pathStates[states] != probe.OK {
				bad = append(bad, uint32(i)<<2|uint32(pathStates[states]))
			}
		}
		if row.Seal(); row.counts != counts || !slices.Equal(row.bad, bad) {
			t.Fatalf("%x: counts %v and bad %v, want %v and %v",
				row.planes[statesPlane], row.counts, row.bad, counts, bad)
		}
	}
}

package read

import (
	"maps"
	"testing"

	"netchecker/probe/evidence"
)

func TestTransmitted_CountsEachPacketOfIPOnce(t *testing.T) {
	t.Parallel()
	links := map[int]*device{}
	for i, l := range []struct {
		kind          string
		master, lower int
	}{
		{kind: "bond"}, {master: 1}, {kind: "vlan", lower: 1},
		{kind: "bridge"}, {kind: "veth", master: 4},
		{kind: "vrf"}, {master: 6},
	} {
		link := evidence.Link{Index: i + 1, Kind: l.kind, TX: evidence.Traffic{Packets: 100, Dropped: 1}}
		links[link.Index] = &device{Link: link, master: l.master, lower: l.lower}
	}
	want := map[int]uint64{1: 101, 3: 1, 4: 101, 6: 101, 7: 101}
	if got := transmitted(links); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

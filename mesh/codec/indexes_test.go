package codec

import (
	"net/netip"
	"testing"

	"netchecker/mesh"
	"netchecker/mesh/roster"
)

func TestIndexes_StayWithTheNewestRoster(t *testing.T) {
	rosterOf := func(version uint64, node string) *roster.Roster {
		agent := mesh.Agent{Key: mesh.Key{Node: node}, Name: "agent-" + node, IPv4: netip.MustParseAddr("192.0.2.1")}
		return &roster.Roster{Version: version, Agents: []roster.Member{{Agent: agent, Life: roster.Alive}}}
	}
	var indexes Indexes
	older := rosterOf(1, "a")
	first := indexes.Follow(older)
	newest := indexes.Follow(rosterOf(2, "b"))
	if first == newest {
		t.Fatal("two rosters have one index")
	}
	if indexes.Follow(older) != newest {
		t.Error("a late request has brought the older index back")
	}
}

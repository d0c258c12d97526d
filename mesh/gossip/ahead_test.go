package gossip

import (
	"math"
	"testing"
	"time"
)

// TestNobodyIsKeptFromBeingHeard has somebody repeat what a member said of itself, in incarnations up to the last one:
// what the member says later was old news to everybody, for as long as it lived.
func TestNobodyIsKeptFromBeingHeard(t *testing.T) {
	for name, more := range map[string]uint32{"the last that is believed": contradictions, "the last": math.MaxUint32} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, net *memnet) {
				members := net.provenMesh(t, 4)
				self := members[1].Self()
				latest := max(incarnationAt(time.Now())+more, more)
				net.inject(forge(self.Name, addressOfAgent(self), latest, members[1].meta()))
				time.Sleep(3 * time.Second)
				self.Zone = "elsewhere"
				if err := members[1].UpdateSelf(self); err != nil {
					t.Fatal(err)
				}
				within(t, 30*time.Second, "its news in all rosters", func() bool {
					for _, g := range members {
						if m, _ := g.Roster().Find(self.Key); m.Zone != self.Zone {
							return false
						}
					}
					return true
				})
				members[1].Leave(t.Context())
				if got := life(members[0], self); got != self.Name+" left" {
					t.Errorf("after its farewell: %s", got)
				}
			})
		})
	}
}

// TestListsLoseWhatCannotBe hands a member a list in which somebody is far ahead, and others are not.
func TestListsLoseWhatCannotBe(t *testing.T) {
	entry := func(i int, incarnation uint32, state int) []byte {
		a := testAgent(i)
		return packed(t, 0, struct {
			Name        string
			Addr        []byte
			Port        uint16
			Meta        []byte
			Incarnation uint32
			State       int
			Vsn         []uint8
		}{a.Name, a.IPv4.AsSlice(), a.GossipPort, a.AppendMeta(nil), incarnation, state, []uint8{1, 5, 2, 0, 0, 0}})[1:]
	}
	latest := incarnationAt(time.Now())
	good := [][]byte{entry(1, 1, 0), entry(2, latest+contradictions, 0), entry(3, latest, 2)}
	bad := [][]byte{entry(4, latest+contradictions+1, 0), entry(5, latest+1, 2), entry(6, math.MaxUint32, 1)}
	list := func(entries ...[]byte) []byte {
		out := packed(t, msgPushPull, listHeader{Nodes: len(entries), Join: true})
		for _, e := range entries {
			out = append(out, e...)
		}
		return out
	}
	want := string(list(good...))
	for _, mixed := range [][]byte{
		list(good...),
		list(bad[0], good[0], bad[1], good[1], good[2], bad[2]),
		list(good[0], good[1], bad[0], bad[1], bad[2], good[2]),
	} {
		if got, _, err := trimList(mixed, latest); err != nil || string(got) != want {
			t.Errorf("%q, %v, want %q", got, err, want)
		}
	}
	if got, _, err := trimList(list(bad...), latest); err != nil || string(got) != string(list()) {
		t.Errorf("%q, %v, want an empty list", got, err)
	}
	cut := list(good...)
	if _, _, err := trimList(cut[:len(cut)-3], latest); err == nil {
		t.Error("a list that is cut short is taken")
	}
}

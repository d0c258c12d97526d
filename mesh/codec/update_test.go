package codec

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/roster"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// rosterOfNodes has both agents of so many nodes.
func rosterOfNodes(nodes int) *roster.Roster {
	r := &roster.Roster{}
	for i := range nodes {
		for n := range mesh.Network(mesh.Networks) {
			a := testAgent(1, n, 0)
			a.Node = fmt.Sprint("node", i)
			r.Agents = append(r.Agents, roster.Member{Agent: a})
		}
	}
	return r
}

// sampleUpdate has a part of each kind about the destinations of index, and about one that it lacks.
func sampleUpdate(index *mesh.Index) *mesh.Update {
	ids, stranger := index.IDs(), mesh.DestID{Agent: 1<<64 - 1, Family: mesh.IPv6}
	return &mesh.Update{
		Head: mesh.Row{
			Source: testAgent(1, mesh.Pod, 0), Sequence: 9, Interval: time.Second, Turn: time.Minute,
			Known:       mesh.Known{Agents: 1, Alive: 2},
			Experiments: true, Recording: &evidence.Recording{
				ID: 1 << 63, Displaced: true, Missed: 5,
				Bursts:   [evidence.Slots]probe.Burst{3: {Sent: 20, Marked: 10, Lost: 19, Refused: 1}},
				Counters: map[evidence.Counter]*evidence.Series{evidence.IPInECT1: {3: 10}, evidence.UDPNoPorts: {}},
				Links: []evidence.LinkSeries{{Name: "eth0",
					Counters: [evidence.LinkCounters]evidence.Series{1: {17: 1 << 31}}}},
			},
			Services: []probe.Service{{Name: "dns", Kind: probe.ServiceDNSUDP, State: probe.OK}},
		},
		Base: 7, Index: index.Hash(), Digest: 1 << 60, Troubled: 3, Tally: sampleTally(),
		Changes: []mesh.Change{
			{Dest: ids[0], Cell: mesh.Cell{States: 0x57, RTT: [3]uint8{1, 2, 3}, Loss: 200}, Heard: 3},
			{Dest: ids[3]}, {Dest: stranger, Heard: 1},
		},
		Outcomes: []mesh.Outcome{
			{Dest: ids[3], Kind: probe.ICMP, RTT: 40, Age: mesh.MaxOutcomeAge},
			{Dest: stranger, Lost: true, Age: time.Second},
			{Dest: ids[1], Requested: true, RTT: 1, Age: mesh.OutcomeStep}, {Dest: ids[1], Kind: probe.MTU},
		},
		Details: []mesh.DestDetail{
			{ID: ids[0], Detail: mesh.Detail{Probes: [probe.Kinds]mesh.ProbeDetail{{MaxBytes: 1400, AgeMillis: 5}},
				SinceLossMillis: 700}},
		},
		HeardDetails: []mesh.DestHeardDetail{
			{ID: ids[2], HeardDetail: mesh.HeardDetail{Boot: 4}},
			{ID: stranger, HeardDetail: mesh.HeardDetail{Boot: 5, Highest: 6, BadFlows: 2, AgeMillis: 7,
				OtherSource:   [16]byte{0xfd, 15: 1},
				IsAlwaysOther: true}},
		},
	}
}

func sectionsOf(u *mesh.Update, index *mesh.Index) []byte {
	raw, _ := appendUpdate(nil, nil, u, index)
	return raw
}

// isSameUpdate compares all that is sent.
func isSameUpdate(a, b *mesh.Update) bool {
	one, other := *a, *b
	for _, u := range []*mesh.Update{&one, &other} {
		u.Tally = u.WholeTally()
		u.Tally.Paths = slices.SortedFunc(slices.Values(u.Tally.Paths), func(a, b mesh.PathCount) int { // in any order
			return strings.Compare(fmt.Sprint(a), fmt.Sprint(b))
		})
		u.Positions = mesh.Positions{}
	}
	return reflect.DeepEqual(one, other)
}

func TestUpdate_IsBoundedS2(t *testing.T) {
	codec, want := New(), sampleUpdate(rosterOfNodes(3).Index())
	want.Index = 0
	body := codec.EncodeUpdate(nil, want, nil)
	if got, err := codec.DecodeUpdate(body, &Indexes{}); body[4] != s2Mark || err != nil || !isSameUpdate(got, want) {
		t.Errorf("mark %d: got %+v, %v", body[4], got, err)
	}
	for n := range body {
		if _, err := codec.DecodeUpdate(body[:n], &Indexes{}); err == nil {
			t.Errorf("accepted the first %d bytes", n)
		}
	}
	_, err := codec.DecodeUpdate(binary.AppendUvarint(body[:5], MaxRow+1), &Indexes{})
	if err == nil || !strings.Contains(err.Error(), "at most") {
		t.Errorf("too long: %v", err)
	}
}

func TestUpdate_RoundTrip(t *testing.T) {
	roster, codec := rosterOfNodes(3), New()
	var indexes Indexes
	indexes.Follow(roster)
	want := sampleUpdate(roster.Index())
	for _, index := range []*mesh.Index{nil, roster.Index()} {
		want.Index = index.Hash()
		body := codec.EncodeUpdate(nil, want, index)
		got, err := codec.DecodeUpdate(body, &indexes)
		if err != nil {
			t.Fatal(err)
		}
		if !isSameUpdate(got, want) {
			t.Errorf("with index %x:\n got %+v\nwant %+v", index.Hash(), got, want)
		}
		if IsWholeRow(body) {
			t.Error("taken for a whole row")
		}
	}
}

// An update that is under way while the roster changes must still mean the destinations that it was made for.
func TestUpdate_KeepsItsDestinationsWhenTheRosterChanges(t *testing.T) {
	var indexes Indexes
	roster, codec := rosterOfNodes(3), New()
	indexes.Follow(roster)
	want := sampleUpdate(roster.Index())
	body := codec.EncodeUpdate(nil, want, roster.Index())
	for i := range mesh.KeptIndexes {
		if got, err := codec.DecodeUpdate(body, &indexes); err != nil || !isSameUpdate(got, want) {
			t.Fatalf("after %d changes: %+v, %v", i, got, err)
		}
		indexes.Follow(rosterOfNodes(4 + i))
	}
	for i := range mesh.KeptIndexes {
		indexes.Follow(rosterOfNodes(100 + i))
	}
	if _, err := codec.DecodeUpdate(body, &indexes); !errors.Is(err, ErrUnknownTable) {
		t.Errorf("with an index that was forgotten: %v", err)
	}
}

func TestDecodeUpdate_NamesWhatIsWrong(t *testing.T) {
	codec := New()
	for want, spoil := range map[string]func(*mesh.Update){
		"changes: not in order": func(u *mesh.Update) { u.Base, u.Changes[1] = 0, u.Changes[0] },
		"changes: number 2":     func(u *mesh.Update) { u.Changes[2].Dest.Family = 2 },
		"details: not in order": func(u *mesh.Update) { u.Details = append(u.Details, u.Details...) },
		"heard: number 1025": func(u *mesh.Update) {
			u.HeardDetails = make([]mesh.DestHeardDetail, mesh.MaxDetails+1)
		},
		"outcomes: number 2049":  func(u *mesh.Update) { u.Outcomes = make([]mesh.Outcome, mesh.MaxOutcomes+1) },
		"base 9 is not before":   func(u *mesh.Update) { u.Base = u.Head.Sequence },
		"interval 0s: want 500m": func(u *mesh.Update) { u.Head.Interval = 0 },
	} {
		u := sampleUpdate(rosterOfNodes(3).Index())
		spoil(u)
		_, err := codec.DecodeUpdate(codec.EncodeUpdate(nil, u, nil), &Indexes{})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// FuzzUpdateSections fuzzes behind the compression. What is accepted must survive being encoded again.
func FuzzUpdateSections(f *testing.F) {
	var indexes Indexes
	roster := rosterOfNodes(3)
	indexes.Follow(roster)
	index := roster.Index()
	f.Add(sectionsOf(sampleUpdate(index), index))
	f.Add(sectionsOf(sampleUpdate(index), nil))
	f.Fuzz(func(t *testing.T, raw []byte) {
		u, err := parseUpdate(&mesh.Update{}, raw, &indexes)
		if err != nil {
			return
		}
		again, err := parseUpdate(&mesh.Update{}, sectionsOf(u, index), &indexes)
		if err != nil {
			t.Fatal(err)
		}
		u.Index = index.Hash()
		if u.Head, again.Head = (mesh.Row{}), (mesh.Row{}); !isSameUpdate(u, again) {
			t.Errorf("got %+v, want %+v", again, u)
		}
	})
}

func FuzzParseAgents(f *testing.F) {
	f.Add(AppendAgent(AppendAgent(nil, testAgent(1, mesh.Pod, 0)), testAgent(2, mesh.Host, 1)))
	f.Fuzz(func(t *testing.T, list []byte) {
		agents, _ := ParseAgents(list)
		for _, a := range agents {
			if err := a.Check(); err != nil {
				t.Errorf("%+v: %v", a, err)
			}
		}
	})
}

func podOf(node int) mesh.DestID { return mesh.DestID{Agent: testAgent(node, mesh.Pod, 0).ID()} }

// oneOfTenLost is a tally of probes to the pod of a node.
func oneOfTenLost(node int, since uint64) mesh.Tally {
	return mesh.Tally{Since: since, Trips: mesh.Histogram{3: 9},
		Paths:  []mesh.PathCount{{Dest: podOf(node), ProbeCount: mesh.ProbeCount{Sent: 10, Lost: 1}}},
		Misses: []mesh.Miss{{Dest: podOf(node), Fate: probe.FateRequestLost, Age: time.Second}}}
}

func testAgent(node int, network mesh.Network, run int) mesh.Agent {
	host := byte(node)
	addr := netip.AddrFrom4([4]byte{10, 244, host, 2})
	if network == mesh.Host {
		addr = netip.AddrFrom4([4]byte{192, 0, 2, host})
	}
	return mesh.Agent{
		Name: fmt.Sprintf("agent-%s-%d-%d", network, node, run),
		Key:  mesh.Key{Node: fmt.Sprintf("node%d", node), Network: network},
		IPv4: addr, ProbePort: 8095, GossipPort: 8096, MTU: 1450, Boot: uint64(1000 + run),
	}
}

package evidence

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/probe"
)

// meshSnapshot is what a node of a mesh of n nodes says: a flannel network, two agents a node.
func meshSnapshot(n int) *Snapshot {
	pod := func(i, host int) netip.Addr { return netip.AddrFrom4([4]byte{10, 244, byte(i), byte(host)}) }
	node := func(i int) netip.Addr { return netip.AddrFrom4([4]byte{192, 0, 2, byte(i)}) }
	s := &Snapshot{
		At: time.Unix(1_790_000_000, 12345).UTC(), Interval: 30 * time.Second, Took: 3 * time.Millisecond,
		Sysctls:       map[string]int64{"net.ipv4.ip_forward": 1, "net.ipv4.conf.all.rp_filter": 2},
		NeighborTable: NeighborTable{IPv4: n, IPv6: 3, Bad: 1},
		Rules: []Rule{
			{Table: LocalTable, Action: RuleLookup},
			{Priority: 30400, From: netip.PrefixFrom(node(1), 32), Table: 30400, Action: RuleLookup},
		},
		Listeners: []Listener{
			{Proto: "udp", Addr: netip.IPv4Unspecified(), Port: 8472},
			{Proto: "tcp", Addr: netip.IPv6Unspecified(), Port: 8095, Queued: 3},
		},
		Lately: []Carried{{"flannel.1", 2 * time.Second, 7, 300}},
		Speeds: []Speed{{"eth0", 25000, 0x1020}},
		CNIAgents: []CNIAgent{
			{Cilium, CNISilent, "", true}, {Felix, CNIUnhealthy, "CalculationGraph: timed out", false},
		},
		Throughput: &probe.Throughput{
			ID: 1 << 63, To: node(2), Streams: 4, Took: 5 * time.Second, Bytes: 1e9, Segments: 1e6, Resent: 3,
			SegmentBytes: 1398, PathMTU: 1450, RTT: time.Millisecond, Limit: 1000, SenderHeld: true, Err: "because",
		},
		BGP:         &BGP{Peers: []netip.Addr{node(2), node(3)}},
		BGPAttempts: []BGPAttempt{{Source: node(1), Peer: node(4)}},
		Duplicates:  []Duplicate{{netip.MustParseAddr("2001:db8::3"), "eth0"}},
		Traces: []probe.Trace{
			{To: node(2), Flow: 3, IsDead: true, IsBig: true, IsLossy: true,
				Hops: []netip.Addr{node(9), {}, pod(1, 1)}}, {To: node(3)},
		},
		VirtualServers: []VirtualServer{
			{ServicePort{netip.AddrPortFrom(node(9), 53), true}, true,
				[]netip.AddrPort{netip.AddrPortFrom(pod(2, 3), 53)}, 1, 2},
			{},
		},
		GoneRules: []GoneRule{
			{Rule{Priority: 1536, From: netip.PrefixFrom(pod(1, 2), 32), Table: 2, Action: RuleLookup},
				5 * time.Second},
		},
		Controls: []Control{
			{Dev: "lo"},
			{Dev: "eth0", NoARP: true, XDP: true, Blocked: true, Isolated: true, Ingress: "bpf,u32", Egress: "u32",
				Dropped: 7, Peer: 9},
		},
		TunnelPorts: []TunnelPort{{"genev_sys_6081", 6081}},
		Missing:     []Missing{{"routes", "out of time"}},
		LeftOut:     LeftOut{Routes: 3, FirewallRules: 1},
		Answers: []Answer{
			{Question: Question{Destination: pod(2, 2), Source: pod(1, 2), Incoming: "cni0"},
				Match: netip.MustParsePrefix("10.244.2.0/24"), Table: MainTable,
				Proto: 2, Type: RouteUnicast, Dev: "flannel.1", Via: pod(2, 0), MTU: 1450, Encap: "ip", Outer: node(2),
				Back: "cni0"},
			{Question: Question{Destination: pod(3, 2)}, Errno: ErrnoReversePath},
		},
	}
	s.Links = []Link{
		{Name: "lo", Kind: "loopback", Index: 1, Up: true, LowerUp: true, MTU: 65536,
			Addrs: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/8")}},
		{Name: "eth0", Index: 2, Up: true, LowerUp: true, Oper: OperUp, MTU: 1500,
			MAC: MAC{2, 0, 0, 0, 0, 1}, Qdisc: "fq",
			Addrs: []netip.Prefix{netip.PrefixFrom(node(1), 24)}, Offload: OffloadKnown | OffloadTSO,
			RX: Traffic{1000, 1, 2}},
		{Name: "flannel.1", Kind: "vxlan", Index: 4, Lower: "eth0", Up: true, LowerUp: true, MTU: 1450,
			VXLAN: &VXLAN{ID: 1, Port: 8472, Local: node(1)}},
	}
	for i := range Counters {
		if i%7 != 3 {
			s.Counters[i] = Count{Total: rand.Uint64N(1 << 40), Growth: rand.Uint64N(1000), Known: true}
		}
	}
	for i := 2; i <= n; i++ {
		mac := MAC{0xee, 0xee, 0, 0, 0, byte(i)}
		s.Routes = append(s.Routes, Route{
			Dst: netip.PrefixFrom(pod(i, 0), 24), Via: pod(i, 0), Dev: "flannel.1", Table: MainTable,
			Type: RouteUnicast, Onlink: true,
		})
		s.Lookups = append(s.Lookups, Lookup{Dst: node(i), Dev: "eth0", Table: MainTable, Type: RouteUnicast},
			Lookup{
				Dst: pod(i, 2), Via: pod(i, 0), Dev: "flannel.1", Table: MainTable, Type: RouteUnicast,
				Err: probe.CodeNetUnreachable,
			})
		s.Neighbors = append(s.Neighbors, Neighbor{pod(i, 0), mac, "flannel.1", NeighborPermanent},
			Neighbor{node(i), MAC{2, 0, 0, 0, 0, byte(i)}, "eth0", NeighborReachable})
		s.FDB = append(s.FDB, FDB{MAC: mac, Dst: node(i), Dev: "flannel.1", Permanent: true})
	}
	return s
}

func withFirewall(s *Snapshot) *Snapshot {
	s.Firewall = &Firewall{
		Chains: []Chain{
			{Family: "ip", Table: "filter", Name: "FORWARD", Hook: "forward", Priority: -300, Policy: "drop",
				Rules: 4, Jumps: 4},
		},
		Drops: []DropRule{
			{Family: "ip", Table: "filter", Chain: "INPUT", Verdict: "drop", Proto: "udp", PortLow: 8472,
				PortHigh: 8472, ICMPType: -1,
				Src: netip.MustParsePrefix("10.0.0.0/8"), SrcNot: true, Packets: 12, Growth: 2, SYN: true, State: "new",
				Partly: true},
		},
	}
	return s
}

func TestSnapshotSurvivesTheWire(t *testing.T) {
	for name, s := range map[string]*Snapshot{
		"5 nodes":        meshSnapshot(5),
		"100 nodes":      meshSnapshot(100),
		"firewall":       withFirewall(meshSnapshot(2)),
		"empty firewall": {At: time.Unix(1, 0).UTC(), Firewall: &Firewall{}},
		"nothing":        {},
	} {
		t.Run(name, func(t *testing.T) {
			b := AppendSnapshot([]byte("before"), s)
			got, err := ParseSnapshot(b[len("before"):])
			if err != nil {
				t.Fatal(err)
			}
			if !reflect.DeepEqual(got, s) {
				t.Errorf("got  %+v\nwant %+v", got, s)
			}
			t.Logf("%d bytes", len(b))
		})
	}
}

// TestEverySectionIsTested: what the example leaves empty, the codec may lose unnoticed.
func TestEverySectionIsTested(t *testing.T) {
	s := reflect.ValueOf(withFirewall(meshSnapshot(2))).Elem()
	for i := range s.NumField() {
		if s.Field(i).IsZero() {
			t.Errorf("the example has no %s: fill it in meshSnapshot", s.Type().Field(i).Name)
		}
	}
}

// TestPartsOfAPackedSnapshotAreThoseOfTheWhole opens each part alone and all at once.
func TestPartsOfAPackedSnapshotAreThoseOfTheWhole(t *testing.T) {
	s := withFirewall(meshSnapshot(5))
	p, err := ParsePacked(Pack(s).Append(nil))
	if err != nil {
		t.Fatal(err)
	}
	for part, both := range map[string][2]any{
		"all": {p.Open(), s}, "links": {p.Links(), s.Links}, "routes": {p.Routes(), s.Routes},
		"traces": {p.Traces(), s.Traces}, "throughput": {p.Throughput(), s.Throughput},
	} {
		if !reflect.DeepEqual(both[0], both[1]) {
			t.Errorf("%s:\ngot  %+v\nwant %+v", part, both[0], both[1])
		}
	}
	var nothing *Packed
	if nothing.Open() != nil || nothing.Links() != nil || nothing.Routes() != nil || nothing.Traces() != nil ||
		nothing.Throughput() != nil || nothing.Size() != 0 {
		t.Error("nothing holds something")
	}
	if _, err := ParsePacked([]byte{snapshotVersion + 1}); !errors.Is(err, ErrSnapshot) {
		t.Errorf("of another version: %v", err)
	}
}

func TestParsePacked_CompressesTheEntriesOfPeers(t *testing.T) {
	sent := Pack(meshSnapshot(100))
	kept, err := ParsePacked(sent.Append(nil))
	if err != nil || kept.Size() >= sent.Size() {
		t.Fatalf("%d bytes of %d: %v", kept.Size(), sent.Size(), err)
	}
	if !bytes.Equal(kept.Append(nil), sent.Append(nil)) || !reflect.DeepEqual(kept.Open(), sent.Open()) ||
		!reflect.DeepEqual(kept.Listeners(), sent.Open().Listeners) {
		t.Error("the snapshot has changed")
	}
}

func TestSnapshotIsShortenedToItsLimit(t *testing.T) {
	s := meshSnapshot(2)
	for i := range 5000 {
		a := netip.AddrFrom4([4]byte{10, 1, byte(i >> 8), byte(i)})
		s.Routes = append(s.Routes, Route{Dst: netip.PrefixFrom(a, 32), Table: uint32(i)})
		s.Neighbors = append(s.Neighbors, Neighbor{IP: a})
	}
	b := AppendSnapshot(nil, s)
	got, err := ParseSnapshot(b)
	if err != nil || len(b) > MaxSnapshotBytes {
		t.Fatalf("%d bytes, %v", len(b), err)
	}
	if lost := len(s.Routes) - len(got.Routes); lost == 0 || lost != got.LeftOut.Routes-s.LeftOut.Routes {
		t.Errorf("%d routes lost, left out %d", lost, got.LeftOut.Routes)
	}
	const why = "too long for a report"
	want := append(slices.Clone(s.Missing), Missing{"neighbors", why}, Missing{"routes", why})
	if !equalMissing(got.Missing, want) {
		t.Errorf("missing %v, want %v", got.Missing, want)
	}
	if len(s.Routes) != 5001 || s.LeftOut.Routes != 3 || len(got.FDB) != 1 {
		t.Error("the snapshot itself was changed, or a short list was cut")
	}
}

// equalMissing compares without regard to the order.
func equalMissing(a, b []Missing) bool {
	return len(a) == len(b) && !slices.ContainsFunc(a, func(m Missing) bool { return !slices.Contains(b, m) })
}

func tagOf(part string) byte {
	at := slices.IndexFunc(sections[:], func(row section) bool { return row.part == part })
	return sections[at].tag
}

func TestSectionsAreInTheOrderOfTheirTags(t *testing.T) {
	last := byte(0)
	for i, row := range sections {
		if row.tag <= last {
			t.Errorf("section %d (%s) has tag %d: a reader refuses what is out of order", i, row.part, row.tag)
		}
		last = row.tag
	}
}

func TestSnapshotFromElsewhereIsNotTrusted(t *testing.T) {
	good := AppendSnapshot(nil, withFirewall(meshSnapshot(3)))
	for i := range good {
		if _, err := ParseSnapshot(good[:i]); err != nil && !errors.Is(err, ErrSnapshot) {
			t.Fatalf("%d bytes: error %v", i, err)
		}
	}
	long := append([]byte{snapshotVersion, 200, 0xff, 0xff, 0x07}, make([]byte, MaxSnapshotBytes)...)
	for name, b := range map[string][]byte{
		"empty": nil, "version": {9}, "too long": long, "length": {snapshotVersion, tagOf("head"), 0xff, 0xff},
		"order":             {snapshotVersion, tagOf("rules"), 1, 0, tagOf("routes"), 1, 0},
		"count":             {snapshotVersion, tagOf("routes"), 2, 0xff, 0x7f},
		"trailing":          {snapshotVersion, tagOf("routes"), 2, 0, 0},
		"control character": {snapshotVersion, tagOf("names"), 2, 1, 0x1b},
		"prefix of 99 bits": {snapshotVersion, tagOf("routes"), 7, 1, 4, 10, 0, 0, 0, 99},
	} {
		if _, err := ParseSnapshot(b); !errors.Is(err, ErrSnapshot) {
			t.Errorf("%s: error %v", name, err)
		}
	}
	if s, err := ParseSnapshot([]byte{snapshotVersion, 200, 3, 1, 2, 3}); err != nil || s == nil {
		t.Errorf("a section of a newer version: %v", err)
	}
}

func TestTextThatCannotBePrintedIsReplaced(t *testing.T) {
	s := &Snapshot{Links: []Link{{Name: "bad\x1b[31m\xff", Kind: strings.Repeat("é", 300)}}}
	got, err := ParseSnapshot(AppendSnapshot(nil, s))
	if err != nil || got.Links[0].Name != "bad?[31m?" || len(got.Links[0].Kind) > maxWireString {
		t.Errorf("%+v, %v", got, err)
	}
}

// TestANameThatManyRecordsShareIsReadOnce: such a snapshot compresses to almost nothing, and an agent that sent one
// with each row kept the server busy.
func TestANameThatManyRecordsShareIsReadOnce(t *testing.T) {
	s := &Snapshot{Duplicates: make([]Duplicate, 20_000)}
	for i := range s.Duplicates {
		s.Duplicates[i].Dev = strings.Repeat("a ", maxWireString/2)
	}
	b := AppendSnapshot(nil, s)
	allocs := testing.AllocsPerRun(1, func() {
		if got, err := ParseSnapshot(b); err != nil || len(got.Duplicates) != len(s.Duplicates) {
			t.Fatalf("%d bytes: %v", len(b), err)
		}
	})
	if allocs > 100 {
		t.Errorf("%.0f allocations for %d records with one name", allocs, len(s.Duplicates))
	}
}

func FuzzParseSnapshot(f *testing.F) {
	f.Add(AppendSnapshot(nil, withFirewall(meshSnapshot(3))))
	f.Add([]byte{snapshotVersion, 200, 3, 1, 2, 3})
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := ParseSnapshot(b)
		if _, checked := ParsePacked(b); (checked == nil) != (err == nil) {
			t.Fatalf("%x: checked with %v, parsed with %v", b, checked, err)
		}
		if err != nil {
			return
		}
		wire := AppendSnapshot(nil, s)
		again, err := ParseSnapshot(wire)
		if err != nil || len(wire) > MaxSnapshotBytes || !bytes.Equal(AppendSnapshot(nil, again), wire) {
			t.Errorf("%x became %x, %v", b, wire, err)
		}
	})
}

func BenchmarkSnapshotCodec(b *testing.B) {
	for _, n := range []int{5, 100, 250} {
		s := meshSnapshot(n)
		wire := AppendSnapshot(nil, s)
		b.Run(fmt.Sprintf("append/%d nodes", n), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				wire = AppendSnapshot(wire[:0], s)
			}
			b.ReportMetric(float64(len(wire)), "wire-B")
		})
		b.Run(fmt.Sprintf("links/%d nodes", n), func(b *testing.B) {
			p := Pack(s)
			b.ReportAllocs()
			for b.Loop() {
				p.Links()
			}
		})
		b.Run(fmt.Sprintf("parse/%d nodes", n), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if _, err := ParseSnapshot(wire); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

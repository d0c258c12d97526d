package diagnose

import (
	"net/netip"
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
	"netchecker/probe/evidence"
	"netchecker/probe/evidence/evidencetest"
)

func macOf(kind byte, n int) evidence.MAC {
	return evidence.MAC{kind, 0, 0, 0, byte((n + 1) >> 8), byte(n + 1)}
}

func vtepIP(n int) netip.Addr   { a := podAddr(n).As4(); a[3] = 0; return netip.AddrFrom4(a) }
func gateway(n int) netip.Addr  { a := podAddr(n).As4(); a[3] = 1; return netip.AddrFrom4(a) }
func podNet(n int) netip.Prefix { return netip.PrefixFrom(vtepIP(n), 24) }
func nodeNet() netip.Prefix     { return netip.MustParsePrefix("192.0.0.0/16") }

// healthyReadings are what the agents of one cluster read at each moment while their node is as it should be. Making
// and encoding them is half the work of a world, so tests that put the same cluster through many faults do it only
// once.
type healthyReadings map[moment]*evidence.Packed

// moment is one reading of one agent.
type moment struct {
	at   place
	when time.Time
}

// packedSnapshot is snapshotOf as a row carries it.
func (w *world) packedSnapshot(at place) *evidence.Packed {
	isChanged := slices.ContainsFunc(w.faults, func(f fault) bool { return f.evidence != nil })
	isAsked := len(w.tracker.Questions()[w.agents[at].Key]) > 0
	if w.healthy == nil || w.background != nil || isChanged || isAsked {
		return evidence.Pack(w.snapshotOf(at))
	}
	m := moment{at, w.now}
	if w.healthy[m] == nil {
		w.healthy[m] = evidence.Pack(w.snapshotOf(at))
	}
	return w.healthy[m]
}

// snapshotOf is what an agent reads; in a healthy flannel cluster if no other data plane is given.
func (w *world) snapshotOf(at place) *evidence.Snapshot {
	if w.reads != nil {
		return w.kernelSnapshot(at)
	}
	s := &evidence.Snapshot{At: w.now, Interval: 10 * time.Second, Sysctls: map[string]int64{
		"net.ipv4.ip_forward": 1, "net.ipv4.conf.all.forwarding": 1, "net.ipv4.icmp_echo_ignore_all": 0,
		"net.netfilter.nf_conntrack_count": 500, "net.netfilter.nf_conntrack_max": 262144,
	}}
	for c := range s.Counters {
		s.Counters[c].Known = true
	}
	s.Counters[evidence.IPInReceives].Growth, s.Counters[evidence.IPInDelivers].Growth = 1000, 995
	s.Rules = []evidence.Rule{
		{Priority: 0, Table: evidence.LocalTable, Action: evidence.RuleLookup},
		{Priority: 32766, Table: evidence.MainTable, Action: evidence.RuleLookup},
	}
	if at.network == mesh.Pod {
		s.Links = []evidence.Link{
			{Name: "eth0", Kind: "veth", Up: true, LowerUp: true, MTU: 1450,
				Addrs: []netip.Prefix{netip.PrefixFrom(podAddr(at.node), 24)}},
		}
		for m := range w.n {
			if m != at.node && w.looksAt(m) {
				for _, to := range []netip.Addr{podAddr(m), hostAddr(m)} {
					s.Lookups = append(s.Lookups, evidence.Lookup{
						Dst: to, Via: gateway(at.node), Dev: "eth0", Table: evidence.MainTable,
						Type: evidence.RouteUnicast,
					})
				}
			}
		}
		w.touch(at, s)
		return s
	}
	n := at.node
	s.Links = []evidence.Link{
		{Name: "eth0", Up: true, LowerUp: true, MTU: 1500, MAC: macOf(2, n),
			Addrs: []netip.Prefix{netip.PrefixFrom(hostAddr(n), 16)}},
		{Name: "cni0", Kind: "bridge", Up: true, LowerUp: true, MTU: 1450,
			Addrs: []netip.Prefix{netip.PrefixFrom(gateway(n), 24)}},
		{Name: "flannel.1", Kind: "vxlan", Up: true, LowerUp: true, MTU: 1450, MAC: macOf(0xee, n),
			VXLAN: &evidence.VXLAN{ID: 1, Port: 8472, Local: hostAddr(n)},
			Addrs: []netip.Prefix{netip.PrefixFrom(vtepIP(n), 32)}},
		{Name: "veth1", Kind: "veth", Master: "cni0", Up: true, LowerUp: true, MTU: 1450},
	}
	s.Routes = []evidence.Route{{Dst: podNet(n), Dev: "cni0", Table: evidence.MainTable, Type: evidence.RouteUnicast},
		{Dst: nodeNet(), Dev: "eth0", Table: evidence.MainTable, Type: evidence.RouteUnicast},
		{Dst: netip.MustParsePrefix("0.0.0.0/0"), Via: netip.MustParseAddr("192.0.2.254"), Dev: "eth0",
			Table: evidence.MainTable, Type: evidence.RouteUnicast}}
	if w.hostRoutes {
		s.Links[0].Kind = "bond"
		s.Links = slices.DeleteFunc(s.Links, func(l evidence.Link) bool { return l.VXLAN != nil })
	}
	s.Listeners = []evidence.Listener{{Proto: "udp", Port: 8472}, {Proto: "udp", Port: 8095}}
	for m := range w.n {
		if m == n || !w.looksAt(m) {
			continue
		}
		if w.hostRoutes {
			s.Routes = append(s.Routes, evidence.Route{
				Dst: podNet(m), Via: hostAddr(m), Dev: "eth0", Table: evidence.MainTable, Type: evidence.RouteUnicast,
			})
			s.Neighbors = append(s.Neighbors,
				evidence.Neighbor{IP: hostAddr(m), MAC: macOf(2, m), Dev: "eth0", State: evidence.NeighborReachable})
			continue
		}
		s.Routes = append(s.Routes, evidence.Route{
			Dst: podNet(m), Via: vtepIP(m), Dev: "flannel.1", Table: evidence.MainTable,
			Type: evidence.RouteUnicast, Onlink: true,
		})
		s.Neighbors = append(s.Neighbors,
			evidence.Neighbor{IP: vtepIP(m), MAC: macOf(0xee, m), Dev: "flannel.1", State: evidence.NeighborPermanent},
			evidence.Neighbor{IP: hostAddr(m), MAC: macOf(2, m), Dev: "eth0", State: evidence.NeighborReachable})
		s.FDB = append(s.FDB, evidence.FDB{MAC: macOf(0xee, m), Dst: hostAddr(m), Dev: "flannel.1", Permanent: true})
	}
	w.touch(at, s)
	w.lookups(at, s)
	for _, q := range w.tracker.Questions()[mesh.Key{Node: w.names[n], Network: mesh.Host}] {
		s.Answers = append(s.Answers, evidencetest.Answer(s, q))
	}
	if w.spoil != nil {
		w.spoil(at, s)
	}
	return s
}

// looksAt reports whether agents tell of their ways to a node: in a big mesh only of the first few, and
// of those that do not answer.
func (w *world) looksAt(m int) bool { return w.limit == 0 || m < w.limit || slices.Contains(w.hurt, m) }

// touch applies what the faults change in what an agent reads.
func (w *world) touch(at place, s *evidence.Snapshot) {
	if w.background != nil {
		w.background(at, s)
	}
	for i := range w.faults {
		f := &w.faults[i]
		if f.evidence != nil && w.now.Sub(w.since) >= detect && w.isSeen(f) {
			f.evidence(at, s)
		}
	}
}

// lookups answers as the kernel would from the routes.
func (w *world) lookups(at place, s *evidence.Snapshot) {
	for m := range w.n {
		if !w.looksAt(m) {
			continue
		}
		for _, to := range []netip.Addr{podAddr(m), hostAddr(m)} {
			if m == at.node && to == hostAddr(m) {
				continue
			}
			l := evidence.Lookup{Dst: to, Err: probe.CodeNetUnreachable}
			if r := s.RouteTo(to, evidence.MainTable); r != nil {
				l = evidence.Lookup{Dst: to, Via: r.Via, Dev: r.Dev, Table: r.Table, Type: r.Type}
				if r.Type == evidence.RouteBlackhole {
					l.Err = probe.CodeInvalid
				}
			}
			s.Lookups = append(s.Lookups, l)
		}
	}
}

func dropRoutes(s *evidence.Snapshot, is func(evidence.Route) bool) {
	var kept []evidence.Route
	for _, r := range s.Routes {
		if !is(r) {
			kept = append(kept, r)
		}
	}
	s.Routes = kept
}

func dropNeighbors(s *evidence.Snapshot, is func(evidence.Neighbor) bool) {
	var kept []evidence.Neighbor
	for _, n := range s.Neighbors {
		if !is(n) {
			kept = append(kept, n)
		}
	}
	s.Neighbors = kept
}

func grow(s *evidence.Snapshot, c evidence.Counter, n uint64) { s.Counters[c].Growth += n }

// vanish makes packets come in and be delivered to nobody.
func vanish(s *evidence.Snapshot, n uint64) { s.Counters[evidence.IPInReceives].Growth += n }

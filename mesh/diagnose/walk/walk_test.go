package walk

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"netchecker/probe"
	"netchecker/probe/evidence"
	"netchecker/probe/evidence/evidencetest"
)

func node(i int) netip.Addr { return netip.AddrFrom4([4]byte{192, 0, 2, byte(i)}) }
func pod(i int) netip.Addr  { return netip.AddrFrom4([4]byte{10, 244, byte(i), 2}) }
func vtep(i int) netip.Addr { return netip.AddrFrom4([4]byte{10, 244, byte(i), 0}) }

func mac(kind, i int) evidence.MAC { return evidence.MAC{2, 0, 0, 0, byte(kind), byte(i)} }

func up(l evidence.Link) evidence.Link {
	l.Up, l.LowerUp = true, true
	return l
}

// flannel makes the ends of a healthy vxlan network of n nodes.
func flannel(n int) []*End {
	ends := make([]*End, n+1)
	for i := 1; i <= n; i++ {
		h := &evidence.Snapshot{
			Sysctls: map[string]int64{
				"net.ipv4.ip_forward": 1, "net.ipv4.conf.cni0.forwarding": 1, "net.ipv4.conf.flannel/1.forwarding": 1,
			},
		}
		h.Links = []evidence.Link{
			up(evidence.Link{
				Name: "eth0", Index: 2, MAC: mac(0, i), Addrs: []netip.Prefix{netip.PrefixFrom(node(i), 24)},
			}),
			up(evidence.Link{
				Name: "cni0", Kind: "bridge", Index: 3, Addrs: []netip.Prefix{netip.PrefixFrom(pod(i).Prev(), 24)},
			}),
			up(evidence.Link{
				Name: "flannel.1", Kind: "vxlan", Index: 4, Lower: "eth0", MAC: mac(1, i),
				VXLAN: &evidence.VXLAN{ID: 1, Port: 8472, Local: node(i)},
			}),
		}
		h.Listeners = []evidence.Listener{{Proto: "udp", Port: 8472}}
		h.Neighbors = []evidence.Neighbor{{IP: pod(i), MAC: mac(2, i), Dev: "cni0", State: evidence.NeighborReachable}}
		h.Lookups = []evidence.Lookup{
			{Dst: pod(i), Dev: "cni0", Table: evidence.MainTable, Type: evidence.RouteUnicast},
		}
		h.Routes = []evidence.Route{
			{Dst: netip.PrefixFrom(vtep(i), 24), Dev: "cni0", Table: evidence.MainTable, Type: evidence.RouteUnicast},
			{Dst: netip.MustParsePrefix("0.0.0.0/0"), Via: node(254), Dev: "eth0", Table: evidence.MainTable,
				Type: evidence.RouteUnicast},
		}
		p := &evidence.Snapshot{
			Links: []evidence.Link{
				up(evidence.Link{
					Name: "eth0", Kind: "veth", Index: 2, MAC: mac(2, i),
					Addrs: []netip.Prefix{netip.PrefixFrom(pod(i), 24)},
				}),
			},
		}
		for j := 1; j <= n; j++ {
			if j == i {
				continue
			}
			h.Lookups = append(h.Lookups,
				evidence.Lookup{Dst: node(j), Dev: "eth0", Table: evidence.MainTable, Type: evidence.RouteUnicast},
				evidence.Lookup{
					Dst: pod(j), Via: vtep(j), Dev: "flannel.1", Table: evidence.MainTable, Type: evidence.RouteUnicast,
				})
			h.Routes = append(h.Routes, evidence.Route{
				Dst: netip.PrefixFrom(vtep(j), 24), Via: vtep(j), Dev: "flannel.1", Table: evidence.MainTable,
				Type: evidence.RouteUnicast,
			})
			h.Neighbors = append(h.Neighbors,
				evidence.Neighbor{IP: node(j), MAC: mac(0, j), Dev: "eth0", State: evidence.NeighborReachable},
				evidence.Neighbor{IP: vtep(j), MAC: mac(1, j), Dev: "flannel.1", State: evidence.NeighborPermanent})
			h.FDB = append(h.FDB, evidence.FDB{MAC: mac(1, j), Dst: node(j), Dev: "flannel.1", Permanent: true})
			p.Lookups = append(p.Lookups, evidence.Lookup{
				Dst: pod(j), Via: pod(i).Prev(), Dev: "eth0", Table: evidence.MainTable, Type: evidence.RouteUnicast,
			})
		}
		ends[i] = &End{Node: fmt.Sprint("node", i), Host: h, Pod: p, HostAddr: node(i), PodAddr: pod(i)}
	}
	return ends
}

// follow walks from one node to another, both of which have answered what the walk asks them.
func follow(ends []*End, from, to int) []Hop {
	p := pathOf(ends, from, to)
	ask(p)
	return p.Follow()
}

func ask(p *Path) {
	from, to := p.Questions()
	for e, list := range map[*End][]evidence.Question{p.From: from, p.To: to} {
		for _, q := range list {
			if e.Host != nil && e.Host.Answer(q) == nil {
				e.Host.Answers = append(e.Host.Answers, evidencetest.Answer(e.Host, q))
			}
		}
	}
}

func pathOf(ends []*End, from, to int) *Path {
	held := func(a netip.Addr) (n int) {
		for _, e := range ends[1:] {
			if e.Host != nil && e.Host.Holder(a) != nil {
				n++
			}
		}
		return n
	}
	return &Path{From: ends[from], To: ends[to], FromPod: true, ToPod: true, Fabric: OK, Held: held}
}

func TestHealthyWayIsThrough(t *testing.T) {
	ends := flannel(5)
	hops := follow(ends, 3, 4)
	var names []string
	for i := range hops {
		names = append(names, hops[i].Name)
	}
	want := []string{SourcePod, IntoNode, Routing, Encapsulation, OuterRoute, Fabric, Arrival, Delivery, DestinationPod}
	if !Through(hops) || !slices.Equal(names, want) {
		t.Errorf("%+v", hops)
	}
	if h := First(hops, [][]Hop{follow(ends, 1, 2), follow(ends, 1, 5)}, nil); h != nil {
		t.Errorf("broken: %+v", h)
	}
}

// damages are what may be wrong with a fact on the way from node 3 to node 4, with the hop that shows it.
var damages = []struct {
	name    string
	do      func(from, to *End)
	hop     string
	node    string
	problem Problem
}{
	{"pod without a route", func(a, _ *End) { lookup(a.Pod, pod(4)).Err = 4 }, SourcePod, "node3", NoRoute},
	// Of these the kernel tells a sender the error alone, and no type.
	{"pod's route is unreachable", func(a, _ *End) {
		l := lookup(a.Pod, pod(4))
		l.Err, l.Type = probe.CodeHostUnreachable, 0
	}, SourcePod, "node3", Refused},
	{"pod's route is prohibited", func(a, _ *End) {
		l := lookup(a.Pod, pod(4))
		l.Err, l.Type = probe.CodeNotPermitted, 0
	}, SourcePod, "node3", Refused},
	{"pod's link down", func(a, _ *End) { a.Pod.Links[0].Up = false }, SourcePod, "node3", LinkDown},
	{"pod finds no gateway", func(a, _ *End) {
		a.Pod.Neighbors = append(a.Pod.Neighbors,
			evidence.Neighbor{IP: pod(3).Prev(), Dev: "eth0", State: evidence.NeighborFailed})
	}, SourcePod, "node3", NoNeighbor},
	{"bridge down", func(a, _ *End) { a.Host.Link("cni0").Up = false }, IntoNode, "node3", LinkDown},
	{"forwarding off", func(a, _ *End) { a.Host.Sysctls["net.ipv4.ip_forward"] = 0 }, IntoNode, "node3", NoForwarding},
	{"forwarding off on the bridge", func(a, _ *End) { a.Host.Sysctls["net.ipv4.conf.cni0.forwarding"] = 0 }, IntoNode,
		"node3", NoForwarding},
	{"the kernel refuses the pod's address", func(a, _ *End) {
		a.Host.Answers = []evidence.Answer{
			{Question: question(3, 4, "cni0"), Errno: evidence.ErrnoReversePath, Back: "eth0"},
		}
	}, IntoNode, "node3", ReversePath},
	{"a rule takes the packet elsewhere", func(a, _ *End) {
		a.Host.Answers = []evidence.Answer{
			{Question: question(3, 4, "cni0"), Dev: "eth0", Via: node(254), Table: 30400, Type: evidence.RouteUnicast},
		}
	}, Routing, "node3", WrongTable},
	{"blackhole", func(a, _ *End) { l := lookup(a.Host, pod(4)); l.Type, l.Err = evidence.RouteBlackhole, 7 }, Routing,
		"node3", Refused},
	{"route gone", func(a, _ *End) {
		l := lookup(a.Host, pod(4))
		l.Dev, l.Via = "eth0", node(254)
		a.Host.Routes = slices.DeleteFunc(a.Host.Routes, func(r evidence.Route) bool {
			return r.Dst.Bits() > 0 && r.Dst.Contains(pod(4))
		})
	}, Routing, "node3", NoRoute},
	{"another route", func(a, _ *End) { l := lookup(a.Host, pod(4)); l.Dev, l.Via = "eth0", node(254) }, Routing,
		"node3", WrongWay},
	{"no route", func(a, _ *End) { l := lookup(a.Host, pod(4)); l.Dev, l.Via, l.Err, l.Type = "", netip.Addr{}, 4, 0 },
		Routing, "node3", NoRoute},
	{"tunnel down", func(a, _ *End) { a.Host.Link("flannel.1").Up = false }, Encapsulation, "node3", LinkDown},
	{"neighbour gone", func(a, _ *End) {
		a.Host.Neighbors = slices.DeleteFunc(a.Host.Neighbors, func(n evidence.Neighbor) bool {
			return n.IP == vtep(4)
		})
	}, Encapsulation, "node3", NoNeighbor},
	{"entry gone", func(a, _ *End) {
		a.Host.FDB = slices.DeleteFunc(a.Host.FDB, func(e evidence.FDB) bool { return e.Dst == node(4) })
	}, Encapsulation, "node3", NoEntry},
	{"another tunnel end", func(a, _ *End) { entry(a.Host, node(4)).Dst = node(200) }, Encapsulation,
		"node3", WrongEnd},
	{"a tunnel end that every node has", func(a, b *End) {
		docker := netip.MustParsePrefix("172.17.0.1/16")
		entry(a.Host, node(4)).Dst = docker.Addr()
		for _, e := range []*End{a, b} {
			e.Host.Links = append(e.Host.Links,
				up(evidence.Link{Name: "docker0", Kind: "bridge", Addrs: []netip.Prefix{docker}}))
		}
	}, Encapsulation, "node3", WrongEnd},
	{"another link address", func(_, b *End) { b.Host.Link("flannel.1").MAC = mac(9, 9) }, Encapsulation,
		"node3", WrongMAC},
	{"no carrier", func(a, _ *End) { a.Host.Link("eth0").LowerUp = false }, OuterRoute, "node3", LinkDown},
	{"nobody answers on the LAN", func(a, _ *End) {
		a.Host.Neighbor(node(4), "eth0").State = evidence.NeighborFailed
	}, OuterRoute, "node3", NoNeighbor},
	{"other end missing", func(_, b *End) {
		b.Host.Links = slices.DeleteFunc(b.Host.Links, func(l evidence.Link) bool { return l.Name == "flannel.1" })
	}, Arrival, "node4", LinkMissing},
	{"other end down", func(_, b *End) { b.Host.Link("flannel.1").Up = false }, Arrival, "node4", LinkDown},
	{"other end at another port", func(_, b *End) { b.Host.Link("flannel.1").VXLAN.Port = 4789 }, Arrival,
		"node4", Unlike},
	{"nobody listens", func(_, b *End) { b.Host.Listeners[0].Port = 4789 }, Arrival, "node4", NoListener},
	{"refused on arrival", func(_, b *End) {
		b.Host.Answers = []evidence.Answer{
			{Question: question(3, 4, "flannel.1"), Errno: evidence.ErrnoReversePath, Back: "eth0"},
		}
	}, Arrival, "node4", ReversePath},
	{"own block leads into the tunnel",
		func(_, b *End) { l := lookup(b.Host, pod(4)); l.Dev, l.Via = "flannel.1", vtep(93) }, Delivery,
		"node4", WrongWay},
	{"pod's neighbour failed", func(_, b *End) { b.Host.Neighbor(pod(4), "cni0").State = evidence.NeighborFailed },
		Delivery, "node4", NoNeighbor},
	{"another pod has the address", func(_, b *End) { b.Host.Neighbor(pod(4), "cni0").MAC = mac(7, 7) }, Delivery,
		"node4", NotThere},
	{"address gone", func(_, b *End) { b.Pod.Links[0].Addrs = nil }, DestinationPod, "node4", NotThere},
	{"no route back", func(_, b *End) { lookup(b.Pod, pod(3)).Err = 4 }, DestinationPod, "node4", NoRoute},
}

func question(from, to int, incoming string) evidence.Question {
	return evidence.Question{Destination: pod(to), Source: pod(from), Incoming: incoming}
}

func lookup(s *evidence.Snapshot, dst netip.Addr) *evidence.Lookup {
	return s.Lookup(dst, netip.Addr{})
}

func entry(s *evidence.Snapshot, dst netip.Addr) *evidence.FDB {
	at := slices.IndexFunc(s.FDB, func(e evidence.FDB) bool { return e.Dst == dst })
	return &s.FDB[at]
}

func TestTheDamagedHopIsTheFirstBrokenOne(t *testing.T) {
	for _, d := range damages {
		t.Run(d.name, func(t *testing.T) {
			ends := flannel(5)
			d.do(ends[3], ends[4])
			hops := follow(ends, 3, 4)
			h := First(hops, [][]Hop{follow(ends, 1, 2), follow(ends, 1, 5), follow(ends, 2, 5)}, nil)
			if h == nil || h.Name != d.hop || h.Node != d.node || h.Problem() != d.problem {
				t.Fatalf("got %+v, want %s at %s\n%+v", h, d.hop, d.node, hops)
			}
			if h.Fact == "" || h.Value == "" {
				t.Errorf("no fact or value: %+v", h)
			}
		})
	}
}

func TestWhatHealthyWaysHaveAsWellIsNoCause(t *testing.T) {
	for _, d := range damages {
		ends := flannel(5)
		d.do(ends[3], ends[4])
		hops := follow(ends, 3, 4)
		if h := First(hops, [][]Hop{hops, hops}, nil); h != nil {
			t.Errorf("%s: the same on ways that work, yet %+v", d.name, h)
		}
	}
}

func TestNothingIsRuledOutThatNobodyTold(t *testing.T) {
	for name, forget := range map[string]func(from, to *End){
		"source host": func(a, _ *End) { a.Host = nil }, "source pod": func(a, _ *End) { a.Pod = nil },
		"destination host": func(_, b *End) { b.Host = nil }, "destination pod": func(_, b *End) { b.Pod = nil },
		"lookups": func(a, _ *End) { a.Host.Lookups = nil },
	} {
		ends := flannel(5)
		forget(ends[3], ends[4])
		hops := pathOf(ends, 3, 4).Follow()
		if Through(hops) {
			t.Errorf("%s: through, though nobody told", name)
		}
		if h := First(hops, [][]Hop{follow(ends, 1, 2), follow(ends, 1, 5)}, nil); h != nil {
			t.Errorf("%s: silence is broken: %+v", name, h)
		}
	}
}

func TestOpaqueHopsAreNamedAndRuleNothingOut(t *testing.T) {
	ends := flannel(5)
	for _, e := range ends[1:] {
		e.Host.Links = append(e.Host.Links, up(evidence.Link{Name: "cilium_host", Kind: "veth"}))
		e.Host.Listeners = append(e.Host.Listeners, evidence.Listener{Proto: "tcp", Port: 9879}) // its agent
		l := e.Host.Link("flannel.1")
		l.VXLAN.ID = 0
		e.Host.FDB, e.Host.Neighbors = nil, nil
	}
	hops := follow(ends, 3, 4)
	at := slices.IndexFunc(hops, func(h Hop) bool { return h.Name == Encapsulation })
	if Through(hops) || hops[at].State != Opaque || hops[at].Value != "cilium (eBPF)" {
		t.Errorf("%+v", hops)
	}
}

func TestQuestionsAreOfTheVeryPacket(t *testing.T) {
	from, to := pathOf(flannel(4), 3, 4).Questions()
	if len(from) != 1 || from[0] != question(3, 4, "") || len(to) != 1 || to[0] != question(3, 4, "flannel.1") {
		t.Errorf("%+v, %+v", from, to)
	}
	ends := flannel(4)
	ends[3].HostAddr, ends[3].PodAddr = netip.Addr{}, netip.Addr{}
	if from, to := pathOf(ends, 3, 4).Questions(); from != nil || to != nil {
		t.Errorf("of nobody: %+v, %+v", from, to)
	}
}

func TestOneInterfaceMayForwardIPv6WhereTheNodeDoesNot(t *testing.T) {
	s := &evidence.Snapshot{
		Sysctls: map[string]int64{"net.ipv6.conf.all.forwarding": 0, "net.ipv6.conf.eth0/7.force_forwarding": 1},
	}
	for dev, want := range map[string]string{"eth0.7": "", "cni0": "net.ipv6.conf.all.forwarding"} {
		if off := forwardingOff(s, dev, netip.IPv6Loopback()); off != want {
			t.Errorf("%s: %q is off, want %q", dev, off, want)
		}
	}
}

func TestFollow_WordsUnknownAddresses(t *testing.T) {
	for variant := range 1 << 6 {
		ends := flannel(2)
		for bit, addr := range []*netip.Addr{&ends[1].HostAddr, &ends[1].PodAddr, &ends[2].HostAddr, &ends[2].PodAddr} {
			if variant&(1<<bit) != 0 {
				*addr = netip.Addr{}
			}
		}
		p := Path{From: ends[1], To: ends[2], FromPod: variant&16 != 0, ToPod: variant&32 != 0, Fabric: OK}
		for _, h := range p.Follow() {
			if text := h.Fact + h.Value + h.Expected; strings.Contains(text, "invalid") || h.State == Broken {
				t.Errorf("variant %06b: hop %s is %s: %s", variant, h.Name, h.State, text)
			}
		}
	}
}

package read

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"testing"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"netchecker/probe/evidence"
)

// router makes a namespace with a LAN and a bridge of pods that forwards.
func router(t testing.TB) {
	t.Helper()
	ownNamespace(t)
	link(t, "lan0", 1500, "192.0.2.1/24", "2001:db8::1/64")
	link(t, "cni0", 1450, "10.244.1.1/24", "2001:db8:1::1/64")
	set(t, "net/ipv4/ip_forward", "1")
	set(t, "net/ipv6/conf/all/forwarding", "1")
	addWay(t, netlink.Route{Dst: netOf("10.244.3.0/24"), Gw: ip("192.0.2.3")})
	addWay(t, netlink.Route{Dst: netOf("2001:db8:3::/64"), Gw: ip("2001:db8::3")})
}

func ip(text string) []byte { return netip.MustParseAddr(text).AsSlice() }

func set(t testing.TB, name, value string) {
	t.Helper()
	if err := os.WriteFile("/proc/sys/"+name, []byte(value), 0o644); err != nil {
		t.Fatal(err)
	}
}

func ask(t *testing.T, dst, src, incoming string) evidence.Answer {
	t.Helper()
	q := evidence.Question{Destination: netip.MustParseAddr(dst), Incoming: incoming}
	if src != "" {
		q.Source = netip.MustParseAddr(src)
	}
	s := readOnce(t, evidence.Interest{Questions: []evidence.Question{q}})
	if len(s.Missing) > 0 || len(s.Answers) != 1 {
		t.Fatalf("missing %v, answers %v", s.Missing, s.Answers)
	}
	return s.Answers[0]
}

func TestTheKernelAnswersForAPacketThatArrives(t *testing.T) {
	router(t)
	for _, c := range []struct{ dst, src, gateway, match string }{
		{"10.244.3.2", "10.244.1.2", "192.0.2.3", "10.244.3.0/24"},
		{"2001:db8:3::2", "2001:db8:1::2", "2001:db8::3", "2001:db8:3::/64"},
	} {
		a := ask(t, c.dst, c.src, "")
		if a.Errno != 0 || a.Incoming != "cni0" || a.Back != "cni0" || a.Dev != "lan0" || a.Via.String() != c.gateway ||
			a.Match.String() != c.match {
			t.Errorf("%+v", a)
		}
		own := ask(t, c.dst, "", "")
		if own.Errno != 0 || own.Dev != "lan0" || own.Incoming != "" || own.Table != evidence.MainTable ||
			own.Proto == 0 {
			t.Errorf("a packet of the node itself: %+v", own)
		}
	}
}

func TestWithoutForwardingThePacketIsRefused(t *testing.T) {
	router(t)
	set(t, "net/ipv4/ip_forward", "0")
	if a := ask(t, "10.244.3.2", "10.244.1.2", ""); a.Errno != evidence.ErrnoNoForward {
		t.Errorf("%+v: %s", a, &a)
	}
	if a := ask(t, "10.244.3.2", "", ""); a.Errno != 0 {
		t.Errorf("the node's own packet needs no forwarding: %+v", a)
	}
}

func TestTheReversePathFilterAnswersForItself(t *testing.T) {
	router(t)
	set(t, "net/ipv4/conf/lan0/rp_filter", "1")
	if a := ask(t, "192.0.2.1", "10.244.3.2", "lan0"); a.Errno != 0 || a.Type != evidence.RouteLocal {
		t.Errorf("by the interface that leads back: %+v", a)
	}
	addWay(t, netlink.Route{Dst: netOf("10.244.4.0/24"), Gw: ip("10.244.1.9")})
	a := ask(t, "192.0.2.1", "10.244.4.2", "lan0")
	if a.Errno != evidence.ErrnoReversePath || a.Back != "cni0" {
		t.Errorf("by another: %+v: %s", a, &a)
	}
}

// IPv6 has no such filter: what a rule leads into a blackhole ends there.
func TestABlackholeOfIPv6IsNoReversePathFilter(t *testing.T) {
	router(t)
	addWay(t, netlink.Route{Dst: netOf("2001:db8:3::/64"), Type: unix.RTN_BLACKHOLE, Table: 77})
	rule := netlink.NewRule()
	rule.IifName, rule.Table, rule.Priority, rule.Family = "cni0", 77, 500, unix.AF_INET6
	if err := netlink.RuleAdd(rule); err != nil {
		t.Fatal(err)
	}
	if a := ask(t, "2001:db8:3::2", "2001:db8:1::2", ""); a.Errno != evidence.ErrnoBlackhole {
		t.Errorf("%+v: %s", a, &a)
	}
}

func TestARuleThatDecidesShowsByItsTable(t *testing.T) {
	router(t)
	addWay(t, netlink.Route{Dst: netOf("10.244.3.0/24"), Gw: ip("192.0.2.9"), Table: 77})
	rule := netlink.NewRule()
	rule.IifName, rule.Table, rule.Priority, rule.Src = "cni0", 77, 500, netOf("10.244.1.0/24")
	if err := netlink.RuleAdd(rule); err != nil {
		t.Fatal(err)
	}
	if a := ask(t, "10.244.3.2", "10.244.1.2", ""); a.Table != 77 || a.Via != netip.MustParseAddr("192.0.2.9") {
		t.Errorf("%+v", a)
	}
}

func TestRefusalsAndStrangeQuestionsAreAnswers(t *testing.T) {
	router(t)
	addWay(t, netlink.Route{Dst: netOf("10.9.0.0/16"), Type: unix.RTN_BLACKHOLE})
	for _, c := range []struct {
		dst, src, incoming string
		errno              uint16
	}{
		{"10.9.0.1", "", "", evidence.ErrnoBlackhole},
		{"203.0.113.1", "", "", evidence.ErrnoNoRoute},
		{"203.0.113.1", "10.244.1.2", "", evidence.ErrnoNoRoute},
		{"10.244.3.2", "203.0.113.7", "", evidence.ErrnoNoRoute},
		{"10.244.3.2", "10.244.1.2", "no such link", uint16(unix.ENODEV)},
	} {
		a := ask(t, c.dst, c.src, c.incoming)
		if got := a.Errno; got != c.errno && !(c.errno == evidence.ErrnoNoRoute && got == evidence.ErrnoNoForward) {
			t.Errorf("%+v: %+v", c, a)
		}
	}
	bad := []evidence.Question{{}, {Destination: netip.MustParseAddr("10.0.0.1"), Source: netip.MustParseAddr("::1")},
		{Destination: netip.MustParseAddr("10.0.0.1"), Incoming: "../../etc/passwd"}}
	var many []evidence.Question
	for i := range 3 * evidence.MaxQuestions {
		many = append(many, evidence.Question{Destination: netip.AddrFrom4([4]byte{192, 0, 2, byte(i)})})
	}
	s := readOnce(t, evidence.Interest{Questions: append(bad, many...)})
	if len(s.Answers) != evidence.MaxQuestions || s.Answers[0].Destination != many[0].Destination {
		t.Errorf("%d answers, missing %v", len(s.Answers), s.Missing)
	}
	before := len(evidence.AppendSnapshot(nil, &evidence.Snapshot{Links: s.Links}))
	grown := len(evidence.AppendSnapshot(nil, &evidence.Snapshot{Links: s.Links, Answers: s.Answers})) - before
	if grown > 4<<10 {
		t.Errorf("%d bytes for the answers", grown)
	}
}

func TestTheTunnelOfARouteIsRead(t *testing.T) {
	message := make([]byte, rtMsgSize)
	message = attribute(message, rtaEncapType, []byte{2, 0})
	message = attribute(message, rtaEncap, attribute(nil, encapIPDst, []byte{192, 0, 2, 3}))
	if name, outer := encapOf(message); name != "ip" || outer != netip.MustParseAddr("192.0.2.3") {
		t.Errorf("%q to %v", name, outer)
	}
	if name, outer := encapOf(make([]byte, rtMsgSize)); name != "" || outer.IsValid() {
		t.Errorf("a route without: %q to %v", name, outer)
	}
}

func BenchmarkAnswers(b *testing.B) {
	for _, n := range []int{0, evidence.MaxQuestions} {
		b.Run(fmt.Sprint(n, " questions"), func(b *testing.B) {
			router(b)
			links, _, err := readLinks(soon())
			if err != nil {
				b.Fatal(err)
			}
			if _, _, err := readAddrs(soon(), want(evidence.Interest{}), links); err != nil {
				b.Fatal(err)
			}
			list := make([]evidence.Question, n)
			for i := range list {
				list[i] = evidence.Question{
					Destination: netip.AddrFrom4([4]byte{10, 244, 3, byte(i)}),
					Source:      netip.MustParseAddr("10.244.1.2"),
				}
			}
			b.ReportAllocs()
			for b.Loop() {
				if got, err := answerAll(soon(), list, links); err != nil || len(got) != n {
					b.Fatal(len(got), err)
				}
			}
		})
	}
}

func netOf(text string) *net.IPNet {
	p := netip.MustParsePrefix(text)
	return &net.IPNet{IP: p.Addr().AsSlice(), Mask: net.CIDRMask(p.Bits(), p.Addr().BitLen())}
}

func addWay(t testing.TB, r netlink.Route) {
	t.Helper()
	if err := netlink.RouteAdd(&r); err != nil {
		t.Fatalf("route %v: %v", r, err)
	}
}

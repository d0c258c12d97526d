package probe_test

import (
	"fmt"
	"net/netip"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"netchecker/probe"
	"netchecker/probe/echo/echotest"
)

func routerAddr(i int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 9, byte(i)}) }

// fabric is a rule by which three routers stand between all agents. The second drops flows 1 to 4; of the routers in
// silent nobody says that a packet expired there.
type fabric struct {
	silent []int
	// asked is when packets expired, by distance.
	asked [probe.MaxHops + 2][]time.Duration
	now   func() time.Duration
}

func (f *fabric) judge(p echotest.Packet) echotest.Verdict {
	flow := p.Flow % probe.Flows
	isDead := p.Kind != probe.TCP && p.Kind != probe.ICMP && !p.Reply && flow >= 1 && flow <= 4
	if p.Hops > 0 {
		f.asked[p.Hops] = append(f.asked[p.Hops], f.now())
	}
	switch {
	case p.Hops > 0 && p.Hops <= 3 && (p.Hops <= 2 || !isDead):
		if slices.Contains(f.silent, p.Hops) {
			return echotest.Verdict{Drop: true}
		}
		return echotest.Verdict{Drop: true, Code: probe.CodeHostUnreachable, Router: routerAddr(p.Hops)}
	case isDead:
		return echotest.Verdict{Drop: true}
	}
	return echotest.Verdict{}
}

// traced are the traces of an agent that has been asked for them for a while.
func traced(t *testing.T, f *fabric) []probe.Trace {
	m := healthy(t, 3)
	f.now = func() time.Duration { return m.clock.Now().Mono }
	m.net.Rule(f.judge)
	m.run(20 * time.Second)
	if got := m.agents[0].engine.Traces(); got != nil || len(f.asked[1]) > 0 {
		t.Fatalf("%v, %d packets before anybody has asked", got, len(f.asked[1]))
	}
	m.agents[0].engine.Trace([]netip.Addr{address(1).Addr()})
	m.run(28 * time.Second)
	all := m.agents[0].engine.Traces()
	m.agents[0].engine.Trace(nil)
	m.run(2 * time.Second)
	for hop := range f.asked {
		f.asked[hop] = slices.DeleteFunc(f.asked[hop], func(at time.Duration) bool { return at < f.now()-time.Second })
	}
	if got := m.agents[0].engine.Traces(); got != nil || len(slices.Concat(f.asked[:]...)) > 0 {
		t.Errorf("%v, %d packets after nobody asks any more", got, len(slices.Concat(f.asked[:]...)))
	}
	return all
}

func TestTraces_follow_dead_flows_and_others(t *testing.T) {
	for name, c := range map[string]struct {
		silent       []int
		dead, living []netip.Addr
	}{
		"all answer": {nil, []netip.Addr{routerAddr(1), routerAddr(2)},
			[]netip.Addr{routerAddr(1), routerAddr(2), routerAddr(3)}},
		"one does not": {[]int{1}, []netip.Addr{{}, routerAddr(2)},
			[]netip.Addr{{}, routerAddr(2), routerAddr(3)}},
		"the last does not": {[]int{2}, []netip.Addr{routerAddr(1)}, []netip.Addr{routerAddr(1), {}, routerAddr(3)}},
	} {
		t.Run(name, func(t *testing.T) {
			count := map[bool]int{}
			for _, got := range traced(t, &fabric{silent: c.silent}) {
				count[got.IsDead]++
				want := c.living
				if got.IsDead {
					want = c.dead
				}
				if !slices.Equal(got.Hops, want) || got.To != address(1).Addr() ||
					got.IsDead != (got.Flow >= 1 && got.Flow <= 4) {
					t.Errorf("%+v, want %v", got, want)
				}
			}
			if count[true] != 3 || count[false] != 3 {
				t.Errorf("%d traces of dead flows and %d of others, want 3 each", count[true], count[false])
			}
		})
	}
}

// A peer knows the source ports and makes up that packets expired at a router which is well.
func TestTraces_name_no_router_that_somebody_made_up(t *testing.T) {
	m, f := healthy(t, 3), &fabric{}
	f.now = func() time.Duration { return m.clock.Now().Mono }
	m.net.Rule(f.judge)
	m.run(20 * time.Second)
	m.agents[0].engine.Trace([]netip.Addr{address(1).Addr()})
	madeUp := routerAddr(99)
	for range 400 {
		for flow := range uint8(probe.Flows) {
			m.agents[0].port.InjectExpiry(address(1), flow, madeUp)
		}
		m.run(100 * time.Millisecond)
		for _, got := range m.agents[0].engine.Traces() {
			if slices.Contains(got.Hops, madeUp) {
				t.Fatalf("%+v", got)
			}
		}
	}
}

// The second of three routers carries no large packets, of some flows or of all, and says so or not.
func TestTraces_follow_large_packets(t *testing.T) {
	some, all := func(flow int) bool { return flow%4 == 1 }, func(int) bool { return true }
	for name, c := range map[string]struct {
		isCut  func(flow int) bool
		isSaid bool
	}{
		"of some flows": {some, false}, "of all flows": {all, false}, "of some flows, and it says so": {some, true},
	} {
		t.Run(name, func(t *testing.T) {
			isCut := c.isCut
			m := healthy(t, 2)
			m.net.Rule(func(p echotest.Packet) echotest.Verdict {
				isLost := p.Kind == probe.MTU && !p.Reply && p.Size > 1000 && isCut(p.Flow%probe.Flows)
				if p.Hops > 0 && p.Hops <= 3 && (p.Hops <= 2 || !isLost) {
					return echotest.Verdict{Drop: true, Code: probe.CodeHostUnreachable, Router: routerAddr(p.Hops)}
				}
				if isLost && c.isSaid {
					return echotest.Verdict{Drop: true, Code: probe.CodeTooBig, NextHop: 1000, Router: routerAddr(2)}
				}
				return drop(isLost)
			})
			m.agents[0].engine.Trace([]netip.Addr{address(1).Addr()})
			count := func(isDead bool) (n int) {
				for _, got := range m.agents[0].engine.Traces() {
					hops := []netip.Addr{routerAddr(1), routerAddr(2), routerAddr(3)}
					if got.IsDead {
						hops = hops[:2]
					}
					isBig := got.IsDead || !isCut(0)
					if !slices.Equal(got.Hops, hops) || got.IsBig != isBig || got.IsDead && !isCut(int(got.Flow)) {
						t.Fatalf("%+v", got)
					}
					if got.IsDead == isDead {
						n++
					}
				}
				return n
			}
			m.until(2*time.Minute, "traces", func() bool { return count(true) == 3 && count(false) == 3 })
		})
	}
}

// TestTraces_through_kernels has real routers and sockets, no privilege, and some source ports that a router drops.
func TestTraces_through_kernels(t *testing.T) {
	if _, err := exec.LookPath("nft"); err != nil {
		t.Skip("needs nft")
	}
	p := newPair(t)
	far := strings.Replace(p.b, "-b-", "-c-", 1)
	t.Cleanup(func() { _ = exec.Command("ip", "netns", "del", far).Run() })
	if out, err := exec.Command("ip", "netns", "add", far).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	sh(t, p.b, "ip link add eth1 type veth peer name eth0 netns "+far+"; ip link set eth1 up; "+
		"ip addr add 10.95.0.1/24 dev eth1; ip addr add fd95::1/64 dev eth1 nodad; "+
		"sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 net.ipv6.icmp.ratelimit=0")
	sh(t, far,
		"ip link set lo up; ip link set eth0 up; ip addr add 10.95.0.2/24 dev eth0; "+
			"ip addr add fd95::2/64 dev eth0 nodad; ip route add default via 10.95.0.1; "+
			"ip route add default via fd95::1")
	sh(t, p.a, "ip route add 10.95.0.0/24 via 10.99.0.2; ip route add fd95::/64 via fd99::2")
	startChild(t, far, childConfig{Role: "echo", Port: 8095})
	to := []netip.AddrPort{netip.MustParseAddrPort("10.95.0.2:8095"), netip.MustParseAddrPort("[fd95::2]:8095")}
	routers := []netip.Addr{netip.MustParseAddr("10.99.0.2"), netip.MustParseAddr("fd99::2")}
	engine := startChild(t, p.a,
		childConfig{Role: "engine", UID: 65534, Trace: []netip.Addr{to[0].Addr(), to[1].Addr()},
			Targets: []probe.Target{{ID: 1, Addr: to[0], Bytes: 1500}, {ID: 2, Addr: to[1], Bytes: 1500}}})
	ports := strings.Join(append(someUDPPorts(t, p.a, "udp"), someUDPPorts(t, p.a, "udp6")...), ", ")
	sh(t, p.b, fmt.Sprintf("nft 'add table inet f; add chain inet f forward { type filter hook forward priority 0; }; "+
		"add rule inet f forward udp sport { %s } drop'", ports))
	for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(time.Second) {
		r, count := engine.report(t), map[string]int{}
		for _, trace := range r.Traces {
			at := slices.IndexFunc(to, func(a netip.AddrPort) bool { return a.Addr() == trace.To })
			if !slices.Equal(trace.Hops, routers[at:at+1]) {
				t.Fatalf("%+v, want the router %v", trace, routers[at])
			}
			count[fmt.Sprint(at, trace.IsDead)]++
		}
		if len(count) == 4 {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("after two minutes: %v, paths %+v", r.Traces, r.Paths)
		}
	}
}

// someUDPPorts are three of the source ports from which an engine in a namespace probes.
func someUDPPorts(t *testing.T, namespace, family string) (ports []string) {
	out, err := exec.Command("ip", "netns", "exec", namespace, "cat", "/proc/net/"+family).Output()
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(out)) {
		fields := strings.Fields(line)
		addr, hex, found := strings.Cut(fields[1], ":")
		port, err := strconv.ParseUint(hex, 16, 16)
		if found && err == nil && strings.Trim(addr, "0") == "" && len(ports) < 3 {
			ports = append(ports, fmt.Sprint(port))
		}
	}
	return ports
}

//go:build lab

package read

import (
	"fmt"
	"net"
	"net/netip"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/vishvananda/netlink"

	"netchecker/probe/evidence"
)

// batch runs a program in the test's namespace, with lines as its input.
func batch(t testing.TB, lines string, program string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Stdin = strings.NewReader(lines)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %.500s", program, err, out)
	}
}

// repeat returns so many lines of a format, which gets the number of each and that number's two bytes.
func repeat(n int, format string) string {
	var text strings.Builder
	for i := range n {
		fmt.Fprintf(&text, format+"%.0[4]s\n", i+1, (i+1)>>8, (i+1)&255, "")
	}
	return text.String()
}

// failingPeer comes after all other peers in the kernel's tables.
var failingPeer = netip.MustParseAddr("11.250.0.2")

func interestWith(healthy int) evidence.Interest {
	i := evidence.Interest{Self: []netip.Addr{netip.MustParseAddr("192.0.2.1")}, Peers: []netip.Addr{failingPeer}}
	for n := 1; n <= healthy; n++ {
		i.Peers = append(i.Peers, netip.AddrFrom4([4]byte{11, byte(n >> 8), byte(n), 2}))
	}
	return i
}

func TestRead_KeepsTheFailingPeersRouteAmongOthers(t *testing.T) {
	const overFourGateways = "nexthop via 192.0.2.2 nexthop via 192.0.2.3 nexthop via 192.0.2.4 nexthop via 192.0.2.5"
	for name, routes := range map[string]string{
		"tables that no rule selects": repeat(2000, "route add default via 192.0.2.2 table 1%05[1]d"),
		"routes of healthy peers":     repeat(500, "route add 11.%[2]d.%[3]d.0/24 "+overFourGateways),
	} {
		t.Run(name, func(t *testing.T) {
			ownNamespace(t)
			link(t, "lan0", 1500, "192.0.2.1/24")
			batch(t, routes+"route add blackhole 11.250.0.0/24", "ip", "-batch", "-")
			s, err := newReader(false, patient).Read(t.Context(), interestWith(500))
			if err != nil {
				t.Fatal(err)
			}
			s = evidence.Pack(s).Open()
			if r := s.RouteTo(failingPeer, evidence.MainTable); r == nil || len(s.Missing) > 0 {
				t.Errorf("route %v among %d, missing %v", r, len(s.Routes), s.Missing)
			}
		})
	}
}

func TestRead_KeepsTheFailingPeersRuleAmongThoseOfPods(t *testing.T) {
	ownNamespace(t)
	link(t, "lan0", 1500, "192.0.2.1/24")
	batch(t, repeat(250, "rule add iif veth%[1]d table 7 pref %[1]d")+"rule add to 11.250.0.0/24 prohibit pref 999",
		"ip", "-batch", "-")
	s := readOnce(t, interestWith(0))
	if !slices.ContainsFunc(s.Rules, func(r evidence.Rule) bool { return r.Priority == 999 }) || s.HasRead("rules") {
		t.Errorf("%d rules, missing %v; want the peer's, and that others are missing", len(s.Rules), s.Missing)
	}
}

func TestRead_KeepsTheFailingPeersEntryAmongThoseThatFlood(t *testing.T) {
	ownNamespace(t)
	tunnel := &netlink.Vxlan{LinkAttrs: netlink.LinkAttrs{Name: "vx0", Flags: net.FlagUp}, VxlanId: 1, Port: 8472}
	if err := netlink.LinkAdd(tunnel); err != nil {
		t.Fatal(err)
	}
	const flood = "fdb append 00:00:00:00:00:00 dev vx0 dst "
	batch(t, repeat(2000, flood+"12.%[2]d.%[3]d.1")+flood+failingPeer.String(), "bridge", "-batch", "-")
	s := readOnce(t, interestWith(0))
	if !slices.ContainsFunc(s.FDB, func(e evidence.FDB) bool { return e.Dst == failingPeer }) || !s.HasRead("fdb") {
		t.Errorf("%d entries, missing %v", len(s.FDB), s.Missing)
	}
}

func TestRead_KeepsTheDropOfTheTunnelAmongThoseOfServicesAndPods(t *testing.T) {
	ownNamespace(t)
	batch(t, "add table ip filter\nadd chain ip filter KUBE-SERVICES\n"+
		repeat(300, "add rule ip filter KUBE-SERVICES ip daddr 10.96.%[2]d.%[3]d reject")+
		repeat(250, "add chain ip filter cali-tw-cali%[1]d\nadd rule ip filter cali-tw-cali%[1]d drop")+
		"add chain ip filter input { type filter hook input priority 0; }\nadd rule ip filter input udp dport 8472 "+
		"drop\n",
		"nft", "-f", "-")
	s, err := read(t.Context(), interestWith(0), true, patient)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(s.Firewall.Drops, func(d evidence.DropRule) bool { return d.PortLow == 8472 }) {
		t.Errorf("it is not among %d rules", len(s.Firewall.Drops))
	}
}

// makeNode makes a node with so many times 25 pods, 1,000 Service addresses and 500 routes.
func makeNode(t testing.TB, times int) {
	ownNamespace(t)
	link(t, "lan0", 1500, "192.0.2.1/24")
	link(t, "cni0", 1450, "10.244.0.1/24")
	link(t, "kube-ipvs0", 1500)
	batch(t, repeat(25*times, "link add veth%[1]d up master cni0 type veth peer name pod%[1]d")+
		repeat(1000*times, "address add 10.96.%[2]d.%[3]d/32 dev kube-ipvs0")+
		repeat(500*times, "route add 11.%[2]d.%[3]d.0/24 via 192.0.2.2"), "ip", "-batch", "-")
}

// BenchmarkReaders shows how the cost of each reader grows with the node.
func BenchmarkReaders(b *testing.B) {
	own, i := netip.MustParseAddr("192.0.2.1"), interestWith(100)
	for _, reader := range []struct {
		name string
		read func() error
	}{
		{"evidence", func() error { _, err := newReader(false, patient).Read(b.Context(), i); return err }},
		{"pods", func() error { _, err := new(PodReader).Read(i.Self, i.Peers); return err }},
		{"interfaces", func() error { _, err := Interfaces(); return err }},
		{"IPv6", func() error { _, err := IPv6Beside(own); return err }},
		{"MTU", func() error { _, err := LinkAt(1); return err }},
	} {
		for _, times := range []int{1, 10} {
			b.Run(fmt.Sprintf("%s/%d times a usual node", reader.name, times), func(b *testing.B) {
				makeNode(b, times)
				for b.Loop() {
					if err := reader.read(); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}

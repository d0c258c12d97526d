package read

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"

	"github.com/vishvananda/netlink"

	"netchecker/probe/evidence"
)

// A flannel cluster of 10,000 nodes on one LAN: each node has an ARP entry, a neighbour on flannel.1 and a
// forwarding entry for each other.
func TestNeighborsOfPeersAreKeptInALargeCluster(t *testing.T) {
	ownNamespace(t)
	const nodes, peers = 10_000, evidence.MaxPeers / 2
	lan := link(t, "eth0", 1500, "192.0.2.1/8")
	tunnel := &netlink.Vxlan{LinkAttrs: netlink.LinkAttrs{Name: "flannel.1"}, VxlanId: 1, Port: 8472}
	if err := netlink.LinkAdd(tunnel); err != nil {
		t.Fatal(err)
	}
	if err := netlink.LinkSetUp(tunnel); err != nil {
		t.Fatal(err)
	}
	host := func(n int) netip.Addr { return netip.AddrFrom4([4]byte{192, 1, byte(n >> 8), byte(n)}) }
	vtep := func(n int) netip.Addr { return netip.AddrFrom4([4]byte{10, byte(n >> 8), byte(n), 0}) }
	for _, n := range rand.Perm(nodes) {
		mac := []byte{2, 0, 0, 3, byte(n >> 8), byte(n)}
		for _, entry := range []netlink.Neigh{
			{LinkIndex: lan.Attrs().Index, IP: host(n).AsSlice(),
				HardwareAddr: []byte{2, 0, 0, 2, byte(n >> 8), byte(n)}},
			{LinkIndex: tunnel.Index, IP: vtep(n).AsSlice(), HardwareAddr: mac},
			// AF_BRIDGE
			{LinkIndex: tunnel.Index, IP: host(n).AsSlice(), HardwareAddr: mac, Family: 7, Flags: netlink.NTF_SELF},
		} {
			if entry.State = netlink.NUD_PERMANENT; netlink.NeighSet(&entry) != nil {
				t.Fatalf("entry %+v", entry)
			}
		}
	}
	links, _, err := readLinks(soon())
	if err != nil {
		t.Fatal(err)
	}
	var i evidence.Interest
	var lookups []evidence.Lookup
	for n := range peers {
		i.Peers = append(i.Peers, vtep(n).Next())
		lookups = append(lookups, evidence.Lookup{Via: vtep(n)})
	}
	s := reading{stop: soon(), limits: patient, wanted: want(i)}
	s.Lookups = lookups
	if s.neighbors(links); len(s.Missing) > 0 || len(s.Neighbors) != 2*peers || len(s.FDB) != peers {
		t.Errorf("%d neighbours and %d forwarding entries are kept, %v; want %d and %d",
			len(s.Neighbors), len(s.FDB), s.Missing, 2*peers, peers)
	}
	for n := range peers {
		if s.Neighbor(vtep(n), "flannel.1") == nil || s.Neighbor(host(n), "eth0") == nil {
			t.Fatalf("peer %d has no neighbour entry", n)
		}
	}
}

// cables are the links of a node with 250 pods, whose tunnel was made after them.
func cables(addr string) map[int]*device {
	links := map[int]*device{2: {used: true, Link: evidence.Link{Index: 2, Name: "eth0", Up: true, LowerUp: true}}}
	for i := range 250 {
		d := &device{
			cable: true, Link: evidence.Link{
				Index: 10 + i, Name: fmt.Sprintf("veth%d", i), Kind: "veth", Up: true, LowerUp: true,
			},
		}
		if addr != "" {
			d.Addrs = []netip.Prefix{netip.MustParsePrefix(addr)}
		}
		links[d.Index] = d
	}
	// both ends are here
	links[499] = &device{Link: evidence.Link{Index: 499, Name: "bpfin.cali", Kind: "veth", Up: true, LowerUp: true}}
	links[500] = &device{
		Link: evidence.Link{
			Index: 500, Name: "vxlan.calico", Kind: "vxlan", VXLAN: &evidence.VXLAN{ID: 4096, Port: 4789},
		},
	}
	return links
}

func TestCablesOfPodsDisplaceNoTunnel(t *testing.T) {
	for name, addr := range map[string]string{
		"no address": "", "the kernel's link-local address": "fe80::ecee:eeff:feee:eeee/64",
		"a gateway's address on each": "10.244.3.1/32",
	} {
		t.Run(name, func(t *testing.T) {
			kept, _, err := keepLinks(cables(addr))
			s := evidence.Snapshot{Links: kept}
			if err != nil || s.Link("vxlan.calico") == nil || s.Link("bpfin.cali") == nil {
				t.Errorf("%d links are kept, and not the CNI's: %v", len(kept), err)
			}
		})
	}
}

func TestTheCableThatIsOffTheBridgeIsKept(t *testing.T) {
	links := cables("")
	if kept, _, _ := keepLinks(links); slices.ContainsFunc(kept,
		func(l evidence.Link) bool { return l.Name == "veth7" }) {
		t.Error("a cable is kept where no pod has a bridge")
	}
	for i := range 250 {
		links[10+i].Master = "cni0"
	}
	links[17].Master = ""
	kept, _, err := keepLinks(links)
	s := evidence.Snapshot{Links: kept}
	if err != nil || s.Link("veth7") == nil || s.Link("veth8") != nil {
		t.Errorf("%d links are kept: %v; want veth7 among them, and not veth8", len(kept), err)
	}
}

func TestWhatIsTooMuchIsSaidToBeMissing(t *testing.T) {
	links := cables("")
	for i := range evidence.MaxLinks {
		links[1000+i] = &device{
			used: true, Link: evidence.Link{Index: 1000 + i, Name: fmt.Sprintf("eth0.%d", i), Kind: "vlan"},
		}
	}
	if kept, _, err := keepLinks(links); !errors.Is(err, errMany) {
		t.Errorf("%d links of %d are kept: %v", len(kept), len(links), err)
	}
}

func TestBridgesWithAddressesDisplaceNoTunnel(t *testing.T) {
	links := cables("")
	for i := range 2 * evidence.MaxLinks {
		links[300+i] = &device{Link: evidence.Link{Index: 300 + i, Name: fmt.Sprint("br-", i), Kind: "bridge",
			Addrs: []netip.Prefix{netip.MustParsePrefix(fmt.Sprintf("172.18.%d.1/24", i))}}}
	}
	kept, _, _ := keepLinks(links)
	if s := (evidence.Snapshot{Links: kept}); s.Link("vxlan.calico") == nil || s.Link("eth0") == nil {
		t.Errorf("%d links are kept, and not those of the paths", len(kept))
	}
}

// A node that holds many addresses still tells its own, and that there are others. Of Service addresses nobody asks.
func TestOwnAddressIsReadBehindManyOthers(t *testing.T) {
	ownNamespace(t)
	own, prefixes := netip.MustParseAddr("192.0.2.20"), make([]string, evidence.MaxAddrs+4)
	for n := range prefixes {
		prefixes[n] = fmt.Sprintf("192.0.2.%d/32", n+1)
	}
	index := link(t, "lan0", 1500, prefixes...).Attrs().Index
	for kind, missing := range map[string]error{"dummy": nil, "": errMany} {
		links := map[int]*device{index: {Link: evidence.Link{Kind: kind}}}
		_, _, err := readAddrs(soon(), want(evidence.Interest{Self: []netip.Addr{own}}), links)
		got := links[index].Addrs
		if !errors.Is(err, missing) || len(got) != evidence.MaxAddrs+1 || got[evidence.MaxAddrs].Addr() != own {
			t.Errorf("a link of kind %q has %v (%v), want the first %d and %v", kind, got, err, evidence.MaxAddrs, own)
		}
	}
}

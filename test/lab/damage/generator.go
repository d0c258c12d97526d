package damage

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"

	"netchecker/test/lab"
	"netchecker/test/oracle"
)

// generator draws damage for one node. It reads only what the lab configures, never what the kernel learns, so that a
// seed always gives the same damage.
type generator struct {
	*rand.Rand
	lab        *lab.Lab
	node, peer int
	isIPv6     bool // the family to damage
	// model, if not 0, is the node from whose policy rules all nodes draw, since their lists differ in length.
	model int
}

// strayMAC belongs to no interface of a lab, nor does any address that begins with strayMACs.
const (
	strayMACs = "02:00:00:65:43:"
	strayMAC  = strayMACs + "21"
)

// pick returns a random element, or the zero value of an empty list.
func pick[T any](g *generator, list ...T) (chosen T) {
	if len(list) > 0 {
		chosen = list[g.IntN(len(list))]
	}
	return chosen
}

// family returns what belongs to the family to damage.
func (g *generator) family(ipv4, ipv6 string) string {
	if g.isIPv6 {
		return ipv6
	}
	return ipv4
}

func (g *generator) ip() string { return g.family("ip", "ip -6") }

func (g *generator) addr(e lab.Endpoint) netip.Addr {
	if g.isIPv6 {
		return e.Addr6
	}
	return e.Addr
}

func (g *generator) nodeAddr(node int) netip.Addr { return g.addr(g.lab.Node(node)) }
func (g *generator) podAddr(node int) netip.Addr  { return g.addr(g.lab.Pod(node)) }

// unusedAddr is in the nodes' network and belongs to no machine.
func (g *generator) unusedAddr() string { return g.family("192.0.2.200", "2001:db8:2::200") }

func (g *generator) host() string { return lab.NodeName(g.node) }
func (g *generator) pod() string  { return fmt.Sprintf("pod%d", g.node) }

// onNode is a command for the node that loses packets at the given hops.
func (g *generator) onNode(hops []string, format string, args ...any) Damage {
	return g.in(g.host(), hops, format, args...)
}

// in is onNode for any namespace.
func (g *generator) in(namespace string, hops []string, format string, args ...any) Damage {
	return Damage{Damage: oracle.Damage{Nodes: names(g.node), Hops: hops},
		steps: []step{{namespace, fmt.Sprintf(format, args...)}}}
}

// lines returns the output of a command. A command that fails has none.
func (g *generator) lines(namespace, command string) (out []string) {
	text, err := g.lab.Run(namespace, "sh", "-c", command)
	if err != nil {
		return nil
	}
	for line := range strings.Lines(text) {
		out = append(out, strings.TrimSpace(line))
	}
	return out
}

// routeTo returns the route of a node that matches an address, as `ip route` prints it.
func (g *generator) routeTo(node int, to netip.Addr) string {
	return pick(g, g.lines(lab.NodeName(node), fmt.Sprintf("%s route get fibmatch %v", g.ip(), to))...)
}

// after returns the word that follows a keyword.
func after(line, keyword string) string {
	words := strings.Fields(line)
	if at := slices.Index(words, keyword); at >= 0 && at+1 < len(words) {
		return words[at+1]
	}
	return ""
}

// role is what a device does for the packets of the agents.
type role int

const (
	nic role = iota
	tunnel
	bridge
	veth   // the node's end of the pod's link
	podNIC // the pod's end
)

// device is a link that carries the agents' packets.
type device struct {
	role      role
	namespace string
	name      string
}

// devices returns those of the node and its pod that have one of the roles.
func (g *generator) devices(roles ...role) []device {
	list := []device{
		{nic, g.host(), g.lab.NIC()}, {veth, g.host(), g.lab.Pod(g.node).HostLink()}, {podNIC, g.pod(), "eth0"},
	}
	if name := g.lab.PodGateway(); name != "" {
		list = append(list, device{bridge, g.host(), name})
	}
	if g.hasTunnel() && g.lab.Config().Plane != lab.Cilium {
		list = append(list, device{tunnel, g.host(), g.lab.Tunnel().Device})
	}
	if g.lab.Config().Plane == lab.AWSVPC {
		list = append(list, device{nic, g.host(), "eth1"})
	}
	return slices.DeleteFunc(list, func(d device) bool { return !slices.Contains(roles, d.role) })
}

func (g *generator) anyDevice() device {
	return pick(g, g.devices(nic, tunnel, bridge, veth, podNIC)...)
}

// hop is where the device receives packets, or sends them.
func (d device) hop(receives bool) string {
	in, out := oracle.IntoNode, oracle.Delivery
	switch d.role {
	case nic:
		in, out = oracle.Arrival, oracle.OuterRoute
	case tunnel:
		in, out = oracle.Arrival, oracle.Encapsulation
	case podNIC:
		in, out = oracle.DestinationPod, oracle.SourcePod
	}
	if receives {
		return in
	}
	return out
}

// onDevice is a command that loses packets where they pass the device. Damage to a pod's link shows at both its ends.
func (g *generator) onDevice(d device, format string, args ...any) Damage {
	hops := []string{d.hop(true), d.hop(false)}
	if d.role != nic && d.role != tunnel {
		hops = append(podHops(), oracle.IntoNode, oracle.Delivery)
	}
	if d.role == bridge && g.hasOVS() { // the node's own packets for other nodes' pods pass it too
		hops = append(hops, oracle.Routing, oracle.Encapsulation, oracle.Arrival)
	}
	return g.in(d.namespace, hops, format, args...)
}

func (g *generator) hasTunnel() bool { return g.lab.Tunnel().Device != "" }
func (g *generator) hasVXLAN() bool  { return g.lab.Tunnel().Kind == "vxlan" }
func (g *generator) hasOVS() bool    { return g.lab.Config().Plane == lab.AntreaGeneve }

// lookupHops are those at which a node looks up routes: forwards, and backwards to validate the source.
func lookupHops() []string {
	return []string{oracle.IntoNode, oracle.Routing, oracle.OuterRoute, oracle.Arrival, oracle.Delivery}
}

// podHops are those inside the pod.
func podHops() []string { return []string{oracle.SourcePod, oracle.DestinationPod} }

// flushNeighbours makes all nodes and the node's pod resolve addresses again, as they would within a minute.
func (g *generator) flushNeighbours(d Damage) Damage {
	for n := 1; n <= g.lab.Nodes(); n++ {
		d = d.then(lab.NodeName(n), "ip neigh flush all")
	}
	return d.then(g.pod(), "ip neigh flush all")
}

package firewall

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"netchecker/probe/evidence"
)

const (
	// samplePort stands for all ports where a flow names none. It is the agents' default, so that a rule for another
	// port is not blamed for lost probes.
	samplePort = 8095
	// maxAlike bounds the samples of devices with similar names, of which each pod may have one, and maxLocal those of
	// the node's addresses.
	maxAlike, maxLocal = 2, 8
)

// samples returns the packets that stand for a flow. An end that it leaves open is one of the traffic's networks, so
// that a rule for other addresses, such as a cloud's metadata service, is not blamed either.
func (n *Node) samples(t Traffic, f Flow) (list []packet) {
	anywhere := netip.PrefixFrom(netip.IPv4Unspecified(), 0)
	if t.IsIPv6 {
		anywhere = netip.PrefixFrom(netip.IPv6Unspecified(), 0)
	}
	sources, destinations := n.remoteEnds(f.From, t, anywhere), n.remoteEnds(f.To, t, anywhere)
	switch {
	case f.IsLoopback:
		sources = n.localEnds(nil, anywhere, "lo")
		destinations = sources
	case f.Hook == Input:
		destinations = n.localEnds(f.To, anywhere, "")
	case f.Hook == Output:
		sources = n.localEnds(f.From, anywhere, "")
	}
	for _, kind := range f.sampleKinds() {
		for _, from := range sources {
			for _, to := range destinations {
				list = append(list, n.packet(kind, from, to))
			}
		}
	}
	return list
}

// assumptions says what the samples put in place of the ports and networks that the traffic leaves open, or "".
func (t Traffic) assumptions() (text string) {
	lacksPort := func(f Flow) bool {
		return len(f.Ports) == 0 && !f.IsLoopback && (f.Protocol == 0 || f.Protocol == TCP || f.Protocol == UDP)
	}
	lacksPeer := func(f Flow) bool {
		return !f.IsLoopback && (f.Hook != Output && len(f.From) == 0 || f.Hook != Input && len(f.To) == 0)
	}
	if slices.ContainsFunc(t.Flows, lacksPort) {
		text += fmt.Sprintf("Where no port is given, only %d was tried.\n", samplePort)
	}
	if slices.ContainsFunc(t.Flows, lacksPeer) && len(t.networks()) > 0 {
		text += fmt.Sprintf("Where no peer is given, only %s was tried.\n", listNetworks(t.networks()))
	}
	return text
}

// sampleKinds returns a flow for each protocol and port.
func (f Flow) sampleKinds() (list []Flow) {
	protocols, ports := []uint8{f.Protocol}, f.Ports
	if f.Protocol == 0 {
		protocols = []uint8{TCP, UDP}
	}
	if len(ports) == 0 {
		ports = []uint16{samplePort}
	}
	for _, f.Protocol = range protocols {
		for _, port := range ports {
			f.Ports = []uint16{port}
			list = append(list, f)
		}
	}
	return list
}

func (n *Node) remoteEnds(networks []netip.Prefix, t Traffic, anywhere netip.Prefix) (list []end) {
	if len(networks) == 0 {
		networks = t.networks()
	}
	if len(networks) == 0 {
		networks = []netip.Prefix{anywhere}
	}
	for _, network := range networks {
		network = cmp.Or(network, anywhere)
		devices := n.devicesTo(network)
		if len(devices) == 0 {
			devices = []string{""}
		}
		for _, device := range devices {
			list = append(list, end{network: network, device: device})
		}
	}
	return list
}

// devicesTo returns the devices of the routes within a network, and of the narrowest routes around it.
func (n *Node) devicesTo(network netip.Prefix) (devices []string) {
	overlaps := func(r evidence.Route) bool {
		return r.Type == routeUnicast && r.Dev != "" && r.Dst.Overlaps(network)
	}
	narrowest := 0
	for _, r := range n.Routes {
		if overlaps(r) && r.Dst.Bits() <= network.Bits() {
			narrowest = max(narrowest, r.Dst.Bits())
		}
	}
	alike, conditions := map[string]int{}, n.deviceConditions()
	for _, r := range n.Routes {
		if !overlaps(r) || r.Dst.Bits() < narrowest || slices.Contains(devices, r.Dev) {
			continue
		}
		kind := n.kindOf(r.Dev, conditions)
		if alike[kind]++; alike[kind] <= maxAlike {
			devices = append(devices, r.Dev)
		}
	}
	return devices
}

// deviceConditions returns those that name a device, apart from the CNI's, which has some for each pod.
func (n *Node) deviceConditions() (list []Condition) {
	for _, c := range n.Chains {
		var own []Condition
		for _, r := range c.Rules {
			for _, condition := range r.Conditions {
				if slices.Contains([]Field{InName, OutName, InIndex, OutIndex}, condition.Field) {
					own = append(own, condition)
				}
			}
		}
		if own != nil && ProgramOf(c.Table, c.Name) == "" {
			list = append(list, own...)
		}
	}
	return list
}

// kindOf is equal for devices that have similar names, and that no condition tells apart.
func (n *Node) kindOf(device string, conditions []Condition) string {
	p := n.fieldsOf(end{device: device}, InName, InIndex, SourceType)
	maps.Copy(p, n.fieldsOf(end{device: device}, OutName, OutIndex, DestinationType))
	kind := []byte(device[:min(len(device), 3)])
	for i := range conditions {
		kind = append(kind, byte(p.meets(&conditions[i])))
	}
	return string(kind)
}

// localEnds returns the given networks, or else the node's addresses. It leaves out those of Services, which IPVS has
// on a device such as kube-ipvs0.
func (n *Node) localEnds(networks []netip.Prefix, anywhere netip.Prefix, device string) (list []end) {
	if len(networks) == 0 {
		networks = n.addresses(anywhere)
	}
	for _, network := range networks {
		list = append(list, end{network: cmp.Or(network, anywhere), device: device, isLocal: true})
	}
	return list
}

func (n *Node) addresses(anywhere netip.Prefix) (list []netip.Prefix) {
	hasRoutes := map[string]bool{}
	for _, r := range n.Routes {
		hasRoutes[r.Dev] = hasRoutes[r.Dev] || r.Type == routeUnicast
	}
	for _, r := range n.Routes {
		isOfServices := !hasRoutes[r.Dev] && strings.HasPrefix(r.Dev, "kube-")
		addr := r.Dst.Addr()
		isUsed := addr.IsGlobalUnicast() || addr.Is4() && addr.IsLinkLocalUnicast() // as by a DNS cache
		if r.Type == routeLocal && anywhere.Overlaps(r.Dst) && isUsed && !isOfServices {
			list = append(list, r.Dst)
		}
	}
	if len(list) == 0 || len(list) > maxLocal {
		return []netip.Prefix{anywhere}
	}
	return list
}

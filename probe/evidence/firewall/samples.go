package firewall

import (
	"cmp"
	"net/netip"
	"slices"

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
	alike := map[string]int{}
	for _, r := range n.Routes {
		if !overlaps(r) || r.Dst.Bits() < narrowest || slices.Contains(devices, r.Dev) {
			continue
		}
		stem := r.Dev[:min(len(r.Dev), 3)]
		if alike[stem]++; alike[stem] <= maxAlike {
			devices = append(devices, r.Dev)
		}
	}
	return devices
}

// localEnds returns the given networks, or else the node's addresses on devices that have routes. That leaves out the
// Services' addresses of IPVS.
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
		if r.Type == routeLocal && hasRoutes[r.Dev] && anywhere.Overlaps(r.Dst) && r.Dst.Addr().IsGlobalUnicast() {
			list = append(list, r.Dst)
		}
	}
	if len(list) == 0 || len(list) > maxLocal {
		return []netip.Prefix{anywhere}
	}
	return list
}

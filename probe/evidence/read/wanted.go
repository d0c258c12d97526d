package read

import (
	"net/netip"
	"slices"

	"netchecker/probe/evidence"
)

// maxLinksSeen is how many links are looked at. A pod has one.
const maxLinksSeen = 8192

// overlayPorts are where overlays and what they need listen, and what a node is asked at.
var overlayPorts = []uint16{
	53,    // DNS, and node-local caches of it
	179,   // BGP: calico, cilium
	4789,  // vxlan: the standard's; calico, docker swarm
	5473,  // calico typha
	6081,  // geneve: OVN, antrea
	8472,  // vxlan: the kernel's; flannel, cilium
	9099,  // calico-node (Felix)
	9879,  // cilium-agent
	9962,  // cilium-agent's metrics
	9990,  // the same on GKE
	10250, // kubelet
	10256, // kube-proxy's health
	20244, // kube-router
	51820, // wireguard, and calico's and flannel's of IPv4
	51821, // wireguard of IPv6
	51871, // wireguard: cilium
}

// wanted answers quickly whether something concerns the peers.
type wanted struct {
	self   []netip.Addr
	peers  []netip.Addr        // in the caller's order
	sorted []netip.Addr        // self, peers and the destinations of questions
	known  map[netip.Addr]bool // self, peers and services
	ports  map[uint16]bool
	cut    int // peers beyond the limit
	// services are those to look up in IPVS.
	services []evidence.ServicePort
	// questions are those that can be put to the kernel.
	questions []evidence.Question
}

func want(i evidence.Interest) *wanted {
	known := make(map[netip.Addr]bool, len(i.Self)+min(len(i.Peers), evidence.MaxPeers))
	w := &wanted{known: known, ports: map[uint16]bool{}}
	add := func(list *[]netip.Addr, a netip.Addr) {
		if a = a.Unmap().WithZone(""); a.IsValid() && !w.known[a] {
			w.known[a] = true
			*list = append(*list, a)
		}
	}
	for _, a := range i.Self {
		add(&w.self, a)
	}
	for n, a := range i.Peers {
		if len(w.peers) == evidence.MaxPeers {
			w.cut = len(i.Peers) - n
			break
		}
		add(&w.peers, a)
	}
	w.sorted = slices.Concat(w.self, w.peers)
	for _, list := range [][]uint16{overlayPorts, i.Ports} {
		for _, p := range list {
			w.ports[p] = true
		}
	}
	for _, q := range i.Questions {
		if q.Check() == nil && len(w.questions) < evidence.MaxQuestions {
			w.questions, w.sorted = append(w.questions, q), append(w.sorted, q.Destination)
		}
	}
	slices.SortFunc(w.sorted, netip.Addr.Compare)
	w.addServices(i.Services)
	return w
}

func (w *wanted) addServices(ports []evidence.ServicePort) {
	for _, port := range ports {
		if len(w.services) < evidence.MaxVirtualServers && !slices.Contains(w.services, port) {
			w.services = append(w.services, port)
			w.known[port.Address.Addr()] = true
		}
	}
}

// covers reports whether a prefix contains one of the addresses.
func (w *wanted) covers(p netip.Prefix) bool {
	p = p.Masked()
	at, _ := slices.BinarySearchFunc(w.sorted, p.Addr(), netip.Addr.Compare)
	return at < len(w.sorted) && p.Contains(w.sorted[at])
}

// coversPeer is covers without the agent's own addresses.
func (w *wanted) coversPeer(p netip.Prefix) bool {
	p = p.Masked()
	at, _ := slices.BinarySearchFunc(w.sorted, p.Addr(), netip.Addr.Compare)
	for ; at < len(w.sorted) && p.Contains(w.sorted[at]); at++ {
		if !slices.Contains(w.self, w.sorted[at]) {
			return true
		}
	}
	return false
}

package nodestate

import (
	"net/netip"
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe/evidence"
)

// This file finds the networks that a firewall may admit. Agents report them, so no single agent may widen one.

const (
	// maxNetworks ends a search whose result would be too long for a command.
	maxNetworks = 64
	// networkWitnesses is how many agents are asked about one network.
	networkWitnesses = 5
)

// NodeCIDRs covers one address of each node with the subnets that several nodes confirm, and otherwise with the
// addresses themselves. It returns nil if there are too many.
func (c *Comparison) NodeCIDRs(addrs []netip.Addr) []netip.Prefix {
	subnet := func(n int) netip.Prefix {
		if l := c.Holder(n, addrs[n]); l != nil {
			for _, p := range l.Addrs {
				if p.Addr() == addrs[n] {
					return p.Masked()
				}
			}
		}
		return netip.Prefix{}
	}
	return coverAll(addrs, func(n int) netip.Prefix {
		if p := confirmedNetwork(addrs, n, subnet); p.IsValid() {
			return p
		}
		return netip.PrefixFrom(addrs[n], addrs[n].BitLen())
	})
}

// PodCIDRs returns the pod CIDR if the pods have a route for it, and otherwise the blocks by which other nodes reach
// the agents' pods. It returns nil if one is unknown: admitting only an agent would hide the fault and not end it.
func (c *Comparison) PodCIDRs() []netip.Prefix {
	addrs := make([]netip.Addr, len(c.Stats.Nodes))
	for n := range addrs {
		addrs[n] = c.Addr(n, mesh.Pod)
	}
	ofPod := func(n int) netip.Prefix {
		s, _ := c.Snapshot(n, mesh.Pod)
		if routes := networksAround(s, addrs[n]); routes != nil {
			return routes[0]
		}
		return netip.Prefix{}
	}
	return coverAll(addrs, func(n int) netip.Prefix {
		if p := confirmedNetwork(addrs, n, ofPod); p.IsValid() {
			return p
		}
		var blocks []netip.Prefix
		for _, m := range locate.Spread(c.Stats.All(), networkWitnesses) {
			if routes := networksAround(c.Host(m), addrs[n]); routes != nil {
				blocks = append(blocks, routes[len(routes)-1])
			}
		}
		if len(blocks) < 2 {
			return netip.Prefix{}
		}
		slices.SortFunc(blocks, widestFirst)
		return blocks[len(blocks)/2]
	})
}

func widestFirst(a, b netip.Prefix) int { return a.Bits() - b.Bits() }

// isClusterSized is false for a single address, and for a network such as 10.0.0.0/8 that holds more than a cluster.
func isClusterSized(p netip.Prefix) bool {
	return !p.IsSingleIP() && (p.Bits() >= 48 || p.Addr().Is4() && p.Bits() >= 12)
}

// networksAround returns the destinations of the routes that contain an address, the widest first.
func networksAround(s *evidence.Snapshot, addr netip.Addr) (list []netip.Prefix) {
	if s == nil {
		return nil
	}
	for _, r := range s.Routes {
		if r.Dst.Contains(addr) && isClusterSized(r.Dst) {
			list = append(list, r.Dst.Masked())
		}
	}
	slices.SortFunc(list, widestFirst)
	return list
}

// confirmedNetwork returns the network that a node reports, if most nodes inside it and at least two report the same.
func confirmedNetwork(addrs []netip.Addr, n int, reported func(n int) netip.Prefix) netip.Prefix {
	network := reported(n)
	if !isClusterSized(network) {
		return netip.Prefix{}
	}
	var members []int
	for m, addr := range addrs {
		if network.Contains(addr) {
			members = append(members, m)
		}
	}
	members = locate.Spread(members, networkWitnesses)
	agreeing := locate.Count(members, func(m int) bool { return reported(m) == network })
	if agreeing < 2 || 2*agreeing <= len(members) {
		return netip.Prefix{}
	}
	return network
}

// coverAll returns the sorted networks of all valid addresses; nil if one has none, or if there are too many.
func coverAll(addrs []netip.Addr, networkOf func(n int) netip.Prefix) (list []netip.Prefix) {
	isMissing := func(addr netip.Addr) bool {
		return addr.IsValid() && !slices.ContainsFunc(list, func(p netip.Prefix) bool { return p.Contains(addr) })
	}
	for n, tries := 0, 0; n < len(addrs) && tries < maxNetworks; n++ {
		if isMissing(addrs[n]) {
			tries++
			list = append(list, networkOf(n))
		}
	}
	if slices.ContainsFunc(addrs, isMissing) {
		return nil
	}
	return mergeNetworks(slices.DeleteFunc(list, func(p netip.Prefix) bool { return !p.IsValid() }))
}

// mergeNetworks returns the fewest networks that hold exactly the same addresses.
func mergeNetworks(list []netip.Prefix) (merged []netip.Prefix) {
	parent := func(p netip.Prefix) netip.Prefix { return netip.PrefixFrom(p.Addr(), p.Bits()-1).Masked() }
	slices.SortFunc(list, widestFirst)
	slices.SortStableFunc(list, func(a, b netip.Prefix) int { return a.Addr().Compare(b.Addr()) })
	for _, p := range list {
		if slices.ContainsFunc(merged, p.Overlaps) {
			continue
		}
		for len(merged) > 0 && parent(merged[len(merged)-1]) == parent(p) {
			merged, p = merged[:len(merged)-1], parent(p)
		}
		merged = append(merged, p)
	}
	return merged
}

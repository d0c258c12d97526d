package nodestate

import (
	"cmp"
	"math"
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

// PodCIDRs returns the pod CIDR if the pods have a route for it or the Nodes tell it, and otherwise the blocks that
// hold the agents' pods. It returns nil if one is unknown: admitting just an agent would only hide the fault.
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
	assigned, isWhole := c.assignedNetworks(addrs), false
	list := coverAll(addrs, func(n int) netip.Prefix {
		if p := cmp.Or(confirmedNetwork(addrs, n, ofPod), containing(assigned, addrs[n])); p.IsValid() {
			isWhole = true
			return p
		}
		return c.routedBlock(addrs, n)
	})
	if list == nil {
		return nil
	}
	if isWhole {
		return mergeNetworks(append(list, assigned...))
	}
	for _, n := range c.Stats.All() { // the fault may have kept an agent's pod from ever reporting
		if addrs[n].IsValid() || containing(list, c.Addr(n, mesh.Host)).IsValid() {
			continue
		}
		block := c.bridgeNetwork(addrs, n)
		if !block.IsValid() {
			return nil
		}
		list = append(list, block)
	}
	return mergeNetworks(list)
}

// bridgeNetwork returns a node's network on the link that has the pods on another node, if both are of one size.
func (c *Comparison) bridgeNetwork(addrs []netip.Addr, n int) netip.Prefix {
	for _, m := range locate.Spread(c.WithSnapshot, networkWitnesses) {
		for _, bridge := range c.Links(m, mesh.Host) {
			usual, own := bridge.Covering(addrs[m]), c.Host(n).Link(bridge.Name)
			if !isClusterSized(usual) || own == nil {
				continue
			}
			for _, p := range own.Addrs {
				if p.Bits() == usual.Bits() && p.Addr().Is4() == usual.Addr().Is4() && p.Addr().IsGlobalUnicast() {
					return p.Masked()
				}
			}
		}
	}
	return netip.Prefix{}
}

func containing(list []netip.Prefix, addr netip.Addr) netip.Prefix {
	for _, p := range list {
		if p.Contains(addr) {
			return p
		}
	}
	return netip.Prefix{}
}

// assignedNetworks returns the podCIDRs of the Nodes; nil if the CNI does not heed them. Kubernetes cuts them from one
// range, so their common prefix replaces them, unless its size or a node in it suggests several ranges.
func (c *Comparison) assignedNetworks(addrs []netip.Addr) (list []netip.Prefix) {
	if c.podCIDRsOf == nil {
		return nil
	}
	for _, n := range c.Stats.All() {
		given := c.podCIDRsOf(c.Name(n))
		if addrs[n].IsValid() && !containing(given, addrs[n]).IsValid() {
			return nil
		}
		for _, p := range given {
			if isClusterSized(p) && p.Addr().Is6() == (c.Stats.Family == mesh.IPv6) {
				list = append(list, p.Masked())
			}
		}
	}
	if list == nil {
		return nil
	}
	common := list[0]
	for _, p := range list {
		for common.Bits() > p.Bits() || common.Bits() > 0 && !common.Contains(p.Addr()) {
			common = parent(common)
		}
	}
	const usualBlocks, maxSparseness = 256, 4
	isSparse := math.Exp2(float64(list[0].Bits()-common.Bits())) > float64(max(usualBlocks, maxSparseness*len(list)))
	holdsNode := func(n int) bool { return common.Contains(c.Addr(n, mesh.Host)) }
	if isSparse || slices.ContainsFunc(c.Stats.All(), holdsNode) {
		return mergeNetworks(list)
	}
	return []netip.Prefix{common}
}

// routedBlock returns the network by which nodes reach the agent's pod on one. A single witness may be all that can
// report, or that is in the pod's subnet. Its block must be no wider than the default, or than those of other nodes.
func (c *Comparison) routedBlock(addrs []netip.Addr, n int) netip.Prefix {
	witnesses := slices.Clone(locate.Spread(c.WithSnapshot, networkWitnesses))
	if !slices.Contains(witnesses, n) {
		witnesses = append(witnesses, n)
	}
	median := func(addrOf func(m int) netip.Addr) (block netip.Prefix, isConfirmed bool) {
		var blocks []netip.Prefix
		for _, m := range witnesses {
			if routes := networksAround(c.Host(m), addrOf(m)); routes != nil {
				blocks = append(blocks, routes[len(routes)-1])
			}
		}
		if blocks == nil {
			return netip.Prefix{}, false
		}
		slices.SortFunc(blocks, widestFirst)
		return blocks[len(blocks)/2], len(blocks) > 1
	}
	block, isConfirmed := median(func(int) netip.Addr { return addrs[n] })
	usual, isUsualConfirmed := median(func(m int) netip.Addr { return addrs[m] })
	hasDefaultSize := block.Bits() >= 64 || block.Addr().Is4() && block.Bits() >= 24
	if isConfirmed || hasDefaultSize || isUsualConfirmed && block.Bits() >= usual.Bits() {
		return block
	}
	return netip.Prefix{}
}

func parent(p netip.Prefix) netip.Prefix { return netip.PrefixFrom(p.Addr(), p.Bits()-1).Masked() }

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

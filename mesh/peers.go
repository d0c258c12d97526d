package mesh

import "netchecker/probe"

// ExpectedPodPeers returns, for each node that accepted faults separate from others in the pod network, the number of
// the remaining ones.
func (v *View) ExpectedPodPeers() map[string]int {
	paths := v.acceptedPaths()
	if paths == nil {
		return nil
	}
	// One pair of agents stands for all pairs of two groups, of which there may be millions.
	groups, total := map[*sourceMask][]int{}, 0
	for i := range v.members {
		if v.members[i].Network == Pod && v.members[i].Life != Left {
			groups[paths.sources[i]] = append(groups[paths.sources[i]], i)
			total++
		}
	}
	peers := map[string]int{}
	for mask, group := range groups {
		separated := 0
		for otherMask, others := range groups {
			if otherMask == mask {
				others = others[1:]
			}
			if len(others) > 0 && paths.separates(group[0], others[0]) {
				separated += len(others)
			}
		}
		if separated > 0 {
			for _, i := range group {
				peers[v.members[i].Node] = total - 1 - separated
			}
		}
	}
	return peers
}

// separates reports whether all paths between two agents may fail.
func (p *placedMask) separates(i, j int) bool {
	for f := range Family(Families) {
		if p.slot(i, f) < 0 || p.slot(j, f) < 0 {
			continue
		}
		if !p.accepts(i, placeAt(j, f), probe.Failing) || !p.accepts(j, placeAt(i, f), probe.Failing) {
			return false
		}
	}
	return true
}

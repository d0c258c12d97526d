package damage

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"netchecker/test/lab"
)

// DrawEverywhere returns one damage of all nodes, as a bad image or configuration would cause. Every node draws the
// same damage, and does it for each of its peers.
func DrawEverywhere(seed uint64, l *lab.Lab) Damage {
	var parts []Damage
	for node := 1; node <= l.Nodes(); node++ {
		for peer := 1; peer <= l.Nodes(); peer++ {
			if peer != node {
				g := generator{Rand: rand.New(rand.NewPCG(seed, 6)), lab: l, model: l.Nodes()}
				parts = append(parts, g.drawAt(node, peer))
			}
		}
	}
	all := parts[0]
	all.Nodes, all.Victims, all.steps = nil, nil, mergeSteps(parts)
	for node := 1; node <= l.Nodes(); node++ {
		all.Nodes = append(all.Nodes, lab.NodeName(node))
	}
	// While agents start, a finding may describe a single node.
	all.Effects = slices.Concat(all.Effects, withClusterNames(all.Effects), all.Causes)
	all.Causes = withClusterNames(all.Causes)
	return all
}

// mergeSteps returns the first steps of all damages, then the second ones and so on, each only once.
func mergeSteps(parts []Damage) (steps []step) {
	longest := slices.MaxFunc(parts, func(a, b Damage) int { return len(a.steps) - len(b.steps) })
	for i := range longest.steps {
		for _, d := range parts {
			if i < len(d.steps) && !slices.Contains(steps, d.steps[i]) {
				steps = append(steps, d.steps[i])
			}
		}
	}
	return steps
}

// clusterNames has the causes that are defined by a difference from other nodes, each with the cause that the same
// damage is if all nodes have it.
var clusterNames = map[string]string{
	"vxlan_port_blocked": "vxlan_blocked",
	"nic_mtu_low":        "pod_mtu_high",
	"overlay_mtu_low":    "pod_mtu_high",
	"nic_mtu_high":       "underlay_mtu_low",
}

func withClusterNames(causes []string) (renamed []string) {
	for _, cause := range causes {
		renamed = append(renamed, cmp.Or(clusterNames[cause], cause))
	}
	return renamed
}

package paths

import (
	"cmp"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/locate"
)

// claim is a statement that a part of the network is healthy. Each is checked against the matrix, since another fault
// may make it untrue, and the tracker replaces a message whose claims change.
type claim uint8

const (
	noClaim claim = iota
	cpuFine
	outboundFine
	hostAndInsideFine
	hostFine
	insideFine
	onlyForwardingFails
	betweenNodesFine
	otherPathsFine
	podsAndOwnFine
	ownConnectionsFine
	othersReached
	exactlyTheseTwo
	theseTwo
	itsHostNetworkFine
	itsHostNetworkFails
	theirHostNetworkFine
	theirHostNetworkFails
)

var claimTexts = [...]string{
	cpuFine: "; paths inside the node are not, so it is the link and not the CPU",
	outboundFine: ", while its pods open connections outward and get the answers: only a filter tells these " +
		"apart",
	hostAndInsideFine:     "; the node's own traffic and paths inside it are fine",
	hostFine:              "; the node's own traffic is fine",
	insideFine:            "; paths inside it are fine",
	onlyForwardingFails:   " (host network and paths inside the node are fine)",
	betweenNodesFine:      ", while all paths between nodes are fine",
	otherPathsFine:        " while its other paths are fine",
	podsAndOwnFine:        ", while its pods and its own connections are fine",
	ownConnectionsFine:    ", while its own connections are fine",
	othersReached:         "; both reach all others",
	exactlyTheseTwo:       "exactly these two",
	theseTwo:              "these two",
	itsHostNetworkFine:    ", its host network is fine",
	itsHostNetworkFails:   ", its host network is not fine either",
	theirHostNetworkFine:  " while their host network is fine",
	theirHostNetworkFails: " while their host network is not fine either",
}

// claimArguments are the arguments of templates that stand for a claim.
var claimArguments = map[string]func(*Diagnosis) claim{
	"notTheCPU": func(d *Diagnosis) claim {
		return cpuFine.when(d.Scope == locate.ScopeNode &&
			d.isInsideWell())
	},
	"outboundFine": func(d *Diagnosis) claim { return outboundFine.when(d.areWell(pp, locate.Out)) },
	"hostAndInsideFine": func(d *Diagnosis) claim {
		return onlyForwardingFails.when(d.ownTraffic() == hostAndInsideFine)
	},
	"otherPathsFine": func(d *Diagnosis) claim {
		return otherPathsFine.when(d.areWell(pp, locate.Out, locate.In) && d.areWell(hh, locate.Out, locate.In))
	},
	"ownConnectionsFine": func(d *Diagnosis) claim {
		return cmp.Or(podsAndOwnFine.when(d.areWell(pp, locate.Out, locate.In)),
			ownConnectionsFine).when(d.areWell(hh, locate.Out))
	},
	"othersReached":    func(d *Diagnosis) claim { return othersReached.when(d.reachAllOthers()) },
	"theseTwo":         func(d *Diagnosis) claim { return cmp.Or(exactlyTheseTwo.when(d.reachAllOthers()), theseTwo) },
	"ownTrafficFine":   (*Diagnosis).ownTraffic,
	"betweenNodesFine": (*Diagnosis).betweenNodes,
	"hostNetworkState": (*Diagnosis).hostNetwork,
}

// when returns the claim if it holds, and noClaim otherwise.
func (c claim) when(holds bool) claim {
	if !holds {
		return noClaim
	}
	return c
}

// claims returns the set of claims in the summary.
func (d *Diagnosis) claims() (set finding.Claims) {
	for name := range message.Arguments(d.template().String()) {
		if check := claimArguments[name]; check != nil {
			set |= 1 << check(d)
		}
	}
	return set &^ (1 << noClaim)
}

// pathCount counts paths whose state is known. A failing ping alone does not make one bad.
type pathCount struct{ known, bad int }

func (c *pathCount) add(class locate.Class, isKnown bool) {
	if !isKnown {
		return
	}
	if c.known++; class != locate.Fine && class != locate.ICMPOnly {
		c.bad++
	}
}

// isHealthy reports whether at most one in n paths is bad.
func (c *pathCount) isHealthy(n int) bool { return c.known > 0 && n*c.bad <= c.known }

// areWell reports whether nearly all paths of a kind between the suspect node and a sample of others are healthy.
func (d *Diagnosis) areWell(kind mesh.PathKind, ways ...locate.Way) bool {
	const sample = 64
	var paths pathCount
	for m := 0; m < len(d.Stats.Nodes); m += 1 + len(d.Stats.Nodes)/sample {
		if d.Node == none || m == d.Node {
			continue
		}
		for _, w := range ways {
			paths.add(d.classOf([...]direction{locate.Out: {d.Node, m}, locate.In: {m, d.Node}}[w], kind))
		}
	}
	return paths.isHealthy(5)
}

// isInsideWell reports whether the paths inside the suspect node are known to be healthy.
func (d *Diagnosis) isInsideWell() bool {
	return d.Cells.Heard == [2]bool{true, true} && d.Cells.Local == [2]locate.Class{locate.Fine, locate.Fine}
}

// ownTraffic claims what works at a node whose pods lose packets.
func (d *Diagnosis) ownTraffic() claim {
	host, inside := d.areWell(hh, locate.Out, locate.In), d.isInsideWell()
	return cmp.Or(hostAndInsideFine.when(host && inside), hostFine.when(host), insideFine.when(inside))
}

// betweenNodes claims that the paths between a sample of nodes are healthy.
func (d *Diagnosis) betweenNodes() claim {
	const sample = 8
	var paths pathCount
	step := 1 + len(d.Stats.Nodes)/sample
	for n := 0; n < len(d.Stats.Nodes); n += step {
		for m := 0; m < len(d.Stats.Nodes); m += step {
			if n != m {
				paths.add(d.classOf(direction{n, m}, pp))
				paths.add(d.classOf(direction{n, m}, hh))
			}
		}
	}
	return betweenNodesFine.when(paths.isHealthy(20))
}

// hostPaths counts the host paths between two sets of nodes, in both directions.
func (d *Diagnosis) hostPaths(some, others []int) (paths pathCount) {
	for _, a := range some {
		for _, b := range others {
			if a != b {
				paths.add(d.classOf(direction{a, b}, hh))
				paths.add(d.classOf(direction{b, a}, hh))
			}
		}
	}
	return paths
}

// hostNetwork claims how the nodes themselves reach each other where their pods do not.
func (d *Diagnosis) hostNetwork() claim {
	var paths pathCount
	fine, fails := itsHostNetworkFine, itsHostNetworkFails
	switch d.Scope {
	case locate.ScopePair:
		paths, fine, fails = d.hostPaths([]int{d.A}, []int{d.B}), theirHostNetworkFine, theirHostNetworkFails
	case locate.ScopeNode:
		paths = d.hostPaths([]int{d.Node}, d.Stats.All())
	}
	return cmp.Or(fine.when(paths.isHealthy(5)), fails.when(paths.known > 0))
}

// hostsFail reports whether most host paths of a pair, or between the two parts of a split, are bad.
func (d *Diagnosis) hostsFail() bool {
	var paths pathCount
	switch {
	case len(d.Groups) == 2:
		paths = d.hostPaths(d.Groups[0], d.Groups[1])
	case d.Scope == locate.ScopePair:
		paths = d.hostPaths([]int{d.A}, []int{d.B})
	}
	return 2*paths.bad > paths.known
}

// reachAllOthers reports whether all paths between a pair and the other nodes are known to be healthy.
func (d *Diagnosis) reachAllOthers() bool {
	kind, others := d.kindToFollow(), 0
	for m := range d.Stats.Nodes {
		if m == d.A || m == d.B {
			continue
		}
		for _, dir := range []direction{{d.A, m}, {d.B, m}, {m, d.A}, {m, d.B}} {
			if class, isKnown := d.classOf(dir, kind); !isKnown || class != locate.Fine {
				return false
			}
		}
		others++
	}
	return others > 0
}

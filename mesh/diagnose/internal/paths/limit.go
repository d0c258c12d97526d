package paths

import (
	"fmt"
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/nodestate"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/walk"
	"netchecker/probe/evidence"
)

var limitRules = []Rule{
	{
		Cause: causes.ConntrackFull, Kind: causes.NodeUnreachable,
		Symptoms: atNodes | atNodeItself | AtNodeSomehow | AtPair | AtCluster | AtConnections | AtQuality,
		Eval:     conntrackFull, Intermittent: true, At: walk.Forward | walk.Output,
		Title:       "The connection tracking table is full on {holder}",
		Detail:      "It has {got} of {want} entries, so new flows are dropped.",
		Remediation: "Raise net.netfilter.nf_conntrack_max, and find what opens so many flows.",
		Check:       "sysctl net.netfilter.nf_conntrack_count net.netfilter.nf_conntrack_max; conntrack -S",
	},
	{
		Cause: causes.NeighborTableFull,
		Symptoms: atPods | AtNodeCut | AtNodeIngress | AtNodeEgress | AtNodeSomehow | AtPair | AtCluster |
			AtConnections | AtQuality,
		Eval: neighborTableFull, Intermittent: true, At: walk.Uplink | walk.PodLink | walk.Pod,
		Title:       "The neighbour table is full on {holder}",
		Detail:      "It has room for {want} entries[[, shared by the node and all its pods||]].",
		Remediation: "Raise {setting}, and gc_thresh1 and gc_thresh2 with it.",
		Check:       "sysctl {setting}; ip -s neigh | wc -l",
	},
	{
		Cause:    causes.NATPortsExhausted,
		Symptoms: AtForwarding | AtPodEgress | AtNodeSomehow | AtConnections | AtQuality, Eval: natPortsExhausted,
		Intermittent: true, At: walk.Forward | walk.Output, Title: "Source NAT has no free ports on {node}",
		Detail:      "conntrack insert_failed grows, and only translated connections of its pods fail.",
		Remediation: "Give masquerading more ports or addresses, or find what opens so many connections.",
		Check:       "conntrack -S; iptables -t nat -S POSTROUTING",
	},
}

// The thresholds for the kernel's tables, in percent of their size.
const (
	conntrackNearlyFull = 95
	conntrackHovering   = 70 // with steady drops: old flows end and new ones come
	neighborsNearlyFull = 98
)

// natPortsExhausted looks for connections that could not be entered since another one has their translated
// address and port. Races of two packets of a flow count there as well, but a few only. What pods send to each other
// is not translated.
func natPortsExhausted(in *Input) *Result {
	if podsFail(in) || touches(&in.Cells, hh) {
		return nil
	}
	return in.outlier(in.Node, 0.5, evidence.ConntrackInsertFailed)
}

// conntrackFull looks for a full connection table: whatever opens a new flow is dropped, in every
// direction, and local senders are told that it is not permitted.
func conntrackFull(in *Input) *Result {
	if in.sparesNode() {
		return nil
	}
	return in.onMost(in.conntrackFullOn)
}

func (in *Input) conntrackFullOn(n int) *Result {
	s := in.Host(n)
	count, knowsCount := s.Sysctl("net.netfilter.nf_conntrack_count")
	limit, knowsLimit := s.Sysctl("net.netfilter.nf_conntrack_max")
	if !knowsCount || !knowsLimit || limit <= 0 {
		return nil
	}
	drops := s.Rate(evidence.ConntrackDrop)
	switch {
	case count*100 >= limit*conntrackNearlyFull && drops > 0:
	case count >= limit && (in.Class == locate.Unreachable || !s.Counters[evidence.ConntrackDrop].Known):
		// the next reading will show the drops
	case count*100 >= limit*conntrackHovering && drops >= 1:
	default:
		return nil
	}
	v := in.shown(n)
	v.Args.Got, v.Args.Want = fmt.Sprint(count), fmt.Sprint(limit)
	v.Facts = []causes.Fact{in.LevelFact(n, "net.netfilter.nf_conntrack_count", count, "well below "+v.Args.Want),
		in.RateFact(n, "conntrack.drop", drops, "0")}
	return v
}

// neighborTableFull looks for a neighbour table without room. Where the nodes are the next hops to pods, all that the
// node needs to know of others is known if it reaches them itself.
func neighborTableFull(in *Input) *Result {
	if in.sparesNode() && !in.resolvesPods(in.Node) {
		return nil
	}
	return in.onMost(in.neighborTableFullOn)
}

// resolvesPods reports whether a node resolves the addresses of others' pods itself.
func (in *Input) resolvesPods(n int) bool {
	return slices.ContainsFunc(in.Healthy, func(m int) bool {
		r, _ := nodestate.RouteTo(in.Host(n), in.Addr(m, mesh.Pod))
		return r.IsSpecific() && !r.Via.IsValid() && in.Host(n).Link(r.Dev) != nil && !in.isTunnel(n, r.Dev)
	})
}

func (in *Input) neighborTableFullOn(n int) *Result {
	s := in.Host(n)
	name := "net." + in.Stats.Family.String() + ".neigh.default.gc_thresh3"
	limit, ok := s.Sysctl(name)
	if !ok {
		return nil
	}
	counter := in.InFamily(evidence.NeighborTableFulls)
	entries := choose(in.Stats.Family == mesh.IPv6, s.NeighborTable.IPv6, s.NeighborTable.IPv4)
	full := limit > 0 && int64(entries)*100 >= limit*neighborsNearlyFull
	overflows, isCounted := s.Rate(counter), s.Counters[counter].Known
	if isCounted && overflows < 0.2 || !isCounted && !full {
		return nil
	}
	v := in.shown(n)
	v.Args = Args{Setting: name, Want: fmt.Sprint(limit)}
	if isCounted {
		v.Facts = append(v.Facts, in.RateFact(n, counter.String(), overflows, "0"))
	}
	if full {
		fact := in.LevelFact(n, "neighbours ("+name+")", int64(entries), "well below "+v.Args.Want)
		v.Facts = append(v.Facts, fact)
	}
	return v
}

// sparesNode reports whether the suspect node itself surely exchanges packets with all others and with its own pods:
// what all packets of the node need has room for them.
func (in *Input) sparesNode() bool {
	if in.Scope != locate.ScopeNode || in.Cells.Heard != [2]bool{true, true} ||
		in.Cells.Local != [2]locate.Class{locate.Fine, locate.Fine} {
		return false
	}
	for w := range locate.Way(locate.Ways) {
		if in.Cells.Known[hh][w] == 0 || in.Cells.Bad[hh][w]+in.Cells.Fresh[hh][w] > 0 {
			return false
		}
	}
	return true
}

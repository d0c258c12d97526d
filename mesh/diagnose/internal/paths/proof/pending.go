package proof

import (
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// awaited are the conditions under which a result is pending, because a rule that does not match yet soon may.
var awaited = []func(*Input, *Result) bool{
	awaitsPairSnapshots, awaitsTCP, awaitsNewFlows, awaitsSenderSnapshot, awaitsLookups,
	awaitsBusyWitness, awaitsHostPaths, awaitsHostConnections,
}

// awaitsHostConnections holds while a node's pod paths fail and only some peers have lost their connections to the node
// itself. The others may not have had their turn, and then the fault is a firewall for the whole node.
func awaitsHostConnections(in *Input, _ *Result) bool {
	if in.Scope == locate.ScopePair { // one of these peers
		return in.Class == locate.TCPOnly && (in.Stats.Nodes[in.A].IsSuspect || in.Stats.Nodes[in.B].IsSuspect)
	}
	lost := in.Cells.Fresh[hh][locate.In] + in.Cells.Fresh[ph][locate.In]
	return in.Symptom()&atWalls != 0 && lost > 0 && !in.IsWalled()
}

// awaitsHostPaths holds while a node seems not to forward, but its tunnel receives nothing: its own paths may follow.
func awaitsHostPaths(in *Input, v *Result) bool {
	return in.Shape == locate.ShapeForward && v.Proof < causes.Answered && in.isTunnelIdle(in.Node)
}

// awaitsBusyWitness holds while an agent of the suspect node, or any agent of a small mesh, is too busy to count. Its
// paths may show another part of the node, or be the only healthy ones that clear the suspect.
func awaitsBusyWitness(in *Input, v *Result) bool {
	const small = 5
	isBusy := func(i int32) bool {
		if i < 0 || in.Stats.Counts[i] {
			return false
		}
		state, _ := in.Stats.View.Reported(int(i))
		return state == mesh.Reporting
	}
	nodes := in.Suspects()
	if len(in.Stats.Nodes) <= small {
		nodes = in.Stats.All()
	}
	return v.Proof < causes.Answered && in.Scope != locate.ScopePair &&
		slices.ContainsFunc(nodes, func(n int) bool { return slices.ContainsFunc(in.Stats.Nodes[n].Agent[:], isBusy) })
}

// awaitsPairSnapshots holds while two nodes that cannot connect may be the first sign of a fault of one, such as a full
// conntrack table.
func awaitsPairSnapshots(in *Input, v *Result) bool {
	return v.Cause == causes.TCPFiltered && in.Scope == locate.ScopePair && !(in.isFresh(in.A) && in.isFresh(in.B))
}

// awaitsTCP holds while connections may still pass where UDP does not, which would mean a filter or NAT. Those from
// before the fault do not count.
func awaitsTCP(in *Input, v *Result) bool {
	if len(v.Facts) == 0 && v.Kind == causes.AddressConflict {
		isTranslated, isSure := in.Facts.IsTranslated()
		return isTranslated && !isSure
	}
	isProven := v.Proof >= causes.Answered && v.Cause != causes.PolicyOrFilter // a counter shows no protocol
	if in.Class != locate.Unreachable || isProven || v.Kind == causes.NodeDown {
		return false
	}
	connects, isSure := in.Facts.Pass(probe.TCP)
	return connects && !isSure
}

// awaitsNewFlows holds while a full conntrack table is cleared only by the node's established flows, and no new one has
// been tried yet.
func awaitsNewFlows(in *Input, v *Result) bool {
	const untilTCPFails = 8 * time.Second
	return v.Proof < causes.Shown && in.Stats.View.Generated.Sub(in.began) < untilTCPFails && in.sparesNode() &&
		in.conntrackFullOn(in.Node) != nil
}

// awaitsSenderSnapshot holds while a node's kernel refuses to send and no fresh snapshot shows why.
func awaitsSenderSnapshot(in *Input, v *Result) bool {
	return v.Proof < causes.Shown && in.Node != none && in.Facts.IsBarred(locate.Out, mesh.Host) && !in.isFresh(in.Node)
}

// awaitsLookups holds while an agent has not yet looked up the route of the lost packets.
func awaitsLookups(in *Input, v *Result) bool {
	return v.Proof < causes.Answered && v.Kind != causes.NodeDown && in.hasOpenLookups()
}

func (in *Input) hasOpenLookups() bool {
	isOpen := func(n int, list []evidence.Question) bool {
		s := in.Host(n)
		return s != nil && slices.ContainsFunc(list, func(q evidence.Question) bool { return s.Answer(q) == nil })
	}
	return slices.ContainsFunc(in.walks, func(f followed) bool {
		from, to := in.path(f.direction).Questions()
		return isOpen(f.from, from) || isOpen(f.to, to)
	})
}

package proof

import (
	"fmt"
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/walk"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// firewallRejects tells a firewall that rejects from one that drops by the ICMP errors that probes get. Where a
// neighbour does not answer, the kernels send the same ones.
func firewallRejects(in *Input) *Result {
	// A host path whose established flows have ended at the firewall makes the network a broken hop.
	isBroken := func(f followed) bool { return f.broken != nil && (f.broken.Name != walk.Fabric || !in.IsWalled()) }
	if !in.IsNode() || in.Unanswered || slices.ContainsFunc(in.walks, isBroken) {
		return nil
	}
	if !in.isRejected() {
		return in.blocking(in.rejectsOthers())
	}
	v := in.filter()
	if v == nil && in.Symptom()&atWalls != 0 && in.IsWalled() { // old flows pass, so its neighbours answer
		v = in.shown(in.Node, in.ProbeFact(in.Node, "new connections", "ICMP host unreachable", "accepted"))
	}
	return in.blocking(v)
}

// isRejected reports whether some peer is told that the suspect's host is prohibited. The kernel tells each peer only
// once a second, so any kind of probe may be the one that hears it.
func (in *Input) isRejected() bool {
	isTold := func(s probe.Status) bool { return s.Code == probe.CodeHostUnreachable }
	peers := locate.Spread(in.Stats.PeersOf(in.Node), locate.MaxExamined)
	return in.Facts.Any(locate.In, probe.CodeHostUnreachable) || slices.ContainsFunc(peers, func(m int) bool {
		ofHost, ofPod := in.Stats.Path(m, in.Node, hh), in.Stats.Path(m, in.Node, ph)
		return m != in.Node && slices.ContainsFunc(slices.Concat(ofHost.Probes[:], ofPod.Probes[:]), isTold)
	})
}

// countedRejects looks for a node that drops the probes and answers them with an ICMP error.
func countedRejects(in *Input) *Result {
	v := countedAt(walk.Input)(in)
	if v == nil || v.provenBy.to != in.dropNode(v) {
		return nil
	}
	t := v.provenBy
	code := in.Stats.Path(t.from, t.to, t.kind).Probes[t.probe].Code
	if code != probe.CodeHostUnreachable && code != probe.CodeRefused && !(in.IsNode() && in.isRejected()) {
		return nil
	}
	return v
}

// rejectsOthers is for a node that admits nothing new, and whose ICMP errors all go to other packets than the probes.
// That is usual on a busy node. Its closed ports cannot be reached, so the errors are those of the firewall.
func (in *Input) rejectsOthers() *Result {
	// An experiment lasts long enough for two errors to one peer, which must have got next to none before.
	const leastErrors, quietRate = 2, 0.25
	v := in.filter()
	peer, count := in.errorsDuring(v)
	if count < leastErrors {
		return nil
	}
	before := in.HostBaseline(peer)
	if before != nil && before.Rate(in.InFamily(evidence.ICMPInDestUnreachs)) > quietRate {
		return nil
	}
	v.Facts = append(v.Facts, in.NewFact(peer, "ICMP errors received during the test", fmt.Sprint(count), "none"))
	return v
}

// firewallDrops abstains if there are ICMP errors that are too few to show that the firewall rejects.
func firewallDrops(in *Input) *Result {
	v := in.filter()
	if _, count := in.errorsDuring(v); count > 0 {
		return nil
	}
	return in.blocking(v)
}

// errorsDuring returns the peer of the experiment that shows a node to admit nothing new, and the number of ICMP errors
// that the node sent and the peer received meanwhile.
func (in *Input) errorsDuring(v *Result) (peer, count int) {
	if v == nil || v.provenBy == nil || !in.IsWalled() {
		return none, 0
	}
	t := v.provenBy
	peer = t.from + t.to - in.Node
	if peer == in.Node {
		return none, 0
	}
	sent := t.Growth(in.agent(in.Node, mesh.Host), in.InFamily(evidence.ICMPOutDestUnreachs))
	received := t.Growth(in.agent(peer, mesh.Host), in.InFamily(evidence.ICMPInDestUnreachs))
	return peer, int(min(sent, received))
}

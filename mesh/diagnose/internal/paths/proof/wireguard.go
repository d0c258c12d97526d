package proof

import (
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/internal/paths/advice"
	"netchecker/mesh/diagnose/remedy"
	"netchecker/mesh/diagnose/walk"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// wireGuardRules are about a WireGuard device that counts the lost probes as not sent. Reading its peers needs a
// privilege, but the reasons differ in what else the kernel does:
//
//   - Without a peer or its endpoint, the device counts an error, and the sender gets "host unreachable".
//   - Without a session, it keeps 128 packets for the peer, drops the older ones, and sends a handshake every 5 s.
//   - If a firewall drops the encrypted packets, the device counts these too, and no handshake leaves.
var wireGuardRules = []Rule{
	{
		Cause: causes.OverlayPeersMissing, Symptoms: atDead, Eval: onWireGuard(peerMissing), At: walk.Tunnel,
		Title: "WireGuard on {sender} has no peer for {address}", Remedy: remedy.RenewWireGuardPeers,
		Detail: "{device} refuses packets to {receiver}: no peer with an endpoint allows that address. {observed}",
	},
	{
		Cause: causes.WireGuardHandshakeFails, Symptoms: atDead, Eval: onWireGuard(sessionMissing),
		At:     walk.Tunnel | walk.Network,
		Title:  "WireGuard on {sender} completes no handshake with {receiver}",
		Detail: "{device} drops the packets that wait for a session. {observed}",
	},
	{
		Symptoms: atDead, Eval: onWireGuard(unsentByWireGuard),
		Title: "WireGuard on {sender} does not send packets to {receiver}", Detail: "{observed}",
		Possible: []message.Possible{
			{Text: "outdated keys or endpoints", Cause: causes.WireGuardHandshakeFails, At: walk.Tunnel,
				Step: remedy.CompareWireGuardPeers},
			advice.HostFirewall, advice.NetworkFilter,
		},
	},
}

// wireGuardDrop is a WireGuard device that counts the probes of a test, or their replies, as not sent.
type wireGuardDrop struct {
	response
	link *evidence.Link
}

func (in *Input) wireGuardsOf(n int) (names []string) {
	for _, l := range in.Links(n, mesh.Host) {
		if l.Kind == "wireguard" && l.Up {
			names = append(names, l.Name)
		}
	}
	return names
}

// onWireGuard returns an Eval that tries the drops at both ends of the tests, those of a suspect first.
func onWireGuard(eval func(*Input, wireGuardDrop) *Result) func(*Input) *Result {
	return func(in *Input) *Result {
		if in.broken != nil && in.broken.Name != walk.Fabric { // the packets may not belong into the device
			return nil
		}
		return firstResult(slices.Concat(in.Suspects(), in.testedNodes()), func(n int) *Result {
			return firstResult(in.wireGuardDrops(n), func(d wireGuardDrop) *Result { return eval(in, d) })
		})
	}
}

func (in *Input) wireGuardDrops(n int) (list []wireGuardDrop) {
	for _, t := range in.tests {
		if t.from == t.to || t.from != n && t.to != n {
			continue
		}
		for _, name := range in.wireGuardsOf(n) {
			r := in.measure(t, n, mesh.Host, ofLinkCounters(name, evidence.LinkUnsent))
			if l := in.Host(n).Link(name); r.Responds() && !l.HasQueue() {
				list = append(list, wireGuardDrop{r, l})
			}
		}
	}
	return list
}

// atWireGuard returns the result that a drop proves. A suspect node stays the culprit, since all its peers fail alike.
func (in *Input) atWireGuard(d wireGuardDrop) *Result {
	v := in.counted(&d.response, "packets that "+d.link.Name+" did not send")
	v.Sender, v.Receiver, v.Culprit = d.node, d.from+d.to-d.node, in.Node
	return v.with(Args{Device: d.link.Name})
}

// peerMissing leaves out replies, whose destination may have been translated.
func peerMissing(in *Input, d wireGuardDrop) *Result {
	// The kernel limits the rate of the errors that pods get.
	fromHost := in.Stats.Path(d.from, d.to, mesh.KindOf(mesh.Host, d.To.Network))
	if d.node != d.from || fromHost.Probes[probe.UDP].Code != probe.CodeHostUnreachable || d.link.TX.Errors == 0 {
		return nil
	}
	v := in.atWireGuard(d)
	v.Args.Address = in.Addr(d.to, d.To.Network).String()
	if slices.Contains(in.Suspects(), d.node) {
		v.Culprit, v.isDrop = d.node, true
	}
	return v
}

func sessionMissing(in *Input, d wireGuardDrop) *Result {
	if d.link.TX.Dropped <= d.link.TX.Errors || in.passesFirewall(d) != yes {
		return nil
	}
	return in.atWireGuard(d)
}

// unsentByWireGuard keeps the rules about firewalls from taking a drop that may be WireGuard's own.
func unsentByWireGuard(in *Input, d wireGuardDrop) *Result {
	if in.passesFirewall(d) == no {
		return nil
	}
	v := in.atWireGuard(d)
	v.Proof, v.provenBy = causes.Unproven, nil
	return v
}

// passesFirewall says whether the node lets the device's encrypted packets out. A device that reaches no peer shows
// that by its handshakes.
func (in *Input) passesFirewall(d wireGuardDrop) answer {
	const handshakeInterval = 6 * time.Second // at most
	var filtered response
	if in.hasOutTransmits(d.test, d.node) { // else the balance misses what OUTPUT drops of a tunnel
		filtered = in.balance(d.test, d.node, evidence.Unsent)
	}
	s, arrived := in.Snapshot(d.node, mesh.Host)
	coversFault := s.Interval >= handshakeInterval && arrived.Sub(in.began) >= s.Interval
	reachesNoPeer := (d.node == in.Node || in.IsCluster()) && !in.Partial
	switch {
	case filtered.Responds():
		return no
	case filtered.Ignores():
		return yes
	case !reachesNoPeer:
		return unclear
	case d.Total(in.agent(d.node, mesh.Host), d.link.Name, evidence.LinkSent) > 0:
		return yes
	case !coversFault:
		return unclear
	case d.link.TX.Packets > 0:
		return yes
	}
	return no
}

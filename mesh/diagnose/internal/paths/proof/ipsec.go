package proof

import (
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/internal/nodestate"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/walk"
	"netchecker/probe/evidence"
)

// ipsecRules are about packets that the kernel drops, and counts, for lack of a matching key or policy.
var ipsecRules = []Rule{
	{
		Cause: causes.IPsecDrops, Symptoms: atIPsec | atPair | atCluster, Eval: ipsecDrops, At: ipsecLayers,
		Title: "IPsec drops packets on {holder}", Detail: ipsecDetail,
		Cluster: message.Text{
			Title: "IPsec drops packets across the cluster", Detail: "Seen on {holder}: " + ipsecDetail,
		},
	},
	{
		Cause: causes.IPsecDrops, Symptoms: atNodeCut, Eval: ipsecBlocksLoneNode, At: ipsecLayers,
		Title: "IPsec probably drops packets on {node}", Detail: ipsecDetail,
	},
	{
		Cause: causes.IPsecDrops, Symptoms: atIPsec, Eval: ipsecRefusesSuspect, At: ipsecLayers,
		Title: "IPsec on {holder} drops packets from {node}", Detail: ipsecDetail,
	},
}

const (
	atIPsec     = atNodeItself | atPods | atNodeSomehow | atConnections | atQuality
	ipsecLayers = walk.Forward | walk.Output

	ipsecDetail    = "{what} ({setting})."
	blocksOutbound = "A policy blocks outbound packets"
)

// ipsecRefusal is a counter of IPsec drops, and its meaning.
type ipsecRefusal struct {
	counter evidence.Counter
	text    string
}

var (
	incomingRefusals = []ipsecRefusal{
		{evidence.XfrmInNoStates, "Inbound packets match no SA"},
		{evidence.XfrmInStateProtoError, "Inbound packets fail decryption"},
		{evidence.XfrmInStateSeqError, "Inbound packets are outside the replay window"},
		{evidence.XfrmInStateExpired, "The inbound SA has expired"},
		{evidence.XfrmInTmplMismatch, "Inbound packets are not encrypted as a policy demands"},
		{evidence.XfrmInNoPols, "No policy admits inbound packets"},
		{evidence.XfrmInPolBlock, "A policy blocks inbound packets"},
	}
	ipsecRefusals = append(slices.Clone(incomingRefusals),
		ipsecRefusal{evidence.XfrmOutNoStates, "Outbound packets match no SA"},
		ipsecRefusal{evidence.XfrmOutStateExpired, "The outbound SA has expired"},
		ipsecRefusal{evidence.XfrmOutPolBlock, blocksOutbound},
	)
)

func countersOf(refusals []ipsecRefusal) (counters []evidence.Counter) {
	for _, r := range refusals {
		counters = append(counters, r.counter)
	}
	return counters
}

// ipsecDrops looks for an IPsec counter of a suspect that counts the lost probes.
func ipsecDrops(in *Input) *Result {
	return in.onTested(func(n int) *Result { return in.refusedBy(n, ipsecRefusals) })
}

// ipsecBlocksLoneNode looks for a node that counts blocked packets while its kernel refuses to send the probes. No peer
// reports, so no experiment can prove it.
func ipsecBlocksLoneNode(in *Input) *Result {
	const counter = evidence.XfrmOutPolBlock
	if !in.Alone || !in.isFresh(in.Node) || !in.Facts.IsBarred(locate.Out, mesh.Host) ||
		!in.IsOutlier(in.Node, nodestate.Growth(counter)) {
		return nil
	}
	v := in.remaining(in.GrowthFact(in.Node, counter.String(), nodestate.Growth(counter)))
	return v.with(Args{What: blocksOutbound, Setting: counter.String()})
}

// ipsecRefusesSuspect looks for a peer that counts the packets of the suspect node as refused.
func ipsecRefusesSuspect(in *Input) *Result {
	return in.onPeers(func(n int) *Result { return in.refusedBy(n, incomingRefusals) })
}

func (in *Input) refusedBy(n int, refusals []ipsecRefusal) *Result {
	for _, network := range []mesh.Network{mesh.Host, mesh.Pod} {
		for _, r := range refusals {
			v := in.counted(in.responding(n, network, ofCounters(r.counter)), r.counter.String())
			if v == nil {
				continue
			}
			if network == mesh.Pod {
				v.At = walk.Pod
			}
			return v.with(Args{What: r.text, Setting: r.counter.String(), Holder: in.holder(n, network)})
		}
	}
	return nil
}

package paths

import (
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/nodestate"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/walk"
	"netchecker/probe/evidence"
)

// ipsecRules are about packets that the kernel drops, and counts, for lack of a matching key or policy.
var ipsecRules = []Rule{
	{
		Cause: causes.IPsecDrops, Symptoms: atIPsec | AtPair | AtCluster, Eval: ipsecDrops, At: ipsecLayers,
		Title: "IPsec drops packets on {holder}", Detail: ipsecDetail, Remediation: compareIPsec, Check: checkIPsec,
	},
	{
		Cause: causes.IPsecDrops, Symptoms: atIPsec, Eval: ipsecRefusesSuspect, At: ipsecLayers,
		Title: "IPsec on other nodes drops packets from {node}", Detail: ipsecDetail, Remediation: compareIPsec,
		Check: checkIPsec,
	},
}

const (
	atIPsec     = atNodeItself | atPods | AtNodeSomehow | AtConnections | AtQuality
	ipsecLayers = walk.Forward | walk.Output

	ipsecDetail  = "{what} ({setting})."
	compareIPsec = "Compare the SAs and policies of both ends, and check what writes them."
	checkIPsec   = "cat /proc/net/xfrm_stat; ip -s xfrm state; ip xfrm policy"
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
		ipsecRefusal{evidence.XfrmOutPolBlock, "A policy blocks outbound packets"},
	)
)

// ipsecDrops looks for the IPsec counter that grows most on a node or in its pod, unless it usually does.
func ipsecDrops(in *Input) *Result {
	const least = 1 // a second: between two nodes, several probes are lost in that time
	return in.onMost(func(n int) (v *Result) {
		most := 0.0
		for _, network := range []mesh.Network{mesh.Host, mesh.Pod} {
			s, _ := in.Snapshot(n, network)
			for _, r := range ipsecRefusals {
				grows := func(s *evidence.Snapshot) bool { return s.Rate(r.counter) >= least }
				if !grows(s) || s.Rate(r.counter) <= most || grows(in.BaselineOf(n, network)) ||
					in.Scope != locate.ScopeCluster && in.Most(grows) {
					continue
				}
				most = s.Rate(r.counter)
				v = in.inNamespace(n, network, r.counter.String(), nodestate.PerSecond(most), "0")
				if v.Facts[0].Amount, v.Args.What = most, r.text; network == mesh.Pod {
					v.At = walk.Pod
				}
			}
		}
		return v
	})
}

// ipsecRefusesSuspect looks for inbound drops that most healthy nodes count and the suspect does not.
func ipsecRefusesSuspect(in *Input) *Result {
	if in.Host(in.Node) == nil {
		return nil
	}
	return firstResult(incomingRefusals, func(r ipsecRefusal) *Result {
		rateOf := func(n int) float64 { return in.Host(n).Rate(r.counter) }
		return in.countedByPeers(r.counter.String(), rateOf).with(Args{What: r.text, Setting: r.counter.String()})
	})
}

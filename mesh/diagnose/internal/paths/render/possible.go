package render

import (
	"slices"
	"strings"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/internal/paths/advice"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/remedy"
	"netchecker/mesh/diagnose/walk"
)

// possible returns the first few causes of a list that are relevant.
func (w *writer) possible(all []message.Possible) (list []message.Possible) {
	const most = 4
	namesPlace := func(p message.Possible) bool { return strings.Contains(p.Text, "{there}") }
	for _, p := range w.withSwitchFirst(all) {
		if isRelevant := relevant[p]; len(list) == most || isRelevant != nil && !isRelevant(w) {
			continue
		}
		p.Step = w.checkOf(p)
		if slices.ContainsFunc(list, namesPlace) { // once is enough
			p.Text = strings.ReplaceAll(p.Text, "{there}", "")
		}
		if w.IsPlainHosts {
			p.At &^= walk.Pod | walk.PodLink
		}
		list = append(list, p)
	}
	return list
}

// checkOf adapts the check of a possible cause to the cluster: eBPF and Open vSwitch pass no chain.
func (w *writer) checkOf(p message.Possible) remedy.Step {
	switch {
	case (p == advice.ForwardFilter || p == advice.SwitchFlows) && w.context.Forwarder.Check != nil:
		return *w.context.Forwarder.Check
	case p == advice.PodPolicy && w.Verdict.Policies.Admitting != "":
		return remedy.CheckOtherPolicies
	case p.Step == remedy.ShowAgents && w.IsPlainHosts:
		return remedy.ShowAgentUnit
	}
	return p.Step
}

// withSwitchFirst replaces a filter for forwarded packets by the flows where Open vSwitch forwards them. It leaves a
// list alone that points to a policy or an offload, and so has no routes.
func (w *writer) withSwitchFirst(list []message.Possible) []message.Possible {
	at := slices.Index(list, advice.ForwardFilter)
	if at < 0 || !w.context.Forwarder.IsSwitch() || !w.isPodNetwork() || !slices.Contains(list, advice.WrongRoute) {
		return list
	}
	return slices.Concat(advice.Likely(advice.SwitchFlows), list[:at], list[at+1:])
}

// withHints puts the causes that counters point to at the front of a list, unless it is empty.
func (w *writer) withHints(list []message.Possible) (all []message.Possible) {
	if len(list) == 0 {
		return nil
	}
	for _, p := range slices.Concat(w.Verdict.Hints, list) {
		isListed := p != advice.HostFirewall || slices.Contains(list, p)
		if isListed && !slices.Contains(all, p) {
			all = append(all, p)
		}
	}
	return all
}

// relevant has the conditions of the possible causes that do not fit every suspect of their patterns. Leaving one out
// clears nothing, since the list is open.
var relevant = map[message.Possible]func(*writer) bool{
	advice.HostNetwork: func(w *writer) bool {
		return w.Pattern.AreHostsUnheard() && w.Pattern.Cells.Known[ph] == [locate.Ways]int32{}
	},
	advice.SilentHosts: func(w *writer) bool { return w.Pattern.IsCluster() && w.Pattern.AreHostsUnheard() },
	advice.UplinkFault: func(w *writer) bool { return w.Pattern.IsNode() },
	advice.WrongRoute:  func(w *writer) bool { return !w.context.LookupsSucceed },
	advice.TunnelFault: func(w *writer) bool {
		return walk.IsTunnel(w.context.TunnelKind) && w.Pattern.PodsFail() && !w.context.LookupsSucceed &&
			!w.failsIn("wireguard") && !w.failsIn("tun")
	},
	advice.TunnelKeys:    func(w *writer) bool { return w.failsIn("wireguard") },
	advice.TunnelProgram: func(w *writer) bool { return w.failsIn("tun") },
	advice.WireGuard:     func(w *writer) bool { return w.Pattern.IsEncrypted && !w.failsIn("wireguard") },
	advice.ForwardFilter: (*writer).isPodNetwork,
	advice.PodPolicy:     (*writer).mayBePolicy,
	advice.PodMTU:        func(w *writer) bool { return w.Pattern.IsCluster() && w.isPodNetwork() },
	advice.Masquerading: func(w *writer) bool {
		return w.isPodToHost() || w.Pattern.Shape == locate.ShapePodOut && w.Pattern.Cells.Touches(ph)
	},
	advice.NodeFirewalls: (*writer).isPodToHost,
	advice.NetworkFault:  func(w *writer) bool { return !w.Pattern.Spares(hh) },
	advice.PhysicalLink:  (*writer).mayHitHosts,
	advice.Queues:        func(w *writer) bool { return !w.context.IsUnshaped },
	advice.DeadMember:    (*writer).mayHitHosts,
	advice.PathMTU:       func(w *writer) bool { return w.mayHitHosts() || w.Pattern.Class == locate.TCPOnly },
	advice.ReversePaths:  (*writer).mayBeReversePath,
	advice.CalicoDefault: func(w *writer) bool {
		return w.Pattern.Inside && w.context.RunsCalico && !w.Pattern.Cells.Touches(hp)
	},
}

// failsIn reports whether the failing paths take a tunnel of a kind.
func (w *writer) failsIn(kind string) bool {
	return w.context.TunnelKind == kind && w.Pattern.PodsFail()
}

func (w *writer) isPodNetwork() bool { return w.Pattern.Network == "pod" && !w.IsPlainHosts }

func (w *writer) isPodToHost() bool {
	return w.isPodNetwork() && w.Pattern.Cells.Touches(ph) && !w.Pattern.PodsFail()
}

// mayBePolicy is false where a node itself loses the pods of others, since policies select pods.
func (w *writer) mayBePolicy() bool {
	p := w.Pattern
	if p.IsNode() && p.IsEnd(p.Node) && p.PodsFail() {
		return false
	}
	return w.isPodNetwork()
}

func (w *writer) mayBeReversePath() bool {
	if w.Pattern.Stats.Family != mesh.IPv4 || w.context.LookupsSucceed {
		return false
	}
	return w.isPodNetwork() && !w.Pattern.Cells.Touches(pp)
}

// mayHitHosts is false if no host path is affected, of so many that this is no chance.
func (w *writer) mayHitHosts() bool {
	p := w.Pattern
	if p.Cells.Bad[hh] != [locate.Ways]int32{} {
		return true
	}
	known := p.Cells.Known[hh][locate.Out] + p.Cells.Known[hh][locate.In]
	if p.Class == locate.MTU || locate.Median(p.Facts.Loss) >= 0.2 {
		return known == 0
	}
	return known <= 2
}

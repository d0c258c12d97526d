package render

import (
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/likely"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/internal/paths/advice"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/remedy"
	"netchecker/mesh/diagnose/walk"
)

// ranked returns the likeliest causes. A rule that lists none gets some only from the lost packets' own way.
func (w *writer) ranked(all []message.Possible) []message.Possible {
	known := &w.Verdict.Likely
	if len(all) == 0 && (w.Verdict.Cause != causes.CauseUnknown || !known.IsStrong()) {
		return nil
	}
	list := known.Rank(all, func(p message.Possible) bool {
		isRelevant := relevant[p.Text]
		// A counter of undelivered packets fits only the patterns that a host firewall fits.
		isStray := p.Support == message.Hinted && p.Is(advice.HostFirewall) && !slices.ContainsFunc(all, p.Is)
		return !isStray && (isRelevant == nil || isRelevant(w) || p.Site != nil)
	})
	if len(list) > 0 || w.Verdict.Cause == causes.CauseUnknown || w.Verdict.Proof >= causes.Answered {
		return list
	}
	// The finding still names a probable cause, and must say how to check it.
	return slices.DeleteFunc(slices.Clone(all), func(p message.Possible) bool { return p.Cause != w.Verdict.Cause })
}

// possible returns the likeliest causes, adapted to the cluster.
func (w *writer) possible(all []message.Possible) []message.Possible {
	list := w.ranked(all)
	for i, p := range list {
		list[i].Step = w.checkOf(p)
		if w.IsPlainHosts {
			list[i].At &^= walk.Pod | walk.PodLink
		}
	}
	likely.NamePlacesOnce(list, w.there())
	return list
}

// checkOf adapts the check of a possible cause to the cluster: eBPF and Open vSwitch pass no chain.
func (w *writer) checkOf(p message.Possible) remedy.Step {
	switch {
	case (p.Is(advice.ForwardFilter) || p.Is(advice.SwitchFlows)) && w.context.Forwarder.Check != nil:
		return *w.context.Forwarder.Check
	case p.Is(advice.PodPolicy) && w.Verdict.Policies.Admitting != "":
		return remedy.CheckOtherPolicies
	case p.Step == remedy.ShowAgents && w.IsPlainHosts:
		return remedy.ShowAgentUnit
	}
	return p.Step
}

// relevant has the conditions of the possible causes that do not fit every suspect of their patterns. Leaving one out
// clears nothing, since the list is open.
var relevant = map[string]func(*writer) bool{
	advice.HostNetwork.Text: func(w *writer) bool {
		return w.Pattern.AreHostsUnheard() && w.Pattern.Cells.Known[ph] == [locate.Ways]int32{}
	},
	advice.SilentHosts.Text: func(w *writer) bool { return w.Pattern.IsCluster() && w.Pattern.AreHostsUnheard() },
	advice.UplinkFault.Text: func(w *writer) bool { return w.Pattern.IsNode() },
	advice.WrongRoute.Text:  func(w *writer) bool { return !w.context.LookupsSucceed },
	advice.TunnelFault.Text: func(w *writer) bool {
		return walk.IsTunnel(w.context.TunnelKind) && w.Pattern.PodsFail() && !w.context.LookupsSucceed &&
			!w.failsIn("wireguard") && !w.failsIn("tun")
	},
	advice.TunnelKeys.Text:    func(w *writer) bool { return w.failsIn("wireguard") },
	advice.TunnelProgram.Text: func(w *writer) bool { return w.failsIn("tun") },
	advice.WireGuard.Text:     func(w *writer) bool { return w.Pattern.IsEncrypted && !w.failsIn("wireguard") },
	advice.ForwardFilter.Text: (*writer).isPodNetwork,
	advice.PodPolicy.Text:     (*writer).mayBePolicy,
	advice.PodMTU.Text:        func(w *writer) bool { return w.Pattern.IsCluster() && w.isPodNetwork() },
	advice.Masquerading.Text: func(w *writer) bool {
		return w.isPodToHost() || w.Pattern.Shape == locate.ShapePodOut && w.Pattern.Cells.Touches(ph)
	},
	advice.NodeFirewalls.Text: (*writer).isPodToHost,
	advice.NetworkFault.Text:  func(w *writer) bool { return !w.Pattern.Spares(hh) },
	advice.PhysicalLink.Text:  (*writer).mayHitHosts,
	advice.Queues.Text:        func(w *writer) bool { return !w.context.IsUnshaped },
	advice.DeadMember.Text:    (*writer).mayHitHosts,
	advice.PathMTU.Text:       func(w *writer) bool { return w.mayHitHosts() || w.Pattern.Class == locate.TCPOnly },
	advice.ReversePaths.Text:  (*writer).mayBeReversePath,
	advice.CalicoDefault.Text: func(w *writer) bool {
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

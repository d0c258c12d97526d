package proof

import (
	"net/netip"
	"slices"
	"strings"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/dataplane"
	"netchecker/mesh/diagnose/remedy"
	"netchecker/probe/evidence"
)

var (
	ingressFilters = ofControl("ingress filter of %s", func(c *evidence.Control) string { return c.Ingress })
	egressFilters  = ofControl("egress filter of %s", func(c *evidence.Control) string { return c.Egress })
)

// adviseTCFilters empties only the hooks that should have no filter at all. The others may have those of the CNI.
func adviseTCFilters(d *diagnosis) []remedy.Advice {
	dev := d.device
	if dev.role == onPodInterface {
		return d.forNode(dev.node, remedy.Advice{Remedy: remedy.RenewPodQueue})
	}
	isForeign := func(_ *Input, got, want string) bool {
		mayBeOfCNI := strings.Contains(got, "bpf") && dataplane.HasForwarder(d.Host(dev.node))
		return want == "" && !mayBeOfCNI
	}
	var hooks []remedy.Value
	if ingressFilters.compare(d.Input, dev, isForeign) != nil {
		hooks = append(hooks, remedy.Words("ingress"))
	}
	if egressFilters.compare(d.Input, dev, isForeign) != nil {
		hooks = append(hooks, remedy.Words("egress"))
	}
	if len(hooks) == 0 || d.Result.Proof < causes.Answered {
		return d.forNode(dev.node, remedy.Advice{})
	}
	values := remedy.Values{"hook": remedy.Each(hooks...)}
	return d.forNode(dev.node, remedy.Advice{Remedy: remedy.DeleteTCFilters, Values: values})
}

// adviseQueue leaves a shaper alone that healthy nodes have too, or that was there before the fault.
func adviseQueue(d *diagnosis) []remedy.Advice {
	var a remedy.Advice
	isAdded := func(_ *Input, got, want string) bool {
		return slices.Contains(shapers, got) && !slices.Contains(shapers, want)
	}
	switch {
	case d.device.role == onPodInterface:
		a.Remedy = remedy.RenewPodQueue
	case d.Result.Proof >= causes.Answered && qdisc.compare(d.Input, d.device, isAdded) != nil:
		a.Remedy = remedy.DeleteShaper
	}
	if d.Result.Cause == causes.QueueShaped && d.device.role&(onPodPort|onPodInterface) == 0 {
		return []remedy.Advice{a} // all of the finding's nodes were compared
	}
	return d.forNode(d.device.node, a)
}

func adviseBondMember(d *diagnosis) []remedy.Advice {
	return []remedy.Advice{{Values: remedy.Values{"bond": remedy.Device(d.Args.Others)}}}
}

func adviseRouters(d *diagnosis) []remedy.Advice {
	router, _ := netip.ParseAddr(d.Args.Address) // a missing one is unknown
	next, _ := netip.ParseAddr(d.Args.Route)
	return []remedy.Advice{{Values: remedy.Values{"router": remedy.Addr(router), "nextRouter": remedy.Addr(next)}}}
}

func adviseConntrackLimit(d *diagnosis) []remedy.Advice {
	return d.raiseLimit("net.netfilter.nf_conntrack_max", 131072)
}

func adviseNeighborLimit(d *diagnosis) []remedy.Advice {
	return d.raiseLimit(d.Args.Setting, max(4096, 4*int64(len(d.Stats.Nodes))))
}

func adviseBacklogLimit(d *diagnosis) []remedy.Advice {
	return d.raiseLimit("net.core.netdev_max_backlog", 4000)
}

// raiseLimit at least doubles a limit of the kernel. A command for many nodes lowers no limit that was read.
func (d *diagnosis) raiseLimit(key string, least int64) []remedy.Advice {
	limit, isKnown := d.Host(d.factNode()).Sysctl(key)
	if !isKnown {
		return []remedy.Advice{{Values: remedy.Values{"setting": remedy.Sysctl(key)}}}
	}
	want := max(2*limit, least)
	for _, m := range d.Healthy {
		if other, _ := d.Host(m).Sysctl(key); d.Culprit == none {
			want = max(want, other)
		}
	}
	return []remedy.Advice{{Values: remedy.OfSysctl(key, limit, want)}}
}

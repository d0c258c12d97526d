package proof

import (
	"cmp"
	"strconv"
	"strings"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/internal/dataplane"
	"netchecker/mesh/diagnose/remedy"
	"netchecker/mesh/diagnose/walk"
	"netchecker/probe/evidence"
)

// The values of rp_filter.
const rpOff, rpStrict, rpLoose = 0, 1, 2

// namedNumbers returns the wrong and the right value of the result; -1 for one that is no number.
func (r *repair) namedNumbers() (got, want int64) {
	parse := func(text string) int64 {
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return -1
		}
		return n
	}
	return parse(r.Args.Got), parse(r.Args.Want)
}

// setSysctl changes a setting on the nodes that have the wrong value. The link of a pod has another name on each.
func (r *repair) setSysctl(fix *remedy.Remedy, key string, got, want int64) {
	first := r.NumberOf(r.Result.Facts[0].Node)
	for _, n := range r.nodes {
		own := key
		if r.Host(first) != nil && r.Host(n) != nil {
			own = strings.Replace(key, "."+r.podPort(first)+".", "."+r.podPort(n)+".", 1)
		}
		s, _ := r.Snapshot(n, r.network)
		if value, isKnown := s.Sysctl(own); isKnown && value == got || !isKnown && n == first {
			r.add(n, r.forSetting(n, own, fix), remedy.OfSysctl(own, got, want))
		}
	}
}

// forSetting adapts a remedy to a setting of the link to the agent's pod.
func (in *Input) forSetting(n int, key string, fix *remedy.Remedy) *remedy.Remedy {
	if in.Host(n) != nil && strings.Contains(key, "."+in.podPort(n)+".") {
		return fix.ForPodLink()
	}
	return fix
}

func (r *repair) wrongSysctl() []remedy.Advice {
	got, want := r.namedNumbers()
	r.setSysctl(remedy.RestoreSysctl, r.Args.Setting, got, want)
	return r.collected()
}

func (r *repair) pings() []remedy.Advice {
	r.setSysctl(remedy.AnswerPings, r.Args.What, 1, 0)
	return r.collected()
}

func (r *repair) forwarding() []remedy.Advice {
	const global = "net.ipv4.ip_forward"
	n, key := r.NumberOf(r.Result.Facts[0].Node), r.Args.Setting
	if value, isKnown := r.Host(n).Sysctl(global); isKnown && value == 0 && r.Stats.Family == mesh.IPv4 {
		key = global // the kernel copies it to all devices
	}
	r.setSysctl(remedy.RestoreSysctl, key, 0, 1)
	if key == ipv4Setting(r.podPort(n), "forwarding") { // the links of new pods inherit the default
		for _, m := range r.nodes {
			r.add(m, remedy.RestoreSysctl, remedy.OfSysctl(ipv4Setting("default", "forwarding"), 0, 1))
		}
	}
	return r.collected()
}

func ipv4Setting(dev, name string) string {
	return "net.ipv4.conf." + strings.ReplaceAll(dev, ".", "/") + "." + name
}

// reversePathFilter loosens the filter of the device that refuses the packets or, if only a counter shows the drops,
// of those by which packets of other nodes arrive.
func (r *repair) reversePathFilter() []remedy.Advice {
	for _, n := range r.nodes {
		s := cmp.Or(r.Host(n), &evidence.Snapshot{})
		for i := range s.Links {
			l := &s.Links[i]
			_, mode := rpFilter.read(r.Input, s, l.Name)
			mayReceive := r.Args.Device == "" && !walk.IsInner(l) && (!walk.IsPodLink(l) || r.isCard(n, l))
			switch hasAddress := l.Address(false).IsValid(); {
			case r.filtersCilium(n, l, mode == rpStrict):
				r.add(n, remedy.ExemptCiliumLinks, nil)
			case r.refusesAllSources(n, l), l.Name == r.Args.Device && !hasAddress:
				r.setFilter(n, "all", rpOff)
				r.setFilter(n, l.Name, rpOff)
			case mode == rpStrict && hasAddress && (l.Name == r.Args.Device || mayReceive):
				r.setFilter(n, l.Name, rpLoose)
			}
		}
	}
	return r.collected()
}

// filtersCilium reports whether a link is Cilium's and may be the one that refuses the packets.
func (r *repair) filtersCilium(n int, l *evidence.Link, isStrict bool) bool {
	isSuspect := r.Args.Device == "" || r.Args.Device == l.Name
	return dataplane.IsCiliumLink(l.Name) && (r.refusesAllSources(n, l) || isStrict && isSuspect)
}

func (r *repair) setFilter(n int, dev string, mode int64) {
	key := ipv4Setting(dev, "rp_filter")
	if old, _ := r.Host(n).Sysctl(key); old != mode {
		r.add(n, r.forSetting(n, key, remedy.LoosenReversePath), remedy.OfSysctl(key, old, mode))
	}
}

// acceptRouters corrects a node that, unlike most others, ignores router advertisements.
func (r *repair) acceptRouters() {
	const evenIfForwarding = 2
	key := "net.ipv6.conf." + strings.ReplaceAll(r.UsualUplink(), ".", "/") + ".accept_ra"
	accepts := func(s *evidence.Snapshot) bool {
		value, isKnown := s.Sysctl(key)
		return !isKnown || value == evenIfForwarding || value == 1 && s.Sysctls["net.ipv6.conf.all.forwarding"] == 0
	}
	s := r.Host(r.Node)
	if r.Stats.Family == mesh.IPv6 && r.Result.Network == "host" && !accepts(s) && r.Most(accepts) {
		r.add(r.Node, remedy.AcceptRouters, remedy.OfSysctl(key, s.Sysctls[key], evenIfForwarding))
	}
}

// ipv6 switches IPv6 on, and restores the addresses and routes that the kernel has dropped.
func (r *repair) ipv6() []remedy.Advice {
	const everywhere = "net.ipv6.conf.all.disable_ipv6"
	if r.network == mesh.Pod {
		return []remedy.Advice{r.rebuild()}
	}
	got, want := r.namedNumbers()
	switch all, _ := r.Host(r.nodes[0]).Sysctl(everywhere); {
	case !strings.HasPrefix(r.Args.Setting, "net."):
		for _, n := range r.nodes {
			if l := r.Host(n).Link(r.Args.Device); l != nil && l.MTU < minIPv6MTU {
				r.add(n, remedy.RaiseIPv6MTU, remedy.Values{"mtu": remedy.Number(want), "oldMTU": remedy.Number(l.MTU)})
			}
		}
	case all == 1:
		r.setSysctl(remedy.RestoreSysctl, everywhere, got, want)
	default:
		r.setSysctl(remedy.RestoreSysctl, r.Args.Setting, got, want)
	}
	for _, n := range r.nodes {
		r.restoreNodeAddress(n)
	}
	list := r.collected()
	if bridge, kind := r.usualPodDevice(); kind == "bridge" && len(r.nodes) == 1 {
		list = append(list, r.forNode(r.nodes[0], r.refillBridge(r.nodes[0], bridge)...)...)
	}
	return append(list, r.rebuild())
}

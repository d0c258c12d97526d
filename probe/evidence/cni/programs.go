package cni

import (
	"context"
	"net/netip"
	"regexp"
	"slices"

	"netchecker/probe/evidence"
)

// program describes the agent of one CNI.
type program struct {
	id evidence.CNIProgram
	// links matches the names of the links that the CNI makes.
	links      *regexp.Regexp
	healthPort uint16
	check      func(context.Context, netip.AddrPort) health
	// metricsPorts are in the order of preference.
	metricsPorts []uint16
}

func programs() []program {
	return []program{
		{
			id: evidence.Cilium, links: regexp.MustCompile(`^cilium_`),
			healthPort: evidence.CiliumHealthPort, check: checkCilium,
			metricsPorts: []uint16{evidence.CiliumMetricsPort, evidence.GKEMetricsPort},
		},
		{
			id: evidence.Felix, links: regexp.MustCompile(`^cali|\.cali(co)?$`),
			healthPort: evidence.FelixHealthPort, check: checkFelix,
		},
	}
}

func (p *program) hasLinks(s *evidence.Snapshot) bool {
	return slices.ContainsFunc(s.Links, func(l evidence.Link) bool { return p.links.MatchString(l.Name) })
}

// onLoopback returns the first of some TCP ports that is open on a loopback address, or the zero value.
func onLoopback(s *evidence.Snapshot, ports ...uint16) netip.AddrPort {
	for _, port := range ports {
		for _, l := range s.Listeners {
			switch {
			case l.Proto != "tcp" || l.Port != port:
			case l.Addr.IsLoopback():
				return netip.AddrPortFrom(l.Addr, port)
			case l.Addr.IsUnspecified(): // Go listens at [::] for both families, also where ::1 is disabled
				return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), port)
			}
		}
	}
	return netip.AddrPort{}
}

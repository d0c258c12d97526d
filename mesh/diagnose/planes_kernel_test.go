package diagnose

import (
	"cmp"
	"net/netip"
	"slices"

	"netchecker/mesh"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// kernelSnapshot is what an agent reads where a data plane says what its node has. Look-ups and questions are answered
// as a kernel would, by rules, tables, forwarding settings and the reverse path filter.
func (w *world) kernelSnapshot(at place) *evidence.Snapshot {
	s := w.reads(w, at)
	w.touch(at, s)
	slices.SortStableFunc(s.Rules, func(a, b evidence.Rule) int { return cmp.Compare(a.Priority, b.Priority) })
	for m := range w.n {
		for _, to := range append(w.addresses(place{m, mesh.Pod}), w.addresses(place{m, mesh.Host})...) {
			if s.Holder(to) == nil {
				s.Lookups = append(s.Lookups, lookUp(s, to, netip.Addr{}))
				s.Lookups = append(s.Lookups, w.sourceLookups(at, s, to)...)
			}
		}
	}
	if at.network == mesh.Host {
		for _, q := range w.tracker.Questions()[mesh.Key{Node: w.names[at.node], Network: mesh.Host}] {
			s.Answers = append(s.Answers, answer(s, q))
		}
	}
	return s
}

// addresses are those by which an agent is probed.
func (w *world) addresses(at place) (list []netip.Addr) {
	for _, a := range []netip.Addr{w.agents[at].IPv4, w.agents[at].IPv6} {
		if a.IsValid() {
			list = append(list, a)
		}
	}
	return list
}

// sourceLookups are what an agent asks besides where rules are unusual: whether the node's own addresses go elsewhere.
func (w *world) sourceLookups(at place, s *evidence.Snapshot, to netip.Addr) (list []evidence.Lookup) {
	if !slices.ContainsFunc(s.Rules, func(r evidence.Rule) bool { return !r.Usual() }) {
		return nil
	}
	plain := lookUp(s, to, netip.Addr{})
	for _, src := range append(w.addresses(place{at.node, mesh.Pod}), w.addresses(place{at.node, mesh.Host})...) {
		l := lookUp(s, to, src)
		same := l
		same.Src = netip.Addr{}
		if s.Holder(src) != nil && src.Is6() == to.Is6() && same != plain {
			list = append(list, l)
		}
	}
	return list
}

// route returns the kernel's choice for a packet, and the table that it stands in; nil if there is none.
func route(s *evidence.Snapshot, dst, src netip.Addr, incoming string) (*evidence.Route, uint32) {
	if s.Holder(dst) != nil {
		own := evidence.Route{Dst: netip.PrefixFrom(dst, dst.BitLen()), Dev: "lo", Type: evidence.RouteLocal}
		return &own, evidence.LocalTable
	}
	for _, r := range s.Rules {
		if !selects(&r, dst, src, incoming) {
			continue
		}
		switch r.Action {
		case evidence.RuleBlackhole:
			return &evidence.Route{Type: evidence.RouteBlackhole}, 0
		case evidence.RuleLookup:
			if found := s.RouteTo(dst, r.Table); found != nil && found.Type != evidence.RouteThrow {
				return found, r.Table
			}
		}
	}
	return nil, 0
}

// selects reports whether a rule is about a packet, which has no mark.
func selects(r *evidence.Rule, dst, src netip.Addr, incoming string) bool {
	isSelected := r.Mark == 0 &&
		(!r.From.IsValid() || src.IsValid() && r.From.Contains(src)) &&
		(!r.To.IsValid() || r.To.Contains(dst)) &&
		(r.IIF == "" || r.IIF == incoming)
	return r.IPv6 == dst.Is6() && isSelected != r.Not
}

func lookUp(s *evidence.Snapshot, dst, src netip.Addr) evidence.Lookup {
	l := evidence.Lookup{Dst: dst, Src: src}
	r, _ := route(s, dst, src, "")
	if r == nil {
		l.Err = probe.CodeNetUnreachable
		return l
	}
	l.Via, l.Dev, l.Table, l.Type, l.MTU = r.Via, r.Dev, r.Table, r.Type, r.MTU
	if s.Holder(r.Via) != nil { // a next hop that is the node itself, as Cilium's, is none
		l.Via = netip.Addr{}
	}
	switch r.Type {
	case evidence.RouteBlackhole:
		l.Err = probe.CodeInvalid
	case evidence.RouteUnreachable:
		l.Err = probe.CodeHostUnreachable
	}
	return l
}

// answer is what the kernel would do with a packet of a question.
func answer(s *evidence.Snapshot, q evidence.Question) evidence.Answer {
	a := evidence.Answer{Question: q}
	if back, _ := route(s, q.Source, netip.Addr{}, ""); back != nil {
		a.Back = back.Dev
	}
	if s.Holder(q.Source) != nil || !q.Source.IsValid() {
		a.Incoming = ""
	} else if a.Incoming == "" {
		a.Incoming = a.Back
	}
	r, table := route(s, q.Destination, q.Source, a.Incoming)
	if a.Errno = refusal(s, a.Question, r); a.Errno == 0 {
		a.Dev, a.Via, a.Table, a.Type, a.MTU, a.Match, a.Proto = r.Dev, r.Via, table, r.Type, r.MTU, r.Dst, r.Proto
	}
	return a
}

// refusal is the error with which the kernel drops a packet for which it has chosen a route; 0 if it does not.
func refusal(s *evidence.Snapshot, q evidence.Question, r *evidence.Route) uint16 {
	switch {
	case r == nil:
		return evidence.ErrnoNoRoute
	case r.Type == evidence.RouteBlackhole:
		return evidence.ErrnoBlackhole
	case r.Type == evidence.RouteUnreachable:
		return evidence.ErrnoNoForward
	case q.Incoming == "":
		return 0
	}
	own, isSet := s.Sysctls["net.ipv4.conf."+q.Incoming+".forwarding"]
	if isSet && own == 0 && r.Type != evidence.RouteLocal {
		return evidence.ErrnoNoForward
	}
	forwarding := "net.ipv6.conf.all.forwarding"
	if q.Destination.Is4() {
		forwarding = "net.ipv4.ip_forward"
		filter := max(s.Sysctls["net.ipv4.conf."+q.Incoming+".rp_filter"], s.Sysctls["net.ipv4.conf.all.rp_filter"])
		if back, _ := route(s, q.Source, q.Destination, ""); filter == 1 && (back == nil || back.Dev != q.Incoming) {
			return evidence.ErrnoReversePath
		}
	}
	if r.Type != evidence.RouteLocal && s.Sysctls[forwarding] == 0 {
		return evidence.ErrnoNoForward
	}
	return 0
}

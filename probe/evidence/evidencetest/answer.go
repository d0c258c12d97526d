// Package evidencetest answers questions in tests as a kernel would. It makes no snapshots and reads no node.
package evidencetest

import (
	"net/netip"

	"netchecker/probe/evidence"
)

// Answer returns what the kernel of a node would do with a packet, by the snapshot's own look-ups and
// settings. It knows no policy rules and no reverse path filter.
func Answer(s *evidence.Snapshot, q evidence.Question) evidence.Answer {
	a := evidence.Answer{Question: q}
	if back := s.Lookup(q.Source, netip.Addr{}); back != nil {
		a.Back = back.Dev
	}
	if a.Incoming == "" && s.Holder(q.Source) == nil {
		a.Incoming = a.Back
	}
	if s.Holder(q.Destination) != nil {
		a.Type, a.Dev, a.Table = evidence.RouteLocal, "lo", evidence.LocalTable
		return a
	}
	l := s.Lookup(q.Destination, netip.Addr{})
	if r := s.RouteTo(q.Destination, evidence.MainTable); l == nil && r != nil { // no agent has that address
		l = &evidence.Lookup{Dev: r.Dev, Via: r.Via, Table: r.Table, Type: r.Type}
	}
	forwards, known := s.Sysctl("net.ipv4.ip_forward")
	switch {
	case l == nil:
		a.Errno = evidence.ErrnoNoRoute
	case l.Type == evidence.RouteBlackhole:
		a.Errno = evidence.ErrnoBlackhole
	case l.Err != 0:
		a.Errno = evidence.ErrnoNoRoute
	case known && forwards == 0 && q.Destination.Is4() && s.Holder(q.Source) == nil:
		a.Errno = evidence.ErrnoNoForward
	default:
		a.Dev, a.Via, a.Table, a.Type, a.MTU = l.Dev, l.Via, l.Table, l.Type, l.MTU
		if r := s.RouteTo(q.Destination, l.Table); r != nil {
			a.Match = r.Dst
		}
	}
	return a
}

package evidence

import (
	"encoding/binary"
	"time"
)

// section is one part of an encoded snapshot: a byte with its tag, the length, and that many bytes.
type section struct {
	tag  byte
	part string // what it holds, as in Missing.Part
	// codec writes or reads it; nothing written means that there is no such section.
	codec func(*wire, *Snapshot)
	// length and halve shorten a list that may be too long; nil for the rest.
	length func(*Snapshot) int
	halve  func(*Snapshot)
}

// sections are all of them, by tag, that of the names first. Append only, also within a list's
// records: new fields go into a new section. A new reading is one row here.
var sections = [...]section{
	{tag: 1, part: "names", codec: func(w *wire, _ *Snapshot) { w.stringTable() }},
	{tag: 2, part: "head", codec: (*wire).head},
	listOf(3, "links", (*wire).link,
		func(s *Snapshot) (*[]Link, *int) { return (*[]Link)(&s.Links), &s.LeftOut.Links }),
	listOf(4, "routes", (*wire).route,
		func(s *Snapshot) (*[]Route, *int) { return (*[]Route)(&s.Routes), &s.LeftOut.Routes }),
	listOf(5, "rules", (*wire).rule, func(s *Snapshot) (*[]Rule, *int) { return &s.Rules, &s.LeftOut.Rules }),
	listOf(6, "lookups", (*wire).lookup, func(s *Snapshot) (*[]Lookup, *int) { return &s.Lookups, &s.LeftOut.Lookups }),
	listOf(7, "neighbors", (*wire).neighbor,
		func(s *Snapshot) (*[]Neighbor, *int) { return &s.Neighbors, &s.LeftOut.Neighbors }),
	listOf(8, "fdb", (*wire).fdb, func(s *Snapshot) (*[]FDB, *int) { return &s.FDB, &s.LeftOut.FDB }),
	{tag: 9, part: "listeners", codec: func(w *wire, s *Snapshot) { list(w, &s.Listeners, (*wire).listener) }},
	{tag: 10, part: "counters", codec: func(w *wire, s *Snapshot) { w.counters(&s.Counters) }},
	{tag: 11, part: "sysctls", codec: func(w *wire, s *Snapshot) { w.sysctls(&s.Sysctls) }},
	{tag: 12, part: "missing", codec: (*wire).allMissing},
	{tag: 13, part: "firewall", codec: (*wire).chains},
	{tag: 14, part: "firewall", codec: (*wire).drops,
		length: func(s *Snapshot) int { return s.Firewall.size() }, halve: (*Snapshot).halveFirewall},
	{tag: 15, part: "answers", codec: func(w *wire, s *Snapshot) { list(w, &s.Answers, (*wire).answer) }},
	{tag: 16, part: "gone rules", codec: func(w *wire, s *Snapshot) { list(w, &s.GoneRules, (*wire).goneRule) }},
	{tag: 17, part: "lately", codec: func(w *wire, s *Snapshot) { list(w, &s.Lately, (*wire).carried) }},
	{tag: 18, part: "duplicates", codec: func(w *wire, s *Snapshot) { list(w, &s.Duplicates, (*wire).duplicate) }},
	{tag: 19, part: "traces", codec: func(w *wire, s *Snapshot) { list(w, &s.Traces, (*wire).trace) }},
	{tag: 20, part: "bgp", codec: (*wire).bgp},
	{tag: 21, part: "throughput", codec: (*wire).throughput},
	// Tag 22 is retired.
	{tag: 23, part: "controls", codec: func(w *wire, s *Snapshot) { list(w, &s.Controls, (*wire).control) }},
	{tag: 24, part: "speeds", codec: func(w *wire, s *Snapshot) { list(w, &s.Speeds, (*wire).speed) }},
	{tag: 25, part: "cni", codec: (*wire).cniAgents},
	{tag: 26, part: "tunnels", codec: func(w *wire, s *Snapshot) { list(w, &s.TunnelPorts, (*wire).tunnelPort) }},
	{tag: 27, part: "ipvs", codec: func(w *wire, s *Snapshot) { list(w, &s.VirtualServers, (*wire).virtualServer) }},
	{tag: 28, part: "bgp", codec: func(w *wire, s *Snapshot) { list(w, &s.BGPAttempts, (*wire).bgpAttempt) }},
}

// listOf is the section of a list that may be shortened. In gives the list and where to count what
// is left out of it.
func listOf[T any](tag byte, part string, record func(*wire, *T), in func(*Snapshot) (*[]T, *int)) section {
	return section{
		tag: tag, part: part,
		codec: func(w *wire, s *Snapshot) {
			if w.isChecking {
				skim(w, record)
				return
			}
			l, _ := in(s)
			list(w, l, record)
		},
		length: func(s *Snapshot) int {
			l, _ := in(s)
			return len(*l)
		},
		halve: func(s *Snapshot) {
			l, leftOut := in(s)
			*l = half(*l, leftOut)
		},
	}
}

func half[T any](list []T, leftOut *int) []T {
	keep := len(list) / 2
	*leftOut += len(list) - keep
	return list[:keep]
}

// sectionOf finds the section with a tag; nil for one of a newer version.
func sectionOf(tag byte) *section {
	for i := range sections {
		if sections[i].tag == tag {
			return &sections[i]
		}
	}
	return nil
}

// mostMissing is the most parts that may be missing: of each, two texts are made harmless.
const mostMissing = 256

func (w *wire) allMissing(s *Snapshot) {
	if w.writing {
		some := s.Missing[:min(len(s.Missing), mostMissing)]
		list(w, &some, (*wire).missing)
		return
	}
	if n, _ := binary.Uvarint(w.b); n > mostMissing {
		w.bad = true
		return
	}
	list(w, &s.Missing, (*wire).missing)
}

func (w *wire) missing(m *Missing) {
	w.phrase(&m.Part)
	w.phrase(&m.Why)
	if !w.writing {
		m.Part, m.Why = Plain(m.Part), Plain(m.Why)
	}
}

// bgp holds an empty list when there are no sessions.
func (w *wire) bgp(s *Snapshot) {
	if w.writing && s.BGP == nil {
		return
	}
	if s.BGP == nil {
		s.BGP = &BGP{}
	}
	list(w, &s.BGP.Peers, (*wire).addr)
	if w.writing && len(w.b) == 0 {
		w.b = append(w.b, 0)
	}
}

func (w *wire) bgpAttempt(a *BGPAttempt) {
	w.addr(&a.Source)
	w.addr(&a.Peer)
}

// chains holds an empty list when there is a firewall to read and nothing in it.
func (w *wire) chains(s *Snapshot) {
	if w.skipFirewall(s) {
		return
	}
	list(w, &s.Firewall.Chains, (*wire).chain)
	if w.writing && len(w.b) == 0 {
		w.b = append(w.b, 0)
	}
}

func (w *wire) drops(s *Snapshot) {
	if !w.skipFirewall(s) {
		list(w, &s.Firewall.Drops, (*wire).drop)
	}
}

// skipFirewall reports whether there is none to write, and makes one to read into.
func (w *wire) skipFirewall(s *Snapshot) bool {
	if w.writing {
		return s.Firewall == nil
	}
	if s.Firewall == nil {
		s.Firewall = &Firewall{}
	}
	return false
}

func (f *Firewall) size() int {
	if f == nil {
		return 0
	}
	return len(f.Chains) + len(f.Drops)
}

// halveFirewall leaves the firewall as others have it, and makes the snapshot's own a shorter one.
func (s *Snapshot) halveFirewall() {
	f := *s.Firewall
	f.Drops, f.Chains = half(f.Drops, &s.LeftOut.FirewallRules), half(f.Chains, new(int))
	s.Firewall = &f
}

func (w *wire) head(s *Snapshot) {
	var at int64
	if !s.At.IsZero() {
		at = s.At.UnixNano()
	}
	if w.signed(&at); !w.writing && at != 0 {
		s.At = time.Unix(0, at).UTC()
	}
	w.signed((*int64)(&s.Interval))
	w.signed((*int64)(&s.Took))
	l, t := &s.LeftOut, &s.NeighborTable
	for _, n := range []*int{
		&l.Links, &l.Addrs, &l.Routes, &l.Rules, &l.Lookups, &l.Neighbors, &l.FDB, &l.FirewallRules,
		&t.IPv4, &t.IPv6, &t.Bad,
	} {
		w.count(n)
	}
}

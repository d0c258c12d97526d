package read

import (
	"cmp"
	"encoding/binary"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"netchecker/probe/evidence"
)

const ndMsgSize = unix.SizeofNdMsg

// neighbors reads the neighbours that are peers or next hops, the forwarding entries that lead to them, and the
// neighbours at the remote ends of those. A cluster's other tunnel ends are left out.
func (r *reading) neighbors(links map[int]*device) {
	ways := nextHops(r.Routes, r.Lookups, r.Answers)
	isNear := func(ip netip.Addr) bool { return r.wanted.known[ip] || ways[ip] }
	found, err := readNeighbors(r.part(), isNear)
	macs := map[evidence.MAC]bool{}
	for _, n := range found.kept {
		macs[n.MAC] = !n.MAC.IsZero()
	}
	var fdbErr error
	r.FDB, r.LeftOut.FDB, fdbErr = readFDB(r.part(), r.wanted, macs, links)
	r.missing("fdb", fdbErr)

	ends := map[netip.Addr]bool{}
	for _, e := range r.FDB {
		if macs[e.MAC] && e.Dst.IsValid() && !isNear(e.Dst) {
			ends[e.Dst] = true
		}
	}
	if len(ends) > 0 && err == nil {
		found, err = readNeighbors(r.part(), func(ip netip.Addr) bool { return isNear(ip) || ends[ip] })
	}
	r.missing("neighbors", err)
	for _, n := range found.kept {
		n.Dev = nameOf(links, n.link)
		r.Neighbors = append(r.Neighbors, n.Neighbor)
	}
	slices.SortFunc(r.Neighbors, func(a, b evidence.Neighbor) int {
		return cmp.Or(a.IP.Compare(b.IP), cmp.Compare(a.Dev, b.Dev))
	})
	r.NeighborTable, r.LeftOut.Neighbors = found.table, found.all-len(found.kept)
}

// linkNeighbor is a neighbour whose link is not named yet: only what is kept makes its link matter.
type linkNeighbor struct {
	evidence.Neighbor
	link int
}

// neighborList has the wanted neighbours, and counts all.
type neighborList struct {
	kept      []linkNeighbor
	table     evidence.NeighborTable
	all, lost int
}

func readNeighbors(stop time.Time, isWanted func(netip.Addr) bool) (list neighborList, err error) {
	for _, family := range []byte{unix.AF_INET, unix.AF_INET6} {
		before, request := list, make([]byte, ndMsgSize)
		request[0] = family
		e := dump(stop, unix.RTM_GETNEIGH, request, func() { list = before }, func(b []byte) {
			n, ok := parseNeighbor(b)
			if !ok || n.State == evidence.NeighborNoARP { // multicast, lo
				return
			}
			countNeighbor(&list.table, n.Neighbor)
			switch list.all++; {
			case !isWanted(n.IP):
			case len(list.kept) == evidence.MaxNeighbors:
				list.lost++
			default:
				list.kept = append(list.kept, n)
			}
		})
		err = cmp.Or(err, e)
	}
	return list, cmp.Or(err, tooMany(list.lost))
}

func parseNeighbor(b []byte) (n linkNeighbor, ok bool) {
	if len(b) < ndMsgSize {
		return n, false
	}
	n.link = int(int32(number32(b[4:])))
	n.State = evidence.NeighborState(binary.NativeEndian.Uint16(b[8:]))
	for kind, value := range attributes(b[ndMsgSize:]) {
		switch kind {
		case unix.NDA_DST:
			n.IP = address(value)
		case unix.NDA_LLADDR:
			n.MAC = macOf(value)
		}
	}
	return n, n.IP.IsValid()
}

func countNeighbor(t *evidence.NeighborTable, n evidence.Neighbor) {
	if n.State == evidence.NeighborPermanent {
		return
	}
	if n.IP.Is4() {
		t.IPv4++
	} else {
		t.IPv6++
	}
	if !n.State.Good() {
		t.Bad++
	}
}

// nextHops are the addresses besides the peers' own whose neighbour entries matter.
func nextHops(routes []evidence.Route, lookups []evidence.Lookup, answers []evidence.Answer) map[netip.Addr]bool {
	ways := map[netip.Addr]bool{}
	for _, r := range routes {
		ways[r.Via] = true
	}
	for _, l := range lookups {
		ways[l.Via] = true
	}
	for i := range answers {
		ways[answers[i].Via], ways[answers[i].Destination], ways[answers[i].Outer] = true, true, true
	}
	return ways
}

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

const (
	rtMsgSize  = unix.SizeofRtMsg
	rtaxMTU    = unix.RTAX_MTU
	rtCloned   = 0x200  // a remembered exception, not a route
	rtLookup   = 0x1000 // answer a lookup with the table that decided
	nextHopLen = unix.SizeofRtNexthop
)

// readRoutes reads the routes of both families that concern the peers. Those of tables that none of the rules selects
// get the room that is left.
func readRoutes(
	stop time.Time, w *wanted, rules []evidence.Rule, links map[int]*device,
) (kept []evidence.Route, cut int, err error) {
	selected := map[uint32]bool{evidence.MainTable: true, evidence.LocalTable: true}
	for _, r := range rules {
		selected[r.Table] = true
	}
	chosen := selection[[]byte]{limit: evidence.MaxRoutes}
	for _, family := range []byte{unix.AF_INET, unix.AF_INET6} {
		before, cutBefore, request := chosen, cut, make([]byte, rtMsgSize)
		request[0] = family
		e := dump(stop, unix.RTM_GETROUTE, request, func() { chosen, cut = before.clone(), cutBefore }, func(b []byte) {
			switch {
			case routeConcerns(b, w):
				table := cmp.Or(number32(field(b[rtMsgSize:], unix.RTA_TABLE)), uint32(b[4]))
				chosen.add(slices.Clone(b), rankOf(selected[table]))
			case len(b) >= rtMsgSize && !isLocal(b):
				cut++
			}
		})
		err = cmp.Or(err, e)
	}
	for _, b := range chosen.kept() {
		kept = appendRoute(kept, b, links)
	}
	hops := max(len(kept)-evidence.MaxRoutes, 0) // a route counts once for each next hop
	kept, cut, err = kept[:len(kept)-hops], cut+chosen.lost+hops, cmp.Or(err, tooMany(chosen.lostRelated+hops))
	slices.SortStableFunc(kept, func(a, b evidence.Route) int {
		return cmp.Or(
			cmp.Compare(a.Dst.Addr().BitLen(), b.Dst.Addr().BitLen()),
			cmp.Compare(a.Table, b.Table),
			-cmp.Compare(a.Dst.Bits(), b.Dst.Bits()),
			a.Dst.Addr().Compare(b.Dst.Addr()),
			cmp.Compare(a.Metric, b.Metric),
		)
	})
	return kept, cut, err
}

// isLocal reports whether a route is of the local table, which repeats the links' addresses.
func isLocal(b []byte) bool { return b[4] == evidence.LocalTable }

// routeConcerns looks at a route's destination alone, before anything is made of it.
func routeConcerns(b []byte, w *wanted) bool {
	if len(b) < rtMsgSize || number32(b[8:])&rtCloned != 0 {
		return false
	}
	switch evidence.RouteType(b[7]) {
	case evidence.RouteBroadcast, evidence.RouteMulticast, 4: // anycast
		return false
	}
	dst := routeDst(b)
	if isLocal(b) {
		return dst.IsValid() && dst.Bits() > 0 && w.coversPeer(dst)
	}
	return dst.IsValid() && (dst.Bits() == 0 || w.covers(dst))
}

func routeDst(b []byte) netip.Prefix {
	dst := netip.IPv4Unspecified()
	if b[0] == unix.AF_INET6 {
		dst = netip.IPv6Unspecified()
	}
	for kind, value := range attributes(b[rtMsgSize:]) {
		if kind == unix.RTA_DST {
			dst = address(value)
		}
	}
	return netip.PrefixFrom(dst, int(b[1]))
}

// appendRoute makes one Route of a message, or several where it has several next hops.
func appendRoute(to []evidence.Route, b []byte, links map[int]*device) []evidence.Route {
	r, hops := parseRoute(b, links)
	if hops == nil {
		return append(to, r)
	}
	for len(hops) >= nextHopLen {
		size := int(binary.NativeEndian.Uint16(hops))
		if size < nextHopLen || size > len(hops) {
			break
		}
		one := r
		setRouteFlags(&one, uint32(hops[2]))
		one.Dev = nameOf(links, int(int32(number32(hops[4:]))))
		for kind, value := range attributes(hops[nextHopLen:size]) {
			setVia(&one, kind, value)
		}
		to = append(to, one)
		hops = hops[min(len(hops), (size+3)&^3):]
	}
	return to
}

// parseRoute reads a message that is at least rtMsgSize long.
func parseRoute(b []byte, links map[int]*device) (r evidence.Route, hops []byte) {
	r = evidence.Route{Dst: routeDst(b), Table: uint32(b[4]), Proto: b[5], Scope: b[6], Type: evidence.RouteType(b[7])}
	setRouteFlags(&r, number32(b[8:]))
	for kind, value := range attributes(b[rtMsgSize:]) {
		switch kind {
		case unix.RTA_OIF:
			r.Dev = nameOf(links, int(int32(number32(value))))
		case unix.RTA_PRIORITY:
			r.Metric = number32(value)
		case unix.RTA_PREFSRC:
			r.Src = address(value)
		case unix.RTA_TABLE:
			r.Table = number32(value)
		case unix.RTA_MULTIPATH:
			hops = value
		case unix.RTA_METRICS:
			for metric, v := range attributes(value) {
				if metric == rtaxMTU {
					r.MTU = number32(v)
				}
			}
		default:
			setVia(&r, kind, value)
		}
	}
	switch r.Type {
	case evidence.RouteBlackhole, evidence.RouteUnreachable, evidence.RouteProhibit, evidence.RouteThrow:
		r.Dev = "" // of IPv6 it is lo, which means nothing
	}
	return r, hops
}

func setRouteFlags(r *evidence.Route, flags uint32) {
	r.Onlink = flags&unix.RTNH_F_ONLINK != 0
	r.Dead = flags&(unix.RTNH_F_DEAD|unix.RTNH_F_LINKDOWN) != 0
}

func setVia(r *evidence.Route, kind uint16, value []byte) {
	switch kind {
	case unix.RTA_GATEWAY:
		r.Via = address(value)
	case unix.RTA_VIA: // a next hop of the other family: two bytes of family before the address
		r.Via = address(value[min(2, len(value)):])
	}
}

// nameOf returns a link's name and notes that it matters.
func nameOf(links map[int]*device, index int) string {
	if d := links[index]; d != nil {
		d.used = true
		return d.Name
	}
	return ""
}

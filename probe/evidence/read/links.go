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

// device is a link as read, with what only later steps need.
type device struct {
	evidence.Link
	master, lower int
	abroad        bool // lower is in another namespace: the other end of a cable
	used          bool // a kept route, neighbour or entry names it
	cable         bool // its other end is in another namespace, as of a pod's
	loose         bool // on no bridge, while most cables of pods are on one
	filtered      bool // one of few cables with a filter
	control       evidence.Control
	filterQdisc   string // "ingress", "clsact" or ""
	tunnelPort    uint16
}

const (
	ifInfoSize  = unix.SizeofIfInfomsg
	iflaCarrier = 33
	linkNetNSID = 37
	// statsMissed is where struct rtnl_link_stats64 has rx_missed_errors: what a card had no room for.
	statsMissed = 120
	// portForwarding is BR_STATE_FORWARDING.
	portForwarding = 3
)

// readLinks reads all links, by index. More than maxLinksSeen are counted only, and said to be too many.
func readLinks(stop time.Time) (links map[int]*device, cut int, err error) {
	// RTEXT_FILTER_SKIP_STATS would halve the answer, but new kernels (seen: 7.3) then omit the links' counters too.
	request := make([]byte, ifInfoSize)
	err = dump(stop, unix.RTM_GETLINK, request, func() { links, cut = map[int]*device{}, 0 }, func(b []byte) {
		if len(links) >= maxLinksSeen {
			cut++
			return
		}
		if d := parseLink(b); d != nil {
			links[d.Index] = d
		}
	})
	for _, d := range links {
		if m := links[d.master]; m != nil {
			d.Master = m.Name
			d.cable = d.cable && !m.IsBond() // the node itself is a container
		}
		if l := links[d.lower]; l != nil && l != d {
			d.Lower = l.Name
		}
	}
	return links, cut, cmp.Or(err, tooMany(cut))
}

func parseLink(b []byte) *device {
	if len(b) < ifInfoSize {
		return nil
	}
	flags := number32(b[8:])
	d := &device{Link: evidence.Link{Index: int(int32(number32(b[4:])))}}
	d.Up, d.LowerUp = flags&unix.IFF_UP != 0, flags&unix.IFF_LOWER_UP != 0
	d.control.NoARP = flags&unix.IFF_NOARP != 0
	if flags&unix.IFF_LOOPBACK != 0 {
		d.Kind = "loopback"
	}
	for kind, value := range attributes(b[ifInfoSize:]) {
		d.readAttribute(kind, value)
	}
	d.cable = d.abroad && (d.Kind == "veth" || d.Kind == "netkit")
	if d.cable {
		d.control.Peer = d.lower
	}
	if d.abroad || d.Kind == "veth" {
		d.lower = 0
	}
	return d
}

func (d *device) readAttribute(kind uint16, value []byte) {
	switch kind {
	case unix.IFLA_IFNAME:
		d.Name = text(value)
	case unix.IFLA_ADDRESS:
		d.MAC = macOf(value)
	case unix.IFLA_MTU:
		d.MTU = int(number32(value))
	case unix.IFLA_LINK:
		d.lower = int(number32(value))
	case linkNetNSID:
		d.abroad = true
	case unix.IFLA_MASTER:
		d.master = int(number32(value))
	case unix.IFLA_QDISC:
		d.Qdisc = text(value)
	case unix.IFLA_OPERSTATE:
		if len(value) > 0 {
			d.Oper = evidence.OperState(value[0])
		}
	case unix.IFLA_STATS64:
		d.RX, d.TX = trafficAt(value, 0), trafficAt(value, 8)
		d.RX.Errors += number64(value, statsMissed)
	case unix.IFLA_LINKINFO:
		parseLinkInfo(value, d)
		d.readPort(value)
	case unix.IFLA_XDP:
		d.control.XDP = numberByte(field(value, unix.IFLA_XDP_ATTACHED)) != 0
	}
}

// readPort reads the state of a bridge port from IFLA_LINKINFO.
func (d *device) readPort(info []byte) {
	if text(field(info, unix.IFLA_INFO_SLAVE_KIND)) != "bridge" {
		return
	}
	port := field(info, unix.IFLA_INFO_SLAVE_DATA)
	state := field(port, unix.IFLA_BRPORT_STATE)
	d.control.Blocked = len(state) > 0 && state[0] != portForwarding
	d.control.Isolated = numberByte(field(port, unix.IFLA_BRPORT_ISOLATED)) != 0
}

// trafficAt reads one direction of a struct rtnl_link_stats64, in which the counters of the two alternate.
func trafficAt(stats []byte, first int) evidence.Traffic {
	return evidence.Traffic{
		Packets: number64(stats, first),
		Errors:  number64(stats, first+32),
		Dropped: number64(stats, first+48),
	}
}

func parseLinkInfo(b []byte, d *device) {
	var data []byte
	for kind, value := range attributes(b) {
		switch kind {
		case unix.IFLA_INFO_KIND:
			d.Kind = text(value)
		case unix.IFLA_INFO_DATA:
			data = value
		}
	}
	if d.Kind != "vxlan" {
		d.tunnelPort = tunnelPort(d.Kind, data)
		return
	}
	v := &evidence.VXLAN{}
	for kind, value := range attributes(data) {
		switch kind {
		case unix.IFLA_VXLAN_ID:
			v.ID = number32(value)
		case unix.IFLA_VXLAN_LINK:
			d.lower = int(number32(value))
		case unix.IFLA_VXLAN_LOCAL, unix.IFLA_VXLAN_LOCAL6:
			v.Local = address(value)
		case unix.IFLA_VXLAN_LEARNING:
			v.Learning = len(value) > 0 && value[0] != 0
		case unix.IFLA_VXLAN_PORT:
			if len(value) >= 2 {
				v.Port = binary.BigEndian.Uint16(value)
			}
		}
	}
	d.VXLAN = v
}

// tooMany is errMany when something that matters was not kept.
func tooMany(lost int) error {
	if lost > 0 {
		return errMany
	}
	return nil
}

// readAddrs adds the addresses to their links: the first of each, and all that w knows. Whoever looks for another
// must learn that there are more, but not of dummy links: kube-proxy's IPVS mode has every Service address on one.
// Duplicates the kernel holds and does not use.
func readAddrs(
	stop time.Time, w *wanted, links map[int]*device,
) (cut int, duplicates []evidence.Duplicate, err error) {
	lost := 0
	reset := func() {
		cut, lost, duplicates = 0, 0, nil
		for _, d := range links {
			d.Addrs = nil
		}
	}
	err = dump(stop, unix.RTM_GETADDR, make([]byte, unix.SizeofIfAddrmsg), reset, func(b []byte) {
		index, prefix := parseAddr(b)
		d := links[index]
		switch {
		case d == nil || !prefix.IsValid():
		case b[2]&ifaDADFailed != 0 && len(duplicates) < evidence.MaxAddrs:
			duplicates = append(duplicates, evidence.Duplicate{Addr: prefix.Addr(), Dev: d.Name})
		case len(d.Addrs) >= evidence.MaxAddrs && !w.known[prefix.Addr()]:
			cut++
			if d.Kind != "dummy" && !d.HasServices() {
				lost++
			}
		default:
			d.Addrs = append(d.Addrs, prefix)
			d.used = d.used || !d.cable && w.known[prefix.Addr()]
		}
	})
	return cut, duplicates, cmp.Or(err, tooMany(lost))
}

func parseAddr(b []byte) (index int, prefix netip.Prefix) {
	if len(b) < unix.SizeofIfAddrmsg {
		return 0, netip.Prefix{}
	}
	var local, other netip.Addr
	for kind, value := range attributes(b[unix.SizeofIfAddrmsg:]) {
		switch kind {
		case unix.IFA_LOCAL:
			local = address(value)
		case unix.IFA_ADDRESS: // of IPv6 the address itself, of a point-to-point link the other end's
			other = address(value)
		}
	}
	if !local.IsValid() {
		local = other
	}
	return int(number32(b[4:])), netip.PrefixFrom(local, int(b[1]))
}

// keepLinks picks the links that matter: all but the pods' cables, and of those the ones that
// something kept names, that are broken or that have an address. Only a cable may be left out in silence.
func keepLinks(links map[int]*device) (kept []evidence.Link, cut int, err error) {
	all := make([]*device, 0, len(links))
	balance := 0 // of cables on bridges and others
	for _, d := range links {
		switch all = append(all, d); {
		case !d.cable || d.IsNumbered():
		case d.Master != "":
			balance++
		default:
			balance--
		}
	}
	for _, d := range all {
		d.loose = balance >= -1 && d.Master == "" // a single one may be a pod's own, which has lost its address
	}
	markFiltered(all)
	slices.SortFunc(all, func(a, b *device) int {
		return cmp.Or(cmp.Compare(a.rank(), b.rank()), cmp.Compare(a.Index, b.Index))
	})
	for _, d := range all {
		if rank := d.rank(); rank == rankPlain || len(kept) == evidence.MaxLinks {
			cut++
			if rank < rankBroken {
				err = errMany
			}
			continue
		}
		kept = append(kept, d.Link)
	}
	slices.SortFunc(kept, func(a, b evidence.Link) int { return cmp.Compare(a.Index, b.Index) })
	return kept, cut, err
}

// maxFiltered is how many cables may have tc filters or XDP programs before that is taken for the CNI's doing.
const maxFiltered = 4

// markFiltered marks the cables that have filters, if they are few. A filter may drop all that would name its cable.
func markFiltered(all []*device) {
	filtered := slices.DeleteFunc(slices.Clone(all), func(d *device) bool {
		return !d.cable || d.filterQdisc == "" && !d.control.XDP
	})
	for _, d := range filtered {
		d.filtered = len(filtered) <= maxFiltered
	}
}

// The ranks of links: those of the lowest are kept first.
const (
	rankMain     = iota // no cable, and in use
	rankCable           // a pod's cable that something kept names
	rankOther           // no cable, and with an address
	rankIdle            // no cable, and not in use
	rankBroken          // a cable that is down, blocked or filtered, or on no bridge where half are on one
	rankNumbered        // a cable with an address of its own, as in a pod or on nodes without a bridge
	rankPlain           // any other cable; never kept
)

// rank tells how much a link matters. The kernel gives every cable a link-local address, and some networks give
// each the same gateway's: those of hundreds of pods must not displace a tunnel that was made after them.
func (d *device) rank() int {
	switch {
	case !d.cable && (d.used || d.Encapsulation().TakesMetadata):
		return rankMain
	case d.used:
		return rankCable
	case !d.cable && len(d.Addrs) > 0:
		return rankOther
	case !d.cable:
		return rankIdle
	case !d.Up, !d.LowerUp, d.loose, d.filtered, d.control.Blocked:
		return rankBroken
	case d.IsNumbered():
		return rankNumbered
	}
	return rankPlain
}

package read

import (
	"encoding/binary"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"netchecker/probe/evidence"
)

// From linux/rtnetlink.h, linux/gen_stats.h and linux/pkt_sched.h.
const (
	tcMsgSize     = 20 // struct tcmsg
	tcaKind       = 1
	tcaStats2     = 7
	tcaStatsQueue = 3

	tcRoot    = 0xFFFFFFFF // the parent of a link's root qdisc
	tcClsact  = 0xFFFFFFF1 // the parent of its ingress or clsact qdisc
	tcIngress = 0xFFFFFFF2 // the parents of that qdisc's filters
	tcEgress  = 0xFFFFFFF3
)

// readQdiscs adds what root qdiscs have dropped to the counters of links, which leave it out, and notes the qdiscs that
// hold filters. Most links have no qdisc, so that the answer is short on a node with many pods.
func readQdiscs(stop time.Time, links map[int]*device) error {
	drops := map[*device]uint64{}
	err := dump(stop, unix.RTM_GETQDISC, make([]byte, tcMsgSize), func() { clear(drops) }, func(b []byte) {
		if len(b) < tcMsgSize {
			return
		}
		d := links[int(int32(number32(b[4:])))]
		if d == nil {
			return
		}
		var dropped uint64
		if stats := field(field(b[tcMsgSize:], tcaStats2), tcaStatsQueue); len(stats) >= 12 {
			dropped = uint64(number32(stats[8:])) // struct gnet_stats_queue: length, backlog, drops
		}
		switch number32(b[12:]) {
		case tcRoot:
			drops[d] = dropped
		case tcClsact:
			d.filterQdisc, d.control.Dropped = text(field(b[tcMsgSize:], tcaKind)), dropped
		}
	})
	for d, n := range drops {
		d.TX.Dropped += n
	}
	return err
}

// readControls returns the controls of the kept links. After an error it omits the remaining ones.
func readControls(stop time.Time, kept []evidence.Link, links map[int]*device) (list []evidence.Control, err error) {
	for i := range kept {
		d := links[kept[i].Index]
		c := d.control
		c.Dev = d.Name
		if d.filterQdisc != "" {
			c.Ingress, err = readFilters(stop, d.Index, tcIngress)
		}
		if d.filterQdisc == "clsact" && err == nil { // an ingress qdisc lists its filters for either parent
			c.Egress, err = readFilters(stop, d.Index, tcEgress)
		}
		if err != nil {
			return list, err
		}
		list = append(list, c)
	}
	return list, nil
}

// readFilters returns the kinds of a link's filters in one direction.
func readFilters(stop time.Time, index int, parent uint32) (string, error) {
	request := make([]byte, tcMsgSize)
	binary.NativeEndian.PutUint32(request[4:], uint32(index))
	binary.NativeEndian.PutUint32(request[12:], parent)
	var kinds []string
	err := dump(stop, unix.RTM_GETTFILTER, request, func() { kinds = nil }, func(b []byte) {
		if kind := text(field(b[min(len(b), tcMsgSize):], tcaKind)); kind != "" && !slices.Contains(kinds, kind) {
			kinds = append(kinds, kind)
		}
	})
	slices.Sort(kinds)
	return strings.Join(kinds, ","), err
}

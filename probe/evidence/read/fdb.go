package read

import (
	"cmp"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"netchecker/probe/evidence"
)

// tunnels are the kinds of links whose forwarding entries name remote ends.
var tunnels = map[string]bool{"vxlan": true, "geneve": true, "bareudp": true, "gretap": true}

// dumpFDB calls each for the forwarding entries of tunnels and bridges, without multicast and the links' own addresses.
func dumpFDB(stop time.Time, links map[int]*device, reset func(), each func(evidence.FDB, *device)) error {
	request := make([]byte, ndMsgSize)
	request[0] = unix.AF_BRIDGE
	return dump(stop, unix.RTM_GETNEIGH, request, reset, func(b []byte) {
		if len(b) < ndMsgSize || b[0] != unix.AF_BRIDGE {
			return
		}
		d := links[int(int32(number32(b[4:])))]
		if d == nil {
			return
		}
		e := evidence.FDB{Dev: d.Name, Permanent: b[8]&unix.NUD_PERMANENT != 0}
		for kind, value := range attributes(b[ndMsgSize:]) {
			switch kind {
			case unix.NDA_LLADDR:
				e.MAC = macOf(value)
			case unix.NDA_DST:
				e.Dst = address(value)
			case unix.NDA_MASTER:
				if m := links[int(number32(value))]; m != nil {
					e.Master = m.Name
				}
			}
		}
		if e.MAC[0]&1 == 0 && (tunnels[d.Kind] || !e.Permanent && e.Master != "") {
			each(e, d)
		}
	})
}

// readFDB reads the entries whose remote end is a peer or whose MAC address is one of macs. Those that flood to other
// ends get the room that is left.
func readFDB(
	stop time.Time, w *wanted, macs map[evidence.MAC]bool, links map[int]*device,
) (kept []evidence.FDB, cut int, err error) {
	var chosen selection[evidence.FDB]
	reset := func() { chosen, cut = selection[evidence.FDB]{limit: evidence.MaxFDB}, 0 }
	err = dumpFDB(stop, links, reset, func(e evidence.FDB, d *device) {
		isRelated := macs[e.MAC] || w.known[e.Dst]
		if !isRelated && !e.MAC.IsZero() {
			cut++
			return
		}
		d.used = true
		chosen.add(e, rankOf(isRelated))
	})
	kept = chosen.kept()
	slices.SortFunc(kept, func(a, b evidence.FDB) int {
		return cmp.Or(cmp.Compare(a.Dev, b.Dev), slices.Compare(a.MAC[:], b.MAC[:]), a.Dst.Compare(b.Dst))
	})
	return kept, cut + chosen.lost, cmp.Or(err, tooMany(chosen.lostRelated))
}

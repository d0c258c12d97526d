package evidence

import "strings"

// Control is what can stop packets at a link that is up, apart from netfilter. Programs attached by tcx or netkit are
// not included, because listing them needs privileges. Controls are comparable with ==.
type Control struct {
	Dev string
	// NoARP is set if the link neither sends nor answers ARP requests and neighbour solicitations.
	NoARP bool
	// XDP is set if an XDP program is attached.
	XDP bool
	// Blocked is set for a bridge port that is not in the forwarding state, Isolated for one with that flag.
	Blocked, Isolated bool
	// Ingress and Egress are the kinds of the link's tc filters, such as "bpf,u32".
	Ingress, Egress string
	// Dropped counts the packets that these filters dropped over Snapshot.Interval.
	Dropped uint64
	// Peer is the index of a veth's other end in its namespace; 0 for other links.
	Peer int
}

// String lists what is set, such as "NOARP, tc ingress u32"; "" for nothing.
func (c Control) String() string {
	var set []string
	add := func(isSet bool, text string) {
		if isSet {
			set = append(set, text)
		}
	}
	add(c.NoARP, "NOARP")
	add(c.XDP, "XDP")
	add(c.Blocked, "not forwarding")
	add(c.Isolated, "isolated")
	add(c.Ingress != "", "tc ingress "+c.Ingress)
	add(c.Egress != "", "tc egress "+c.Egress)
	return strings.Join(set, ", ")
}

// Control returns that of a link, or nil if it is unknown.
func (s *Snapshot) Control(dev string) *Control {
	for i := range s.orEmpty().Controls {
		if s.Controls[i].Dev == dev {
			return &s.Controls[i]
		}
	}
	return nil
}

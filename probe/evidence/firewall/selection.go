package firewall

import (
	"encoding/binary"
	"slices"
)

// usualSizes are those of applications' packets, in bytes. A rule that spares them all guards against malformed ones.
var usualSizes = []uint16{200, 576, 1280, 1500, 9000}

// findSelection looks for a rule that picks packets by size or at random, and by nothing that tells applications apart.
// No list of exceptions repairs what it drops.
func (r *removal) findSelection() bool {
	selection := ""
	for _, step := range r.hit.path {
		for _, t := range step.terms(r.isIPv6) {
			switch isOwn := step.Rule == r.Rule; {
			case isOwn && t.Field == Chance:
				selection = "at random"
			case isOwn && t.holdsForUsualSize(r.isIPv6):
				selection = "by their size"
			case !t.admitsAllApplications():
				return false
			}
		}
	}
	r.selection = selection
	return selection != ""
}

func (t term) admitsAllApplications() bool {
	if t.key == keyProtocol {
		return t.excludes() || slices.Contains(t.values, "tcp") || slices.Contains(t.values, "udp")
	}
	return t.key == keyFamily || t.key == keyIn || t.key == keyOut
}

// holdsForUsualSize is false for a condition on anything but the packet's length.
func (c *Condition) holdsForUsualSize(isIPv6 bool) bool {
	lengthAt := 2
	if isIPv6 {
		lengthAt = 4
	}
	if c.Field != Size && (c.Field != NetworkHeader || c.Offset != lengthAt) {
		return false
	}
	return slices.ContainsFunc(usualSizes, func(size uint16) bool {
		p := packet{Size: Exactly(binary.BigEndian.AppendUint32(nil, uint32(size))...), NetworkHeader: varying(20)}
		p[NetworkHeader].set(lengthAt, 16, binary.BigEndian.AppendUint16(nil, size)...)
		return p.meets(c) == all
	})
}

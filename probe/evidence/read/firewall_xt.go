package read

import (
	"encoding/binary"

	"netchecker/probe/evidence/firewall"
)

// This file reads the matches and targets of iptables, which iptables-nft wraps as they are. Their structures are
// those of linux/netfilter/xt_*.h, in the machine's byte order.

// xtMatch returns the conditions of a match.
func xtMatch(name []byte, revision uint32, info []byte) []firewall.Condition {
	var list []firewall.Condition
	isKnown := false
	switch string(name) {
	case "comment":
		isKnown = true
	case "tcp":
		list, isKnown = xtTCP(info)
	case "udp":
		if isKnown = len(info) > 8; isKnown {
			list = xtPorts(info, info[8])
		}
	case "multiport":
		list, isKnown = xtMultiport(revision, info)
	case "icmp", "icmp6":
		list, isKnown = xtICMP(info)
	case "conntrack":
		list, isKnown = xtConntrack(revision, info)
	case "state":
		list, isKnown = []firewall.Condition{hasState(number32(info), false)}, len(info) >= 4
	case "addrtype":
		list, isKnown = xtAddressTypes(revision, info)
	case "length":
		list, isKnown = xtLength(info)
	case "statistic":
		return []firewall.Condition{{Field: firewall.Chance}}
	}
	if !isKnown {
		return []firewall.Condition{{}}
	}
	return list
}

// portRange reads two ports of a structure.
func portRange(low, high []byte) firewall.Range {
	return firewall.Range{
		Low:  binary.BigEndian.AppendUint16(nil, binary.NativeEndian.Uint16(low)),
		High: binary.BigEndian.AppendUint16(nil, binary.NativeEndian.Uint16(high)),
	}
}

func inHeader(offset int, isNegated bool, ranges ...firewall.Range) firewall.Condition {
	return operand{field: firewall.TransportHeader, offset: offset}.within(isNegated, ranges...)
}

// xtPorts reads the source and destination ports with which struct xt_tcp and struct xt_udp begin.
func xtPorts(info []byte, inverted byte) (list []firewall.Condition) {
	for i := range 2 {
		r, isNegated := portRange(info[4*i:], info[4*i+2:]), inverted&(1<<i) != 0
		if isNegated || !zero(r.Low) || r.High[0]&r.High[1] != 0xff {
			list = append(list, inHeader(2*i, isNegated, r))
		}
	}
	return list
}

const tcpFlagsAt = 13

func xtTCP(info []byte) (list []firewall.Condition, isKnown bool) {
	const invertsFlags = 4
	if len(info) < 12 {
		return nil, false
	}
	option, mask, flags, inverted := info[8], info[9], info[10], info[11]
	list = xtPorts(info, inverted)
	if mask != 0 {
		o := operand{field: firewall.TransportHeader, offset: tcpFlagsAt, mask: []byte{mask}}
		list = append(list, o.within(inverted&invertsFlags != 0, firewall.Exactly(flags)))
	}
	return list, option == 0
}

// xtMultiport reads struct xt_multiport_v1, in which a flag makes a port the start of a range.
func xtMultiport(revision uint32, info []byte) (list []firewall.Condition, isKnown bool) {
	const most, flagsAt, invertedAt, eitherPort = 15, 32, 47, 2
	if revision != 1 || len(info) <= invertedAt || info[0] >= eitherPort || info[1] > most {
		return nil, false
	}
	var ranges []firewall.Range
	for first, last := 0, 0; first < int(info[1]); first = last + 1 {
		if last = first; info[flagsAt+first] != 0 {
			last++
		}
		ranges = append(ranges, portRange(info[2+2*first:], info[2+2*last:]))
	}
	return []firewall.Condition{inHeader(2*int(info[0]), info[invertedAt] != 0, ranges...)}, true
}

// xtICMP reads a type, a range of codes and whether they are inverted.
func xtICMP(info []byte) (list []firewall.Condition, isKnown bool) {
	const anyType = 0xff
	if len(info) < 4 {
		return nil, false
	}
	kind, low, high, isNegated := info[0], info[1], info[2], info[3] != 0
	switch {
	case kind == anyType:
		return nil, !isNegated
	case isNegated:
		return append(list, inHeader(0, true, firewall.Range{Low: []byte{kind, low}, High: []byte{kind, high}})), true
	case low != 0 || high != 0xff:
		list = append(list, inHeader(1, false, firewall.Range{Low: []byte{low}, High: []byte{high}}))
	}
	return append(list, inHeader(0, false, firewall.Exactly(kind))), true
}

// xtLength reads the least and the largest length, and whether they are inverted.
func xtLength(info []byte) (list []firewall.Condition, isKnown bool) {
	if len(info) < 5 {
		return nil, false
	}
	lengths := firewall.Range{
		Low:  binary.BigEndian.AppendUint32(nil, uint32(binary.NativeEndian.Uint16(info))),
		High: binary.BigEndian.AppendUint32(nil, uint32(binary.NativeEndian.Uint16(info[2:]))),
	}
	return append(list, operand{field: firewall.Size}.within(info[4] != 0, lengths)), true
}

// In struct xt_conntrack_mtinfo, eight addresses, two times, a protocol and four ports come before the flags.
const conntrackFlagsAt, writtenAsState = 146, 1 << 13

// isWrittenAsState reports whether a match of conntrack was given as "-m state".
func isWrittenAsState(info []byte) bool {
	return len(info) >= conntrackFlagsAt+2 && binary.NativeEndian.Uint16(info[conntrackFlagsAt:])&writtenAsState != 0
}

// xtConntrack reads struct xt_conntrack_mtinfo if it tests only the state.
func xtConntrack(revision uint32, info []byte) (list []firewall.Condition, isKnown bool) {
	const flagsAt, onlyState, plainStates, untracked = conntrackFlagsAt, 1, 0x0f, 0x100
	if len(info) < flagsAt+8 || binary.NativeEndian.Uint16(info[flagsAt:])&^writtenAsState != onlyState {
		return nil, false
	}
	given := uint32(binary.NativeEndian.Uint16(info[flagsAt+4:]))
	if revision < 2 {
		given = uint32(info[flagsAt+4])
	}
	states := given & plainStates
	if given&untracked != 0 {
		states |= firewall.StateUntracked
	}
	if given&^(plainStates|untracked) != 0 {
		states |= stateTranslated
	}
	return append(list, hasState(states, binary.NativeEndian.Uint16(info[flagsAt+2:])&onlyState != 0)), true
}

// stateTranslated stands for the states SNAT and DNAT of iptables, which no sample packet has.
const stateTranslated = 1 << 16

func hasState(states uint32, isInverted bool) firewall.Condition {
	o := operand{field: firewall.State, mask: binary.NativeEndian.AppendUint32(nil, states)}
	return o.within(!isInverted, firewall.Exactly(0, 0, 0, 0))
}

// xtAddressTypes reads struct xt_addrtype_info_v1: a bit for each type of the source and of the destination, and
// flags, of which the first two invert them.
func xtAddressTypes(revision uint32, info []byte) (list []firewall.Condition, isKnown bool) {
	if revision != 1 || len(info) < 8 || number32(info[4:]) > 3 {
		return nil, false
	}
	for i, f := range []firewall.Field{firewall.SourceType, firewall.DestinationType} {
		var ranges []firewall.Range
		for routeType := range uint32(16) {
			if binary.NativeEndian.Uint16(info[2*i:])&(1<<routeType) != 0 {
				ranges = append(ranges, firewall.Exactly(binary.NativeEndian.AppendUint32(nil, routeType)...))
			}
		}
		if ranges != nil {
			list = append(list, operand{field: f}.within(number32(info[4:])&(1<<i) != 0, ranges...))
		}
	}
	return list, true
}

var xtVerdicts = map[string]firewall.Verdict{
	"REJECT": firewall.Reject, "DROP": firewall.Drop, "NFQUEUE": firewall.Queue, "TPROXY": firewall.Queue,
	"SNAT": firewall.SNAT, "DNAT": firewall.DNAT, "NETMAP": firewall.DNAT,
	"MASQUERADE": firewall.Masquerade, "REDIRECT": firewall.Redirect,
}

// xtUntracks reports whether a target is NOTRACK, or CT with the first of its flags.
func xtUntracks(name, info []byte) bool {
	hasFlag := len(info) >= 2 && binary.NativeEndian.Uint16(info)&1 != 0
	return string(name) == "NOTRACK" || string(name) == "CT" && hasFlag
}

// xtAnswer reads the structure of the target REJECT.
func xtAnswer(info []byte) firewall.Answer {
	return firewall.Answer{Kind: firewall.AnswerOfIPTables, Code: uint8(number32(info))}
}

// xtTarget returns the verdict of a target, and the first address of a translation.
func xtTarget(name []byte, revision uint32, info []byte) (v firewall.Verdict, address string) {
	switch v = xtVerdicts[string(name)]; {
	case v != firewall.SNAT && v != firewall.DNAT, len(info) < 20:
		return v, ""
	case revision == 0: // struct nf_nat_ipv4_multi_range_compat
		return v, addressText(info[8:12])
	case zero(info[8:20]): // struct nf_nat_range has room for IPv6
		return v, addressText(info[4:8])
	}
	return v, addressText(info[4:20])
}

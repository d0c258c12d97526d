package read

import (
	"bytes"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"netchecker/probe/evidence/firewall"
)

// operand is what an expression has loaded into a register.
type operand struct {
	field firewall.Field
	// size is 0 unless the field is a header.
	offset, size int
	mask         []byte
	// swapped is the field that the value becomes in network byte order, in which nft compares magnitudes.
	swapped firewall.Field
}

// element is a member of a set, or of a map to verdicts.
type element struct {
	firewall.Range
	verdict firewall.Verdict
	target  string
}

// conditionReader turns the expressions of a rule into conditions, which point into the message.
type conditionReader struct {
	// elements returns those of a set; it is nil if sets are not read.
	elements func(set string) (list []element, isKnown bool)
	matches  *matchReader

	loaded     map[uint32]operand // by register
	conditions []firewall.Condition
	// branches are the elements of a verdict map, each with one more condition.
	branches []firewall.Rule
}

var (
	metaFields = map[uint32]firewall.Field{
		unix.NFT_META_IIFNAME: firewall.InName, unix.NFT_META_OIFNAME: firewall.OutName,
		unix.NFT_META_IIF: firewall.InIndex, unix.NFT_META_OIF: firewall.OutIndex,
		unix.NFT_META_L4PROTO: firewall.Protocol, unix.NFT_META_NFPROTO: firewall.Family,
		unix.NFT_META_PROTOCOL: firewall.EtherType, unix.NFT_META_PKTTYPE: firewall.PacketType,
	}
	trackingFields = map[uint32]firewall.Field{unix.NFT_CT_STATE: firewall.State, unix.NFT_CT_STATUS: firewall.Status}
	headerFields   = map[uint32]firewall.Field{
		unix.NFT_PAYLOAD_NETWORK_HEADER:   firewall.NetworkHeader,
		unix.NFT_PAYLOAD_TRANSPORT_HEADER: firewall.TransportHeader,
	}
	// typeFields are by the flags of a lookup of an address's type.
	typeFields = map[uint32]firewall.Field{
		unix.NFTA_FIB_F_SADDR: firewall.SourceType, unix.NFTA_FIB_F_DADDR: firewall.DestinationType,
	}
	// noConditions are the expressions that every packet passes.
	noConditions = []string{"immediate", "counter", "target", "nat", "log", "notrack"}
)

func (c *conditionReader) read(list []byte) {
	c.loaded = map[uint32]operand{}
	for name, data := range expressions(list) {
		if !c.load(string(name), data) {
			c.test(string(name), data)
		}
	}
}

// load reports whether an expression only fills a register.
func (c *conditionReader) load(name string, data []byte) bool {
	number := func(kind uint16) uint32 { return big32(field(data, kind)) }
	switch name {
	case "meta":
		o := operand{field: metaFields[number(unix.NFTA_META_KEY)]}
		if number(unix.NFTA_META_KEY) == unix.NFT_META_LEN {
			o.swapped = firewall.Size
		}
		c.loaded[number(unix.NFTA_META_DREG)] = o
	case "ct":
		c.loaded[number(unix.NFTA_CT_DREG)] = operand{field: trackingFields[number(unix.NFTA_CT_KEY)]}
	case "payload":
		c.loaded[number(unix.NFTA_PAYLOAD_DREG)] = operand{
			field:  headerFields[number(unix.NFTA_PAYLOAD_BASE)],
			offset: int(uint16(number(unix.NFTA_PAYLOAD_OFFSET))), size: int(uint16(number(unix.NFTA_PAYLOAD_LEN))),
		}
	case "fib":
		var o operand
		if number(unix.NFTA_FIB_RESULT) == unix.NFT_FIB_RESULT_ADDRTYPE {
			o.field = typeFields[number(unix.NFTA_FIB_FLAGS)]
		}
		c.loaded[number(unix.NFTA_FIB_DREG)] = o
	case "numgen":
		c.loaded[number(unix.NFTA_NG_DREG)] = operand{field: firewall.Chance, swapped: firewall.Chance}
	case "byteorder":
		from := c.loaded[number(unix.NFTA_BYTEORDER_SREG)]
		c.loaded[number(unix.NFTA_BYTEORDER_DREG)] = operand{field: from.swapped}
	case "bitwise":
		o, mask := c.loaded[number(unix.NFTA_BITWISE_SREG)], constant(data, unix.NFTA_BITWISE_MASK)
		if o.mask != nil || mask == nil || !zero(constant(data, unix.NFTA_BITWISE_XOR)) {
			o = operand{}
		}
		o.mask = mask
		c.loaded[number(unix.NFTA_BITWISE_DREG)] = o
	default:
		return false
	}
	return true
}

func constant(data []byte, kind uint16) []byte { return field(field(data, kind), unix.NFTA_DATA_VALUE) }

func (c *conditionReader) test(name string, data []byte) {
	number := func(kind uint16) uint32 { return big32(field(data, kind)) }
	switch name {
	case "cmp":
		r, isNegated := comparison(number(unix.NFTA_CMP_OP), constant(data, unix.NFTA_CMP_DATA))
		c.conditions = append(c.conditions, c.loaded[number(unix.NFTA_CMP_SREG)].within(isNegated, r))
	case "range":
		low, high := constant(data, unix.NFTA_RANGE_FROM_DATA), constant(data, unix.NFTA_RANGE_TO_DATA)
		r := firewall.Range{Low: low, High: high}
		isNegated := number(unix.NFTA_RANGE_OP) == unix.NFT_RANGE_NEQ
		c.conditions = append(c.conditions, c.loaded[number(unix.NFTA_RANGE_SREG)].within(isNegated, r))
	case "lookup":
		c.lookUp(data)
	case "match":
		c.conditions = append(c.conditions, c.matches.conditions(bareText(field(data, unix.NFTA_MATCH_NAME)),
			number(unix.NFTA_MATCH_REV), field(data, unix.NFTA_MATCH_INFO))...)
	default:
		if _, isVerdict := nftStatements[name]; !isVerdict && !slices.Contains(noConditions, name) {
			c.addUnknown()
		}
	}
}

// addUnknown records an expression that may stop a packet, and may have filled any register.
func (c *conditionReader) addUnknown() {
	clear(c.loaded)
	c.conditions = append(c.conditions, firewall.Condition{})
}

func comparison(op uint32, value []byte) (r firewall.Range, isNegated bool) {
	switch op {
	case unix.NFT_CMP_LT, unix.NFT_CMP_GTE:
		return firewall.Range{Low: value, High: bytes.Repeat([]byte{0xff}, len(value))}, op == unix.NFT_CMP_LT
	case unix.NFT_CMP_GT, unix.NFT_CMP_LTE:
		return firewall.Range{Low: make([]byte, len(value)), High: value}, op == unix.NFT_CMP_GT
	}
	return firewall.Exactly(value...), op == unix.NFT_CMP_NEQ
}

// within returns a condition without a field for a value that is longer than the operand, as a concatenation is.
func (o operand) within(isNegated bool, ranges ...firewall.Range) firewall.Condition {
	for _, r := range ranges {
		if len(r.Low) == 0 || len(r.Low) != len(r.High) {
			return firewall.Condition{}
		}
		if o.size > 0 && len(r.Low) > o.size {
			o = operand{}
		}
	}
	return firewall.Condition{Field: o.field, Offset: o.offset, Mask: o.mask, Ranges: ranges, IsNegated: isNegated}
}

func (c *conditionReader) lookUp(data []byte) {
	register, into := big32(field(data, unix.NFTA_LOOKUP_SREG)), field(data, unix.NFTA_LOOKUP_DREG)
	var elements []element
	isKnown := c.elements != nil && big32(into) == unix.NFT_REG_VERDICT
	set := text(field(data, unix.NFTA_LOOKUP_SET))
	if isKnown {
		elements, isKnown = c.elements(set)
	}
	within := func(isNegated bool, ranges ...firewall.Range) firewall.Condition {
		condition := c.loaded[register].within(isNegated, ranges...)
		if !isNegated {
			condition.Parts = c.partsOf(register, ranges)
		}
		if !strings.HasPrefix(set, "__") { // as nft names the lists within a rule
			condition.Set = set
		}
		return condition
	}
	switch {
	case !isKnown:
		c.addUnknown()
	case into != nil:
		for _, e := range elements {
			c.branches = append(c.branches, firewall.Rule{Verdict: e.verdict, Target: e.target, IsOfMap: true,
				Conditions: append(slices.Clone(c.conditions), within(false, e.Range))})
		}
	default:
		var ranges []firewall.Range
		for _, e := range elements {
			ranges = append(ranges, e.Range)
		}
		isNegated := big32(field(data, unix.NFTA_LOOKUP_FLAGS))&unix.NFT_LOOKUP_F_INV != 0
		c.conditions = append(c.conditions, within(isNegated, ranges...))
	}
}

func zero(b []byte) bool { return !slices.ContainsFunc(b, func(c byte) bool { return c != 0 }) }

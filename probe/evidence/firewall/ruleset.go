package firewall

import (
	"io/fs"

	"netchecker/probe/evidence"
)

// Node is what an inspection reads.
type Node struct {
	Chains []*Chain
	// Unread says which parts of the packet filter are missing from Chains, and why.
	Unread []string
	// Routes are those of all tables, including the node's own addresses in the local one.
	Routes []evidence.Route
	// Indexes are those of the network devices, by name.
	Indexes map[string]uint32
	// Listeners are the sockets at the ClusterPorts.
	Listeners []evidence.Listener
	// Files is the root of the host's file system.
	Files fs.FS
}

// Chain is a chain of nftables or iptables.
type Chain struct {
	Family, Table, Name string
	// IsLegacy is set for a table of iptables-legacy, and IsExclusive for one that only its program may change.
	IsLegacy, IsExclusive bool
	// IsNative is set if a rule has an expression that iptables-nft cannot read.
	IsNative bool
	// Hook is "" unless this is a base chain. Devices are those of an ingress or egress hook.
	Hook     string
	Devices  []string
	Priority int32
	// Policy ends a base chain, and has no conditions.
	Policy Rule
	Rules  []Rule
}

// Rule is a rule of a chain. One with a verdict map is a Rule for each element, all with the same Number.
type Rule struct {
	Conditions []Condition
	Verdict    Verdict
	// Untracks is set if the rule exempts packets from connection tracking.
	Untracks bool
	// Target is the chain of a jump, or the address of a translation if that is known.
	Target string
	// Number counts from 1 in the chain, and is 0 for a policy. Only nftables has a Handle.
	Number int
	Handle uint64
	// Packets counts the matches if HasCounter is set.
	Packets    uint64
	HasCounter bool
	// Text shows a rule that has a verdict.
	Text string
	// The rest is needed to write the rule again. CommentAt is the number of conditions that precede its comment.
	Answer        Answer
	Comment       string
	CommentAt     int
	Logs, IsOfMap bool

	isRemoved bool
}

// hasZeroCounter reports whether the rule is known to have matched no packet.
func (r *Rule) hasZeroCounter() bool { return r.HasCounter && r.Packets == 0 }

// Answer is what a rule that rejects sends back.
type Answer struct {
	Kind AnswerKind
	Code uint8
}

// AnswerKind says what the code of an answer means.
type AnswerKind uint8

// The kinds. The first three are those of nftables, and the last has the codes of the target REJECT.
const (
	AnswerICMP AnswerKind = iota
	AnswerReset
	AnswerICMPX
	AnswerOfIPTables
)

// Verdict is what a rule does with a packet that matches; "" if it leaves the packet to the next rule.
type Verdict string

// The verdicts.
const (
	Accept Verdict = "accept"
	Drop   Verdict = "drop"
	Reject Verdict = "reject"
	Return Verdict = "return"
	Jump   Verdict = "jump"
	Goto   Verdict = "goto"
	// Queue leaves the decision to a program.
	Queue      Verdict = "queue"
	SNAT       Verdict = "snat"
	DNAT       Verdict = "dnat"
	Masquerade Verdict = "masquerade"
	Redirect   Verdict = "redirect"
)

// Drops reports whether the packet is dropped, with or without an error message.
func (v Verdict) Drops() bool { return v == Drop || v == Reject }

// Translates reports whether the packet gets another address.
func (v Verdict) Translates() bool { return v == SNAT || v == DNAT || v == Masquerade || v == Redirect }

// Condition holds if the bytes of a field, from Offset on and under the Mask, lie in one of the Ranges. As in the
// kernel, the ranges decide how many bytes are compared.
type Condition struct {
	Field     Field
	Offset    int
	Mask      []byte
	Ranges    []Range
	IsNegated bool
	// Set names the set that has the ranges, and Match the match of iptables. Either may be "".
	Set, Match string
	// Parts must all hold for a concatenation of fields to match. They can rule it out, but never decide it.
	Parts []Condition
}

// Range has the values from Low to High, which are of one length.
type Range struct{ Low, High []byte }

// Exactly returns the range of one value.
func Exactly(value ...byte) Range { return Range{value, value} }

// Field is a property of a packet, in the format that nftables gives it.
type Field uint8

// The fields. Other stands for all that an inspection cannot decide.
const (
	Other Field = iota
	// Family is the protocol family of netfilter, and EtherType that of the frame.
	Family
	EtherType
	Protocol
	NetworkHeader
	TransportHeader
	InName
	OutName
	InIndex
	OutIndex
	// State and Status are those of connection tracking.
	State
	Status
	// SourceType and DestinationType are the types of the addresses' routes, such as local.
	SourceType
	DestinationType
	// PacketType tells unicast frames from others.
	PacketType
	// Size is the packet's length in four bytes, the highest first. Chance is a random number or a count of packets.
	// No sample has either.
	Size
	Chance
)

// The bits of State.
const (
	StateInvalid     = 1
	StateEstablished = 2
	StateRelated     = 4
	StateNew         = 8
	StateUntracked   = 64
)

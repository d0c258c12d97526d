package echo

import (
	"encoding/binary"
	"math"
	"math/bits"
	"net/netip"
	"time"

	"netchecker/probe"
)

// sender is what is known of one agent's probes over one family.
type sender struct {
	key  senderKey
	from netip.Addr // where its requests come from, as we see it
	boot uint64
	last time.Duration
	// other is the source of the last new request that did not come from the sender's own address, at otherAt.
	other      netip.Addr
	otherAt    time.Duration
	streams    [probe.Kinds]stream
	in         *ranks
	prev, next *sender // in there
}

// stream is one kind of one sender's probes.
type stream struct {
	count   uint64
	bits    uint64 // bit i: sequence highest-i arrived
	highest uint32
	first   uint32        // where this stretch of sequences began
	period  time.Duration // as announced, or as observed where that is saturated
	last    time.Duration
	offset  uint8 // sequence q came from source port (q+offset) mod 16
	state   probe.HeardState
}

type entry uint8

const (
	entryNew     entry = iota
	entryReplay        // this sequence was here before, or is older than we remember
	entryEarlier       // an earlier life of the same sender, or from another address: not the one we count
)

const (
	// lifeTime is how long a life must at least have been silent before a lower boot number replaces it, or
	// one from another address: neither a recording of an earlier life may wipe out the present one nor
	// somebody else with a key of ours, but clocks do go back and pods get new addresses.
	lifeTime = 3 * time.Second
	// lossWindow is how many of the newest sequences of a stream are judged; lossLimit missing ones are too many.
	lossWindow, lossLimit = 20, 2
	// silenceSlack is added to two intervals before a sender counts as silent: its tick and ours.
	silenceSlack = 150 * time.Millisecond
	// saturated is the largest period that a packet can announce. It stands for any longer one too.
	saturated  = math.MaxUint16 * periodUnit
	periodUnit = 10 * time.Millisecond
	// longestClaim caps the period for which a sender at an unverified address keeps other addresses out of its row.
	longestClaim = time.Minute
)

// recognise says what a valid request is, and changes nothing: what was recorded is recognised before
// it uses the rate of the agent that it was recorded from. Home is the sender's own address, the zero Addr where nobody
// knows it: who asks from there is the sender, and once it did nobody is elsewhere. Some are never seen there, since
// their addresses are translated on the way.
func (s *sender) recognise(p *probe.Packet, from, home netip.Addr, now time.Duration) entry {
	switch {
	case s == nil, from != s.from && from == home:
		return entryNew
	case from != s.from && s.from == home:
		return entryEarlier
	case p.Boot < s.boot, from != s.from:
		period := s.streams[probe.UDP].period
		if s.from != home {
			period = min(period, longestClaim)
		}
		if now-s.last < max(lifeTime, 2*period+silenceSlack) {
			return entryEarlier
		}
		return entryNew
	case p.Boot > s.boot:
		return entryNew
	case s.streams[p.Kind].holds(p.Seq):
		return entryReplay
	}
	return entryNew
}

// enter counts a request that recognise calls new. What came from another address says nothing of the present one: by
// one far sequence all that the sender asks would be replays, until its next life.
func (s *sender) enter(p *probe.Packet, from netip.Addr, now time.Duration) {
	if p.Boot != s.boot {
		s.other = netip.Addr{}
	}
	if from != s.from || p.Boot != s.boot {
		s.from, s.boot, s.streams = from, p.Boot, [probe.Kinds]stream{}
	}
	st := &s.streams[p.Kind]
	st.setPeriod(p, now)
	st.enter(p.Seq)
	st.count++
	st.last, s.last = now, now
	st.offset = (p.Flow - uint8(p.Seq)) & (probe.Flows - 1)
}

// setPeriod takes the period that a request announces. If that is saturated, it takes the longest gap between two
// arrivals, because confirmations come faster than the regular rounds.
func (st *stream) setPeriod(p *probe.Packet, now time.Duration) {
	period := time.Duration(max(p.Period, 1)) * periodUnit
	if period == saturated && st.count > 0 {
		period = max(period, st.period, now-st.last)
	}
	st.period = period
}

// holds reports whether a sequence arrived before, or is older than the stream remembers.
func (st *stream) holds(seq uint32) bool {
	ahead := int64(seq) - int64(st.highest)
	return st.bits != 0 && ahead <= 0 && (ahead <= -64 || st.bits&(1<<-ahead) != 0)
}

// enter marks a sequence as arrived that the stream does not hold. After a gap of 64 or more a new
// stretch begins: the sender has made its target anew, or was cut off so long that silence has said so.
func (st *stream) enter(seq uint32) {
	ahead := int64(seq) - int64(st.highest)
	switch {
	case st.bits == 0 || ahead >= 64:
		st.first, st.highest, st.bits = seq, seq, 1
	case ahead > 0:
		st.highest, st.bits = seq, st.bits<<ahead|1
	default:
		st.bits |= 1 << -ahead
		st.first = min(st.first, seq)
	}
}

// span returns how many of the newest sequences, 64 at most, we were there for.
func (st *stream) span() int { return int(min(int64(st.highest)-int64(st.first)+1, 64)) }

// missing returns how many of the newest n sequences did not arrive.
func (st *stream) missing(n int) int { return n - bits.OnesCount64(st.bits&(^uint64(0)>>(64-n))) }

// silentAfter returns the last moment at which a stream does not count as silent if nothing more arrives. One that
// rotates never does, nor one whose period is not known yet.
func (s *sender) silentAfter(k probe.Kind) time.Duration {
	st := &s.streams[k]
	if st.rotates(k) || st.period == saturated {
		return math.MaxInt64
	}
	return st.last + 2*st.period + silenceSlack
}

// freshFor is how long a probe of a rotating stream counts as proof that such probes arrive. Servers take HeardOK for
// proof that a failure of 3 s ago is on the way back.
const freshFor = 2*probe.LeastPeriod + silenceSlack

// rotates reports whether the stream's probes are too rare for their absence to mean anything.
func (st *stream) rotates(k probe.Kind) bool { return k != probe.UDP && st.period > probe.LeastPeriod }

// judge draws a stream's state at now and reports whether it is another one than before. To be heard for the first time
// is no change: while all agents of a large mesh start, each row would bring the next.
func (s *sender) judge(k probe.Kind, now time.Duration) bool {
	st := &s.streams[k]
	state := probe.HeardOK
	switch {
	case st.count == 0:
		state = probe.HeardNever
	case st.rotates(k):
		st.state = probe.HeardNever
		if now-st.last <= freshFor {
			st.state = probe.HeardOK
		}
		return false
	case now > s.silentAfter(k):
		state = probe.HeardSilent
	case st.span() >= lossWindow && st.missing(lossWindow) >= lossLimit:
		state = probe.HeardLossy
	}
	changed := state != st.state && st.state != probe.HeardNever
	st.state = state
	return changed
}

func (s *sender) heard(now time.Duration) probe.Heard {
	h := probe.Heard{Sender: s.key.id, Boot: s.boot, IPv6: s.key.v6, Loss: probe.LossUnknown, Age: now - s.last}
	for _, k := range probe.AllKinds() {
		s.judge(k, now)
		h.Counts[k], h.State[k] = s.streams[k].count, s.streams[k].state
	}
	udp := &s.streams[probe.UDP]
	if now-s.otherAt <= max(lifeTime, probe.Flows*udp.period) { // one flow may be all that is translated
		h.OtherSource = s.other
	}
	h.Highest = udp.highest
	if udp.count > 0 {
		n := udp.span()
		h.Loss = probe.LossOf(udp.missing(n), n)
		slots := probe.BadFlows(^uint64(0)>>(64-n), ^udp.bits, udp.highest)
		h.BadFlows = bits.RotateLeft16(slots, int(udp.offset))
	}
	return h
}

// putHold writes the hold time into an encoded packet.
func putHold(reply []byte, hold time.Duration) {
	binary.BigEndian.PutUint32(reply[68:], uint32(min(max(hold, 0), 1<<32-1)))
}

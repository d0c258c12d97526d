package gossip

import (
	"encoding/binary"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
)

// packetOverhead is what IPv4, UDP and encryption add to a packet.
const packetOverhead = 20 + 8 + sealSize

// broadcastFilter keeps the news that memberlist passes on about other members within the traffic budget. Memberlist
// sends each piece of news up to 20 times, so dropping some of them costs redundancy first. Pings, their answers and
// news of ourselves always pass. Any goroutine may use it.
type broadcastFilter struct {
	self     string
	contacts func() *contacts
	// sentSelf is called with the incarnation of each alive message about ourselves.
	sentSelf func(incarnation uint32)
	budget   *rate.Limiter
	// fetched has the incarnations of the live members in the last list that we asked for. Memberlist takes each entry
	// for news, and would repeat a list of 10,000 for more than an hour to members that have it.
	fetched atomic.Pointer[map[string]uint32]
}

func newBroadcastFilter(g *Gossip) *broadcastFilter {
	f := &broadcastFilter{self: g.cfg.Self.Name, contacts: g.contacts.Load, sentSelf: g.announcer.raise,
		budget: rate.NewLimiter(newsRate, newsBurst)}
	f.fetched.Store(new(map[string]uint32))
	return f
}

// apply returns what may be sent of a packet of memberlist, nil for nothing.
func (f *broadcastFilter) apply(packet []byte, now time.Time) []byte {
	messages, err := splitPacket(packet)
	if err != nil {
		return packet
	}
	c, all := f.contacts(), len(messages)
	isPaced := c != nil && c.isServed
	hasBudget := f.budget.TokensAt(now) > 0
	messages = slices.DeleteFunc(messages, func(message []byte) bool {
		s, isNews := f.newsOfOthers(message)
		return isNews && isPaced && (!hasBudget || message[0] == msgAlive && f.wasFetched(s))
	})
	if len(messages) == 0 {
		return nil
	}
	if len(messages) < all {
		packet = compound(messages)
	}
	if isPaced {
		f.budget.ReserveN(now, len(packet)+packetOverhead) // may leave a debt
	}
	return packet
}

// newsOfOthers decodes a message if it is about the state of another member.
func (f *broadcastFilter) newsOfOthers(message []byte) (state, bool) {
	if len(message) == 0 || message[0] < msgSuspect || message[0] > msgDead {
		return state{}, false
	}
	s, err := decodeState(message)
	if err == nil && s.Node == f.self && message[0] == msgAlive {
		f.sentSelf(s.Incarnation)
	}
	return s, err == nil && s.Node != f.self
}

func (f *broadcastFilter) wasFetched(s state) bool {
	incarnation, isListed := (*f.fetched.Load())[s.Node]
	return isListed && incarnation == s.Incarnation
}

// compound joins messages into one packet. The checksum that memberlist puts before its own is optional.
func compound(messages [][]byte) []byte {
	packet := []byte{msgCompound, byte(len(messages))}
	for _, message := range messages {
		packet = binary.BigEndian.AppendUint16(packet, uint16(len(message)))
	}
	return append(packet, slices.Concat(messages...)...)
}

package gossip

import (
	"time"

	"github.com/hashicorp/memberlist"
)

// idleRound is how long a member without news waits for its next round of gossip. Only a suspicion and its refutation
// wait that long, since memberlist announces all other news.
const idleRound = time.Second

// compoundHeader is what memberlist puts before the messages of a packet.
const compoundHeader = 2

// GetBroadcasts has no messages, but holds a round of gossip that has none either. While it does, memberlist's ticker
// does not wake the process twice a second.
//
// Memberlist offers the room that its own messages leave. Only an empty round leaves a whole packet: a ping or an
// answer, which must not wait, takes a part.
func (d delegate) GetBroadcasts(_, room int) [][]byte {
	if room < d.g.emptyPacket {
		return nil
	}
	select {
	case <-d.g.hasNews:
	case <-d.g.cfg.After(idleRound):
	case <-d.g.ctx.Done():
	}
	return nil
}

// NotifyAlive ends an idle round, since memberlist may pass the message on. It holds its lock until it has queued that,
// so the next round finds it.
func (d delegate) NotifyAlive(n *memberlist.Node) error {
	poke(d.g.hasNews)
	return d.g.guard.NotifyAlive(n)
}

// NotifyLeave ends an idle round too.
func (d delegate) NotifyLeave(n *memberlist.Node) {
	poke(d.g.hasNews)
	d.g.box.put(nodeEvent(eventDown, n))
}

package gossip

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/memberlist"
)

const (
	// announceFirst and announceMost bound the pause between two announcements, which grows fourfold.
	announceFirst, announceMost = time.Second, 10 * time.Minute
	// announceSpread is the time for each member over which a mesh announces itself to a new server.
	announceSpread = 500 * time.Microsecond
)

// announcer sends memberlist's alive message about ourselves straight to the servers. Their rosters are those of all
// agents, so they must not depend on news that other members pass on within a budget.
type announcer struct {
	// incarnation is at most memberlist's own, which it does not export.
	incarnation atomic.Uint32
	// changed and newServer have room for one token.
	changed, newServer chan struct{}
}

func newAnnouncer() *announcer {
	a := &announcer{changed: make(chan struct{}, 1), newServer: make(chan struct{}, 1)}
	a.incarnation.Store(1)
	return a
}

// raise notes that we have reached an incarnation.
func (a *announcer) raise(incarnation uint32) {
	for old := a.incarnation.Load(); old < incarnation; old = a.incarnation.Load() {
		if a.incarnation.CompareAndSwap(old, incarnation) {
			poke(a.changed)
		}
	}
}

// aliveMessage is memberlist's alive.
type aliveMessage struct {
	Incarnation uint32
	Node        string
	Addr        []byte
	Port        uint16
	Meta, Vsn   []byte
}

// announce sends announcements until ctx ends: after each change, and ever more rarely in case one was lost.
func (g *Gossip) announce(ctx context.Context) {
	wait, pause := announceMost, announceMost
	for {
		select {
		case <-ctx.Done():
			return
		case <-g.announcer.newServer:
			wait, pause = rand.N(1+time.Duration(g.contacts.Load().members)*announceSpread), announceFirst
			continue
		case <-g.announcer.changed:
			pause = announceFirst
		case <-time.After(wait):
		}
		message := g.ownAliveMessage()
		for _, server := range g.contacts.Load().servers {
			_, _ = g.door.WriteTo(message, server.addr.String()) // it is repeated
		}
		wait, pause = jitter(pause), min(4*pause, announceMost)
	}
}

func (g *Gossip) ownAliveMessage() []byte {
	at := g.cfg.address()
	var body []byte
	codec.NewEncoderBytes(&body, &codec.MsgpackHandle{}).MustEncode(&aliveMessage{
		Incarnation: g.announcer.incarnation.Load(), Node: g.cfg.Self.Name, Addr: at.Addr().AsSlice(), Port: at.Port(),
		Meta: g.meta(),
		Vsn: []byte{memberlist.ProtocolVersionMin, memberlist.ProtocolVersionMax,
			memberlist.ProtocolVersion2Compatible, 0, 0, 0},
	})
	return append([]byte{msgAlive}, body...)
}

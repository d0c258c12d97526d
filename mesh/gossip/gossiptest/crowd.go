// Package gossiptest imitates the members of a mesh that no machine could run, since each would hold a list of all.
// They answer pings and lists in memberlist's encrypted wire format. They probe nobody and pass no news on.
package gossiptest

import (
	"encoding/binary"
	"errors"
	"io"
	"net/netip"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/memberlist"

	"netchecker/mesh"
)

// Crowd answers for all imitated members, at whatever address it is asked. Any goroutine may use it.
type Crowd struct {
	// Lists counts the lists that it has answered with.
	Lists atomic.Int32
	key   key

	mu      sync.Mutex // guards what follows
	entries []entry
	byName  map[string]int // in entries
	list    []byte         // entries as they are sent, nil after a change
	news    []entry        // since the last Tell
}

// entry is one member in memberlist's list.
type entry struct {
	Name            string
	Addr, Meta, Vsn []byte
	Port            uint16
	Incarnation     uint32
	State           memberlist.NodeStateType
}

// NewCrowd returns a crowd without members. It panics unless the gossip key has 16, 24 or 32 bytes.
func NewCrowd(gossipKey []byte) *Crowd {
	return &Crowd{key: newKey(gossipKey), byName: map[string]int{}}
}

// Join adds a live member.
func (c *Crowd) Join(a mesh.Agent, id *mesh.Identity) {
	c.put(entryOf(a, a.SealMeta(id, false), 1))
}

// Leave makes a member go on purpose: it says so in its meta first, as a real one does.
func (c *Crowd) Leave(a mesh.Agent, id *mesh.Identity) {
	e := entryOf(a, a.SealMeta(id, true), 2)
	c.put(e)
	e.State = memberlist.StateLeft
	c.put(e)
}

func entryOf(a mesh.Agent, meta []byte, incarnation uint32) entry {
	return entry{Name: a.Name, Addr: a.Primary().AsSlice(), Port: a.GossipPort, Incarnation: incarnation, Meta: meta,
		Vsn: []byte{1, 5, 2, 0, 0, 0}}
}

func (c *Crowd) put(e entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.list, c.news = nil, append(c.news, e)
	if at, isKnown := c.byName[e.Name]; isKnown {
		c.entries[at] = e
		return
	}
	c.byName[e.Name] = len(c.entries)
	c.entries = append(c.entries, e)
}

// List returns the list of all members as it is sent. Callers must not change it.
func (c *Crowd) List() []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.list == nil {
		c.list = c.key.frame(packList(c.entries))
	}
	return c.list
}

// Tell tells a real member, on a new connection to it, who has joined and left since the last call, and waits for
// its answer.
func (c *Crowd) Tell(conn io.ReadWriter) error {
	c.mu.Lock()
	news := c.news
	c.news = nil
	c.mu.Unlock()
	if _, err := conn.Write(c.key.frame(packList(news))); err != nil {
		return err
	}
	_, err := c.read(conn)
	return err
}

// AnswerPacket returns the answer to a ping and where to send it, and nil for any other packet. The error is for one
// of another key.
func (c *Crowd) AnswerPacket(packet []byte) (ack []byte, to netip.AddrPort, err error) {
	message, err := c.key.decrypt(packet, nil)
	if err != nil {
		return nil, to, err
	}
	if ack, to = ackOf(message); ack == nil {
		return nil, to, nil
	}
	return c.key.encrypt(nil, ack, nil), to, nil
}

// AnswerStream answers the greeting or the list that comes on a connection.
func (c *Crowd) AnswerStream(conn io.ReadWriter) error {
	message, err := c.read(conn)
	if err != nil {
		return err
	}
	if ack, _ := ackOf(message); ack != nil {
		_, err = conn.Write(c.key.frame(ack))
		return err
	}
	c.Lists.Add(1)
	_, err = conn.Write(c.List())
	return err
}

// read returns the message of one frame.
func (c *Crowd) read(from io.Reader) ([]byte, error) {
	header := make([]byte, frameHeader)
	if _, err := io.ReadFull(from, header); err != nil {
		return nil, err
	}
	if header[0] != msgEncrypted {
		return nil, errors.New("gossip: message is not encrypted")
	}
	sealed, err := io.ReadAll(io.LimitReader(from, int64(binary.BigEndian.Uint32(header[1:]))))
	if err != nil {
		return nil, err
	}
	return c.key.decrypt(sealed, header)
}

package gossip

import (
	"encoding/binary"
	"io"
	"net"
	"net/netip"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/memberlist"

	"netchecker/mesh"
)

// crowd is the transport of one real member. It answers at every address for thousands of others, which no machine
// could run: each would hold a list of all.
type crowd struct {
	*memEnd
	mu      sync.Mutex
	entries []listEntry
	list    []byte // entries, as it is sent
	lists   atomic.Int32
}

// listEntry is one member in memberlist's list.
type listEntry struct {
	Name            string
	Addr, Meta, Vsn []byte
	Port            uint16
	Incarnation     uint32
	State           memberlist.NodeStateType
}

func pack(kind byte, parts ...any) []byte {
	var body []byte
	to := codec.NewEncoderBytes(&body, &codec.MsgpackHandle{})
	for _, part := range parts {
		to.MustEncode(part)
	}
	return append([]byte{kind}, body...)
}

// run adds the agents of nodes from..to-1 to the list; those of the first revision leave for later ones.
func (c *crowd) run(from, to, revision int) (started []mesh.Agent) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := from; i < to; i++ {
		a := cloudAgent(i, revision)
		started = append(started, a)
		c.entries = append(c.entries, listEntry{Name: a.Name, Addr: a.IPv4.AsSlice(), Port: a.GossipPort, Incarnation: 1,
			Meta: a.SealMeta(identityOf(a, i+1, &authority), false), Vsn: []byte{1, 5, 2, 0, 0, 0}})
		if revision > 0 {
			c.entries[i].State = memberlist.StateLeft
		}
	}
	parts := []any{listHeader{Nodes: len(c.entries)}}
	for i := range c.entries {
		parts = append(parts, &c.entries[i])
	}
	c.list = seal(meshKey, pack(msgPushPull, parts...))
	return started
}

// ackOf returns the answer to a ping, nil for other messages.
func ackOf(message []byte) []byte {
	if message[0] == msgChecksum {
		message = message[5:]
	}
	if message[0] == msgCompound { // a ping comes first
		message = message[2+2*int(message[1]):]
	}
	if message[0] != msgPing {
		return nil
	}
	var ping struct{ SeqNo uint32 }
	codec.NewDecoderBytes(message[1:], &codec.MsgpackHandle{}).MustDecode(&ping)
	return pack(msgAck, ping)
}

func (c *crowd) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	c.net.packetBytes.Add(int64(len(b)))
	message, err := decrypt([][]byte{meshKey}, b, nil)
	if err != nil {
		return time.Time{}, err
	}
	if ack := ackOf(message); ack != nil {
		from := net.UDPAddrFromAddrPort(netip.MustParseAddrPort(to.Addr))
		c.packets <- &memberlist.Packet{Buf: encrypt(nil, meshKey, ack, nil), From: from, Timestamp: time.Now()}
	}
	return time.Now(), nil
}

func (c *crowd) DialAddressTimeout(to memberlist.Address, _ time.Duration) (net.Conn, error) {
	here, there := net.Pipe()
	go c.answer(there)
	return memConn{here, netip.MustParseAddrPort(to.Addr), c.net}, nil
}

// answer answers a greeting or a list.
func (c *crowd) answer(conn net.Conn) {
	defer conn.Close()
	header := make([]byte, frameHeader)
	io.ReadFull(conn, header)
	sealed := make([]byte, binary.BigEndian.Uint32(header[1:]))
	io.ReadFull(conn, sealed)
	message, err := decrypt([][]byte{meshKey}, sealed, header)
	if err != nil {
		return
	}
	if ack := ackOf(message); ack != nil {
		conn.Write(seal(meshKey, ack))
		return
	}
	c.lists.Add(1)
	c.mu.Lock()
	list := c.list
	c.mu.Unlock()
	conn.Write(list)
}

// knock has newcomers ask for the member's list without reading it, and returns by how many MiB the heap grows.
func (c *crowd) knock(newcomers int) float64 {
	before := heapMiB()
	for i := range newcomers {
		here, there := net.Pipe()
		defer here.Close()
		c.streams <- memConn{there, addressOfAgent(cloudAgent(i, 2)), c.net}
		here.Write(seal(meshKey, pack(msgPushPull, listHeader{Join: true})))
	}
	synctest.Wait()
	return heapMiB() - before
}

func heapMiB() float64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc) / (1 << 20)
}

// TestOneMemberOfTenThousand joins the largest mesh in the middle of a rolling update, and prints what that costs.
func TestOneMemberOfTenThousand(t *testing.T) {
	const others, wave = 9_999, 1000
	bubble(t, func(t *testing.T, net *memnet) {
		cfg := net.deployed(others, 1)
		c := &crowd{memEnd: cfg.Transport.(*memEnd)}
		c.run(0, others, 0)
		c.run(0, 5*wave, 1)
		cfg.Transport, cfg.Known = c, func(netip.Addr) bool { return false } // a newcomer knows no peer
		net.setName(headless, cloudAgent(0, 1).IPv4, cloudAgent(1, 1).IPv4)
		before := heapMiB()
		g := start(t, cfg)
		hearsAll := func() bool { return whole([]*Gossip{g}, others+1) && allProven([]*Gossip{g}) }
		net.measure(t, 1, "it joins", func() { within(t, time.Minute, "all are heard", hearsAll) })
		t.Logf("a list has %.1f MB, the member holds %.0f MiB", float64(len(c.list))/1e6, heapMiB()-before)
		net.measure(t, 1, "the news dies down", func() { net.awaitCalm(t, 1) })
		net.measure(t, 1, "at rest", func() { time.Sleep(time.Hour) })

		if grown := c.knock(50); grown > 64 {
			t.Errorf("50 newcomers at once take %.0f MiB, want at most 64", grown)
		}

		// A server names a thousand new agents, which are in no list yet.
		var named []mesh.Agent
		for i := range wave {
			named = append(named, cloudAgent(others+1+i, 1))
		}
		g.Hint(named)
		c.lists.Store(0)
		net.measure(t, 1, "1,000 are missing", func() { time.Sleep(time.Minute) })
		if n := c.lists.Load(); n < 2 || n > 16 {
			t.Errorf("%d lists were exchanged in a minute, want one every 5 s", n)
		}
	})
}

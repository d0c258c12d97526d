package gossip

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
	"golang.org/x/time/rate"
)

// door stands between memberlist and the transport. It encrypts and decrypts in memberlist's own form, in
// place of memberlist, so that it can look at every message before memberlist does: memberlist trusts
// whoever has a key, and every agent has one. A packet of 45 bytes with a wrong padding ended each process
// that it was sent to, and 20 KB that unpack to 40 MB did so by their memory.
type door struct {
	memberlist.NodeAwareTransport
	keys    *memberlist.Keyring // nil: in clear
	known   func(netip.Addr) bool
	clock   func() time.Time
	packets chan *memberlist.Packet
	streams chan net.Conn
	done    chan struct{}
	once    sync.Once
	work    sync.WaitGroup
	// room is for what arrives and answers for the lists that others ask for, so that those cannot stop our own joins.
	room, answers room
	stats         *counters
	log           *slog.Logger
	said          *rate.Limiter // bounds the log lines on refusals
	// mayBeAt tells the addresses to which members may be sent.
	mayBeAt func(netip.Addr) bool
	errands *rate.Limiter
	// contacts and lastList, the bytes of the last list that we sent, say how large the next one will be.
	contacts   func() *contacts
	lastList   atomic.Int64
	broadcasts *broadcastFilter
}

var _ memberlist.NodeAwareTransport = (*door)(nil)

func newDoor(g *Gossip, inner memberlist.NodeAwareTransport) *door {
	d := &door{NodeAwareTransport: inner, keys: g.keyring, known: g.cfg.Known, clock: g.cfg.Clock,
		stats: &g.stats, log: g.cfg.Log, contacts: g.contacts.Load, broadcasts: newBroadcastFilter(g),
		packets: make(chan *memberlist.Packet), streams: make(chan net.Conn), done: make(chan struct{}),
		said:    rate.NewLimiter(rate.Every(10*time.Second), 5),
		mayBeAt: g.guard.mayBeAt, errands: rate.NewLimiter(errandRate, errandBurst)}
	d.work.Go(d.passPackets)
	d.work.Go(d.passStreams)
	return d
}

// PacketCh implements memberlist.Transport.
func (d *door) PacketCh() <-chan *memberlist.Packet { return d.packets }

// StreamCh implements memberlist.Transport.
func (d *door) StreamCh() <-chan net.Conn { return d.streams }

// WriteTo implements memberlist.Transport.
func (d *door) WriteTo(b []byte, addr string) (time.Time, error) {
	return d.WriteToAddress(b, memberlist.Address{Addr: addr})
}

// WriteToAddress implements memberlist.NodeAwareTransport.
func (d *door) WriteToAddress(b []byte, a memberlist.Address) (time.Time, error) {
	now := time.Now()
	if b = d.broadcasts.apply(b, now); b == nil {
		return now, nil
	}
	if d.keys != nil {
		b = encrypt(nil, d.keys.GetPrimaryKey(), b, nil)
	}
	return d.NodeAwareTransport.WriteToAddress(b, a)
}

// DialTimeout implements memberlist.Transport.
func (d *door) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return d.DialAddressTimeout(memberlist.Address{Addr: addr}, timeout)
}

// DialAddressTimeout implements memberlist.NodeAwareTransport.
func (d *door) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	conn, err := d.NodeAwareTransport.DialAddressTimeout(a, timeout)
	if err != nil {
		return nil, err
	}
	return &visitor{Conn: conn, door: d, isDialled: true}, nil
}

// Shutdown implements memberlist.Transport.
func (d *door) Shutdown() error {
	err := d.NodeAwareTransport.Shutdown()
	d.once.Do(func() { close(d.done) })
	d.work.Wait()
	return err
}

func (d *door) passPackets() {
	for {
		select {
		case p := <-d.NodeAwareTransport.PacketCh():
			plain, err := d.open(p.Buf, nil)
			if err == nil {
				err = d.check(plain, p.From)
			}
			if err != nil {
				d.refuse(p.From, err)
				continue
			}
			p.Buf = plain
			select {
			case d.packets <- p:
			case <-d.done:
				return
			}
		case <-d.done:
			return
		}
	}
}

func (d *door) passStreams() {
	for {
		select {
		case conn := <-d.NodeAwareTransport.StreamCh():
			select {
			case d.streams <- &visitor{Conn: conn, door: d}:
			case <-d.done:
				conn.Close()
				return
			}
		case <-d.done:
			return
		}
	}
}

// check returns an error for a packet that memberlist must not see. It keeps whole packets in a queue of
// 65,536 messages, which has room for those that members send, and would take gigabytes with the longest.
func (d *door) check(plain []byte, from net.Addr) error {
	if len(plain) > MaxPacket {
		return fmt.Errorf("packet of %d bytes, members send at most %d", len(plain), MaxPacket)
	}
	sent, err := checkPacket(plain, incarnationAt(d.clock()))
	if err != nil || len(sent.targets)+len(sent.answers) == 0 {
		return err
	}
	sender, _ := netip.ParseAddrPort(from.String())
	strange := sent.strange(sender.Addr().Unmap().WithZone(""))
	for _, addr := range strange {
		if !d.mayBeAt(addr) {
			return fmt.Errorf("ping to or from %v, where no member may be", addr)
		}
	}
	if len(strange) > 0 && !d.errands.AllowN(time.Now(), len(strange)) {
		return errors.New("more pings to or from other addresses than members have reason for")
	}
	return nil
}

// open decrypts what came, where there are keys.
func (d *door) open(b, also []byte) ([]byte, error) {
	if d.keys == nil {
		return b, nil
	}
	return decrypt(d.keys.GetKeys(), b, also)
}

// refuse counts and says that a message was dropped.
func (d *door) refuse(from net.Addr, err error) {
	switch {
	case errors.Is(err, errBusy): // only logged: it is no fault of the sender, which asks another member
	case errors.Is(err, errForeign):
		d.stats.foreign.Add(1)
	default:
		d.stats.malformed.Add(1)
	}
	if d.said.Allow() {
		d.log.Warn("gossip message refused", slog.String("from", from.String()), slog.Any("error", err))
	}
}

// visitor is a connection of memberlist, which sends one message in each direction.
type visitor struct {
	net.Conn
	door *door
	// isDialled says that we opened it, so what comes is an answer.
	isDialled bool
	// from is what is left of the message that came, nil before the first Read.
	from         io.Reader
	held, answer held
}

// Read implements net.Conn. What is no message of this mesh reads as the end: nobody is answered with a reason.
func (v *visitor) Read(b []byte) (int, error) {
	if v.from == nil {
		from, err := v.receive()
		if err != nil {
			if err != io.EOF {
				v.door.refuse(v.RemoteAddr(), err)
			}
			from = eof{}
		}
		v.from = from
	}
	return v.from.Read(b)
}

type eof struct{}

func (eof) Read([]byte) (int, error) { return 0, io.EOF }

// Write implements net.Conn. Memberlist writes each message at once.
func (v *visitor) Write(b []byte) (int, error) {
	out := b
	if len(b) > 0 && b[0] == msgPushPull {
		v.door.lastList.Store(int64(len(b)))
		var err error
		if out, err = fitList(b); err != nil {
			return 0, err
		}
	}
	if v.door.keys != nil {
		out = seal(v.door.keys.GetPrimaryKey(), out)
	}
	if _, err := v.Conn.Write(out); err != nil {
		return 0, err
	}
	return len(b), nil
}

// Close implements net.Conn.
func (v *visitor) Close() error {
	v.held.give()
	v.answer.give()
	return v.Conn.Close()
}

package echo

import (
	"net/netip"
	"testing"
	"time"

	"netchecker/probe"
)

// BenchmarkAnswer measures what one request costs the responder, its system calls left out, by what it is.
func BenchmarkAnswer(b *testing.B) {
	keys := probe.NewKeys([]byte("secret"))
	packet := func(p probe.Packet) []byte {
		p.Type, p.Responder, p.Period = probe.TypeRequest, 7, 100
		out := make([]byte, probe.PacketSize)
		p.Encode(out)
		keys.Seal(out)
		return out
	}
	const senders = 1000
	for _, tt := range []struct {
		name string
		make func(i int) []byte
	}{
		{"new", func(i int) []byte {
			return packet(probe.Packet{Sender: uint64(i%senders + 1), Boot: 10, Seq: uint32(i/senders + 1)})
		}},
		{"replay", func(i int) []byte { return packet(probe.Packet{Sender: uint64(i%senders + 1), Boot: 10, Seq: 1}) }},
		{"wrong tag", func(i int) []byte {
			p := packet(probe.Packet{Sender: uint64(i%senders + 1), Boot: 10, Seq: 1})
			p[79] ^= 1
			return p
		}},
	} {
		b.Run(tt.name, func(b *testing.B) {
			r := NewResponder(Config{Self: 7, Keys: keys})
			packets := make([][]byte, 60*senders)
			for i := range packets {
				packets[i] = tt.make(i)
			}
			var reply [probe.PacketSize]byte
			var now probe.Instant
			i := 0
			for b.Loop() {
				if i++; i%len(packets) == 0 { // sequences begin anew
					r = NewResponder(Config{Self: 7, Keys: keys})
				}
				now.Mono += 10 * time.Millisecond
				from := netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8 & 3), byte(i)}), 40000)
				if r.Answer(reply[:], packets[i%len(packets)], from, now) {
					r.Seal(reply[:], 0)
				}
			}
		})
	}
}

// BenchmarkSweep measures a second's looks for silence among 10,000 agents, of which each asks every 42 s.
func BenchmarkSweep(b *testing.B) {
	const senders, period = 10_000, 42 * time.Second
	var now probe.Instant
	r := NewResponder(Config{Self: 7, Clock: func() probe.Instant { return now }, PerSource: 1e6, Total: 1e6})
	keys := probe.NewKeys()
	packet, reply := make([]byte, probe.PacketSize), make([]byte, probe.PacketSize)
	i := uint32(0)
	ask := func() {
		p := probe.Packet{
			Type: probe.TypeRequest, Responder: 7, Sender: uint64(i%senders + 1), Boot: 10, Seq: i/senders + 1,
			Period: uint16(period / (10 * time.Millisecond)),
		}
		p.Encode(packet)
		keys.Seal(packet)
		if !r.Answer(reply, packet, netip.MustParseAddrPort("10.0.0.1:40000"), now) {
			b.Fatalf("no answer: %+v", r.Stats())
		}
		i++
		now.Mono += period / senders
	}
	for range 2 * senders {
		ask()
	}
	for b.Loop() {
		b.StopTimer()
		for range senders * int(time.Second) / int(period) / 4 {
			ask()
		}
		b.StartTimer()
		r.Sweep()
	}
}

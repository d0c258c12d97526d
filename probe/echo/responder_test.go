package echo

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"netchecker/probe"
)

// bench is a responder with a clock that the test turns.
type bench struct {
	*Responder
	now  probe.Instant
	keys *probe.Keys
}

var source = netip.MustParseAddrPort("10.0.0.1:40000")

func newBench(change func(*Config)) *bench {
	b := &bench{keys: probe.NewKeys([]byte("secret"))}
	cfg := Config{Self: 7, Boot: 70, Keys: b.keys, Clock: func() probe.Instant { return b.now }}
	if change != nil {
		change(&cfg)
	}
	b.Responder = NewResponder(cfg)
	return b
}

func (b *bench) pass(d time.Duration) {
	b.now.Mono += d
	b.now.Wall += int64(d)
	b.Sweep()
}

// ask sends a request of sender 1 and returns the decoded reply.
func (b *bench) ask(p probe.Packet) (probe.Packet, bool) { return b.askFrom(p, source) }

func (b *bench) askFrom(p probe.Packet, from netip.AddrPort) (probe.Packet, bool) {
	if p.Type == 0 {
		p.Type = probe.TypeRequest
	}
	if p.Sender == 0 {
		p.Sender = 1
	}
	if p.Boot == 0 {
		p.Boot = 10
	}
	if p.Responder == 0 {
		p.Responder = 7
	}
	if p.Period == 0 {
		p.Period = 100
	}
	p.Flow = uint8(p.Seq) % probe.Flows
	packet := make([]byte, probe.PacketSize)
	p.Encode(packet)
	b.keys.Seal(packet)
	reply := b.Respond(packet, from, b.now)
	if reply == nil {
		return probe.Packet{}, false
	}
	var answer probe.Packet
	if err := answer.Decode(reply); err != nil {
		panic(err)
	}
	if _, right := b.keys.Check(reply); !right {
		panic("reply under a wrong tag")
	}
	return answer, true
}

func (b *bench) one() probe.Heard { return b.Heard(nil)[0] }

func TestResponder_tells_what_it_received(t *testing.T) {
	b := newBench(nil)
	var last probe.Packet
	for seq := uint32(100); seq < 140; seq++ {
		b.pass(time.Second)
		if seq%10 == 5 { // lost on the way here
			continue
		}
		answer, ok := b.ask(probe.Packet{Seq: seq, Cookie: uint64(seq)})
		if !ok || answer.Type != probe.TypeReply || answer.Responder != 7 || answer.ResponderBoot != 70 ||
			answer.Sender != 1 ||
			answer.Cookie != uint64(seq) || answer.Seq != seq || answer.Highest != seq {
			t.Fatalf("%v %+v", ok, answer)
		}
		last = answer
	}
	for i := range uint32(40) {
		if seq := 139 - i; (last.Received>>i&1 == 0) != (seq%10 == 5) {
			t.Errorf("sequence %d: received %v", seq, last.Received>>i&1 != 0)
		}
	}
	h := b.one()
	if h.Sender != 1 || h.Boot != 10 || h.IPv6 || h.Highest != 139 || h.Counts[probe.UDP] != 36 ||
		h.Loss != probe.LossOf(4, 40) ||
		h.State[probe.UDP] != probe.HeardLossy || h.State[probe.TCP] != probe.HeardNever {
		t.Errorf("%+v", h)
	}
}

func TestResponder_silence_and_return_are_signalled(t *testing.T) {
	b := newBench(nil)
	signalled := func() bool {
		select {
		case <-b.Changed():
			return true
		default:
			return false
		}
	}
	for seq := range uint32(10) {
		b.pass(time.Second)
		b.ask(probe.Packet{Seq: seq + 1})
	}
	if signalled() || b.one().State[probe.UDP] != probe.HeardOK {
		t.Fatalf("%+v, and no signal for who is heard for the first time", b.one())
	}
	b.pass(2 * time.Second)
	if signalled() {
		t.Error("silent for two intervals already counts")
	}
	b.pass(250 * time.Millisecond)
	if !signalled() || b.one().State[probe.UDP] != probe.HeardSilent {
		t.Errorf("%+v", b.one())
	}
	b.ask(probe.Packet{Seq: 13})
	if !signalled() || b.one().State[probe.UDP] != probe.HeardOK {
		t.Errorf("%+v", b.one())
	}
	b.ask(probe.Packet{Seq: 14, Period: 4370}) // a large mesh: every 43.7 s
	b.pass(87 * time.Second)
	if b.one().State[probe.UDP] != probe.HeardOK {
		t.Errorf("%+v", b.one())
	}
}

func TestResponder_each_silence_is_signalled_by_its_own_interval(t *testing.T) {
	b := newBench(nil)
	for sender, period := range []uint16{400, 100, 200} {
		b.ask(probe.Packet{Sender: uint64(sender + 1), Seq: 1, Period: period})
	}
	var signals []time.Duration
	for range 50 {
		b.pass(250 * time.Millisecond)
		select {
		case <-b.Changed():
			signals = append(signals, b.now.Mono)
		default:
		}
	}
	want := []time.Duration{2250 * time.Millisecond, 4250 * time.Millisecond, 8250 * time.Millisecond}
	if !slices.Equal(signals, want) {
		t.Errorf("signals at %v, want %v", signals, want)
	}
}

func TestResponder_replays_do_not_count(t *testing.T) {
	b := newBench(nil)
	for seq := range uint32(100) {
		b.ask(probe.Packet{Seq: seq + 1})
	}
	before := b.one()
	answered := 0
	for range 20 {
		for _, seq := range []uint32{1, 50, 100} {
			if _, ok := b.ask(probe.Packet{Seq: seq}); ok {
				answered++
			}
		}
	}
	after := b.one()
	if after.Counts != before.Counts || after.Highest != before.Highest || answered > 2 {
		t.Errorf("%d answered; before %+v, after %+v", answered, before, after)
	}
	if s := b.Stats(); s.Replayed != 60 {
		t.Errorf("%+v", s)
	}
}

// TestResponder_a_recording_uses_nobodys_rate plays what somebody recorded of sender 1 from its own address,
// 2,000 times a second, while sender 1 goes on probing: none of its requests may stay without an answer.
func TestResponder_a_recording_uses_nobodys_rate(t *testing.T) {
	for _, tt := range []struct {
		name string
		play probe.Packet
		odd  func(Stats) uint64
	}{
		{"the last request", probe.Packet{Seq: 100}, func(s Stats) uint64 { return s.Replayed }},
		{"an old request", probe.Packet{Seq: 2}, func(s Stats) uint64 { return s.Replayed }},
		{"an earlier life", probe.Packet{Seq: 5000, Boot: 9}, func(s Stats) uint64 { return s.Strays }},
		{"a request to another agent", probe.Packet{Seq: 5000, Responder: 8}, func(s Stats) uint64 { return s.Strays }},
		{"a tcp request", probe.Packet{Seq: 100, Kind: probe.TCP}, func(s Stats) uint64 { return s.Replayed }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			b := newBench(nil)
			for seq := uint32(1); seq <= 100; seq++ {
				b.ask(probe.Packet{Seq: seq})
				b.ask(probe.Packet{Seq: seq, Kind: probe.TCP})
			}
			const played = 10_000
			lost := 0
			for i := range uint32(played) {
				b.pass(500 * time.Microsecond)
				b.ask(tt.play)
				if i%100 != 99 {
					continue
				}
				if _, ok := b.ask(probe.Packet{Seq: 101 + i/100}); !ok {
					lost++
				}
			}
			h := b.one()
			if lost > 0 || h.Boot != 10 || h.State[probe.UDP] != probe.HeardOK || h.Counts[probe.UDP] != 200 {
				t.Errorf("%d of 100 requests got no answer; heard %+v", lost, h)
			}
			if n := tt.odd(b.Stats()); n < played*9/10 {
				t.Errorf("%d of %d are counted: %+v", n, played, b.Stats())
			}
			if from := b.OddSource(); from != source.Addr() {
				t.Errorf("said to come from %v", from)
			}
		})
	}
}

// TestResponder_in_a_big_mesh_an_earlier_life_stays_past: there a sender asks every 42 s and is silent between.
func TestResponder_in_a_big_mesh_an_earlier_life_stays_past(t *testing.T) {
	b := newBench(nil)
	for seq := uint32(1); seq <= 30; seq++ {
		b.ask(probe.Packet{Seq: seq, Boot: 20, Period: 4200})
		b.pass(21 * time.Second)
		b.ask(probe.Packet{Seq: seq + 500, Boot: 19, Period: 4200})
		b.pass(21 * time.Second)
	}
	if h := b.one(); h.Boot != 20 || h.Counts[probe.UDP] != 30 {
		t.Errorf("%+v", h)
	}
}

func TestResponder_lives_of_a_sender(t *testing.T) {
	b := newBench(nil)
	b.ask(probe.Packet{Seq: 50, Boot: 20})
	if a, ok := b.ask(probe.Packet{Seq: 51, Boot: 19}); !ok || a.Highest != 0 || b.one().Counts[probe.UDP] != 1 {
		t.Errorf("a recording of an earlier life: %+v, %+v", a, b.one())
	}
	a, ok := b.ask(probe.Packet{Seq: 1, Boot: 21})
	if !ok || a.Highest != 1 || b.one().Counts[probe.UDP] != 1 || b.one().Boot != 21 {
		t.Errorf("a new life: %+v, %+v", a, b.one())
	}
	b.pass(4 * time.Second)
	if a, ok := b.ask(probe.Packet{Seq: 1, Boot: 5}); !ok || a.Highest != 1 || b.one().Boot != 5 {
		t.Errorf("a new life whose clock was set back: %+v, %+v", a, b.one())
	}
}

func TestResponder_requests_for_somebody_else(t *testing.T) {
	b := newBench(nil)
	for seq := range uint32(30) {
		b.ask(probe.Packet{Seq: seq + 1})
		if a, ok := b.ask(probe.Packet{Seq: seq + 1000, Responder: 8}); !ok || a.Responder != 7 || a.Received != 0 {
			t.Fatalf("%v %+v", ok, a)
		}
	}
	if h := b.one(); h.Counts[probe.UDP] != 30 || h.Loss != 0 {
		t.Errorf("%+v", h)
	}
}

func TestResponder_families_have_rows_of_their_own(t *testing.T) {
	b := newBench(nil)
	v6 := netip.MustParseAddrPort("[fd00::1]:40000")
	for seq := range uint32(10) {
		b.ask(probe.Packet{Seq: seq + 1})
		b.askFrom(probe.Packet{Seq: seq + 500}, v6)
	}
	rows := b.Heard(nil)
	if len(rows) != 2 || !rows[0].IPv6 || rows[1].IPv6 || rows[0].Highest != 509 || rows[1].Highest != 10 {
		t.Errorf("%+v", rows)
	}
}

func TestResponder_names_dead_flows(t *testing.T) {
	b := newBench(nil)
	for seq := uint32(1); seq <= 60; seq++ {
		if seq%16 != 5 {
			b.ask(probe.Packet{Seq: seq})
		}
	}
	if h := b.one(); h.BadFlows != 1<<5 {
		t.Errorf("%016b", h.BadFlows)
	}
}

func TestResponder_refuses(t *testing.T) {
	b := newBench(nil)
	good := make([]byte, probe.PacketSize)
	(&probe.Packet{Type: probe.TypeRequest, Sender: 1, Seq: 1, Responder: 7}).Encode(good)
	for _, tt := range []struct {
		name   string
		change func(p []byte) []byte
	}{
		{"nothing", func([]byte) []byte { return nil }},
		{"a short packet", func(p []byte) []byte { return p[:79] }},
		{"a wrong tag", func(p []byte) []byte { p[79] ^= 1; return p }},
		{"a changed sender under the old tag", func(p []byte) []byte { p[8] ^= 1; return p }},
		{"a reply", func(p []byte) []byte { p[1] = 2; b.keys.Seal(p); return p }},
		{"a notice", func(p []byte) []byte { p[1] = 3; b.keys.Seal(p); return p }},
		{"an icmp probe", func(p []byte) []byte { p[2] = byte(probe.ICMP); b.keys.Seal(p); return p }},
	} {
		p := append([]byte{}, good...)
		b.keys.Seal(p)
		if r := b.Respond(tt.change(p), source, b.now); r != nil {
			t.Errorf("%s is answered: %x", tt.name, r)
		}
	}
	if s := b.Stats(); s.Bad != 7 || s.Answered != 0 || len(b.Heard(nil)) != 0 {
		t.Errorf("%+v", s)
	}
}

func TestResponder_unknown_keys_get_few_notices(t *testing.T) {
	b := newBench(nil)
	p := probe.Packet{Type: probe.TypeRequest, Sender: 1, Seq: 1, Cookie: 42, Responder: 7}
	packet := make([]byte, probe.PacketSize)
	p.Encode(packet)
	probe.NewKeys([]byte("other")).Seal(packet)
	notices := 0
	for range 1000 {
		if r := b.Respond(packet, source, b.now); r != nil {
			notices++
			var n probe.Packet
			if n.Decode(r) != nil || n.Type != probe.TypeNotice || n.Cookie != 42 || n.Responder != 7 {
				t.Fatalf("%+v", n)
			}
		}
		b.pass(time.Millisecond)
	}
	if notices == 0 || notices > 8 {
		t.Errorf("%d notices in a second", notices)
	}
	if len(b.Heard(nil)) != 0 {
		t.Error("a stranger is in the table")
	}
}

func TestResponder_limits(t *testing.T) {
	b := newBench(func(c *Config) { c.PerSource, c.Total = 50, 200 })
	ask := func(sources int) (answered int) {
		seq := uint32(b.now.Mono/time.Millisecond) * 100
		for range 2000 {
			for i := range sources {
				seq++
				from := netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(i), 1}), 1)
				if _, ok := b.askFrom(probe.Packet{Seq: seq, Sender: uint64(i + 1)}, from); ok {
					answered++
				}
			}
			b.pass(time.Millisecond)
		}
		return answered
	}
	if n := ask(1); n < 100 || n > 160 { // two seconds, and the burst of one
		t.Errorf("one source got %d answers in 2 s", n)
	}
	b.pass(10 * time.Second)
	if n := ask(20); n < 400 || n > 510 {
		t.Errorf("20 sources got %d answers in 2 s", n)
	}
	if b.Stats().Limited == 0 {
		t.Error("nothing is counted")
	}
}

func TestResponder_forgets_the_least_recent(t *testing.T) {
	b := newBench(func(c *Config) { c.Senders = 100 })
	for id := range uint64(1000) {
		b.now.Mono += 10 * time.Millisecond
		b.ask(probe.Packet{Seq: 1, Sender: id + 1})
		b.ask(probe.Packet{Seq: uint32(id + 2), Sender: 1})
	}
	rows := b.Heard(nil)
	if len(rows) != 100 || rows[0].Sender != 1 || rows[0].Counts[probe.UDP] < 900 {
		t.Errorf("%d rows, first %+v", len(rows), rows[0])
	}
	seen := map[uint64]bool{}
	for _, r := range rows {
		if r.Sender != 1 && r.Sender < 900 || seen[r.Sender] {
			t.Errorf("row of %d", r.Sender)
		}
		seen[r.Sender] = true
	}
}

func TestResponder_a_long_gap_begins_a_new_stretch(t *testing.T) {
	b := newBench(nil)
	for seq := range uint32(40) {
		b.ask(probe.Packet{Seq: seq + 1})
	}
	b.ask(probe.Packet{Seq: 10000})
	if h := b.one(); h.Loss != 0 || h.State[probe.UDP] != probe.HeardOK || h.Highest != 10000 {
		t.Errorf("%+v", h)
	}
	if a, ok := b.ask(probe.Packet{Seq: 10001}); !ok || a.Received != 3 {
		t.Errorf("%+v", a)
	}
}

func FuzzResponder(f *testing.F) {
	keys := probe.NewKeys()
	good := make([]byte, probe.PacketSize)
	(&probe.Packet{Type: probe.TypeRequest, Sender: 1, Seq: 1, Period: 100}).Encode(good)
	f.Add(good, true)
	f.Add([]byte("GET / HTTP/1.1"), false)
	f.Fuzz(func(t *testing.T, packet []byte, tag bool) {
		r := NewResponder(Config{Self: 7, Keys: keys})
		if tag && len(packet) >= probe.PacketSize {
			keys.Seal(packet)
		}
		for i := range 3 {
			reply := r.Respond(packet, source, probe.Instant{Mono: time.Duration(i) * time.Second})
			if len(reply) > len(packet) {
				t.Errorf("%d bytes answered with %d", len(packet), len(reply))
			}
		}
		r.Sweep()
		r.Heard(nil)
	})
}

// TestResponder_nobody_asks_in_anothers_name has somebody who holds the key send requests as sender 1 from an
// address of their own: one of a later life or with a far sequence made all that the real one sends a replay.
func TestResponder_nobody_asks_in_anothers_name(t *testing.T) {
	liar := netip.MustParseAddrPort("10.0.0.66:40000")
	for name, forged := range map[string]probe.Packet{
		"a far sequence":  {Seq: 1<<32 - 1},
		"a later life":    {Seq: 5, Boot: 1 << 60},
		"the next number": {Seq: 141},
	} {
		b := newBench(nil)
		for seq := uint32(100); seq < 200; seq++ {
			b.pass(time.Second)
			if seq >= 140 {
				b.askFrom(forged, liar)
			}
			if answer, ok := b.ask(probe.Packet{Seq: seq}); !ok || answer.Highest != seq {
				t.Fatalf("%s: request %d: answered %v, highest %d", name, seq, ok, answer.Highest)
			}
		}
		if h := b.one(); h.Boot != 10 || h.State[probe.UDP] != probe.HeardOK {
			t.Errorf("%s: %+v", name, h)
		}
		b.pass(time.Minute) // who comes back with another address is the same sender
		if answer, ok := b.askFrom(probe.Packet{Seq: 201}, liar); !ok || answer.Highest != 201 {
			t.Errorf("%s: from a new address: %v, highest %d", name, ok, answer.Highest)
		}
	}
}

// TestResponder_only_who_is_at_home_is_the_sender has somebody who holds the key send requests as sender 1 from an
// address of their own, first of all or once the real one is silent: they said for hours that its probes arrive.
func TestResponder_only_who_is_at_home_is_the_sender(t *testing.T) {
	liar := netip.MustParseAddrPort("10.0.0.66:40000")
	forged := probe.Packet{Seq: 5, Boot: 1 << 60, Period: 1<<16 - 1}
	b := newBench(nil)
	b.SetHomes(map[uint64]Home{1: {IPv4: source.Addr()}})
	b.askFrom(forged, liar)
	b.pass(time.Second)
	for seq := uint32(100); seq < 200; seq++ {
		if answer, ok := b.ask(probe.Packet{Seq: seq}); !ok || answer.Highest != seq {
			t.Fatalf("request %d after a forged one: answered %v, highest %d", seq, ok, answer.Highest)
		}
		b.pass(time.Second)
	}
	for range 60 {
		b.pass(time.Second)
		forged.Seq++
		b.askFrom(forged, liar)
	}
	if h := b.one(); h.Boot != 10 || h.State[probe.UDP] != probe.HeardSilent {
		t.Errorf("a minute after its last probe: %+v", h)
	}
	moved := netip.MustParseAddrPort("10.0.0.2:40000")
	b.SetHomes(map[uint64]Home{1: {IPv4: moved.Addr()}})
	if answer, ok := b.askFrom(probe.Packet{Seq: 1, Boot: 11}, moved); !ok || answer.Highest != 1 {
		t.Errorf("at its new address: answered %v, highest %d", ok, answer.Highest)
	}
}

// TestResponder_made_up_senders_take_nobodys_row has somebody who holds the key make up senders until the one that fell
// silent is forgotten, and then ask in its name: its lost probes seemed to arrive.
func TestResponder_made_up_senders_take_nobodys_row(t *testing.T) {
	liar := netip.MustParseAddrPort("10.0.0.66:40000")
	b := newBench(func(c *Config) { c.Senders = 100 })
	b.ask(probe.Packet{Seq: 1}) // before it is in the roster
	b.SetHomes(map[uint64]Home{1: {IPv4: source.Addr()}})
	b.ask(probe.Packet{Seq: 2})
	for id := range uint64(1000) {
		b.pass(10 * time.Millisecond)
		b.askFrom(probe.Packet{Seq: 1, Sender: id + 2}, liar)
	}
	for seq := range uint32(5) {
		b.pass(time.Second)
		b.askFrom(probe.Packet{Seq: seq + 3, Boot: 1 << 60}, liar)
	}
	rows := b.Heard(nil)
	if h := rows[0]; h.Sender != 1 || h.Boot != 10 || h.Counts[probe.UDP] != 2 ||
		h.State[probe.UDP] != probe.HeardSilent {
		t.Errorf("%+v", h)
	}
	if len(rows) != 101 {
		t.Errorf("%d senders", len(rows))
	}
}

// TestResponder_a_forged_request_makes_no_replays has somebody who holds the key send one request for each of ten
// senders before these ask: of the same life, with the last sequence and the longest interval there is. No address is
// known.
func TestResponder_a_forged_request_makes_no_replays(t *testing.T) {
	b := newBench(nil)
	for id := range uint64(10) {
		b.askFrom(probe.Packet{Sender: id + 1, Seq: 1<<32 - 1, Period: 1<<16 - 1},
			netip.MustParseAddrPort("10.0.0.66:40000"))
	}
	b.pass(2*longestClaim + time.Second)
	for seq := uint32(100); seq < 200; seq++ {
		b.pass(time.Second)
		for id := range uint64(10) {
			from := netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 1, byte(id)}), 40000)
			if answer, ok := b.askFrom(probe.Packet{Sender: id + 1, Seq: seq}, from); !ok || answer.Highest != seq {
				t.Fatalf("request %d of sender %d: answered %v, highest %d", seq, id+1, ok, answer.Highest)
			}
		}
	}
}

// TestResponder_nobody_warns_in_the_name_of_others has somebody who holds the key warn as agents that were never heard,
// and as members that they made up at their own address: three agents that warn make all others ask.
func TestResponder_nobody_warns_in_the_name_of_others(t *testing.T) {
	liar := netip.MustParseAddrPort("10.0.0.66:40000")
	var by []uint64
	b := newBench(func(c *Config) { c.Warned = func(sender, _ uint64) { by = append(by, sender) } })
	homes := map[uint64]Home{1: {IPv4: source.Addr()}, 66: {IPv4: liar.Addr()}}
	for id := range uint64(10) {
		homes[id+10] = Home{IPv4: netip.AddrFrom4([4]byte{10, 0, 1, byte(id)})}
		homes[id+20] = Home{IPv4: liar.Addr(), Stranger: true}
	}
	b.SetHomes(homes)
	b.ask(probe.Packet{Seq: 1, Warns: 5})
	for id := range uint64(20) {
		b.askFrom(probe.Packet{Sender: id + 10, Seq: 1, Warns: 5}, liar)
	}
	b.askFrom(probe.Packet{Sender: 20, Seq: 2, Warns: 5}, netip.MustParseAddrPort("10.0.0.99:40000"))
	slices.Sort(by)
	if by = slices.Compact(by); !slices.Equal(by, []uint64{1, 66}) {
		t.Errorf("warned by %v, want only those who are where the warnings come from", by)
	}
}

func TestResponder_KeepsEverySenderOfTheRoster(t *testing.T) {
	b := newBench(func(c *Config) { c.Senders = 100 })
	homes := map[uint64]Home{}
	for id := range uint64(1000) {
		homes[id+1] = Home{IPv4: source.Addr()}
	}
	b.SetHomes(homes)
	for id := range homes {
		b.pass(10 * time.Millisecond)
		b.ask(probe.Packet{Seq: 1, Sender: id})
	}
	if rows := b.Heard(nil); len(rows) != len(homes) {
		t.Errorf("%d rows for %d senders", len(rows), len(homes))
	}
}

func TestResponder_IsIdleWhenProbesStop(t *testing.T) {
	b := newBench(nil)
	for id := range uint64(2000) {
		b.pass(10 * time.Millisecond)
		b.ask(probe.Packet{Seq: 1, Sender: id + 2, Period: 13_400})
	}
	for seq, gap := range []time.Duration{time.Second, 2 * time.Second, 3 * time.Second, time.Second} {
		b.pass(time.Millisecond)
		b.ask(probe.Packet{Seq: uint32(seq + 1), Period: 13_400})
		b.pass(gap)
		b.Sweep()
		if want := gap > 2*time.Second; b.Idle() != want || (len(b.Changed()) > 0) != (seq >= 2) {
			t.Errorf("%v after a probe: idle %v, %d signals", gap, b.Idle(), len(b.Changed()))
		}
	}
}

func TestResponder_NamesTheOtherSourceOfASenderWhileItLasts(t *testing.T) {
	translated := netip.MustParseAddrPort("10.0.0.200:40000")
	b := newBench(nil)
	b.SetHomes(map[uint64]Home{1: {IPv4: source.Addr()}})
	b.ask(probe.Packet{Seq: 1})
	b.askFrom(probe.Packet{Seq: 1}, translated)
	if got := b.one().OtherSource; got.IsValid() {
		t.Errorf("a copy of an earlier request names %v", got)
	}
	b.askFrom(probe.Packet{Seq: 2}, translated)
	if got := b.one().OtherSource; got != translated.Addr() {
		t.Errorf("got %v, want %v", got, translated.Addr())
	}
	b.pass(time.Minute)
	b.ask(probe.Packet{Seq: 3})
	if got := b.one().OtherSource; got.IsValid() {
		t.Errorf("a minute later it still names %v", got)
	}
	b.askFrom(probe.Packet{Seq: 4}, translated)
	b.ask(probe.Packet{Seq: 1, Boot: b.one().Boot + 1})
	if got := b.one().OtherSource; got.IsValid() {
		t.Errorf("the sender's next run inherits %v", got)
	}
}

func TestResponder_NamesTheSourceOfASenderThatIsAlwaysTranslated(t *testing.T) {
	translated := netip.MustParseAddrPort("10.0.0.200:40000")
	b := newBench(nil)
	b.SetHomes(map[uint64]Home{1: {IPv4: source.Addr()}})
	b.askFrom(probe.Packet{Seq: 1}, translated)
	if h := b.one(); h.OtherSource != translated.Addr() || !h.IsAlwaysOther {
		t.Errorf("got %v, always %v; want %v, always", h.OtherSource, h.IsAlwaysOther, translated.Addr())
	}
	b.ask(probe.Packet{Seq: 2})
	if h := b.one(); h.OtherSource.IsValid() || h.IsAlwaysOther {
		t.Errorf("after a request from its own address it names %v", h.OtherSource)
	}
}

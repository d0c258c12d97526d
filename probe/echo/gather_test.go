package echo

import (
	"net/netip"
	"testing"
	"time"

	"netchecker/probe"
)

func TestResponder_WaitsLongOnlyWhileThatIsSafe(t *testing.T) {
	const self = 7
	r := NewResponder(Config{Self: self})
	if !r.canWait(time.Minute) {
		t.Error("a quiet responder does not wait")
	}
	packet := make([]byte, probe.PacketSize)
	(&probe.Packet{Type: probe.TypeBurst, Kind: probe.UDP, Sender: 1, Boot: 1, Responder: self}).Encode(packet)
	r.cfg.Keys.Seal(packet)
	from := netip.MustParseAddrPort("192.0.2.1:9")
	if !r.Answer(make([]byte, probe.PacketSize), packet, from, probe.Instant{Mono: time.Minute}) {
		t.Fatal("the probe of an experiment is not answered")
	}
	if r.canWait(time.Minute+time.Second) || !r.canWait(time.Minute+busyFor) {
		t.Errorf("want it not to wait for %v after a probe of an experiment", busyFor)
	}
	homes := map[uint64]Home{}
	for id := range uint64(1000) {
		homes[id] = Home{}
	}
	if r.SetHomes(homes); r.canWait(time.Hour) {
		t.Error("it waits in a mesh of 1,000 agents")
	}
}

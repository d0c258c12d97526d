package echo

import (
	"net/netip"

	"netchecker/probe"
)

// Respond is Answer and Seal in one, for a test that has no use for the hold time; nil means no answer.
func (r *Responder) Respond(packet []byte, from netip.AddrPort, now probe.Instant) []byte {
	reply := make([]byte, probe.PacketSize)
	if !r.Answer(reply, packet, from, now) {
		return nil
	}
	r.Seal(reply, 0)
	return reply
}

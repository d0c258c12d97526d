package probe

import "time"

// A peer's process may stand still for a second or two, waiting for a processor or for a page from a busy disk. The
// probes to it time out although the network has delivered them. Its answers come once it runs again, and their hold
// time says where they have waited.
const (
	// stallHold is how long a peer must have held a request to have stalled: as late as it takes to doubt itself.
	stallHold = lagLimit
	// stallAgain is how long after a stall no other one of the same peer excuses anything. One that keeps stalling has
	// a fault to show, and one that lies about its hold time must not keep a broken path to it ok.
	stallAgain = time.Minute
)

// takeLate takes an answer that has come after its probe's time-out.
func (e *Engine) takeLate(a *Arrival, answer *Packet) {
	p := e.pend.findExpired(answer.Cookie)
	if p == nil || e.stale(p) || !p.answeredBy(a, answer) || answer.Type != TypeReply || answer.Responder != p.t.ID {
		return
	}
	if _, right := e.cfg.Keys.Check(a.Data); right && !e.hooked(p) {
		e.noteStall(p, time.Duration(answer.Hold))
	}
}

// noteStall excuses the losses that a stall explains, if the peer has held p for so long and the network has not made
// it late. They are those of each kind whose trouble began with a probe that was waiting when the peer stood still.
func (e *Engine) noteStall(p *pending, hold time.Duration) {
	t := p.t
	if hold < stallHold || e.now.Mono-p.mono-hold > timeout {
		return
	}
	if !e.isWithin(stallAgain, t.woke) {
		t.woke = e.now.Mono
	}
	if !e.isWithin(timeout, t.woke) { // all that it has held arrives at once, in any order
		return
	}
	for _, k := range [...]Kind{UDP, MTU, TCP} { // pings are answered by the kernel
		if c := &t.probes[k]; c.began+timeout >= p.mono {
			e.judge(t, k, func(w *Window) { w.Excuse(e.now.Mono) })
		}
	}
}

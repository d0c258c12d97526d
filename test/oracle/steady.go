package oracle

import (
	"slices"
	"time"
)

// closure is a finding that was the last to locate a damage, and when it closed.
type closure struct {
	finding Finding
	at      time.Duration
}

// steady: a damage keeps a finding while it lasts. Some damages heal by themselves, and probes show that late. So a
// damage has outlasted its finding if a probe that was bad then keeps failing, or if it gets a finding again before all
// probes have recovered. before are the findings of the last observation.
func (t *Trial) steady(now time.Duration, before []Finding) {
	if t.closed == nil || t.IsRepaired || !t.IsDisturbed() {
		t.closed = map[int]closure{}
		return
	}
	for i := range t.Damage {
		d := &t.Damage[i]
		locates := func(f Finding) bool { return !f.isAdvisory() && t.locates(d, &f) }
		isLocated := slices.ContainsFunc(t.open, locates)
		c, hasClosed := t.closed[i]
		if at := slices.IndexFunc(before, locates); at >= 0 && !isLocated {
			t.closed[i] = closure{before[at], now}
		} else if hasClosed && (isLocated || now-c.at >= expiry && t.hasFailedFor(d, now-c.at)) {
			t.reporter(&c.finding)("steady", "closed while the damage lasted")
		}
	}
}

// hasFailedFor reports whether a probe that only one damage can have broken has been failing for a time.
func (t *Trial) hasFailedFor(d *Damage, duration time.Duration) bool {
	return slices.ContainsFunc(t.probes.bad(duration), func(one Selector) bool {
		return t.probes.states[one].state == "failing" && t.soleSuspect(one) == d
	})
}

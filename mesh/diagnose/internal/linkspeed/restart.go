package linkspeed

import (
	"slices"
	"time"

	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/learnt"
	"netchecker/mesh/diagnose/internal/standing"
)

// Norms returns the highest speed of each card.
func (h *History) Norms() learnt.Stored { return h.highest.Save() }

// Restore adds the norms of another server.
func (h *History) Restore(n learnt.Stored, now time.Time) { h.highest.Restore(n, learnt.Highest, now) }

// remember exchanges the highest speeds with the table. They hold for one boot, since a machine may be resized while
// no server runs. That of a card which has slowed down holds for the machine.
func (h *History) remember(facts func(node string) standing.Facts, now time.Time) {
	for name, n := range h.nodes {
		f := facts(name)
		for i := range n.cards {
			c := &n.cards[i]
			mac := c.mac.String()
			ofMachine := learnt.IDOf(name, c.Dev, mac, f.Machine)
			ofBoot := learnt.IDOf(name, c.Dev, mac, f.Machine, f.BootID)
			c.highest = max(c.highest, h.highest.Get(ofMachine), h.highest.Get(ofBoot))
			used, unused := ofBoot, ofMachine
			if c.hasFallen() {
				used, unused = unused, used
			}
			h.highest.Set(used, c.highest, now)
			h.highest.Set(unused, 0, now)
		}
	}
	h.highest.Expire(now)
}

// IsRepaired reports whether the card of an open finding has a good speed, or no longer carries its node's address.
func (h *History) IsRepaired(open *finding.Candidate) bool {
	name := open.Location.Culprit
	unread := 0
	for _, n := range h.nodes {
		if n.read.IsZero() {
			unread++
		}
	}
	isSuspect := func(c card) bool {
		return slices.Contains(open.Variant.Names, c.Dev) && (c.Mbits == 0 || h.isSlow(name, c))
	}
	hasPeers := 2*unread < len(h.nodes) // it may be slow only in comparison with them
	return hasPeers && len(h.nodes[name].cards) > 0 && !slices.ContainsFunc(h.nodes[name].cards, isSuspect)
}

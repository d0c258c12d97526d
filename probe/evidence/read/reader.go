package read

import (
	"context"
	"time"

	"netchecker/probe/evidence"
)

// The pace of a Reader's readings.
const (
	// Every is the pause between readings while nothing happens.
	Every = 30 * time.Second
	// Spacing is the least pause between readings. After a Trigger the pause grows from here back
	// to Every, since what a fault leaves behind (retries, failed neighbours) comes later than it.
	Spacing = 2 * time.Second
	// growthOver is the least time that growths cover when readings come fast, so that what a few
	// packets a second leave behind is seen.
	growthOver = 10 * time.Second
)

// Reader reads again and again and knows what the counters were before.
type Reader struct {
	read  func(context.Context, evidence.Interest) (*evidence.Snapshot, error)
	asked chan struct{}
	past  []memory // oldest first
	rules ruleMemory
	fit   fitting
}

// memory is what a Reader keeps of a reading.
type memory struct {
	// at has the monotonic clock, which Snapshot.At has not: when the node's clock is set, what has grown
	// since an hour ago, or since an hour to come, must not pass for news.
	at       time.Time
	counters counts
	links    map[linkKey][2]evidence.Traffic
	drops    map[evidence.DropRule]uint64
	filtered map[string]uint64 // Control.Dropped by link
}

// linkKey tells a link from a later one of the same name.
type linkKey struct {
	index int
	name  string
}

// NewReader makes a reader. With privileged it reads the packet filter as well, for which the
// process needs NET_ADMIN.
func NewReader(privileged bool) *Reader {
	return newReader(privileged, timeLimits{Budget, partBudget, leastPart})
}

func newReader(privileged bool, limits timeLimits) *Reader {
	return &Reader{
		read: func(ctx context.Context, i evidence.Interest) (*evidence.Snapshot, error) {
			return read(ctx, i, privileged, limits)
		},
		// One waiting request is enough: it is served by a reading that has not begun yet.
		asked: make(chan struct{}, 1),
	}
}

// Trigger asks for a reading at once, for instance because a path of this node turned bad. It
// never blocks; requests closer than Spacing share one reading.
func (r *Reader) Trigger() {
	select {
	case r.asked <- struct{}{}:
	default:
	}
}

// Run reads at once, then at every Trigger and from time to time, until ctx ends. Interest is
// asked before each reading; take gets each snapshot, which it may keep, or the error in its
// place. Neither may be called concurrently with itself; both may block.
func (r *Reader) Run(ctx context.Context, interest func() evidence.Interest, take func(*evidence.Snapshot, error)) {
	pause := Spacing // the first reading has no growths, and knows no peers
	for {
		s, err := r.Read(ctx, interest())
		if ctx.Err() != nil {
			return
		}
		take(s, err)
		asked, ok := r.wait(ctx, pause)
		if !ok {
			return
		}
		if pause = min(2*pause, Every); asked {
			pause = Spacing
		}
	}
}

// wait returns after a pause, or after Spacing if somebody asks; ok is false when ctx ends.
func (r *Reader) wait(ctx context.Context, pause time.Duration) (asked, ok bool) {
	least := time.NewTimer(Spacing)
	defer least.Stop()
	select {
	case <-ctx.Done():
		return false, false
	case <-least.C:
	}
	select { // whoever asked meanwhile comes before the end of the pause
	case <-r.asked:
		return true, true
	default:
	}
	rest := time.NewTimer(pause - Spacing)
	defer rest.Stop()
	select {
	case <-ctx.Done():
		return false, false
	case <-r.asked:
		return true, true
	case <-rest.C:
		return false, true
	}
}

// Read reads once and fills in the growths since an earlier reading: the youngest that is at least
// 10 s old, else the oldest. It must not be called concurrently, nor while Run runs.
func (r *Reader) Read(ctx context.Context, i evidence.Interest) (*evidence.Snapshot, error) {
	s, err := r.fit.read(i, func(i evidence.Interest) (*evidence.Snapshot, error) { return r.read(ctx, i) })
	if err != nil {
		return nil, err
	}
	now := remember(s, time.Now())
	r.rules.compare(s, now.at)
	if before := r.base(now.at); before != nil {
		s.Interval = now.at.Sub(before.at)
		s.Lately = carriedSince(s, before, &r.past[len(r.past)-1], now.at)
		grow(s, before)
	} else {
		forgetTotals(s)
	}
	// A caller in a hurry must not fill memory.
	if n := len(r.past); n == 0 || now.at.Sub(r.past[n-1].at) >= Spacing/2 {
		r.past = append(r.past, now)
	}
	return s, nil
}

// base picks the reading to compare with and drops those before it.
func (r *Reader) base(now time.Time) *memory {
	for len(r.past) > 1 && now.Sub(r.past[1].at) >= growthOver {
		r.past = r.past[1:]
	}
	if len(r.past) == 0 {
		return nil
	}
	return &r.past[0]
}

// carriedSince is what tunnels carried since the youngest reading, nil where that is the base of all growths. It
// is known seconds after a fault whether a tunnel is silent, when the growths still tell of the time before.
func carriedSince(s *evidence.Snapshot, base, youngest *memory, now time.Time) (list []evidence.Carried) {
	if base == youngest {
		return nil
	}
	for i := range s.Links {
		l := &s.Links[i]
		if old, known := youngest.links[linkKey{l.Index, l.Name}]; known && l.IsTunnel() {
			list = append(list, evidence.Carried{Dev: l.Name, Over: now.Sub(youngest.at),
				In: since(l.RX.Packets, old[0].Packets), Out: since(l.TX.Packets, old[1].Packets)})
		}
	}
	return list
}

func remember(s *evidence.Snapshot, at time.Time) memory {
	m := memory{at: at, counters: s.Counters, links: make(map[linkKey][2]evidence.Traffic, len(s.Links))}
	for _, l := range s.Links {
		m.links[linkKey{l.Index, l.Name}] = [2]evidence.Traffic{l.RX, l.TX}
	}
	m.filtered = make(map[string]uint64, len(s.Controls))
	for _, c := range s.Controls {
		m.filtered[c.Dev] = c.Dropped
	}
	if s.Firewall != nil {
		m.drops = make(map[evidence.DropRule]uint64, len(s.Firewall.Drops))
		for _, d := range s.Firewall.Drops {
			m.drops[uncounted(d)] += d.Packets
		}
	}
	return m
}

// uncounted is the rule without its counters.
func uncounted(d evidence.DropRule) evidence.DropRule {
	d.Packets, d.Growth = 0, 0
	return d
}

func grow(s *evidence.Snapshot, before *memory) {
	for i := range s.Counters {
		if c, old := &s.Counters[i], before.counters[i]; c.Known && old.Known {
			c.Growth = since(c.Total, old.Total)
		}
	}
	for i := range s.Links {
		l := &s.Links[i]
		old, known := before.links[linkKey{l.Index, l.Name}]
		if !known { // a new link counts from zero
			continue
		}
		l.RX, l.TX = trafficSince(l.RX, old[0]), trafficSince(l.TX, old[1])
	}
	for i := range s.Controls {
		c := &s.Controls[i]
		c.Dropped = since(c.Dropped, before.filtered[c.Dev])
	}
	if s.Firewall == nil {
		return
	}
	for i := range s.Firewall.Drops {
		d := &s.Firewall.Drops[i]
		if old, known := before.drops[uncounted(*d)]; known {
			d.Growth = since(d.Packets, old)
		}
	}
}

// forgetTotals makes the first reading's link counters, which are totals, no growths.
func forgetTotals(s *evidence.Snapshot) {
	for i := range s.Links {
		s.Links[i].RX, s.Links[i].TX = evidence.Traffic{}, evidence.Traffic{}
	}
	for i := range s.Controls {
		s.Controls[i].Dropped = 0
	}
}

func trafficSince(now, old evidence.Traffic) evidence.Traffic {
	return evidence.Traffic{
		Packets: since(now.Packets, old.Packets),
		Errors:  since(now.Errors, old.Errors),
		Dropped: since(now.Dropped, old.Dropped),
	}
}

// since is what a counter grew by; one that was set back counts anew.
func since(now, old uint64) uint64 {
	if now < old {
		return now
	}
	return now - old
}

package accepted

import (
	"slices"
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/track"
)

// declared marks the key of a declared partition.
const declared = "entry"

// Save returns the findings of the declared partitions.
func (l *List) Save() (records []track.Record) {
	for _, e := range l.entries {
		if p := e.partition; p != nil && p.open != nil {
			records = append(records, p.open.Record(p.now))
		}
	}
	return records
}

// Restore takes the records of declared partitions, and returns the others.
func (l *List) Restore(records []track.Record) (others []track.Record) {
	l.restored = nil
	for _, r := range records {
		if r.Kind != causes.Partition || !slices.Contains(r.Subject, declared) {
			others = append(others, r)
		} else if a := r.Alert(); a != nil {
			l.restored = append(l.restored, *a)
		}
	}
	return others
}

// resume lets a partition continue the finding that another server had for the same two sides.
func (l *List) resume(p *partition, now time.Time) {
	at := slices.IndexFunc(l.restored, func(a track.Alert) bool {
		return p.separates(a.Location.Groups) || len(p.nodes.Names) == 0 && a.Key == p.key
	})
	if at < 0 {
		return
	}
	a := l.restored[at]
	l.restored = slices.Delete(l.restored, at, at+1)
	if p.open == nil {
		p.open, p.restarted = &a, now
	}
	p.open.Key, p.open.ID, p.open.Since = p.key, a.ID, a.Since
}

// separates reports whether one of two groups has nodes of the entry, and the other has its peers and none of these.
func (p *partition) separates(groups [][]string) bool {
	fits := func(own, far []string) bool {
		return slices.ContainsFunc(own, p.nodes.Has) && slices.ContainsFunc(far, p.peers.Has) &&
			!slices.ContainsFunc(far, p.nodes.Has)
	}
	return len(groups) == 2 && (fits(groups[0], groups[1]) || fits(groups[1], groups[0]))
}

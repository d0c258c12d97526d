package accepted

import (
	"slices"
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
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

// resume continues the finding that another server had for the same two sides.
func (p *partition) resume(restored []track.Alert, now time.Time) {
	for _, a := range restored {
		isOwnSide := func(side []string) bool { return finding.Intersect(side, p.nodes.Names) }
		switch {
		case a.Key != p.key, len(p.nodes.Names) > 0 && !slices.ContainsFunc(a.Location.Groups, isOwnSide):
		case p.open != nil:
			p.open.ID, p.open.Since = a.ID, a.Since
		default:
			p.open, p.restarted = &a, now
		}
	}
}

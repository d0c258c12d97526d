package track

import (
	"slices"
	"time"
)

// Save returns the open findings, the most severe first.
func (t *Tracker) Save() (records []Record) {
	for _, in := range t.incidents {
		if in.isOpen {
			records = append(records, recordOf(in))
		}
	}
	slices.SortStableFunc(records, func(a, b Record) int { return b.Severity.Rank() - a.Severity.Rank() })
	return records
}

// Adopt takes the identities of another server's findings for the same faults, also for those that open later.
func (t *Tracker) Adopt(records []Record) {
	byID, isListed := map[string]*incident{}, map[string]bool{}
	for _, in := range t.incidents {
		byID[in.id], in.isAdopted = in, false
	}
	t.foreign = nil
	for i := range records {
		other := records[i].incident()
		if other == nil || isListed[other.id] {
			continue
		}
		isListed[other.id] = true
		switch own := byID[other.id]; {
		case own != nil && own.isOpen:
			t.adopt(own, other)
		case own == nil, own.alert.entered.Before(other.alert.seen): // or else this server has seen its repair
			t.foreign = append(t.foreign, other)
		}
	}
	t.adoptForeign(t.incidents...)
}

// adoptForeign gives some incidents the identities that another server has for them. Those that both have diagnosed
// alike go first.
func (t *Tracker) adoptForeign(incidents ...*incident) {
	for _, least := range []relation{same, stage} {
		for _, own := range incidents {
			at := slices.IndexFunc(t.foreign, func(other *incident) bool {
				return own.isOpen && !own.isAdopted &&
					t.relate(other, &own.alert.Candidate, own.footprint()).relation >= least
			})
			if at >= 0 {
				t.adopt(own, t.foreign[at])
				t.foreign = slices.Delete(t.foreign, at, at+1)
			}
		}
	}
}

func (t *Tracker) adopt(own, other *incident) {
	own.identity, own.isAdopted = other.identity, true
	for _, in := range t.incidents {
		if in != own && in.isOpen && in.key == own.key {
			t.makeUnique(in)
		}
	}
}

// Restore adopts the findings of another server, and opens those that this one does not have.
func (t *Tracker) Restore(records []Record, now time.Time) {
	t.init()
	t.Adopt(records)
	for _, in := range t.foreign {
		a := in.alert
		if !a.seen.Before(now) { // the other server's clock was ahead
			a.seen = now.Add(-time.Millisecond)
		}
		a.confirmed, a.agreed = a.seen, a.seen
		a.entered, a.restarted, a.Restored = now, now, now
		t.incidents = append(t.incidents, in)
		t.adopt(in, in)
	}
	t.foreign = nil
	t.index()
}

package track

import "time"

// Record is an open finding in a checkpoint.
type Record struct {
	ID string `json:"id"`
}

// Brief returns the record without its evidence and its walk, for a checkpoint that would be too large.
func (r Record) Brief() Record { return r }

// Save returns the open findings.
func (t *Tracker) Save() []Record { return nil }

// Adopt takes the identities of records.
func (t *Tracker) Adopt(records []Record) {}

// Restore opens records.
func (t *Tracker) Restore(records []Record, now time.Time) {}

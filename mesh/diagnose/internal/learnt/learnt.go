// Package learnt keeps a number for each node or device, such as the set of checks that have worked there. It stores
// hashes in place of names, so that an entry takes about four bytes of a compressed checkpoint.
package learnt

import (
	"hash/fnv"
	"maps"
	"slices"
	"time"
)

const (
	// Retention is how long an entry outlasts its subject.
	Retention = time.Hour
	// maxStored bounds the entries of a Stored.
	maxStored = 10_000
	// idBits make a collision among so many entries less likely than one in 20,000.
	idBits = 40
)

// ID is the hash of a subject's name. It is a part of the stored format.
type ID uint64

// IDOf returns the ID of a name with several parts.
func IDOf(parts ...string) ID {
	h := fnv.New64a()
	for _, part := range parts {
		h.Write([]byte(part))
		h.Write([]byte{0})
	}
	return ID(h.Sum64() % (1 << idBits))
}

// Table has the value 0 for an unknown subject. The zero value is empty.
type Table struct{ entries map[ID]entry }

type entry struct {
	value uint32
	set   time.Time
}

// Get returns the value of a subject.
func (t *Table) Get(id ID) uint32 { return t.entries[id].value }

// Set changes or renews the value of a subject.
func (t *Table) Set(id ID, value uint32, now time.Time) {
	if value == 0 {
		delete(t.entries, id)
		return
	}
	if t.entries == nil {
		t.entries = map[ID]entry{}
	}
	t.entries[id] = entry{value, now}
}

// Expire forgets the entries that have not been set within the Retention.
func (t *Table) Expire(now time.Time) {
	maps.DeleteFunc(t.entries, func(_ ID, e entry) bool { return now.Sub(e.set) > Retention })
}

// Stored has, for each value, the differences between its sorted IDs.
type Stored map[uint32][]ID

// Save returns the entries, or the newest ones if there are too many.
func (t *Table) Save() Stored {
	ids := slices.Sorted(maps.Keys(t.entries))
	if len(ids) > maxStored {
		slices.SortStableFunc(ids, func(a, b ID) int { return t.entries[b].set.Compare(t.entries[a].set) })
		ids = ids[:maxStored]
		slices.Sort(ids)
	}
	stored, last := Stored{}, map[uint32]ID{}
	for _, id := range ids {
		value := t.Get(id)
		stored[value] = append(stored[value], id-last[value])
		last[value] = id
	}
	return stored
}

// Restore adds stored entries. merge combines a present value with a stored one.
func (t *Table) Restore(stored Stored, merge func(a, b uint32) uint32, now time.Time) {
	left := maxStored
	for value, differences := range stored {
		var id ID
		for _, difference := range differences[:min(len(differences), left)] {
			id += difference
			if merged := merge(t.Get(id), value); merged != t.Get(id) {
				t.Set(id, merged, now)
			}
			left--
		}
	}
}

// Union merges values that are sets of bits.
func Union(a, b uint32) uint32 { return a | b }

// Highest merges values that are maxima.
func Highest(a, b uint32) uint32 { return max(a, b) }

package agent

import (
	"time"

	"netchecker/mesh"
	"netchecker/probe/evidence"
)

// Reading is the evidence that a node read about itself, and when. Readings are told apart by their address.
type Reading struct {
	Packed *evidence.Packed
	At     time.Time
}

// In returns a copy of the row that carries the reading.
func (r *Reading) In(row *mesh.Row, now time.Time) *mesh.Row {
	with := *row
	with.Evidence = r.Packed
	if age := now.Sub(r.At); age > mesh.PromptEvidence {
		with.EvidenceAge = age
	}
	return &with
}

// Telling decides when one server gets evidence. It belongs to one goroutine at a time.
type Telling struct {
	// Holds says that the server wants no more evidence for now.
	Holds bool
	// Session names the run of the server that answered last. Told sets it.
	Session string

	told   *Reading // the last one that the server accepted in that session
	toldAt time.Time
}

// NewTelling returns the state of a server that has not answered yet, in a mesh of so many nodes.
func NewTelling(nodes int, now time.Time) Telling {
	return Telling{Holds: nodes > mesh.AllTell, toldAt: now}
}

// Wants reports whether the next row to the server is to carry a reading, which may be nil.
func (t *Telling) Wants(read *Reading, now time.Time) bool {
	if read == nil || read == t.told {
		return false
	}
	return !t.Holds || now.Sub(t.toldAt) >= mesh.HeldEvidence
}

// Told records that the server accepted a row with a reading, or with nil for none. In a new session, the server has
// forgotten earlier readings.
func (t *Telling) Told(read *Reading, session string, now time.Time) {
	if read != nil {
		t.toldAt = now
	}
	if read != nil || session != t.Session {
		t.told = read
	}
	t.Session = session
}

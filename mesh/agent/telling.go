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
	// Links is the fingerprint of the node's links.
	Links uint64
	// HasFailingCNI is that of the snapshot.
	HasFailingCNI bool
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
	// Session names the run of the server that answered last. Told sets it.
	Session string

	id     uint64
	told   *Reading // the last one that the server accepted in that session
	toldAt time.Time
	// holds is the time between two readings while the server holds evidence back; 0 while it does not.
	holds time.Duration
}

// NewTelling returns the state of a server that has not answered the agent with an ID yet, in a mesh of so many nodes.
func NewTelling(now time.Time, id uint64, nodes int) Telling {
	t := Telling{id: id, toldAt: now}
	t.Hold(nodes > mesh.AllTell, nodes)
	return t
}

// Hold records whether the server holds evidence back, in a mesh of so many nodes.
func (t *Telling) Hold(holds bool, nodes int) {
	t.holds = 0
	if holds {
		t.holds = mesh.EvidenceInterval(nodes)
	}
}

// Wants reports whether the next row to the server is to carry a reading, which may be nil.
func (t *Telling) Wants(read *Reading, now time.Time) bool {
	if read == nil || read == t.told {
		return false
	}
	return t.holds == 0 || now.Sub(t.toldAt) >= t.pause(read)
}

// pause is how long after the last reading a server that holds evidence back gets another.
func (t *Telling) pause(read *Reading) time.Duration {
	switch {
	case t.told == nil: // all agents have started, or the server has
		return max(mesh.HeldEvidence, Stagger(t.holds, t.id))
	case t.told.Links != read.Links: // diagnosis compares the entries of other nodes with these
		return mesh.HeldEvidence
	case t.told.HasFailingCNI != read.HasFailingCNI: // findings quote it
		return mesh.HeldEvidence
	}
	return t.holds
}

// Hurries reports whether a reading is worth a row of its own. What a server holds back waits for the next row.
func (t *Telling) Hurries(read *Reading, now time.Time) bool {
	return t.holds == 0 && t.Wants(read, now)
}

// Told records that the server accepted a row with a reading, or with nil for none. In a new session, the server has
// forgotten earlier readings.
func (t *Telling) Told(read *Reading, session string, now time.Time) {
	if read != nil || session != t.Session {
		t.told, t.toldAt = read, now
	}
	t.Session = session
}

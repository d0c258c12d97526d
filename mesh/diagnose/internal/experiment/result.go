package experiment

import (
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// Path is one kind of probe from one agent to another.
type Path struct {
	From, To mesh.Key
	Family   mesh.Family
	Probe    probe.Kind
	// Service names a target of From at an address of To, to which the probes go in place of the agent's port.
	Service string
}

// agents returns those in whose network namespaces the probes can be counted.
func (p Path) agents() []mesh.Key {
	all := []mesh.Key{p.From, p.To, {Node: p.From.Node, Network: mesh.Host}, {Node: p.To.Node, Network: mesh.Host}}
	slices.SortFunc(all, mesh.Key.Compare)
	return slices.Compact(all)
}

// Result is what the recent experiments on a path show.
type Result struct {
	Path
	// Count is how many experiments have ended since the fault began, with or without recordings.
	Count int
	// trials are the last few of them, the newest first.
	trials []*trial
	// suspects are those of the newest one's request.
	suspects []string
}

// maxTrials is how many experiments are combined where one alone is unclear.
const maxTrials = 4

// trial is one experiment that has ended.
type trial struct {
	began, ended time.Time
	// failing and control are the slots with bursts on these paths. The others are silent.
	failing, control evidence.SlotSet
	// sender sent on the failing path, and controller on the working one. Either may be nil.
	sender, controller *evidence.Recording
	recordings         map[mesh.Key]*evidence.Recording
}

// Since returns the result of the experiments that began at a moment or later, or nil if there are none.
func (r *Result) Since(moment time.Time) *Result {
	stale := slices.IndexFunc(r.trials, func(t *trial) bool { return t.began.Before(moment) })
	switch stale {
	case -1:
		return r
	case 0:
		return nil
	}
	return &Result{Path: r.Path, Count: stale, trials: r.trials[:stale]}
}

// Ended returns when the newest experiment ended.
func (r *Result) Ended() time.Time { return r.trials[0].ended }

// Probes counts those on the failing path.
type Probes struct{ Sent, Lost, Refused int }

// AreAllLost reports whether next to none got a reply.
func (p Probes) AreAllLost() bool { return p.Sent > 0 && 10*p.Lost >= 9*p.Sent }

// Probes returns the counts of the newest experiment in which the sender took part.
func (r *Result) Probes() Probes {
	for _, t := range r.trials {
		if p := t.probes(); p.Sent > 0 {
			return p
		}
	}
	return Probes{}
}

func (t *trial) probes() (p Probes) {
	for slot := range evidence.Slots {
		if t.sender != nil && (t.failing &^ t.sender.Missed).Has(slot) {
			b := t.sender.Bursts[slot]
			p.Sent, p.Lost, p.Refused = p.Sent+int(b.Sent), p.Lost+int(b.Lost), p.Refused+int(b.Refused)
		}
	}
	return p
}

// slots are those that can be used of one recording.
type slots struct{ failing, control, silent evidence.SlotSet }

// usable leaves out the slots that an agent missed, and those in which the working path lost a probe.
func (t *trial) usable(r *evidence.Recording) (s slots) {
	if r == nil || t.sender == nil {
		return s
	}
	s.failing = t.failing &^ t.sender.Missed &^ r.Missed
	s.silent = evidence.AllSlots &^ t.failing &^ t.control &^ r.Missed
	if t.controller == nil {
		return s
	}
	s.control = t.control &^ t.controller.Missed &^ r.Missed
	for slot, b := range t.controller.Bursts {
		if b.Lost > 0 || b.Sent == 0 {
			s.control &^= 1 << slot
		}
	}
	return s
}

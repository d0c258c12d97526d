package diagnose

import (
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
	"netchecker/test/support/model"
)

// This file has how the agents of a world report.

// report sends an update with what an agent has found.
func (w *world) report(at place) error {
	a, isSampled := w.models[at], w.table.Len() > mesh.SampleSize
	w.measure(at, func(column int, s *model.Statuses, h *probe.Heard) {
		to := w.table.Dest(column).DestID()
		isBad := slices.ContainsFunc(s[:], func(s probe.Status) bool { return s.State >= probe.Degraded })
		if !isBad && a.IsBad(to) && !w.hasTurn(at, column) {
			return
		}
		a.Set(w.now, to, s, h)
		if w.isCounting {
			a.Count(w.now, w.result(to, s[probe.UDP]))
		}
		for k := range s {
			if isSampled && (k == int(probe.UDP) || s[k].State >= probe.Degraded || w.rng.IntN(4) == 0) {
				a.Probed(w.now, mesh.Outcome{Dest: to, Kind: probe.Kind(k), Lost: s[k].State >= probe.Degraded})
			}
		}
	})
	head := w.head(at)
	head.Experiments, head.Recording = w.evidence && !w.lacksExperiments, w.recording(at)
	return a.Report(w.now, head, w.matrix)
}

// result draws the fate of a probe, which is lost in either direction alike.
func (w *world) result(to mesh.DestID, s probe.Status) probe.Result {
	r := probe.Result{Target: to.Agent, Age: time.Second + time.Duration(w.rng.IntN(500))*time.Millisecond}
	if share, _ := s.Loss.Ratio(); w.rng.Float64() < share {
		r.Fate = probe.FateRequestLost + probe.Fate(w.rng.IntN(2))
	}
	return r
}

// hasTurn reports whether a bad path is probed again now. Agents soon probe most of theirs after a repair, and in a
// large mesh the others wait for their turn.
func (w *world) hasTurn(at place, column int) bool {
	phase := (at.node*31 + column*17) % 97
	if w.turn <= 2*probe.LeastPeriod || phase%8 != 0 {
		return true
	}
	return (w.now.Sub(epoch)+w.turn*time.Duration(phase)/97)%w.turn < time.Second
}

// head returns what an agent says besides its paths.
func (w *world) head(at place) mesh.Row {
	r := mesh.Row{Source: w.agents[at], Interval: max(w.interval, time.Second), Turn: max(w.turn, probe.LeastPeriod)}
	for _, f := range w.faults {
		if f.unwanted != nil {
			r.Unwanted = f.unwanted(at)
		}
		if f.doubt != nil {
			r.Doubt |= f.doubt(at)
		}
	}
	if w.evidence && (w.tells == nil || w.tells(at)) {
		r.Evidence = w.packedSnapshot(at)
	}
	if w.services {
		r.Services = w.serviceList(at)
	}
	if w.checks != nil {
		r.Checks = w.checks(at)
	}
	return r
}

// measure calls yield with the paths of an agent, beginning at a random one.
func (w *world) measure(at place, yield func(column int, s *model.Statuses, h *probe.Heard)) {
	age, first := max(w.now.Sub(w.since)-detect+200*time.Millisecond, 0), int(w.models[at].Sequence*37)+at.node*11
	for i := range w.table.Len() {
		column := (first + i) % w.table.Len()
		d := w.table.Dest(column)
		to, isKnown := w.places[d.Key]
		if to == at || !isKnown {
			continue
		}
		faults := w.faults
		isSpared := func(f fault) bool {
			return w.v6only && d.Family == mesh.IPv4 || f.spares != nil && *f.spares == d.Family
		}
		if slices.ContainsFunc(faults, isSpared) {
			w.faults = slices.DeleteFunc(slices.Clone(faults), isSpared)
		}
		s, h := w.status(at, to, age), w.heard(to, at)
		w.faults = faults
		yield(column, &s, &h)
	}
}

// row returns all that an agent has found, for a test to change and send.
func (w *world) row(at place) *model.Row {
	r := model.NewRow(w.agents[at], w.table)
	r.Row = w.head(at)
	w.measure(at, func(column int, s *model.Statuses, h *probe.Heard) {
		r.Set(column, s)
		r.SetHeard(column, h)
	})
	w.models[at].Sequence++
	r.Table, r.Sequence = w.table, w.models[at].Sequence
	return r
}

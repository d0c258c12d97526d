package main

import (
	"math/rand/v2"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
	"netchecker/test/support/model"
)

// grayFates are the faults that leave all paths ok, and what they make of grayShare of a node's probes.
var grayFates = map[string]probe.Fate{
	"drop": probe.FateLost, "dropto": probe.FateRequestLost, "dropzone": probe.FateLost,
	"corrupt": probe.FateCorrupt, "stall": probe.FateLate,
}

const (
	grayShare = 0.05
	stallTime = 100 * time.Millisecond
)

// encode returns the full update of a row; with -counts, it counts one UDP and one full-size probe a path.
func (w *world) encode(row *model.Row) []byte {
	u := row.Update()
	if w.counts {
		u.Outcomes, u.Tally = nil, mesh.Tally{Since: row.Sequence - 1}
		for c := range w.table.Len() {
			if to := w.table.Dest(c); to.Key != row.Source.Key {
				w.count(u, to, probe.UDP)
				w.count(u, to, probe.MTU)
			}
		}
	}
	return w.codec.EncodeUpdate(nil, u, nil)
}

// count adds one probe to an update.
func (w *world) count(u *mesh.Update, to mesh.Dest, kind probe.Kind) {
	w.mu.Lock()
	defer w.mu.Unlock()
	from, t := u.Head.Source.Key, &u.Tally
	status := w.status(from, to.Key, to.Family)[kind]
	result := mesh.Miss{Dest: to.DestID(), Kind: kind, Fate: w.grayFate(from, to.Key, kind)}
	if result.Fate == probe.FateLate {
		result.Delay = stallTime
	}
	if status.State == probe.Failing {
		result.Fate = probe.FateDown
	} else if result.Fate != probe.FateAnswered {
		result.Age = rand.N(w.interval()).Truncate(time.Millisecond)
		t.Misses = append(t.Misses, result)
	}
	t.Paths = append(t.Paths, mesh.PathCount{Dest: result.Dest, Kind: kind, ProbeCount: mesh.CountOf(result.Fate)})
	u.Outcomes = append(u.Outcomes, mesh.Outcome{Dest: result.Dest, Kind: kind, Lost: result.Fate.IsLost()})
	if kind == probe.UDP && !result.Fate.IsLost() && from.Node != to.Node {
		t.Trips.Add(status.RTT + result.Delay)
	}
}

func (w *world) grayFate(from, to mesh.Key, kind probe.Kind) probe.Fate {
	for _, f := range w.faults {
		fate, isGray := grayFates[f.kind]
		// Only full-size probes are verified, and only UDP probes are timed.
		isUnseen := fate == probe.FateCorrupt && kind != probe.MTU || fate == probe.FateLate && kind != probe.UDP
		isHit := f.touches(from, to) || f.kind == "dropzone" && f.parts(w, from, to)
		switch {
		case fate.IsLost() && kind != probe.UDP: // agents know the direction only for small probes
			fate = probe.FateLost
		case f.kind == "dropto" && from.Node == f.a:
			fate = probe.FateReplyLost
		}
		if isGray && !isUnseen && isHit && rand.Float64() < grayShare {
			return fate
		}
	}
	return probe.FateAnswered
}

package diagnose

import (
	"slices"
	"time"

	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/track"
)

// Incident is an open finding as a checkpoint holds it. Its JSON is a stored format.
type Incident = track.Record

// Incidents returns the open findings of the last round for a checkpoint: those of the account, and then the
// others by severity.
func (t *Tracker) Incidents() []Incident {
	incidents := slices.Concat(t.leftovers.alerts.Save(), t.alerts.Save())
	for i := range incidents {
		incidents[i].Explains = t.peaks[incidents[i].ID]
	}
	return incidents
}

// Adopt gives open findings the ID, key, start and labels under which another server has published the same faults.
func (t *Tracker) Adopt(incidents []Incident) {
	diagnosed, leftOver := splitIncidents(incidents)
	t.alerts.Adopt(diagnosed)
	t.leftovers.alerts.Adopt(leftOver)
	t.peaks.inherit(incidents)
}

// Restore is Adopt for a server that continues the work of another one. It also opens the incidents that it has not
// observed itself, until probes confirm or close them. The next round returns them.
func (t *Tracker) Restore(incidents []Incident, now time.Time) {
	diagnosed, leftOver := splitIncidents(incidents)
	t.alerts.Restore(diagnosed, now)
	t.leftovers.inherit(incidents)
	t.leftovers.alerts.Restore(leftOver, now)
	t.peaks.inherit(incidents)
}

func splitIncidents(incidents []Incident) (diagnosed, leftOver []Incident) {
	for _, in := range incidents {
		if finding.KeyOf(in.Subject).Topic == finding.Leftover {
			leftOver = append(leftOver, in)
		} else {
			diagnosed = append(diagnosed, in)
		}
	}
	return diagnosed, leftOver
}

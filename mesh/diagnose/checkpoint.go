package diagnose

import (
	"time"

	"netchecker/mesh/diagnose/internal/track"
)

// Incident is an open finding as a checkpoint holds it. Its JSON is a stored format.
type Incident = track.Record

// Incidents returns the open findings of the last round for a checkpoint, the most severe first and declared
// partitions last.
func (t *Tracker) Incidents() []Incident { return append(t.alerts.Save(), t.accepted.Save()...) }

// Adopt gives open findings the ID, key, start and labels under which another server has published the same faults.
func (t *Tracker) Adopt(incidents []Incident) { t.alerts.Adopt(t.accepted.Restore(incidents)) }

// Restore is Adopt for a server that continues the work of another one. It also opens the incidents that it has not
// observed itself, until probes confirm or close them. The next round returns them.
func (t *Tracker) Restore(incidents []Incident, now time.Time) {
	t.alerts.Restore(t.accepted.Restore(incidents), now)
}

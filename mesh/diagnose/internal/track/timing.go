package track

import "time"

// The waits do not depend on the size of the mesh. They are measured between observations, which a large mesh makes
// later.
const (
	// settled is how long the candidates must be unchanged before one opens, and settling the longest wait for that.
	settled, settling = 900 * time.Millisecond, 2 * time.Second
	// closing is how long a finding must be absent before it closes, and retention how long its alert is kept then.
	closing, retention = 3 * time.Second, 2 * time.Minute
	// recovery is how long repaired paths may still show loss: their windows need 20 clean probes.
	recovery = 15 * time.Second
	// lastPaths is how much later than most paths of a fault the last ones may be repaired.
	lastPaths = 6 * time.Second
	// verdictTime is how long after a probe left its loss is reported.
	verdictTime = 2 * time.Second

	// rivalHold is how long a diagnosis must be observed to replace one with equal proof, unprovenHold if neither has
	// any, and weakerHold if it has less: evidence may stop arriving while the fault lasts.
	rivalHold, unprovenHold, weakerHold = 3 * time.Second, 8 * time.Second, 30 * time.Second
	// startingHold is that time for a node or an agent that was down: its network comes up part by part.
	startingHold = 12 * time.Second
	// TextHold is how long a claim must be untrue, or a note different, before the text changes. Pods that are
	// restarted to repair the fault are ready again by then. A claim that paths work is withdrawn sooner.
	TextHold = 10 * time.Second
)

// timer measures how long a condition has held without interruption. The zero value is stopped.
type timer struct{ since time.Time }

// observe records whether the condition holds now, and returns for how long it has.
func (t *timer) observe(holds bool, now time.Time) time.Duration {
	switch {
	case !holds:
		t.stop()
		return 0
	case t.since.IsZero():
		t.since = now
	}
	return now.Sub(t.since)
}

func (t *timer) stop() { t.since = time.Time{} }

// Package debounce measures for how long a condition has held, also if it comes and goes. It is a leaky bucket: the
// level rises with time while the condition holds, and falls while it does not.
package debounce

import "time"

// Leak is how fast the level falls, as a multiple of how fast it rises.
type Leak float64

// The leaks. A condition adds up if it holds for more than leak/(1+leak) of the time.
const (
	// Slow is for a failure: a few seconds in each minute add up.
	Slow Leak = 0.05
	// Medium is for a change of a known fault, which chance imitates for moments.
	Medium Leak = 0.5
	// Fast is for what makes a fault look milder, which must hold most of the time.
	Fast Leak = 4
)

// LongestPause empties the bucket at any level.
const LongestPause = 90 * time.Second

// Debounce is one bucket. The zero value is empty. Its JSON is a stored format.
type Debounce struct {
	Level time.Duration `json:"level_ns"`
	// Since is when the condition first held, Last when it last did, and Observed the time of the last observation.
	Since    time.Time `json:"since"`
	Last     time.Time `json:"last"`
	Observed time.Time `json:"observed"`
}

// Observe records whether the condition holds. It returns the level if so, and otherwise 0.
func (d *Debounce) Observe(holds bool, now time.Time, leak Leak) time.Duration {
	if !d.IsEmpty() {
		d.advance(now, leak)
	}
	if !holds {
		return 0
	}
	if d.IsEmpty() {
		d.Since = now
	}
	d.Last = now
	d.Observed = now
	return d.Level
}

// advance assumes that the last observation was true until now.
func (d *Debounce) advance(now time.Time, leak Leak) {
	passed, held := now.Sub(d.Observed), d.Holds()
	d.Observed = now
	if held {
		d.Level += passed
		return
	}
	d.Level -= time.Duration(float64(passed) * float64(leak))
	if d.Level <= 0 || now.Sub(d.Last) > LongestPause {
		d.Reset()
	}
}

// Holds returns the last observation.
func (d *Debounce) Holds() bool { return !d.IsEmpty() && d.Last.Equal(d.Observed) }

// Pause returns for how long the condition has not held; 0 if the bucket is empty.
func (d *Debounce) Pause() time.Duration { return d.Observed.Sub(d.Last) }

// IsEmpty reports whether no earlier observation counts.
func (d *Debounce) IsEmpty() bool { return d.Since.IsZero() }

// Reset empties the bucket.
func (d *Debounce) Reset() { *d = Debounce{} }

// Resume continues after a time without observations, in which the level neither rises nor falls.
func (d *Debounce) Resume(now time.Time) {
	if !d.IsEmpty() {
		d.Last = now.Add(-d.Pause())
		d.Observed = now
	}
}

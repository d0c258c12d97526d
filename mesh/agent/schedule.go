package agent

import (
	"math/bits"
	"time"

	"netchecker/mesh"
)

// alarmDelay is how long an alarm waits at most, alarmPause the least time between two.
const alarmDelay, alarmPause = time.Second, 30 * time.Second

// schedule says when the next update to one server is due: at the pace that the server granted, and no faster than
// the agent's own roster calls for, since a server that has just started does not know all agents yet.
type schedule struct {
	id           uint64
	own, granted mesh.Pace
	due          time.Time
	// last is when the last update began, not counting alarms. notBefore is the end of a Retry-After.
	last, notBefore time.Time
	// news is when news that no update has carried yet is to be sent; zero without news.
	news time.Time
	// spread is the time over which the updates of agents that began together are spread.
	spread time.Duration
	// alarm is when an alarm is to be sent, zero for none; alarmed is when the last was raised.
	alarm, alarmed time.Time
}

func newSchedule(now time.Time, id uint64, nodes int) schedule {
	s := schedule{id: id}
	s.Resize(nodes)
	s.due, s.spread = now.Add(s.delay()), s.own.Earliest
	return s
}

// Resize sets the number of nodes in the agent's roster.
func (s *schedule) Resize(nodes int) { s.own = mesh.PaceFor(mesh.Networks*nodes, mesh.UpdateRate) }

func (s *schedule) pace() mesh.Pace { return s.granted.AtLeast(s.own) }

// Due returns when to send the next update.
func (s *schedule) Due() time.Time {
	due := s.due
	if !s.news.IsZero() {
		due = earlier(due, later(s.news, s.last.Add(s.pace().Earliest)))
	}
	if !s.alarm.IsZero() {
		due = earlier(due, s.alarm)
	}
	return later(due, s.notBefore)
}

// Hurry brings the next update forward, as far as the pace allows.
func (s *schedule) Hurry(now time.Time) {
	if s.news.IsZero() {
		s.news = now.Add(s.delay())
	}
}

// delay is how long news waits. In a large mesh thousands of agents see a fault at once, and each waits its own time.
func (s *schedule) delay() time.Duration {
	if earliest := s.pace().Earliest; earliest > mesh.MinRowInterval {
		return max(mesh.RowDebounce, Stagger(earliest, s.id))
	}
	return mesh.RowDebounce
}

// Alarm has the next update sent within a second, whatever the pace. It is for an agent that begins to lose many of its
// probes: diagnosis can then take the silence of a node that others have lost as a sign that it is down.
func (s *schedule) Alarm(now time.Time) {
	s.Hurry(now)
	if s.pace().Earliest > alarmDelay && !now.Before(s.alarmed.Add(alarmPause)) {
		s.alarm, s.alarmed = now.Add(Stagger(alarmDelay, s.id)), now
	}
}

// begin records that an update is made.
func (s *schedule) begin(now time.Time) {
	// An alarm leaves the rhythm alone. Else all agents that saw one fault would send together from then on.
	isExtra := !s.alarm.IsZero() && now.Before(s.due) && now.Before(s.last.Add(s.pace().Earliest))
	if !isExtra {
		s.last = now
	}
	s.news, s.alarm = time.Time{}, time.Time{}
}

// end records that an update was answered or has failed.
func (s *schedule) end(now time.Time, retryAfter time.Duration) {
	wait := s.pace().Latest
	if spread := s.spread; wait > spread*3/2 { // else the agents would stay bunched in a part of the longer interval
		s.spread, wait = wait, spread+Stagger(wait-spread, bits.Reverse64(s.id))
	} else {
		s.spread = min(spread, wait)
	}
	s.due, s.notBefore = s.last.Add(wait), now.Add(mesh.RowDebounce)
	if retryAfter > 0 {
		s.notBefore = now.Add(retryAfter + Stagger(retryAfter/2, s.id))
	}
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

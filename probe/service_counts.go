package probe

import "time"

// ServiceCounts are the running totals of an agent's regular probes of one service. They leave out confirmations, and
// probes during which the agent did not run.
type ServiceCounts struct {
	// Sent counts the probes that have ended, and Lost those of them that failed.
	Sent, Lost uint32
	// Sporadic counts those of Lost that were no part of an outage, and did not fail in the lookup of a name.
	Sporadic uint32
	// QuietMillis is the time since the last of those was sent, up to MaxQuiet.
	QuietMillis uint32
}

// MaxQuiet bounds ServiceCounts.QuietMillis.
const MaxQuiet = 10 * time.Minute

// Quiet returns the time since the last sporadic loss.
func (c ServiceCounts) Quiet() time.Duration { return time.Duration(c.QuietMillis) * time.Millisecond }

// Since returns what was counted after the totals of some seconds earlier; zero if no agent can have counted that.
func (c ServiceCounts) Since(old ServiceCounts, seconds float64) ServiceCounts {
	// An agent decides on up to a window of losses at once, and updates are delayed on their way.
	const perSecond, slack = 2, 20
	added := ServiceCounts{c.Sent - old.Sent, c.Lost - old.Lost, c.Sporadic - old.Sporadic, c.QuietMillis}
	if float64(added.Sent) > perSecond*seconds+slack || added.Lost > added.Sent || added.Sporadic > added.Lost+slack ||
		c.Sporadic > c.Lost {
		return ServiceCounts{}
	}
	return added
}

// CountsSince returns what the service has counted since an earlier list of the same agent, in which it probably had a
// position. The result is zero if the list lacks it.
func (s *Service) CountsSince(earlier []Service, position int, span time.Duration) ServiceCounts {
	for i := range earlier {
		old := &earlier[(position+i)%len(earlier)]
		if old.Name == s.Name && old.Kind == s.Kind && old.Address == s.Address {
			return s.Counts.Since(old.Counts, span.Seconds())
		}
	}
	return ServiceCounts{}
}

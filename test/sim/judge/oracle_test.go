package judge

import (
	"cmp"
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
	"netchecker/test/sim"
)

const (
	// notOKWithin and alertWithin are how long an outage may last until the verdict shows it, and an alert fires.
	notOKWithin, alertWithin = time.Minute, 5 * time.Minute
	// scrapeEvery is also how much later the rules are evaluated.
	scrapeEvery = 15 * time.Second
)

// oracle knows from the script what is broken, and keeps the score.
type oracle struct {
	// hasFault is set from the first one on that is not accepted.
	hasFault bool
	// judgedFrom is when the operator has finished accepting.
	judgedFrom time.Duration
	// notOKBy and alertBy are the deadlines that a broken node has set; 0 for none.
	notOKBy, alertBy time.Duration
	// longestGap is how long no alert may fire during an outage. A fault that wanders has one after the other.
	longestGap time.Duration

	serverStopped, serverStarted time.Duration
	observed, scrapedAt, alerted time.Duration
	scraped, firing              []string

	wronglyOK, wronglyNotOK time.Duration
	pages                   []string
	hasMissedAlert          bool
}

// expectAlert sets the deadlines for the first broken node, and ends the script a while after them.
func (s *script) expectAlert(notOK, alert time.Duration) {
	if s.alertBy > 0 {
		return
	}
	s.hasFault = true
	s.notOKBy, s.alertBy = s.Now()+notOK, s.Now()+alert
	s.lastFor(alert + time.Minute)
	s.After(alert+time.Minute, func() { s.end = 0 }) // replacements would go on for ever
}

// isExposed reports whether a fault breaks, or will after its pause, something that no entry or absence covers.
func (s *script) isExposed(f *fault) bool {
	if f.isBrief && (f.requests == "dns-vip" || f.requests == probe.CheckLookup) && s.acceptsPartialDNS() {
		return false
	}
	isFurther := func(p sim.Packet) bool { return f.dropsExchange(p) && !s.known.dropsExchange(p) }
	for _, node := range f.nodes {
		if !slices.Contains(s.inService, node) {
			continue
		}
		// Requests of the accepted node may depend on what is accepted.
		k := s.known
		if f.requests != "" && (k == nil || k.name == "loss" || k.delayed != "" || node != k.nodes[0]) {
			return true
		}
		for _, peer := range s.inService {
			if slices.ContainsFunc(slices.Concat(s.exchanges(node, peer), s.exchanges(peer, node)), isFurther) {
				return true
			}
		}
	}
	return false
}

// acceptsPartialDNS reports whether the accepted fault takes much from one DNS pod. The entry then covers the failure
// of a large part of the queries to the Service address.
func (s *script) acceptsPartialDNS() bool {
	if s.known == nil || s.known.nodes[0] != s.dnsNodes[0] {
		return false
	}
	query := sim.Packet{Source: s.Place(s.dnsNodes[1], mesh.Pod), Destination: s.Place(s.dnsNodes[0], mesh.Pod)}
	return s.known.loss > 0.1 || s.known.dropsExchange(query)
}

// hasMissedBeginning reports whether a restart of the server has fallen into the first minute of an irregular fault.
// That minute has only two occurrences, and one alone is no lasting outage.
func (s *script) hasMissedBeginning(f *fault) bool {
	const firstResults = 10 * time.Second
	isYoung := f.exposed == 0 || s.serverStopped-f.exposed < notOKWithin
	return f.isIrregular && isYoung && s.serverStarted > 0 && s.Now()-s.serverStarted < firstResults
}

// longestOutage returns for how long a fault has been exposed.
func (s *script) longestOutage() (longest time.Duration) {
	for _, f := range s.faults {
		switch {
		case f == s.known, !s.isExposed(f), s.hasMissedBeginning(f):
			f.exposed = 0
		case f.exposed > 0, !f.isPaused:
			f.exposed = cmp.Or(f.exposed, s.Now())
			longest = max(longest, s.Now()-f.exposed)
		}
	}
	return longest
}

// observe judges the verdict and the alerts of one round.
func (s *script) observe(isOK bool, alerts []string) {
	now, outage := s.Now(), s.longestOutage()
	passed := now - s.observed
	s.observed = now
	s.scrape(alerts)
	isPast := func(deadline time.Duration) bool { return deadline > 0 && now >= deadline }
	if isOK && (outage >= notOKWithin || isPast(s.notOKBy)) {
		if s.wronglyOK == 0 {
			s.t.Errorf("wrongly ok at %v", now)
		}
		s.wronglyOK += passed
	}
	if !isOK && !s.hasFault && now >= max(s.judgedFrom, 20*time.Second) {
		s.wronglyNotOK += passed
	}
	if len(s.firing) > 0 {
		s.alerted = now
	}
	if now-s.alerted > s.longestGap && (outage >= alertWithin || isPast(s.alertBy)) && !s.hasMissedAlert {
		s.hasMissedAlert = true
		s.t.Errorf("no alert at %v", now)
	}
}

// scrape imitates Prometheus at its slowest: an alert fires one interval after the scrape that has it.
func (s *script) scrape(alerts []string) {
	if s.Now()-s.scrapedAt < scrapeEvery {
		return
	}
	for _, alert := range s.scraped {
		if slices.Contains(s.firing, alert) || s.Now() < s.judgedFrom {
			continue
		}
		s.pages = append(s.pages, alert)
		if !s.hasFault && s.known == nil {
			s.t.Errorf("false alert at %v: %s", s.Now(), alert)
		}
	}
	s.firing = s.scraped
	s.scraped = alerts
	s.scrapedAt = s.Now()
}

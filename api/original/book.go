package original

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"netchecker/api/wire"
	"netchecker/mesh"
)

// book counts reports and missed reports under the agents' old metric label. A label is NODE and
// network, not the pod: a replaced pod goes on counting where its predecessor stopped.
type book struct {
	mu      sync.Mutex
	byLabel map[string]*tally
	// urls says by label when each URL last had series.
	urls map[string]map[string]time.Time
}

type tally struct {
	reports, missed uint64
	last            time.Time
	interval        time.Duration
	// isExcused is set during an expected absence, in which no report is missed.
	isExcused bool
	// exported is the last count of missed reports, below which the counter must not fall.
	exported uint64
}

// missedBy returns all reports that were missed until now.
func (t *tally) missedBy(now time.Time) uint64 {
	if t.isExcused {
		return t.missed
	}
	return t.missed + missedIn(now.Sub(t.last), t.interval)
}

func (b *book) init() { b.byLabel, b.urls = map[string]*tally{}, map[string]map[string]time.Time{} }

// reported counts a report, and as missed the intervals since the one before. since is when counting
// began for a label not known yet: the silence while no server ran is no agent's fault.
func (b *book) reported(label string, interval time.Duration, since, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	t := b.byLabel[label]
	if t == nil {
		t = &tally{last: since, interval: interval}
		b.byLabel[label] = t
	}
	t.missed = t.missedBy(now)
	t.reports, t.last, t.interval = t.reports+1, now, interval
}

// missedIn is how many reports the original server counts as missed in a silence: one for each
// whole interval after the first.
func missedIn(silence, interval time.Duration) uint64 {
	return uint64(max(int64(silence/interval)-1, 0))
}

// count returns the reports and the missed ones so far, and pauses or resumes the latter. Counting for a label not
// known yet begins with its record, or with the start of the server.
func (b *book) count(rec *wire.Record, absence mesh.Absence, started, now time.Time) (reports, missed uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	t := b.byLabel[rec.Label()]
	if t == nil {
		t = &tally{last: rec.LastUpdated, interval: rec.Interval()}
		if t.last.Before(started) {
			t.last = started
		}
		b.byLabel[rec.Label()] = t
	}
	if isExcused := absence.Phase != mesh.PhaseServing; isExcused != t.isExcused {
		t.missed = max(t.missedBy(absence.Since), t.exported)
		t.last, t.isExcused = now, isExcused
	}
	t.exported = t.missedBy(now)
	return t.reports, t.exported
}

// overdueAfter is how long after its interval a report may still be under way.
const overdueAfter = 10 * time.Second

// seriesOf returns the original metrics of an agent. One that is silent in an expected absence has none: the rules of
// every release alert on a counter of reports that stands still.
func (s *Reports) seriesOf(
	label string, rec *wire.Record, absences mesh.Absences, now time.Time,
) (a AgentSeries, exists bool) {
	absence, isExcused := absences.Nodes[rec.NodeName]
	if !isExcused {
		absence, isExcused = absences.Agents[rec.Name]
	}
	a = AgentSeries{Label: label, Probes: s.book.series(label, rec.Series(), now)}
	a.Reports, a.Missed = s.book.count(rec, absence, s.started, now)
	return a, !isExcused || now.Sub(rec.LastUpdated) <= rec.Interval()+overdueAfter
}

// keep drops the labels not in use: no series outlives its agent.
func (b *book) keep(used map[string]bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for label := range b.byLabel {
		if !used[label] {
			delete(b.byLabel, label)
		}
	}
	for label := range b.urls {
		if !used[label] {
			delete(b.urls, label)
		}
	}
}

const (
	// maxURLs bounds the URLs of one agent that have series within urlMemory. Prometheus keeps each series for
	// weeks: an agent that names other URLs in each report must not add hundreds with each scrape.
	maxURLs   = wire.MaxProbeSeries
	urlMemory = time.Hour
)

// series returns those of an agent's probes that have series.
func (b *book) series(label string, probes []wire.ProbeSeries, now time.Time) []wire.ProbeSeries {
	b.mu.Lock()
	defer b.mu.Unlock()
	known := b.urls[label]
	if known == nil {
		known = map[string]time.Time{}
		b.urls[label] = known
	}
	maps.DeleteFunc(known, func(_ string, last time.Time) bool { return now.Sub(last) > urlMemory })
	return slices.DeleteFunc(probes, func(p wire.ProbeSeries) bool {
		if _, isKnown := known[p.URL]; !isKnown && len(known) >= maxURLs {
			return true
		}
		known[p.URL] = now
		return false
	})
}

// AgentSeries is what the original metrics say of one agent.
type AgentSeries struct {
	// Label is NODE-private_network or NODE-host_network.
	Label string
	// Reports counts the agent's reports, Missed the intervals that passed without one, both since the
	// server started.
	Reports, Missed uint64
	// Probes holds one result for each URL; what cannot be is left out, as NaN.
	Probes []wire.ProbeSeries
}

// ErrPodsUnknown says that Kubernetes never told which agents there are.
var ErrPodsUnknown = errors.New("the list of agents is not known")

// AgentSeries returns the original metrics of the agents that exist, one for each label: when two
// pods share one, the later report counts. The error is the store's unless it wraps ErrPodsUnknown.
func (s *Reports) AgentSeries(ctx context.Context) ([]AgentSeries, error) {
	now := s.cfg.Now()
	pods, err := s.Expected(now)
	if err != nil && s.cfg.Cluster != nil {
		return nil, fmt.Errorf("%w: %w", ErrPodsUnknown, err)
	}
	if err != nil {
		return nil, err
	}
	exists := make(map[string]bool, len(pods))
	for _, p := range pods {
		exists[p.Name] = true
	}
	records, err := s.cfg.Store.All(ctx)
	if err != nil {
		return nil, fmt.Errorf("store: %w", err)
	}
	latest := make(map[string]*wire.Record, len(records))
	for _, rec := range records {
		label := rec.Label()
		if old := latest[label]; exists[rec.Name] && (old == nil || rec.LastUpdated.After(old.LastUpdated)) {
			latest[label] = rec
		}
	}
	out := make([]AgentSeries, 0, len(latest))
	absences := s.cfg.Views.Current().Absences()
	for _, label := range slices.Sorted(maps.Keys(latest)) {
		if a, exists := s.seriesOf(label, latest[label], absences, now); exists {
			out = append(out, a)
		}
	}
	return out, nil
}

package api

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"netchecker/api/wire"
	"netchecker/internal/parse"
	"netchecker/probe"
)

// CheckAnswer is the answer of /api/v1/connectivity_check, with the capital keys that scripts look
// for. Both lists are null when all is well.
type CheckAnswer struct {
	Message  string
	Absent   []string
	Outdated []string
}

// connectivityCheck serves GET /api/v1/connectivity_check: 200 when every expected agent reported
// within two of its intervals, 400 with those that did not, 500 when nobody can know. With
// ?matrix=true it is 400 also while a path or a finding is bad, and 500 while paths are unknown or
// coverage is not complete: as netcheck check judges them.
func (s *Server) connectivityCheck(c echo.Context) error {
	matrix, err := wantsMatrix(c)
	if err != nil {
		return wire.Fail(http.StatusBadRequest, err)
	}
	s.sayStore(c)
	a, err := s.attendance(c)
	if err != nil {
		return wire.Failf(http.StatusInternalServerError, "%s: %w", checkFailed, err)
	}
	if len(a.absent)+len(a.outdated) > 0 {
		return answerCheck(c, http.StatusBadRequest, CheckAnswer{
			Message:  failsBecause + "there are absent or outdated pods; look up the payload",
			Absent:   a.absent,
			Outdated: a.outdated,
		})
	}
	bad, unclear := "", ""
	if matrix {
		bad, unclear = s.judgePaths()
	}
	if bad != "" { // what is known to be bad needs no complete list of agents
		return answerCheck(c, http.StatusBadRequest, CheckAnswer{Message: failsBecause + bad})
	}
	if err := s.doubt(c, a); err != nil {
		return err
	}
	if unclear != "" {
		return cannotKnow(c, askAgain, "%s", unclear)
	}
	message := fmt.Sprintf("All %d pods successfully reported back to the server", len(a.records))
	return answerCheck(c, http.StatusOK, CheckAnswer{Message: message})
}

// wantsMatrix reads the parameter matrix, which is true without a value. The original server ignored all parameters, so
// others are ignored too, unless they look like an attempt at this one: the check would then pass while paths fail.
func wantsMatrix(c echo.Context) (wanted bool, err error) {
	for pair := range strings.SplitSeq(c.Request().URL.RawQuery, "&") {
		if text, err := url.QueryUnescape(pair); err == nil {
			pair = text
		}
		key, text, _ := strings.Cut(pair, "=")
		if key == "matrix" {
			on, err := parse.Bool(cmp.Or(text, "true"))
			if err != nil {
				return false, fmt.Errorf("matrix %q: %w", wire.Clip(text), err)
			}
			wanted = wanted || on
		} else if strings.Contains(pair, "matrix=") || resembles(key, "matrix") {
			return false, fmt.Errorf("parameter %q: want matrix=true, after ? or &", wire.Clip(pair))
		}
	}
	return wanted, nil
}

// resembles reports whether text may be word with letters swapped, or with one missing, added or wrong.
func resembles(text, word string) bool {
	shared := 0
	for _, letter := range word {
		if strings.ContainsRune(text, letter) {
			shared++
		}
	}
	return shared >= len(word)-1 && len(text) <= len(word)+1
}

func answerCheck(c echo.Context, status int, answer CheckAnswer) error {
	body, err := json.Marshal(answer)
	if err != nil {
		return fmt.Errorf("connectivity check: %w", err)
	}
	return c.JSONBlob(status, body)
}

// judgePaths says what is bad about paths and findings, and what is unclear about paths; "" is nothing.
func (s *Server) judgePaths() (bad, unclear string) {
	findings := s.Findings() // the worst comes first
	view, gap := s.View(), s.Coverage().Blocker()
	total, by := 0, [probe.States]int{}
	accepted := view.AcceptedCounts()
	for k, count := range view.Counts() {
		total += count.Total
		for state, n := range count.ByState {
			by[state] += n - accepted[k].ByState[state]
		}
	}
	switch {
	case by[probe.Failing] > 0:
		return fmt.Sprintf("%d paths are failing; look up /api/v1/matrix", by[probe.Failing]), ""
	case by[probe.Degraded] > 0:
		return fmt.Sprintf("%d paths are degraded; look up /api/v1/matrix", by[probe.Degraded]), ""
	case len(findings) > 0 && findings[0].Counts():
		return fmt.Sprintf("a finding is open: %s; look up /api/v1/findings", findings[0].Summary), ""
	case total == 0:
		return "", "no path is known; look up /api/v1/matrix"
	case gap != "":
		return "", gap
	case view.State() != probe.OK:
		return "", fmt.Sprintf("%d of %d paths are unknown; look up /api/v1/matrix", by[probe.Unknown], total)
	}
	return "", ""
}

// failsBecause is how the original server began when agents were missing.
const failsBecause = "Connectivity check fails. Reason: "

// checkFailed is how the original server began when it could not know: people search for it.
const checkFailed = "Error occurred while checking the agents. Details"

// vanishedAfter is how long a record may be without a pod before it goes: Kubernetes may tell of a
// new pod later than the pod itself.
const vanishedAfter = time.Minute

// Sweep removes the records of agents that no longer exist, and the counters of labels no longer in
// use. cmd calls it every few seconds. When nobody knows which agents exist it removes nothing.
func (s *Server) Sweep(ctx context.Context) error {
	now := s.now()
	pods, err := s.cfg.Expected.Expected(now)
	if err != nil {
		return fmt.Errorf("sweep: %w", err)
	}
	exists := make(map[string]bool, len(pods))
	for _, p := range pods {
		exists[p.Name] = true
	}
	records, err := s.cfg.Store.All(ctx)
	if err != nil {
		return fmt.Errorf("sweep: %w", err)
	}
	var gone []string
	used := map[string]bool{}
	for _, rec := range records {
		if !exists[rec.Name] && now.Sub(rec.LastUpdated) > vanishedAfter {
			gone = append(gone, rec.Name)
			continue
		}
		used[rec.Label()] = true
	}
	s.book.keep(used)
	if len(gone) == 0 {
		return nil
	}
	if err := s.cfg.Store.Delete(ctx, gone...); err != nil {
		return fmt.Errorf("sweep: store: %w", err)
	}
	s.log.Info("removed agents that no longer exist", "agents", gone[:min(len(gone), 10)], "number", len(gone))
	return nil
}

// ErrPodsUnknown says that Kubernetes never told which agents there are.
var ErrPodsUnknown = errors.New("the list of agents is not known")

// AgentSeries returns the original metrics of the agents that exist, one for each label: when two
// pods share one, the later report counts. The error is the store's unless it wraps ErrPodsUnknown.
func (s *Server) AgentSeries(ctx context.Context) ([]AgentSeries, error) {
	now := s.now()
	pods, err := s.cfg.Expected.Expected(now)
	if err != nil && s.podsProven {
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
	latest := map[string]*wire.Record{}
	for _, rec := range records {
		label := rec.Label()
		if old := latest[label]; exists[rec.Name] && (old == nil || rec.LastUpdated.After(old.LastUpdated)) {
			latest[label] = rec
		}
	}
	out := make([]AgentSeries, 0, len(latest))
	for label, rec := range latest {
		since := rec.LastUpdated
		if since.Before(s.started) {
			since = s.started
		}
		a := AgentSeries{Label: label, Probes: s.book.series(label, rec.Series(), now)}
		a.Reports, a.Missed = s.book.count(label, rec.Interval(), since, now)
		out = append(out, a)
	}
	slices.SortFunc(out, func(a, b AgentSeries) int { return strings.Compare(a.Label, b.Label) })
	return out, nil
}

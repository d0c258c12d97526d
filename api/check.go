package api

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"netchecker/api/verdict"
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

// startingHeader counts the pods that are too young to owe a report, and have sent none. The body has no room for
// that, since it is the original server's.
const startingHeader = "Netchecker-Starting-Pods"

// starting returns the number for startingHeader.
func (a *attendance) starting() (n int) {
	for _, pod := range a.pods {
		_, hasReported := slices.BinarySearchFunc(a.records, pod.Name, func(r *wire.Record, name string) int {
			return strings.Compare(r.Name, name)
		})
		if !pod.Due && !hasReported {
			n++
		}
	}
	return n
}

// connectivityCheck serves GET /api/v1/connectivity_check: 200 when every expected agent reported
// within two of its intervals, 400 with those that did not, 500 when nobody can know. With
// ?matrix=true it follows the verdict: 200 for ok, 500 for unknown, and otherwise 400.
func (s *Server) connectivityCheck(c echo.Context) error {
	matrix, err := wantsMatrix(c)
	if err != nil {
		return wire.Fail(http.StatusBadRequest, err)
	}
	s.sayStore(c)
	view := s.sharedView()
	a, err := s.attendance(c.Request().Context(), view)
	if err != nil {
		return cannotKnow(c, err)
	}
	if matrix {
		a = a.judged
	}
	if len(a.absent)+len(a.outdated) > 0 {
		return answerCheck(c, http.StatusBadRequest, CheckAnswer{
			Message:  failsBecause + "there are absent or outdated pods; look up the payload",
			Absent:   a.absent,
			Outdated: a.outdated,
		})
	}
	doubt := s.doubt(a)
	if matrix {
		in := s.verdictInput(c.Request().Context(), view, s.Findings())
		v := verdict.Judge(in)
		if v.IsFault() {
			return answerCheck(c, http.StatusBadRequest, CheckAnswer{Message: failsBecause + checkText(v, &in)})
		}
		if v.State == probe.Unknown && doubt == nil {
			doubt = notYet(askAgain, "%s", checkText(v, &in))
		}
	}
	if doubt != nil {
		return cannotKnow(c, doubt)
	}
	if starting := a.starting(); starting > 0 {
		c.Response().Header().Set(startingHeader, strconv.Itoa(starting))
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

// checkText words a verdict that is not ok. Scripts search for these messages.
func checkText(v verdict.Verdict, in *verdict.Input) string {
	for _, state := range []probe.State{probe.Failing, probe.Degraded} {
		if n := in.Paths[state]; n > 0 {
			return fmt.Sprintf("%d paths are %s; look up /api/v1/matrix", n, state)
		}
	}
	switch v.Reason {
	case verdict.ByFinding:
		return "a finding is open: " + v.Summary + "; look up /api/v1/findings"
	case verdict.ByPaths:
		return v.Summary + "; look up /api/v1/matrix"
	}
	return v.Summary
}

// cannotKnow answers a check without a result, and says when to ask again if waiting helps.
func cannotKnow(c echo.Context, err error) error {
	if early, ok := errors.AsType[notYetError](err); ok {
		seconds := max(int(math.Ceil(early.wait.Seconds())), 1)
		c.Response().Header().Set("Retry-After", strconv.Itoa(seconds))
		err = fmt.Errorf("%w; ask again in %d s", err, seconds)
	}
	return wire.Failf(http.StatusInternalServerError, "%s: %w", checkFailed, err)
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
	absences := s.sharedView().Absences()
	for _, rec := range latest {
		if a, exists := s.seriesOf(rec, absences, now); exists {
			out = append(out, a)
		}
	}
	slices.SortFunc(out, func(a, b AgentSeries) int { return strings.Compare(a.Label, b.Label) })
	return out, nil
}

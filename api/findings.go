package api

import (
	"errors"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/labstack/echo/v4"

	"netchecker/api/show"
	"netchecker/api/verdict"
	"netchecker/api/wire"
	"netchecker/mesh"
	"netchecker/mesh/diagnose"
	"netchecker/probe"
)

// findingsAnswer is the answer of /api/v1/findings.
type findingsAnswer struct {
	Findings []diagnose.Finding `json:"findings"`
	// LeftOut counts the findings that are about other nodes than the chosen one.
	LeftOut int                  `json:"left_out,omitempty"`
	Entries []mesh.AcceptedEntry `json:"accepted_entries,omitempty"`
}

// getFindings serves GET /api/v1/findings: what is broken now, was at a moment, or has been since one.
func (s *Server) getFindings(c echo.Context) error {
	values, err := queryOf(c, "at", "node", "since")
	if err != nil {
		return err
	}
	now := s.now()
	at, err := momentOf("at", values, now)
	if err != nil {
		return wire.Fail(http.StatusBadRequest, err)
	}
	since, err := momentOf("since", values, now)
	if err != nil {
		return wire.Fail(http.StatusBadRequest, err)
	}
	switch {
	case !at.IsZero() && !since.IsZero():
		return wire.Failf(http.StatusBadRequest, "at and since: want one of them")
	case !since.IsZero() && s.cfg.History == nil:
		return errNoHistory()
	}
	view, found, err := s.findingsAt(c, at)
	if err != nil {
		return err
	}
	if !since.IsZero() {
		found = withCounts(view, s.cfg.History.FindingsSince(since, now))
	}
	node, err := chosenNode(values, view, found)
	if err != nil {
		return wire.Fail(http.StatusBadRequest, err)
	}
	answer := findingsAnswer{Findings: []diagnose.Finding{}}
	for i := range found {
		if node == "" || show.IsAbout(&found[i], node) {
			answer.Findings = append(answer.Findings, found[i])
		}
	}
	answer.Findings = readable(c, answer.Findings)
	answer.LeftOut = len(found) - len(answer.Findings)
	if at.IsZero() {
		answer.Entries = view.Acceptance().Entries
	}
	return sendJSON(c, "findings", answer)
}

// getFinding serves GET /api/v1/findings/ID: one finding, open or closed, or as it was at a moment.
func (s *Server) getFinding(c echo.Context) error {
	values, err := queryOf(c, "at")
	if err != nil {
		return err
	}
	at, err := momentOf("at", values, s.now())
	if err != nil {
		return wire.Fail(http.StatusBadRequest, err)
	}
	handle, err := show.ParseHandle(c.Param("id"))
	if err != nil {
		return wire.Failf(http.StatusBadRequest, "finding %q: %w", wire.Clip(c.Param("id")), err)
	}
	_, open, err := s.findingsAt(c, at)
	if err != nil {
		return err
	}
	named, err := s.namedFindings(s.knownFindings(open), handle)
	if err != nil {
		return err
	}
	if !at.IsZero() && !hasFinding(open, named[0].ID) {
		return errNotOpen(handle, &named[0], at)
	}
	return sendJSON(c, "finding", &readable(c, named[:1])[0])
}

// findingsAt returns the view and the open findings of a moment, or of now for the zero time.
func (s *Server) findingsAt(c echo.Context, at time.Time) (view *mesh.View, found []diagnose.Finding, err error) {
	if at.IsZero() {
		view, found = s.sharedView(), s.Findings()
	} else if view, found, err = s.past(c, at); err != nil {
		return nil, nil, err
	}
	return view, withCounts(view, found), nil
}

// maxRecounted is the most bad paths that each answer counts. The millions of a large partition would take a fifth of
// the server's CPU time.
const maxRecounted = 100_000

// withCounts counts the paths of open findings again. The diagnosis has counted them in an earlier view, and an answer
// must not state another number than it lists.
func withCounts(view *mesh.View, findings []diagnose.Finding) []diagnose.Finding {
	bad := 0
	for _, counts := range view.Counts() {
		bad += counts.ByState[probe.Degraded] + counts.ByState[probe.Failing]
	}
	if bad > maxRecounted {
		return slices.Clone(findings)
	}
	return verdict.MarksOf(view, findings).Count(view, findings)
}

// chosenNode returns the node that the parameter node means, "" for none. It need not have an agent.
func chosenNode(values url.Values, view *mesh.View, findings []diagnose.Finding) (string, error) {
	if !values.Has("node") {
		return "", nil
	}
	others := verdict.AbsentNodesOf(view).Names()
	for i := range findings {
		others = append(others, show.NodesOf(&findings[i])...)
	}
	others = slices.DeleteFunc(others, func(node string) bool { return hasNode(view.Agents(), node) })
	slices.Sort(others)
	return nodeOf("node", values, view.Agents(), slices.Compact(others)...)
}

// knownFindings returns some open findings, followed by all others of the history, the latest first.
func (s *Server) knownFindings(open []diagnose.Finding) []diagnose.Finding {
	if s.cfg.History == nil {
		return open
	}
	isOpen := map[string]bool{}
	for i := range open {
		isOpen[open[i].ID] = true
	}
	kept := s.cfg.History.FindingsSince(time.Time{}, s.now())
	return slices.Concat(open, slices.DeleteFunc(kept, func(f diagnose.Finding) bool { return isOpen[f.ID] }))
}

// namedFindings is show.Named with the errors of the API.
func (s *Server) namedFindings(known []diagnose.Finding, handle string) ([]diagnose.Finding, error) {
	named, err := show.Named(known, handle)
	switch isUnknown := errors.Is(err, show.ErrNoFinding); {
	case isUnknown && s.cfg.History == nil:
		return nil, wire.Failf(http.StatusNotFound, "finding %q: %w is open, and this server keeps no history",
			handle, err)
	case isUnknown:
		return nil, wire.Failf(http.StatusNotFound, "finding %q: %w is open or in this server's history", handle, err)
	case err != nil:
		return nil, wire.Failf(http.StatusBadRequest, "finding %q: %w", handle, err)
	}
	return named, nil
}

// openIDs returns the IDs of those findings of a moment that a handle names. One that was merged into another stands
// for that.
func (s *Server) openIDs(open []diagnose.Finding, handle string, at time.Time) (ids []string, err error) {
	known := s.knownFindings(open)
	named, err := s.namedFindings(known, handle)
	if err != nil {
		return nil, err
	}
	for i := range named {
		if hasFinding(open, named[i].ID) {
			ids = append(ids, named[i].ID)
		}
	}
	if len(ids) > 0 {
		return ids, nil
	}
	const mostMerges = 16 // a finding may reopen, so merges can lead in a circle
	f := &named[0]
	for range mostMerges {
		into := slices.IndexFunc(known, func(other diagnose.Finding) bool { return other.ID == f.MergedInto })
		if into < 0 || f.ClosedAt == nil || !at.IsZero() && at.Before(*f.ClosedAt) {
			break
		}
		f = &known[into]
		if hasFinding(open, f.ID) {
			return []string{f.ID}, nil
		}
	}
	return nil, errNotOpen(handle, &named[0], at)
}

func hasFinding(list []diagnose.Finding, id string) bool {
	return slices.ContainsFunc(list, func(f diagnose.Finding) bool { return f.ID == id })
}

// errNotOpen says when a finding was open that is not at a moment, or now for the zero time.
func errNotOpen(handle string, f *diagnose.Finding, at time.Time) error {
	form := func(t time.Time) string { return t.UTC().Format(time.RFC3339) }
	when := "is not open"
	if !at.IsZero() {
		when = "was not open at " + form(at)
	}
	if f.ClosedAt == nil {
		return wire.Failf(http.StatusNotFound, "finding %q: %s; its fault began at %s", handle, when, form(f.Since))
	}
	return wire.Failf(http.StatusNotFound, "finding %q: %s; its fault lasted from %s to %s, so set at to a time "+
		"shortly before its end", handle, when, form(f.Since), form(*f.ClosedAt))
}

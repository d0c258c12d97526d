package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"

	"netchecker/api/verdict"
	"netchecker/cmd/internal/reply"
	"netchecker/internal/plural"
	"netchecker/mesh"
	"netchecker/probe"
)

// judgement is a verdict, and the joining nodes that it does not cover yet.
type judgement struct {
	verdict.Verdict
	joining []string
}

// judge returns the server's verdict, but not ok with fewer than so many nodes. It reads the overview: a matrix lists
// the failing paths, and would not arrive in time when a large cluster falls apart.
func (s *asker) judge(ctx context.Context, nodes int) judgement {
	var m reply.Overview
	if err := s.read(ctx, "/api/v1/overview", nil, &m); err != nil {
		return judgement{Verdict: verdict.Verdict{Summary: err.Error()}}
	}
	v, in := m.Verdict(), verdictInput(&m)
	if v.Summary == "" { // a server before 2.3.0
		in.MissingReports, in.ReportsErr = s.missingReports(ctx)
		v = verdict.Judge(in)
	}
	if v.IsFault() && v.Headline == "" { // a server up to 2.3.0
		v.Headline = in.Headline(v)
	}
	if !v.IsFault() && len(m.Nodes) > 0 && in.ReportingNodes < nodes {
		v.State = probe.Unknown
		v.Summary = plural.Choose(in.ReportingNodes, "node reports", "nodes report") + ", " +
			plural.Choose(nodes, "is", "are") + " asked for"
		v.Summary += m.Absent.Clauses()
	}
	v.Summary = clean(v.Summary)
	v.Headline = clean(v.Headline)
	for i := range v.Notes {
		v.Notes[i] = clean(v.Notes[i])
	}
	isNotJoining := func(n verdict.AbsentNode) bool { return n.Phase != mesh.PhaseJoining.String() }
	return judgement{v, slices.DeleteFunc(m.Absent, isNotJoining).Names()}
}

func verdictInput(m *reply.Overview) verdict.Input {
	in := verdict.Input{Findings: m.Findings, Coverage: m.Coverage, Entries: m.Entries}
	in.PathState, _ = probe.ParseState(m.PathState) // any other word is unknown
	for _, all := range m.Paths {
		counts := all.Unaccepted()
		in.Paths[probe.OK] += counts.OK
		in.Paths[probe.Degraded] += counts.Degraded
		in.Paths[probe.Failing] += counts.Failing
		in.Paths[probe.Unknown] += counts.Unknown
		in.AcceptedPaths += all.Accepted.Degraded + all.Accepted.Failing + all.Accepted.Unknown
	}
	for _, n := range m.Nodes {
		if n.Pod.State == reply.Reporting || n.Host.State == reply.Reporting {
			in.ReportingNodes++
		}
		if n.Pod.Accepted || n.Host.Accepted {
			in.AcceptedSilentNodes++
		}
	}
	return in
}

// missingReports returns the agents that connectivity_check lists as absent or outdated.
func (s *asker) missingReports(ctx context.Context) ([]string, error) {
	err := s.get(ctx, "/api/v1/connectivity_check", nil, io.Discard)
	var answer struct{ Absent, Outdated []string }
	if r, ok := errors.AsType[*refusal](err); !ok || json.Unmarshal(r.body, &answer) != nil {
		return nil, err
	}
	return slices.Concat(answer.Absent, answer.Outdated), err
}

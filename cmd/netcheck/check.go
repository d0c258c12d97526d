package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"netchecker/api/client"
	"netchecker/cmd/cli"
	"netchecker/mesh/coverage"
	"netchecker/mesh/diagnose"
	"netchecker/probe"
)

// The verdicts of check, which are its exit statuses.
const (
	allWell verdict = 0
	unclear verdict = 1
	notWell verdict = 2
)

// checkEvery is how often check --wait looks.
const checkEvery = 500 * time.Millisecond

// cannotTell is why check cannot tell, also when its command line is wrong: 2 would say that
// something fails.
type cannotTell struct{ error }

func (c cannotTell) Unwrap() error { return c.error }

func newCheck(s *asker, o *output) *cobra.Command {
	wait, nodes := time.Duration(0), 0
	cmd := &cobra.Command{
		Use:   "check",
		Short: "Exits with 0 when all is well, 1 when it cannot tell, 2 when something fails",
		Long: `Exits with 0 when every path is ok and no finding is worse than an info, with 2 when a path is failing
or degraded or such a finding is open or an agent's report is missing, and with 1 when it cannot tell: the server
does not answer, it has just started, paths are unknown, a network, a node or DNS is not watched, or fewer nodes
report than --nodes asks for. It prints one line that says which. The paths of agents that shut down cleanly are
counted as unknown, but do not change the exit status.`,
		Args: func(cmd *cobra.Command, given []string) error {
			if err := cobra.NoArgs(cmd, given); err != nil {
				return cannotTell{err}
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			if wait < 0 || nodes < 0 {
				return cannotTell{cli.Usagef("--wait and --nodes: want 0 or more")}
			}
			v, line := s.await(cmd.Context(), wait, nodes)
			if err := printVerdict(o, v, line); err != nil {
				return cannotTell{err}
			}
			if v == allWell {
				return nil
			}
			return v
		},
	}
	cmd.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return cannotTell{err} })
	cmd.Flags().DurationVar(&wait, "wait", 0, "how long to `wait` until all is well, such as 60s")
	cmd.Flags().IntVar(&nodes, "nodes", 0, "require at least this `number` of nodes")
	o.flags(cmd)
	return cmd
}

// state names a verdict in JSON and CSV.
func (v verdict) state() string {
	return [...]string{allWell: "ok", unclear: "unknown", notWell: "failing"}[v]
}

// printVerdict prints the line of judge, or its two parts under the names that clusters gives them.
func printVerdict(o *output, v verdict, line string) error {
	_, summary, _ := strings.Cut(line, ": ")
	switch o.form {
	case formJSON:
		return json.NewEncoder(o.w).Encode(map[string]string{"state": v.state(), "summary": summary})
	case formCSV:
		return (&table{header: []string{"state", "summary"}, rows: [][]string{{v.state(), summary}}}).print(o, "")
	}
	_, err := fmt.Fprintln(o.w, o.paint(line))
	return err
}

// leastTime is what an answer may take at least, however little of check --wait is left.
const leastTime = 2 * time.Second

// await judges until all is well or the time is up. With --wait a silent server holds it no longer than
// that, or leastTime more; without, it asks once, as patiently as every command.
func (s *asker) await(ctx context.Context, patience time.Duration, nodes int) (verdict, string) {
	deadline := time.Now().Add(patience)
	what := "waiting until all is well, at most until " + deadline.UTC().Format(time.TimeOnly+"Z")
	wait := s.progress.begin(what)
	defer wait.end()
	for {
		asks, cancel := ctx, context.CancelFunc(func() {})
		if patience > 0 {
			asks, cancel = context.WithTimeout(ctx, max(time.Until(deadline), leastTime))
		}
		v, line := s.judge(asks, nodes)
		cancel()
		if v == allWell || ctx.Err() != nil || !time.Now().Before(deadline) {
			return v, line
		}
		wait.now(what + ": " + line)
		select {
		case <-ctx.Done():
		case <-time.After(checkEvery):
		}
	}
}

// overview is what check wants of /api/v1/overview.
type overview struct {
	State    string
	Paths    map[string]client.Counts
	Nodes    []struct{ Pod, Host overviewAgent }
	Findings []diagnose.Finding
	Coverage *coverage.Report
}

type overviewAgent struct {
	State    string
	Accepted bool
}

// judge asks once. Its verdict is that of connectivity_check?matrix=true: 200, 500 and 400 there are 0, 1 and 2 here.
// It asks for the overview, which has all it wants of the paths in a few bytes: a matrix that lists the failing paths
// grows with them, and would not come in time when a large cluster falls apart.
func (s *asker) judge(ctx context.Context, nodes int) (verdict, string) {
	var m overview
	if err := s.read(ctx, "/api/v1/overview", nil, &m); err != nil {
		return unclear, "cannot tell: " + err.Error()
	}
	v, line := m.judge(nodes)
	if v == notWell {
		return v, line
	}
	err := s.get(ctx, "/api/v1/connectivity_check", nil, io.Discard)
	if r, ok := errors.AsType[*refusal](err); ok {
		if names := missing(r.body); len(names) > 0 {
			return notWell, fmt.Sprintf("failing: the reports of %d agents are missing or old: %s",
				len(names), someOf(names))
		}
	}
	if err != nil && v == allWell {
		return unclear, "cannot tell: " + err.Error()
	}
	return v, line
}

// missing are the agents whose reports are missing or old, by the answer of connectivity_check.
func missing(body []byte) []string {
	var told struct{ Absent, Outdated []string }
	if json.Unmarshal(body, &told) != nil {
		return nil // some other answer
	}
	return byName(slices.Concat(told.Absent, told.Outdated))
}

// someOf lists the first few names.
func someOf(names []string) string {
	const few = 5
	if len(names) > few {
		names = append(names[:few:few], "…")
	}
	return clean(strings.Join(names, ", "))
}

// judge says what the paths and findings come to.
func (m *overview) judge(nodes int) (verdict, string) {
	counts, reporting := client.Counts{}, 0
	for _, c := range m.Paths {
		c = c.Unaccepted()
		counts.Total += c.Total
		counts.OK += c.OK
		counts.Failing += c.Failing
		counts.Degraded += c.Degraded
		counts.Unknown += c.Unknown
	}
	for _, n := range m.Nodes {
		if n.Pod.State == "reporting" || n.Host.State == "reporting" {
			reporting++
		}
	}
	for i := range m.Findings { // the worst comes first
		if f := &m.Findings[i]; f.Counts() {
			return notWell, fmt.Sprintf("failing: %s", clean(f.Summary))
		}
	}
	accepted := m.acceptedText(counts.Total - counts.OK - counts.Degraded - counts.Failing - counts.Unknown)
	state, err := probe.ParseState(m.State)
	switch {
	case err != nil:
		return unclear, fmt.Sprintf("cannot tell: the server says %q", clean(m.State))
	case state >= probe.Degraded:
		return notWell, fmt.Sprintf("failing: %d paths failing, %d degraded, of %d",
			counts.Failing, counts.Degraded, counts.Total)
	case counts.Total == 0:
		return unclear, "cannot tell: no path is known"
	case reporting < nodes:
		return unclear, fmt.Sprintf("cannot tell: %d nodes report, %d are asked for", reporting, nodes)
	case m.Coverage.Blocker() != "":
		return unclear, "cannot tell: " + clean(m.Coverage.Blocker())
	case state != probe.OK:
		return unclear, fmt.Sprintf("cannot tell: %d of %d paths are unknown", counts.Unknown, counts.Total)
	case counts.Unknown > 0: // the server's state leaves out only these
		return allWell, fmt.Sprintf("ok: %d paths between %d nodes; %d more are unknown because agents have left",
			counts.OK, reporting, counts.Unknown) + accepted
	}
	return allWell, fmt.Sprintf("ok: %d paths between %d nodes", counts.OK, reporting) + accepted
}

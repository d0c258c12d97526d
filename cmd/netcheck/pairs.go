package main

import (
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"netchecker/api/client"
	"netchecker/api/show"
	"netchecker/api/verdict"
	"netchecker/internal/plural"
	"netchecker/probe"
)

// pairList is the part of /api/v1/matrix that lists paths.
type pairList struct {
	verdict.Fields
	Pairs []client.Pair
}

func newPairs(s *asker, o *output) *cobra.Command {
	var query url.Values
	cmd := &cobra.Command{
		Use:   "pairs",
		Short: "Lists the paths that are not ok or that a finding is about, one a line",
		Args:  args(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if o.form == formJSON {
				return raw(cmd.Context(), s, o, "/api/v1/matrix", unbounded(query))
			}
			var list pairList
			if err := s.read(cmd.Context(), "/api/v1/matrix", unbounded(query), &list); err != nil {
				return err
			}
			return list.print(o, cmd.ErrOrStderr(), query)
		},
	}
	o.flags(cmd)
	query = o.matrixParameters(s, cmd)
	return cmd
}

// print writes the paths, and notes to standard error.
func (l *pairList) print(o *output, stderr io.Writer, query url.Values) (err error) {
	sortPairs(l.Pairs)
	isEmpty := !slices.ContainsFunc(l.Pairs, func(p client.Pair) bool { return p.Reason == "" })
	if o.form == formTable && !choosesStates(query) {
		err = printFolded(o, l.Pairs, noPairs(query))
	} else {
		err = pairTable(o, l.Pairs).print(o, noPairs(query))
	}
	if v := l.Verdict(); isEmpty && v.State != probe.OK { // an empty list must not pass for a healthy network
		fmt.Fprintf(stderr, "note: the verdict is %s: %s\n", v.State, short(v.Line()))
	}
	return err
}

// printFolded prints the judged paths, and only the number of the excused ones, which would bury them.
func printFolded(o *output, pairs []client.Pair, none string) error {
	all := len(pairs)
	judged := slices.DeleteFunc(pairs, func(p client.Pair) bool { return p.Reason != "" })
	if len(judged) == all {
		return pairTable(o, judged).print(o, none)
	}
	if err := pairTable(o, judged).print(o, "among the judged paths, "+none); err != nil {
		return err
	}
	return o.lines(fmt.Sprintf("not listed: %s of agents that are excused or have left; "+
		"--state unknown lists them", plural.Count(all-len(judged), "unknown path")))
}

// noPairs says that there are no pairs, of those alone that were asked for: others may be failing.
func noPairs(query url.Values) string {
	few := slices.ContainsFunc([]string{"path", "family", "source", "destination", "node"}, query.Has)
	state := query.Has("state")
	switch {
	case query.Has("finding") && (few || state):
		return "no path asked for is one of the finding's"
	case query.Has("finding"):
		return "the finding is about no path"
	case few && state:
		return "no path asked for is in that state"
	case few:
		return "no path asked for is degraded, failing or unknown"
	case state:
		return "no path is in the state asked for"
	}
	return "no path is degraded, failing or unknown"
}

// probeNames are the probes in the order of the API.
var probeNames = [...]string{"udp", "mtu", "tcp", "icmp"}

func pairTable(o *output, pairs []client.Pair) *table {
	t := &table{plain: 11, header: []string{
		"state", "from", "to", "path", "since", "udp", "mtu", "tcp", "icmp",
		"lost there", "lost back", "rtt ms", "family", "max bytes", "flows", "error", "accepted", "findings",
	}}
	for i := range pairs {
		p := &pairs[i]
		udp, mtu := p.Probes["udp"], p.Probes["mtu"]
		row := []string{p.State, p.Source, p.Destination, p.Path, o.moment(p.Since)}
		for _, name := range probeNames {
			row = append(row, p.Probes[name].State)
		}
		row = append(row, share(udp.ForwardLoss), share(udp.ReturnLoss), number(udp.RTT))
		row = append(row, p.Family, number(float64(mtu.MaxBytes)), udp.BadFlows, errorOf(p), "")
		if p.Accepted && o.form == formTable {
			row[0] += " (accepted)"
		} else if p.Accepted {
			row[len(row)-1] = "true"
		}
		if p.State == "ok" && len(p.Findings) > 0 && o.form != formCSV {
			row[0] = show.Marked
		}
		if p.Reason != "" && o.form != formCSV {
			row[0] += " (excused)"
		}
		t.rows = append(t.rows, append(row, strings.Join(p.Findings, " ")))
	}
	if o.form == formTable { // the family takes the place of the round trip; wide and csv keep their order
		for _, row := range append(t.rows, t.header) {
			row[t.plain] = row[t.plain+1]
		}
		t.plain++
	}
	return t
}

// number writes a number; nothing for 0, which stands for what nobody measured.
func number(v float64) string {
	if v == 0 {
		return ""
	}
	return fmt.Sprintf("%.4g", v)
}

// errorOf is the first error of a path's probes.
func errorOf(p *client.Pair) string {
	for _, name := range probeNames {
		if e := p.Probes[name].Error; e != "" && p.Probes[name].State != "ok" {
			return name + " " + e
		}
	}
	return ""
}

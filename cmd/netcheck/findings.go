package main

import (
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"netchecker/api/show"
	"netchecker/cmd/cli"
	"netchecker/internal/parse"
	"netchecker/mesh"
	"netchecker/mesh/diagnose"
)

// findingList is the answer of /api/v1/findings.
type findingList struct {
	Findings []diagnose.Finding   `json:"findings"`
	Entries  []mesh.AcceptedEntry `json:"accepted_entries"`
}

func newFindings(s *asker, o *output) *cobra.Command {
	var query url.Values
	asEntries, firewall := false, fixesOnly
	cmd := &cobra.Command{
		Use:   "findings",
		Short: "Says what is broken and why; with --since also findings that have closed",
		Args:  args(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if asEntries && o.form == formCSV {
				return cli.Usagef("--accept prints YAML, or JSON with -o json")
			}
			if o.form == formJSON && !asEntries {
				return raw(cmd.Context(), s, o, "/api/v1/findings", query)
			}
			var list findingList
			if err := s.read(cmd.Context(), "/api/v1/findings", query, &list); err != nil {
				return err
			}
			if asEntries {
				return printEntries(cmd.Context(), s, o, list.Findings)
			}
			return list.print(o, firewall)
		},
	}
	o.flags(cmd)
	cmd.Flags().BoolVar(&asEntries, "accept", false,
		"print the entries that would accept these findings; this changes nothing on the server")
	firewalls := append(show.Firewalls(), allFirewalls)
	cmd.Flags().Func("firewall",
		"print the complete steps, also of closed findings, for this `firewall`: "+strings.Join(firewalls, ", "),
		func(text string) (err error) {
			firewall, err = parse.Choice(text, firewalls...)
			return err
		})
	query = o.parameters(cmd, "at", "since")
	return cmd
}

// print adds the entries of the accepted findings that accept nothing.
func (l *findingList) print(o *output, firewall string) error {
	err := printFindings(o, l.Findings, firewall)
	for _, e := range l.Entries {
		if err == nil && e.Note != "" && o.form != formCSV {
			_, err = fmt.Fprintln(o.w, "note:", clean(e.Note))
		}
	}
	return err
}

func printFindings(o *output, list []diagnose.Finding, firewall string) error {
	const nothing = "nothing is found"
	if o.form == formTable {
		if len(list) == 0 {
			_, err := fmt.Fprintln(o.w, nothing)
			return err
		}
		return o.lines(findingsText(list, o.now(), firewall))
	}
	t := &table{plain: 13, header: []string{
		"severity", "since", "ended", "kind", "cause", "where",
		"network", "confidence", "explains", "id", "summary", "check", "accepted",
	}}
	for i := range list {
		f := &list[i]
		ended := time.Time{}
		if f.ClosedAt != nil {
			ended = *f.ClosedAt
		}
		confidence := strconv.FormatFloat(f.Confidence, 'f', 2, 64)
		t.rows = append(t.rows, []string{
			string(f.Severity), o.moment(f.Since), o.moment(ended), string(f.Kind), string(f.Cause), placeOf(f),
			f.Location.Network, confidence, strconv.Itoa(f.Explains), f.ID, clean(f.Summary), clean(f.Check),
			reasonOf(f),
		})
	}
	return t.print(o, nothing)
}

// placeOf is where a finding is, in a word.
func placeOf(f *diagnose.Finding) string {
	l, nodes := &f.Location, byName(f.Location.Nodes)
	switch {
	case l.Source != "":
		return l.Source + " -> " + l.Destination
	case len(nodes) > 3:
		return fmt.Sprintf("%s and %d more", nodes[0], len(nodes)-1)
	case len(nodes) > 0:
		return strings.Join(nodes, ", ")
	}
	return string(l.Scope)
}

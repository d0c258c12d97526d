package main

import (
	"cmp"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"netchecker/cmd/cli"
	"netchecker/mesh"
	"netchecker/mesh/diagnose"
	"netchecker/mesh/diagnose/walk"
)

// findingList is the answer of /api/v1/findings.
type findingList struct {
	Findings []diagnose.Finding   `json:"findings"`
	Entries  []mesh.AcceptedEntry `json:"accepted_entries"`
}

func newFindings(s *asker, o *output) *cobra.Command {
	var query url.Values
	asEntries := false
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
			return list.print(o)
		},
	}
	o.flags(cmd)
	cmd.Flags().BoolVar(&asEntries, "accept", false,
		"print the entries that would accept these findings; this changes nothing on the server")
	query = o.parameters(cmd, "at", "since")
	return cmd
}

// print adds the entries of the accepted findings that accept nothing.
func (l *findingList) print(o *output) error {
	err := printFindings(o, l.Findings, "nothing is found")
	for _, e := range l.Entries {
		if err == nil && e.Note != "" && o.form != formCSV {
			_, err = fmt.Fprintln(o.w, "note:", clean(e.Note))
		}
	}
	return err
}

func printFindings(o *output, list []diagnose.Finding, nothing string) error {
	if o.form == formTable {
		if len(list) == 0 {
			_, err := fmt.Fprintln(o.w, nothing)
			return err
		}
		for i := range list {
			if err := o.lines(findingText(&list[i], o.now())); err != nil {
				return err
			}
		}
		return nil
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

// findingText lays a finding out: what is broken, the observations, and what to do. Older servers send no title.
func findingText(f *diagnose.Finding, now time.Time) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: %s\n", f.Label(), clean(cmp.Or(f.Title, f.Summary)))
	b.WriteString(acceptanceText(f))
	if f.Detail != "" {
		fmt.Fprintf(&b, "    %s\n", clean(f.Detail))
	}
	when := fmt.Sprintf("since %s (%s)", moment(f.Since), ago(now.Sub(f.Since)))
	if f.ClosedAt != nil {
		when = fmt.Sprintf("from %s to %s (%s)", moment(f.Since), moment(*f.ClosedAt), ago(f.ClosedAt.Sub(f.Since)))
	}
	cause := "not known"
	if f.Cause != "" {
		cause = string(f.Cause)
	}
	fmt.Fprintf(&b, "    %s; %s, cause %s, %s, explains %d paths\n",
		when, f.Kind, cause, f.Grade(), f.Explains)
	for _, a := range f.Alternatives {
		if !strings.Contains(f.Detail, a) {
			fmt.Fprintf(&b, "    or: %s\n", clean(a))
		}
	}
	for _, e := range f.Evidence {
		fmt.Fprintf(&b, "    %s\n", clean(e.String()))
	}
	writeWalk(&b, f)
	if f.Check != "" && f.ClosedAt == nil {
		fmt.Fprintf(&b, "    check: %s\n", clean(f.Check))
	}
	if f.Remediation != "" && f.ClosedAt == nil {
		fmt.Fprintf(&b, "    remediation: %s\n", clean(f.Remediation))
	}
	return b.String()
}

// writeWalk writes a line for each hop: what is known of the lost packets there, and the hop's configuration.
func writeWalk(b *strings.Builder, f *diagnose.Finding) {
	if len(f.Walk) == 0 {
		return
	}
	b.WriteString("    walk of a lost packet")
	if w := f.Walked; w.Path != "" {
		fmt.Fprintf(b, ", %s -> %s %s", clean(w.Source), clean(w.Destination), clean(w.Path))
	}
	b.WriteString(":\n")
	for i := range f.Walk {
		h := &f.Walk[i]
		fmt.Fprintf(b, "      %-11s %-15s %s", packetText(h, f.Walk), clean(strings.ReplaceAll(h.Name, "_", " ")),
			clean(h.Node))
		for _, part := range []string{h.Fact, h.Value} {
			if part != "" {
				b.WriteString(": " + clean(part))
			}
		}
		switch {
		case h.State == walk.Broken && h.Expected != "":
			b.WriteString(" (expected: " + clean(h.Expected) + ")")
		case h.State == walk.NotTold:
			b.WriteString(" (not reported)")
		}
		b.WriteByte('\n')
	}
}

// packetText says what became of the lost packets at a hop. Older servers tell only whether a hop is broken.
func packetText(h *walk.Hop, hops []walk.Hop) string {
	lost := 0
	for i := range hops {
		if hops[i].Packet == walk.Lost {
			lost++
		}
	}
	switch {
	case h.Packet == walk.Lost && lost > 1:
		return "suspect"
	case h.Packet == walk.Lost, h.Packet == "" && h.State == walk.Broken:
		return "LOST HERE"
	case h.Packet == walk.Seen:
		return "seen"
	case h.Packet == walk.NotReached:
		return "not reached"
	}
	return "unknown"
}

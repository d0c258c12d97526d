package show

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
)

// textPaths lists the paths, the worst first and the accepted ones last. What an agent that does not report would say
// of its paths is one line. Excused paths follow only if a state or a single pair was asked for.
func (m *Matrix) textPaths(w io.Writer) {
	l := &pathLines{m: m, w: w, hasIPv6: m.View.HasFamily(mesh.IPv6)}
	l.list(m.View.Counts(), judgedPaths)
	l.list(m.View.AcceptedCounts(), acceptedPaths)
	unlisted := m.View.CountExcused()
	if unlisted > 0 && (m.Filter.States != NotOK || m.Filter.Source != "" && m.Filter.Destination != "") {
		l.list(m.View.Counts(), excusedPaths)
		unlisted = 0
	}
	switch {
	case len(m.Agents) == 0:
		io.WriteString(w, "no agent is known yet\n")
	case l.n == 0 && unlisted > 0:
		io.WriteString(w, "among the judged paths, "+none(m.Filter)+"\n")
	case l.n == 0:
		io.WriteString(w, none(m.Filter)+"\n")
	case l.isFull:
		io.WriteString(w, "… and more: format=csv has them all\n")
	}
	if unlisted > 0 {
		fmt.Fprintf(w, "not listed: %d unknown paths of agents that are excused or have left\n", unlisted)
	}
}

// none says that no path was found, of those alone that were looked at: others may be failing.
func none(filter mesh.Filter) string {
	few := filter != mesh.Filter{States: filter.States}
	switch {
	case few && filter.States == NotOK:
		return "no path asked for is degraded, failing or unknown"
	case few:
		return "no path asked for is in that state"
	case filter.States == NotOK:
		return "no path is degraded, failing or unknown"
	}
	return "no path is in the state asked for"
}

// pathLines writes the list of paths, as far as it may go.
type pathLines struct {
	m       *Matrix
	w       io.Writer
	n       int
	isFull  bool // there are more than MaxLines
	hasIPv6 bool // lines then name their family
}

// list writes the paths of a group.
func (l *pathLines) list(counts [mesh.PathKinds]mesh.Counts, group pathGroup) {
	for _, state := range [...]probe.State{probe.Failing, probe.Degraded, probe.Unknown, probe.OK} {
		filter := l.m.Filter
		occurs := slices.ContainsFunc(counts[:], func(c mesh.Counts) bool { return c.ByState[state] > 0 })
		if l.isFull || !occurs || filter.States != 0 && filter.States&mesh.WantState(state) == 0 {
			continue
		}
		filter.States = mesh.WantState(state)
		filter.SkipsAccepted, filter.SkipsExcused = group != acceptedPaths, group != excusedPaths
		for ref, count := range l.m.View.FoldedByName(filter) {
			if groupOf(l.m.View, ref) != group {
				continue
			}
			if l.path(ref, count); l.isFull {
				return
			}
		}
	}
}

// path writes the line of a path, or of so many of an agent that does not report.
func (l *pathLines) path(ref mesh.Ref, count int) {
	from, _, _ := l.m.View.Ends(ref)
	p := l.m.View.Path(ref)
	if a := &l.m.Agents[from]; a.Report != mesh.Reporting {
		if p.IsExcused && !a.Report.IsAway() {
			return // the agent has its line already
		}
		why := "nobody fresh reports them: the agent is " + a.Report.String() + acceptedText(p.IsAccepted)
		l.line(probe.Unknown, a.Key.String(), fmt.Sprintf("%d paths", count), p.Since,
			cmp.Or(agentReason(l.m.View, from), why))
		return
	}
	kind := p.Kind().String()
	if l.hasIPv6 {
		kind += [mesh.Families]string{" v4", " v6"}[p.Family]
	}
	text := cmp.Or(pathReason(l.m.View, ref), pathText(&p)) + acceptedText(p.IsAccepted)
	if p.State == probe.OK && len(l.m.Marks.Faults(&p)) > 0 {
		text += " (in a finding)"
	}
	l.line(p.State, p.Source.Node+" -> "+p.Destination.Node, kind, p.Since, text)
}

func (l *pathLines) line(state probe.State, from, kind string, since time.Time, text string) {
	if l.isFull = l.n == MaxLines; l.isFull {
		return
	}
	if l.n++; l.n == 1 {
		fmt.Fprintf(l.w, pathForm+"\n", "STATE", "FROM -> TO", "PATH", "SINCE", "PROBES")
	}
	ago := "-"
	if !since.IsZero() {
		ago = l.m.ago(since)
	}
	io.WriteString(l.w, strings.TrimRight(fmt.Sprintf(pathForm, state, from, kind, ago, text), " ")+"\n")
}

const pathForm = "%-9s %-28s %-15s %-22s %s"

// pathText says what each probe that is not ok found: its state, loss by direction, error and size.
// Probes that found the same stand together.
func pathText(p *mesh.Path) string {
	var names, texts []string
	probes := p.Measured()
	for k := range probes {
		s := &probes[k]
		if s.State == probe.OK && p.State != probe.OK || s.State == probe.Unknown && s.Code == probe.CodeNone {
			continue
		}
		text := probeText(s)
		if at := slices.Index(texts, text); at >= 0 {
			names[at] += ", " + probe.Kind(k).String()
			continue
		}
		names, texts = append(names, probe.Kind(k).String()), append(texts, text)
	}
	if len(texts) == 0 {
		return "nobody fresh reports it"
	}
	for i := range texts {
		texts[i] = names[i] + " " + texts[i]
	}
	return strings.Join(texts, "; ")
}

func probeText(s *probe.Status) string {
	out := s.State.String()
	if s.State == probe.OK && s.RTT > 0 {
		return out + " " + string(appendMillis(nil, s.RTT)) + " ms"
	}
	if loss, known := s.Loss.Ratio(); known && s.Loss > 0 {
		out += fmt.Sprintf(" %.3g%% lost", loss*100)
		directions := direction(", there ", s.Forward) + direction(", back ", s.Return)
		if directions != "" {
			out += " (" + strings.TrimPrefix(directions, ", ") + ")"
		}
	}
	if s.Code != probe.CodeNone {
		out += " " + s.Code.String()
	}
	if s.BadFlows != 0 {
		out += ", " + badFlows(s.BadFlows) + " flows dead"
	}
	if s.MaxBytes > 0 {
		out += fmt.Sprintf(", largest that passes %d bytes", s.MaxBytes)
	}
	if s.Code == probe.CodeSlow && s.RTT > 0 {
		out += ", " + string(appendMillis(nil, s.RTT)) + " ms"
	}
	return out
}

func direction(word string, l probe.Loss) string {
	if ratio, known := l.Ratio(); known {
		return fmt.Sprintf("%s%.3g%%", word, ratio*100)
	}
	return ""
}

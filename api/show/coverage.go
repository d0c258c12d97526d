package show

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"netchecker/internal/plural"
	"netchecker/mesh/coverage"
)

// textCoverage writes each gap and its remedy, and the notes on what else is not checked. Unless the matrix is full,
// one line stands for all that needs no action. The name of a second network always shows, since the verdict would
// otherwise read as that of the primary one.
func (m *Matrix) textCoverage(w io.Writer) {
	gaps := m.Coverage.List()
	network, notes := noteLines(m.Coverage)
	if !m.IsFull {
		gaps = slices.DeleteFunc(slices.Clone(gaps), func(g coverage.Gap) bool { return g.IsRoutine })
		if folded := len(m.Coverage.List()) - len(gaps) + len(notes); folded > 0 {
			notes = []string{plural.Choose(folded, "limit of the checks needs", "limits of the checks need") +
				" no action; for the list, run: netcheck matrix --detail full"}
		}
	}
	notes = slices.Concat(network, notes)
	for _, g := range gaps {
		label := "LIMITED"
		if g.Blocking {
			label = "NOT WATCHED"
		}
		fmt.Fprintf(w, "%s  %s\n  %s\n", label, printable(g.Summary), printable(g.Remedy))
	}
	if len(gaps) > 0 {
		io.WriteString(w, "\n")
	}
	for _, note := range notes {
		fmt.Fprintf(w, "NOTE  %s\n", printable(note))
	}
	if len(notes) > 0 {
		io.WriteString(w, "\n")
	}
}

// textCoverageLast is textCoverage at the end of a text, with the empty line before it and not after.
func (m *Matrix) textCoverageLast(w io.Writer) {
	var text strings.Builder
	m.textCoverage(&text)
	if text.Len() > 0 {
		io.WriteString(w, "\n"+strings.TrimSuffix(text.String(), "\n"))
	}
}

// noteLines returns the note that names a second network, and the others.
func noteLines(c *coverage.Report) (network, lines []string) {
	if c == nil {
		return nil, nil
	}
	if c.NodePorts != nil && c.NodePorts.State != coverage.NodePortsChecked {
		lines = append(lines, c.NodePorts.Summary)
	}
	for _, n := range c.Notes {
		if n.Subject == coverage.SecondNetwork {
			network = append(network, n.Summary)
			continue
		}
		if n.Setting != "" {
			n.Summary += " To add it: " + n.Setting + "."
		}
		lines = append(lines, n.Summary)
	}
	return network, lines
}

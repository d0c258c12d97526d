package show

import (
	"fmt"
	"io"

	"netchecker/api/verdict"
)

// textVerdict writes the findings, the verdict's summary unless that is one of them, and its notes.
func (m *Matrix) textVerdict(w io.Writer) {
	hasSteps := false
	for i := range m.Findings {
		hasSteps = hasSteps || len(m.Findings[i].Remedy) > 0
		fmt.Fprintf(w, "%s\n", printable(m.Findings[i].Headline()))
	}
	if hasSteps {
		io.WriteString(w, "For all steps, run: netcheck findings\n")
	}
	if m.Verdict.Reason != verdict.ByFinding {
		fmt.Fprintf(w, "verdict %s: %s\n", m.Verdict.State, printable(m.Verdict.Summary))
	}
	for _, note := range m.Verdict.Notes {
		fmt.Fprintf(w, "note: %s\n", printable(note))
	}
	io.WriteString(w, "\n")
}

package diagnose

import (
	"fmt"
	"strings"
)

// sentences are what an operator reads of findings, as golden files keep it.
func sentences(name string, found []Finding) (lines []string) {
	for _, f := range found {
		lines = append(lines,
			fmt.Sprintf("%s\n  %s/%s %s\n  %s. %s", name, f.Kind, f.Cause, f.Severity, f.Title, f.Detail))
		for _, s := range f.Remedy {
			lines = append(lines, fmt.Sprintf("  %s: %.160s", strings.TrimSpace(string(s.Action)+" "+s.Where()),
				strings.TrimSpace(s.Text+" "+s.Command)))
		}
		for _, e := range f.Evidence {
			lines = append(lines, fmt.Sprintf("  - %s: %s = %s, expected %s", e.Node, e.Fact, e.Value, e.Expected))
		}
	}
	return lines
}

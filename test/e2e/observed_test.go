package e2e

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"netchecker/test/oracle"
)

// observed is what the oracle has been shown of a lab or of its recording.
type observed struct {
	oracle.Trial
	// state is the verdict of the matrix, and open are its findings, as of the last observation.
	state   string
	open    []oracle.Finding
	results []oracle.Result
	// diagnosis is what the open findings come to, and changed when that last changed.
	diagnosis string
	changed   time.Time
	// report has a line for each new summary.
	report []string
}

// noteFindings adds what is new about the open findings to the report.
func (j *observed) noteFindings(sinceDamage time.Duration) {
	j.open = j.Open()
	var diagnosis []string
	for _, f := range j.open {
		name := fmt.Sprintf("%s/%s %v", f.Kind, f.Cause, f.Location.Nodes)
		diagnosis = append(diagnosis, name)
		text := fmt.Sprintf("%s: %s [%s]%s", name, f.Summary, f.Check, bracketOf(&f))
		if !slices.ContainsFunc(j.report, func(old string) bool { return strings.HasSuffix(old, text) }) {
			j.report = append(j.report, fmt.Sprintf("%.0f s %s", sinceDamage.Seconds(), text))
			for _, c := range f.Claims {
				if strings.HasSuffix(c.Value, "/s") || strings.Contains(c.Value, "of a test") { // the text has no rates
					j.report = append(j.report, fmt.Sprintf("  %s: %s: %s", c.Node, c.Subject, c.Value))
				}
			}
		}
	}
	if text := fmt.Sprint(diagnosis); text != j.diagnosis {
		j.diagnosis, j.changed = text, time.Now()
	}
}

// bracketOf lists the hops at which a finding puts the loss.
func bracketOf(f *oracle.Finding) (text string) {
	for _, h := range f.Walk {
		if h.Packet == "lost" {
			text += " " + h.Name + "@" + h.Node
		}
	}
	return text
}

// failuresOf lists every false claim of a trial, also one that was withdrawn.
func failuresOf(v oracle.Verdict) (failures []string) {
	for _, e := range v.Errors {
		failures = append(failures, fmt.Sprintf("wrong: %s: %s; in %q", e.Rule, e.Detail, e.Summary))
	}
	return failures
}

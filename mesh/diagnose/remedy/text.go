package remedy

import (
	"slices"
	"strings"

	"netchecker/mesh/diagnose/causes"
)

// Remediation words what to do, for clients that do not show steps. Commands are in backquotes. Of alternatives, which
// would fill a page, it has only the step that identifies them.
func Remediation(steps []causes.Step) string {
	hasFixFirst := len(steps) > 0 && steps[0].Action != causes.Check
	var sentences []string
	for i := range steps {
		s := &steps[i]
		if s.If != "" || hasFixFirst && s.Action == causes.Check {
			continue
		}
		sentence := s.Text
		if s.Command != "" && s.Action != causes.Check {
			sentence += " " + strings.TrimSpace("Run `"+s.Command+"` "+s.Where()) + "."
		}
		if !slices.Contains(sentences, sentence) {
			sentences = append(sentences, sentence)
		}
	}
	return strings.Join(sentences, " ")
}

// Checks joins the commands of the checks, each once, and names the place wherever it changes.
func Checks(steps []causes.Step) string {
	type placed struct{ place, command string }
	var all []placed
	var texts []string
	for i := range steps {
		c := placed{steps[i].Where(), steps[i].Command}
		if steps[i].Action != causes.Check || c.command == "" || slices.Contains(all, c) {
			continue
		}
		text := c.command
		if c.place != "" && (all == nil || all[len(all)-1].place != c.place) {
			text = c.place + ": " + text
		}
		all, texts = append(all, c), append(texts, text)
	}
	return strings.Join(texts, "; ")
}

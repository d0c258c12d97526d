package message

import (
	"cmp"
	"slices"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/remedy"
)

// maxChecks is the number of checks that a finding lists as steps. Its claims have those of all possible causes.
const maxChecks = 2

// ownSteps renders the remedy.
func (t Text) ownSteps() (steps []causes.Step) {
	if len(t.Advice) == 0 {
		return t.Context.Steps(remedy.Advice{Remedy: t.Remedy})
	}
	for _, a := range t.Advice {
		a.Remedy = cmp.Or(a.Remedy, t.Remedy)
		steps = append(steps, t.Context.Steps(a)...)
	}
	return steps
}

// arrange orders the steps of a remedy and the checks of the possible causes. With proof the remedy keeps its order,
// and without it the checks come first.
func arrange(own, ofPossible []causes.Step, isProven bool) []causes.Step {
	var all, checks, fixes []causes.Step
	for _, s := range slices.Concat(own, ofPossible) {
		isRepeated := slices.ContainsFunc(checks, func(c causes.Step) bool { return c.Instruction == s.Instruction })
		switch {
		case s.Action != causes.Check:
			all, fixes = append(all, s), append(fixes, s)
		case len(checks) < maxChecks && !isRepeated:
			all, checks = append(all, s), append(checks, s)
		}
	}
	if isProven {
		return all
	}
	return append(checks, fixes...)
}

package netcheck

import (
	"slices"
	"strings"
	"time"

	"netchecker/mesh/diagnose"
	"netchecker/mesh/diagnose/causes"
)

// maxWords is what a person reads of a finding before acting.
const maxWords = 150

// briefText leaves out the least important parts of a finding until it is short enough, and says how to get them.
func briefText(whole *diagnose.Finding, now time.Time) string {
	f := *whole
	f.Remedy = slices.Clone(f.Remedy)
	text := layOut(&f, now, brief)
	for _, shorten := range []func(*diagnose.Finding){
		dropWalk, dropReportReading, dropEvidence, dropLaterChecks, dropFallbacks, dropKeepAndUndo, keepFirstAction,
		dropFixCommands, keepFirstStep, dropCommands,
	} {
		if len(strings.Fields(text)) <= maxWords {
			break
		}
		shorten(&f)
		text = layOut(&f, now, brief) + "    " + omitted(whole, &f) + ": netcheck findings " + clean(f.ID) + "\n"
	}
	return text
}

func omitted(whole, short *diagnose.Finding) string {
	if stepsText(whole.Remedy, nil) != stepsText(short.Remedy, nil) {
		return "All steps"
	}
	return "More"
}

func dropWalk(f *diagnose.Finding) { f.Walk = nil }

// dropReportReading leaves out the second way to an inspection's report, which is seldom needed.
func dropReportReading(f *diagnose.Finding) {
	for i := range f.Remedy {
		if s := &f.Remedy[i]; s.Action != causes.Fix {
			s.Fallback = causes.Instruction{}
		}
	}
}

func dropEvidence(f *diagnose.Finding) { f.Evidence, f.Alternatives = nil, nil }

func isCheck(s causes.Step) bool { return s.Action == causes.Check }

func dropLaterChecks(f *diagnose.Finding) {
	for i := range f.Remedy {
		f.Remedy[i].Fallback.Command = ""
	}
	if len(f.Remedy) > 1 {
		f.Remedy = slices.Concat(f.Remedy[:1], slices.DeleteFunc(f.Remedy[1:], isCheck))
	}
}

func dropFallbacks(f *diagnose.Finding) {
	for i := range f.Remedy {
		f.Remedy[i].Fallback = causes.Instruction{}
	}
}

func dropKeepAndUndo(f *diagnose.Finding) {
	for i := range f.Remedy {
		f.Remedy[i].Keep, f.Remedy[i].Undo = causes.Instruction{}, causes.Instruction{}
	}
}

// keepFirstAction keeps a check that must precede the fixes, and not these.
func keepFirstAction(f *diagnose.Finding) {
	if len(f.Remedy) > 0 && isCheck(f.Remedy[0]) {
		f.Remedy = f.Remedy[:1]
	}
}

// dropFixCommands drops all or none, since one command may need the next to restore what it removes.
func dropFixCommands(f *diagnose.Finding) {
	for i := range f.Remedy {
		if s := &f.Remedy[i]; s.Action == causes.Fix {
			s.Command = ""
		}
	}
}

// keepFirstStep also keeps the step that prints how to carry it out.
func keepFirstStep(f *diagnose.Finding) {
	if len(f.Remedy) > 0 && f.Remedy[0].Traffic != "" { // the inspection prints the rest
		f.Remedy[0].Text = strings.TrimSpace(strings.SplitAfter(f.Remedy[0].Text, ". ")[0])
	}
	if len(f.Remedy) > 1 {
		isOther := func(s causes.Step) bool { return s.Action != causes.Identify }
		f.Remedy = slices.Concat(f.Remedy[:1], slices.DeleteFunc(f.Remedy[1:], isOther))
	}
}

// dropCommands leaves only what the steps are for. A later step that prints how to carry out the first says nothing
// without its command.
func dropCommands(f *diagnose.Finding) {
	f.Remedy = f.Remedy[:min(len(f.Remedy), 1)]
	for i := range f.Remedy {
		f.Remedy[i].Command = ""
		f.Remedy[i].LookFor = ""
	}
}

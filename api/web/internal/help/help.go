// Package help describes each kind and cause of a finding, as the server's help page and as the reference. Meanings
// come from the comments in package causes, which make docs copies to meanings.json, and remedies from package remedy.
package help

import (
	_ "embed"
	"encoding/json"
	"fmt"

	"netchecker/api/show"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/remedy"
)

//go:embed meanings.json
var meanings []byte

const (
	title        = "Kinds and causes of findings"
	introduction = "A finding's kind is what is broken, and its cause is why. " +
		"Prefer the steps of the finding itself: it fills in each `<VALUE>` that is known, uses the right address " +
		"family, and leaves out steps that do not apply or that need a proof. Commands on nodes need root."
)

// entry is a kind or a cause.
type entry struct {
	// Section is the heading that precedes the entry, if any.
	Section string `json:"section"`
	Name    string `json:"name"`
	Meaning string `json:"meaning"`
}

func entries() (list []entry, err error) {
	if err := json.Unmarshal(meanings, &list); err != nil {
		return nil, fmt.Errorf("meanings.json: %w", err)
	}
	return list, nil
}

// Remedies relies on kinds and causes having different names, as the anchors do.
func (e entry) Remedies() []*remedy.Remedy {
	return append(remedy.OfKind(causes.Kind(e.Name)), remedy.OfCause(causes.Cause(e.Name))...)
}

// stepsOf marks no command as incomplete: most are, and the introduction explains that.
func stepsOf(r *remedy.Remedy) []causes.Step {
	steps := r.Reference()
	for i := range steps {
		steps[i].Ready, steps[i].Keep.Ready, steps[i].Undo.Ready = true, true, true
		if r.Steps[i].NeedsProof {
			steps[i].Text += " (Only for a proven cause.)"
		}
	}
	return steps
}

func stepsText(r *remedy.Remedy) string { return show.Steps(stepsOf(r), "") }

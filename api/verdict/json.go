package verdict

import "netchecker/probe"

// Fields are the keys that a verdict adds to the matrix and the overview.
type Fields struct {
	State   string   `json:"verdict"`
	Reason  Reason   `json:"verdict_reason,omitempty"`
	Summary string   `json:"verdict_summary"`
	Notes   []string `json:"verdict_notes"`
	// Headline is "" without a fault.
	Headline string `json:"verdict_headline,omitempty"`
}

// Fields returns the verdict as the API sends it.
func (v Verdict) Fields() Fields {
	return Fields{v.State.String(), v.Reason, v.Summary, append([]string{}, v.Notes...), v.Headline}
}

// Verdict returns what a server has sent. A state that this version does not know is unknown.
func (f Fields) Verdict() Verdict {
	state, _ := probe.ParseState(f.State)
	return Verdict{state, f.Reason, f.Summary, f.Notes, f.Headline}
}

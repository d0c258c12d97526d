package finding

import "netchecker/mesh/diagnose/causes"

// Labels are those of a finding's alert.
type Labels struct {
	Kind     causes.Kind     `json:"kind"`
	Severity causes.Severity `json:"severity"`
	Node     string          `json:"node,omitempty"`
	Peer     string          `json:"peer,omitempty"`
	Network  string          `json:"network,omitempty"`
}

package acceptlist

import (
	"slices"

	"netchecker/mesh/diagnose"
	"netchecker/mesh/diagnose/causes"
)

// Suggestion is an entry to print.
type Suggestion struct {
	Kind     causes.Kind  `yaml:"kind"                    json:"kind"`
	Cause    causes.Cause `yaml:"cause,omitempty"         json:"cause,omitempty"`
	Nodes    []string     `yaml:"nodes,omitempty,flow"    json:"nodes,omitempty"`
	Peers    []string     `yaml:"peers,omitempty,flow"    json:"peers,omitempty"`
	Network  string       `yaml:"network,omitempty"       json:"network,omitempty"`
	Services []string     `yaml:"services,omitempty,flow" json:"services,omitempty"`
	Reason   string       `yaml:"reason"                  json:"reason"`
}

// Suggest returns the entry that accepts a finding in a mesh of so many nodes; for a split into more than two parts,
// one for each but the largest. The reason is the finding's title.
func Suggest(f *diagnose.Finding, nodes int) (list []Suggestion) {
	s := Suggestion{Kind: f.Kind, Nodes: f.Location.Nodes, Network: f.Location.Network, Services: f.Services}
	if s.Reason = "Known: " + f.Title; f.Title == "" {
		s.Reason = "Known"
	}
	// The proof of why paths fail often needs the node's healthy past, which the restart for a new list loses.
	if len(f.Paths) == 0 {
		s.Cause = f.Cause
	}
	groups := f.Location.Groups
	if len(groups) < 2 {
		return []Suggestion{s}
	}
	for i := 1; i < len(groups); i++ {
		if s.Nodes = groups[i]; len(slices.Concat(groups...)) < nodes {
			s.Peers = slices.Concat(groups[:i]...)
		}
		list = append(list, s)
	}
	return list
}

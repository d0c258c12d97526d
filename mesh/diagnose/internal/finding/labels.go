package finding

import (
	"cmp"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/locate"
)

// Labels are those of a finding's alert.
type Labels struct {
	Kind     causes.Kind     `json:"kind"`
	Severity causes.Severity `json:"severity"`
	Node     string          `json:"node,omitempty"`
	Peer     string          `json:"peer,omitempty"`
	Network  string          `json:"network,omitempty"`
}

// Labels returns those of an alert that begins with the candidate.
func (c *Candidate) Labels() Labels {
	node, peer := c.Location.Place()
	return Labels{Kind: c.Kind, Severity: c.Severity, Node: node, Peer: peer, Network: c.Location.Network}
}

// Place returns the one or two nodes of the location; none if it has more.
func (l *Location) Place() (node, peer string) {
	switch l.Scope {
	case locate.ScopePair:
		return l.Source, l.Destination
	case locate.ScopeNode, locate.ScopeAgent:
		if len(l.Nodes) > 2 { // many nodes with one fault
			return "", ""
		}
		node = l.Culprit
		if len(l.Nodes) > 0 {
			node = cmp.Or(node, l.Nodes[0])
		}
		for _, n := range l.Nodes { // the other owner of an address
			if n != node {
				return node, n
			}
		}
	}
	return node, peer
}

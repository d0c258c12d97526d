package server

import (
	"slices"

	"netchecker/mesh/diagnose"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/kube"
)

// eventNodes is on how many nodes one finding is said: the others are in its text.
const eventNodes = 3

// record makes Events of a finding that opens or closes, unless it is accepted or routine.
func (k *kubernetes) record(f diagnose.Finding) {
	if isQuiet(&f) {
		return
	}
	facts, nodes := k.facts(), f.Location.Blamed()
	nodes = nodes[:min(len(nodes), eventNodes)]
	for i, node := range nodes {
		if known, listed := facts[node]; !listed || known.Gone {
			continue
		}
		e := kube.Event{
			Node:    node,
			Topic:   string(f.Kind),
			Reason:  "Finding",
			Warning: f.Severity != causes.Info,
			Text:    f.Summary,
			With:    slices.Concat(nodes[:i], nodes[i+1:]),
		}
		if f.ClosedAt != nil {
			e.Reason, e.Warning, e.Text = "FindingClosed", false, "No longer: "+f.Title
		}
		if k.networkName != "" {
			e.Text = "Network " + k.networkName + ": " + e.Text
		}
		k.events.Record(e)
	}
}

package diagnose

import (
	"fmt"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/dataplane"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/internal/rules"
	"netchecker/mesh/diagnose/internal/standing"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe/evidence"
)

// maxCNINodes is how many nodes of a finding are examined.
const maxCNINodes = 8

// cniFailure is a CNI's agent that is unhealthy or silent on a node.
type cniFailure struct {
	evidence.CNIAgent
	node string
	at   time.Time
}

// addCNINotes quotes the failing health endpoints on the nodes of each candidate. They open no finding, since packets
// pass without the CNI's agent and another program may hold its port. A fault of the whole cluster gets a note only if
// most nodes of a sample have one.
func addCNINotes(r *rules.Round, candidates []*finding.Candidate) {
	for _, c := range candidates {
		if c.Severity == causes.Info {
			continue
		}
		nodes, least := locate.Spread(c.Location.Nodes, maxCNINodes), 1
		if len(nodes) == 0 && len(r.Stats) > 0 {
			nodes = r.Stats[0].Names(locate.Spread(r.Stats[0].All(), maxCNINodes))
			least = len(nodes)/2 + 1
		}
		var failures []cniFailure
		for _, node := range nodes {
			if f, isFailing := cniFailureOn(r, node); isFailing {
				failures = append(failures, f)
			}
		}
		if len(failures) >= least {
			c.CNINote = cniNote(failures)
		}
	}
}

// cniFailureOn reads the last snapshot of a node's host agent. While it reports, it sends one after each change.
func cniFailureOn(r *rules.Round, node string) (_ cniFailure, isFailing bool) {
	i, isKnown := r.View.Find(mesh.Key{Node: node, Network: mesh.Host})
	if !isKnown || r.Standings.Agents[i].Has(standing.Silent) {
		return cniFailure{}, false
	}
	packed, at := r.Standings.EvidenceOf(i)
	for _, a := range packed.CNIAgents() {
		if _, isKnown := dataplane.HealthEndpoints[a.Program]; isKnown && a.Health.IsFailing() {
			return cniFailure{a, node, at}, true
		}
	}
	return cniFailure{}, false
}

// cniNote has a fact for each failure, and a sentence for the first one and those that equal it.
func cniNote(failures []cniFailure) (note finding.Note) {
	first := failures[0]
	var alike []string
	for _, f := range failures {
		endpoint := dataplane.HealthEndpoints[f.Program]
		fact := causes.Fact{Node: f.node, Fact: fmt.Sprintf("health port %d (%s)", endpoint.Port, endpoint.Name),
			Value: f.response(), Expected: "answers 200"}
		note.Subjects = append(note.Subjects, fact)
		fact.At = f.at.UTC()
		note.Facts = append(note.Facts, fact)
		if f.Program == first.Program && f.response() == first.response() {
			alike = append(alike, f.node)
		}
	}
	endpoint := dataplane.HealthEndpoints[first.Program]
	note.Text = message.Text{
		Detail: fmt.Sprintf("The health port of %s on %s %s.",
			endpoint.Name, causes.EnumerateNodes(alike), first.response()),
		Steps: noteSteps(endpoint.Check, first.node, mesh.NodeSystem{}, nil),
	}
	return note
}

func (f *cniFailure) response() string {
	switch {
	case f.Health == evidence.CNISilent:
		return "is open and does not answer"
	case f.Detail == "":
		return "answers 503 (unhealthy)"
	}
	return fmt.Sprintf("answers 503 (%q)", f.Detail)
}

package track

import (
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/accept"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/walk"
)

// Record is an open finding in a checkpoint. Its JSON is a stored format, which may only gain fields.
type Record struct {
	ID     string         `json:"id"`
	Key    string         `json:"key"`
	Labels finding.Labels `json:"labels"`
	Since  time.Time      `json:"since"`
	Opened time.Time      `json:"opened"`
	// Grown is when it last reached a further node; zero in the earliest stored records.
	Grown time.Time `json:"grown,omitzero"`
	// Change and Heirs are what has become of its machines.
	Change Change   `json:"change,omitempty"`
	Heirs  []string `json:"heirs,omitempty"`
	// Observed changes with each round that confirms the finding.
	Observed time.Time      `json:"observed"`
	Series   recordedSeries `json:"series,omitzero"`

	// Subject has the parts of the candidate's key.
	Subject     []string           `json:"subject"`
	Kind        causes.Kind        `json:"kind"`
	Cause       causes.Cause       `json:"cause,omitempty"`
	Severity    causes.Severity    `json:"severity"`
	Class       string             `json:"class,omitempty"`
	Proof       causes.Proof       `json:"proof,omitempty"`
	Confidence  float64            `json:"confidence"`
	Location    finding.Location   `json:"location"`
	Paths       []finding.Selector `json:"paths,omitempty"`
	Extent      accept.Extent      `json:"extent"`
	Weight      int                `json:"weight,omitempty"`
	Explains    int                `json:"explains,omitempty"`
	IsPartial   bool               `json:"partial,omitempty"`
	IsOneFamily bool               `json:"one_family,omitempty"`
	IsIPv6      bool               `json:"ipv6,omitempty"`
	Measure     *causes.Measure    `json:"measure,omitempty"`
	Results     []recordedResult   `json:"results,omitempty"`
	Names       []string           `json:"names,omitempty"`

	Title       string           `json:"title"`
	Detail      string           `json:"detail,omitempty"`
	Remediation string           `json:"remediation,omitempty"`
	Check       string           `json:"check,omitempty"`
	Remedy      []causes.Step    `json:"remedy,omitempty"`
	Evidence    []causes.Fact    `json:"evidence,omitempty"`
	Walk        []walk.Hop       `json:"walk,omitempty"`
	Walked      finding.Selector `json:"walked,omitzero"`
}

type recordedResult struct {
	Node    string `json:"node"`
	IsHost  bool   `json:"host,omitempty"`
	Name    string `json:"name"`
	IsCheck bool   `json:"check,omitempty"`
}

type recordedSeries struct {
	Count  int           `json:"count"`
	First  time.Time     `json:"first"`
	Latest time.Time     `json:"latest"`
	Hold   time.Duration `json:"hold_ns,omitempty"`
}

// Brief returns the record without its evidence and its walk, for a checkpoint that would be too large.
func (r Record) Brief() Record {
	r.Evidence, r.Walk, r.Walked = nil, nil, finding.Selector{}
	return r
}

func recordOf(in *incident) Record {
	a := in.alert
	r := Record{
		ID: in.id, Key: in.key, Labels: in.labels, Since: in.since, Opened: in.opened, Observed: a.confirmed,
		Grown: in.grown, Change: a.change, Heirs: in.heirs,
		Series: recordedSeries{Count: in.count, First: in.first, Latest: in.latest, Hold: in.hold},

		Subject: a.Key.Parts(), Kind: a.Kind, Cause: a.Cause, Severity: a.Severity, Class: finding.ClassNames[a.Class],
		Proof: a.textProof, Confidence: a.Confidence, Location: a.Location, Paths: a.Paths, Extent: a.Extent,
		Weight: a.peak, IsPartial: a.IsPartial, IsOneFamily: a.IsOneFamily,
		IsIPv6: a.Family == mesh.IPv6, Measure: a.Measure, Names: a.Variant.Names,

		Title: a.text.Title, Detail: a.text.Detail, Remediation: a.text.Remediation, Check: a.text.Check,
		Remedy: a.text.Steps, Evidence: a.Evidence, Walk: a.Walk, Walked: a.Walked,
	}
	for _, id := range a.Results {
		r.Results = append(r.Results, recordedResult{id.Agent.Node, id.Agent.Network == mesh.Host, id.Name, id.IsCheck})
	}
	return r
}

// incident returns the open incident of a record; nil if this release cannot follow it.
func (r *Record) incident() *incident {
	class := slices.Index(finding.ClassNames[:], r.Class)
	isBadPair := r.Location.Scope == locate.ScopePair && len(r.Location.Nodes) != 2
	if r.ID == "" || r.Key == "" || len(r.Subject) < 2 || class < 0 || r.Severity.Rank() < 0 || isBadPair {
		return nil
	}
	a := &alert{
		Candidate: r.candidate(locate.Class(class)), state: firing, peak: r.Weight,
		since: r.Since, began: r.Opened, seen: r.Observed, change: min(r.Change, NodeRemoved),
	}
	a.text = message.Text{Title: r.Title, Detail: r.Detail, Remediation: r.Remediation, Check: r.Check, Steps: r.Remedy}
	a.textProof = a.Proof
	in := &incident{
		identity: identity{id: r.ID, key: r.Key, since: r.Since, opened: r.Opened, labels: r.Labels}, isOpen: true,
		grown: r.Grown, heirs: r.Heirs,
		series: series{
			firstCause: r.Cause, earlierCause: r.Cause, count: max(r.Series.Count, 1),
			first: r.Series.First, latest: r.Series.Latest, hold: min(r.Series.Hold, 2*longGap),
		},
	}
	in.attach(a)
	return in
}

func (r *Record) candidate(class locate.Class) finding.Candidate {
	c := finding.Candidate{
		Key: finding.KeyOf(r.Subject), Kind: r.Kind, Cause: r.Cause, Severity: r.Severity, Class: class,
		Proof: min(r.Proof, causes.Shown), Confidence: r.Confidence, Since: r.Since, Location: r.Location,
		Nodes: r.Location.Nodes, Paths: r.Paths, Extent: r.Extent, Weight: r.Weight,
		IsPartial: r.IsPartial, IsOneFamily: r.IsOneFamily, Family: mesh.IPv4, Measure: r.Measure,
		Variant: finding.Variant{Names: r.Names}, Evidence: slices.Clone(r.Evidence), Walk: r.Walk, Walked: r.Walked,
	}
	if r.IsIPv6 {
		c.Family = mesh.IPv6
	}
	if c.Key.Topic.IsAboutAgents() && c.Key.Topic != finding.Agent {
		c.Nodes = nil
	}
	for i := range c.Evidence {
		c.Evidence[i].At = r.Observed
	}
	for _, result := range r.Results {
		agent := mesh.Key{Node: result.Node, Network: mesh.Pod}
		if result.IsHost {
			agent.Network = mesh.Host
		}
		c.Results = append(c.Results, finding.ResultID{Agent: agent, Name: result.Name, IsCheck: result.IsCheck})
	}
	return c
}

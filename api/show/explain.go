package show

import (
	"encoding/json"
	"slices"
	"time"

	"netchecker/api/verdict"
	"netchecker/mesh"
	"netchecker/mesh/diagnose"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe"
)

// Explanation is what an expert lays out about a node, or about a pair of nodes: what was found, the
// paths with both ends' loss, and in what the nodes differ from healthy ones.
type Explanation struct {
	GeneratedAt time.Time `json:"generated_at"`
	// Past is set if it comes from the history, which keeps no evidence.
	Past        bool   `json:"past,omitempty"`
	Node        string `json:"node,omitempty"`
	Source      string `json:"source,omitempty"`
	Destination string `json:"destination,omitempty"`
	// State is that of the worst of the paths concerned. That of a node leaves out the accepted and excused ones.
	State    string             `json:"state"`
	Findings []diagnose.Finding `json:"findings"`
	// AbsentNodes are those of the nodes concerned that are not serving.
	AbsentNodes verdict.AbsentNodes `json:"absent_nodes,omitempty"`
	// ExcusedPaths are among the unknown ones of Counts.
	ExcusedPaths int `json:"excused_paths,omitempty"`
	// Counts are the paths concerned, by kind and direction: from and to the node, or from source to
	// destination ("from") and back ("to").
	Counts []PathCounts `json:"counts"`
	// Pairs are paths as in the matrix: all of a pair, both ways; of a node those that are not ok.
	Pairs []json.RawMessage `json:"pairs"`
	// PairsLeftOut is how many more there are.
	PairsLeftOut int `json:"pairs_left_out"`
	// Routes are those of single flows between the hosts of a pair, both ways, while only some of its flows fail.
	Routes []Route        `json:"routes"`
	Agents []AgentSummary `json:"agents"`
	// Different lists what the nodes concerned read of themselves and healthy nodes read otherwise.
	Different []Difference `json:"different"`
	// Same lists what was compared and is as on healthy nodes, by sort.
	Same []Sameness `json:"same"`
	// Compared is how many healthy nodes that is.
	Compared int `json:"compared"`
	// Probes has the minutes around the moment, for each node concerned. The server sets it only if Past is set.
	Probes []Probes `json:"probes,omitempty"`
}

// Nodes returns the one or two nodes concerned.
func (e *Explanation) Nodes() []string {
	if e.Node != "" {
		return []string{e.Node}
	}
	return slices.Compact([]string{e.Source, e.Destination})
}

// PathCounts counts the paths of one kind in one direction.
type PathCounts struct {
	Path      string `json:"path"`
	Direction string `json:"direction"`
	Total     int    `json:"total"`
	OK        int    `json:"ok"`
	Degraded  int    `json:"degraded"`
	Failing   int    `json:"failing"`
	Unknown   int    `json:"unknown"`
}

// AgentSummary is an agent of a node concerned.
type AgentSummary struct {
	Node       string     `json:"node"`
	Network    string     `json:"network"`
	Name       string     `json:"name"`
	Address    string     `json:"address"`
	State      string     `json:"state"`
	LastReport *time.Time `json:"last_report"`
	Via        string     `json:"via"`
	Doubt      string     `json:"doubt,omitempty"`
	// EvidenceAt is when the agent last told what it read of its node, null when it never did.
	EvidenceAt *time.Time `json:"evidence_at"`
	// Missing is what it could not read.
	Missing []string `json:"missing"`
}

// maxExplained bounds the paths of an explanation.
const maxExplained = 200

// Explain lays out what is known of e.Node, or of the pair of e.Source and e.Destination, which must be nodes
// of the view.
func (e *Explanation) Explain(view *mesh.View, open []diagnose.Finding, readings *Readings) {
	// Lists are empty in JSON, not null.
	e.Findings, e.Pairs, e.Routes = []diagnose.Finding{}, []json.RawMessage{}, []Route{}
	e.Agents, e.Different, e.Same = []AgentSummary{}, []Difference{}, []Sameness{}
	agents := view.Agents()
	e.GeneratedAt = view.Generated.UTC()
	e.AbsentNodes = slices.DeleteFunc(verdict.AbsentNodesOf(view), func(n verdict.AbsentNode) bool {
		return !slices.Contains(e.nodes(), n.Name)
	})
	e.find(open)
	e.paths(view, verdict.MarksOf(view, e.Findings))
	e.routes(agents)
	e.agents(view)
	e.compare(agents, readings)
}

// nodes are those concerned.
func (e *Explanation) nodes() []string {
	switch {
	case e.Node != "":
		return []string{e.Node}
	case e.Source == e.Destination:
		return []string{e.Source}
	}
	return []string{e.Source, e.Destination}
}

// find keeps the findings about the nodes concerned, and those about no node in particular.
func (e *Explanation) find(open []diagnose.Finding) {
	for i := range open {
		if slices.ContainsFunc(e.nodes(), func(node string) bool { return IsAbout(&open[i], node) }) {
			e.Findings = append(e.Findings, open[i])
		}
	}
}

// paths counts and lists the paths concerned. What is known to be bad comes before what nobody knows:
// of a dead node in a large cluster the latter alone are more than are listed.
func (e *Explanation) paths(view *mesh.View, marks verdict.Marks) {
	there := mesh.Filter{Source: e.Source, Destination: e.Destination}
	back := mesh.Filter{Source: e.Destination, Destination: e.Source}
	lists := []uint8{0}
	if e.Node != "" {
		there, back = mesh.Filter{Source: e.Node}, mesh.Filter{Destination: e.Node}
		lists = []uint8{mesh.WantState(probe.Failing) | mesh.WantState(probe.Degraded), mesh.WantState(probe.Unknown)}
	}
	ways := []mesh.Filter{there, back}
	if there == back {
		ways = ways[:1]
	}
	e.State = e.count(view, ways).String()
	for group := range pathGroups {
		for _, states := range lists {
			for i, way := range ways {
				way.States = states
				e.list(view, marks, way, i == 1, group)
			}
		}
	}
}

// list adds the chosen paths of a group.
func (e *Explanation) list(view *mesh.View, marks verdict.Marks, way mesh.Filter, isBack bool, group pathGroup) {
	for ref := range view.Refs(way) {
		switch from, _, _ := view.Ends(ref); {
		case groupOf(view, ref) != group:
		case e.Node != "" && isBack && view.Agent(from).Node == e.Node: // it was listed as from
		case len(e.Pairs) == maxExplained:
			e.PairsLeftOut++
		default:
			j := &jsonBuf{}
			j.pair(view, ref, marks)
			e.Pairs = append(e.Pairs, j.b)
		}
	}
}

// count counts the paths of each way by kind and returns the worst state among them, unknown when
// there are none.
func (e *Explanation) count(view *mesh.View, ways []mesh.Filter) probe.State {
	worst, any := probe.OK, false
	for i, way := range ways {
		var counts [mesh.PathKinds][probe.States]int
		for ref := range view.Refs(way) {
			from, to, _ := view.Ends(ref)
			if e.Node != "" && i == 1 && view.Agent(from).Node == e.Node {
				continue // it was counted as from
			}
			counts[mesh.KindOf(view.Agent(from).Network, view.Agent(to).Network)][ref.State]++
			group := groupOf(view, ref)
			if group == excusedPaths {
				e.ExcusedPaths++
			}
			if group == judgedPaths || e.Node == "" {
				worst, any = probe.Worst(worst, ref.State), true
			}
		}
		for k := range counts {
			n := &counts[k]
			e.Counts = append(e.Counts, PathCounts{
				Path:      mesh.PathKind(k).String(),
				Direction: [...]string{"from", "to"}[i],
				Total:     n[probe.OK] + n[probe.Degraded] + n[probe.Failing] + n[probe.Unknown],
				OK:        n[probe.OK],
				Degraded:  n[probe.Degraded],
				Failing:   n[probe.Failing],
				Unknown:   n[probe.Unknown],
			})
		}
	}
	if !any {
		return probe.Unknown
	}
	return worst
}

func (e *Explanation) agents(view *mesh.View) {
	for _, i := range locate.AgentsOn(view, e.nodes()...) {
		a := &view.Agents()[i]
		out := AgentSummary{
			Node:    a.Node,
			Network: a.Network.String(),
			Name:    a.Name,
			Address: addressOf(a),
			State:   a.Report.String(),
			Via:     a.Via,
			Missing: []string{},
		}
		if a.Doubt != 0 {
			out.Doubt = a.Doubt.String()
		}
		if at := a.LastReport.UTC(); !at.IsZero() {
			out.LastReport = &at
		}
		if at := a.EvidenceAt.UTC(); a.Evidence != nil {
			out.EvidenceAt = &at
			for _, m := range a.Evidence.Missing() {
				out.Missing = append(out.Missing, m.Part+": "+m.Why)
			}
		}
		e.Agents = append(e.Agents, out)
	}
}

package show

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"netchecker/mesh"
	"netchecker/mesh/diagnose"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/matrix"
	"netchecker/mesh/roster"
	"netchecker/probe"
)

// fewRemarks is how many like remarks still get a line each.
const fewRemarks = 3

// remark is something unusual about an agent or a node.
type remark struct {
	of, text string
	// kinds are the texts under which it can be summed up, the most exact first.
	kinds []string
}

// textAgents writes which agents do not report, doubt themselves, came through a peer only, share
// their name, or see a service that is not ok.
func (m *Matrix) textAgents(w io.Writer) {
	var rows [][]string
	if text := m.unproven(); text != "" {
		rows = append(rows, []string{"identity unproven", text})
	}
	remarks := m.remarks()
	kinds := make([]string, len(remarks))
	if m.Node == "" { // the text of one node has what a sum leaves out
		kinds = commonKinds(remarks)
	}
	byKind := map[string][]remark{}
	for i, r := range remarks {
		byKind[kinds[i]] = append(byKind[kinds[i]], r)
	}
	for i, r := range remarks {
		switch kind := kinds[i]; {
		case kind == "":
			rows = append(rows, []string{r.of, r.text})
		case byKind[kind] != nil:
			rows = append(rows, sumUp(kind, byKind[kind]))
			delete(byKind, kind)
		}
	}
	if len(rows) > 0 {
		io.WriteString(w, "AGENTS\n")
		writeColumns(w, []int{24}, rows)
		io.WriteString(w, "\n")
	}
}

// commonKinds returns for each remark its most exact kind that many share, or "". A less exact kind must also replace
// many texts, so a few failures that differ from the others keep their own lines.
func commonKinds(remarks []remark) []string {
	const mostKinds = 3
	chosen := make([]string, len(remarks))
	for level := range mostKinds {
		byKind := map[string][]int{}
		for i, r := range remarks {
			if chosen[i] == "" && level < len(r.kinds) {
				byKind[r.kinds[level]] = append(byKind[r.kinds[level]], i)
			}
		}
		for kind, same := range byKind {
			texts := map[string]bool{}
			for _, i := range same {
				texts[remarks[i].text] = true
			}
			if len(same) <= fewRemarks || level > 0 && len(texts) <= fewRemarks {
				continue
			}
			for _, i := range same {
				chosen[i] = kind
			}
		}
	}
	return chosen
}

// sumUp returns one row for the remarks of a kind.
func sumUp(kind string, same []remark) []string {
	var names []string
	for _, r := range same {
		names = append(names, r.of)
	}
	names = slices.Compact(names)
	text := same[0].text
	if slices.ContainsFunc(same, func(r remark) bool { return r.text != text }) {
		text = kind
	}
	if len(names) == 1 {
		return []string{names[0], fmt.Sprintf("%s (%d times)", text, len(same))}
	}
	noun := "nodes"
	if strings.Contains(names[0], "/") {
		noun = "agents"
	}
	return []string{fmt.Sprintf("%d %s", len(names), noun), text + "; on " + causes.Enumerate(names)}
}

// remarks returns those of the chosen nodes that are serving, in the order of their names.
func (m *Matrix) remarks() (list []remark) {
	ofNodes := map[string]string{} // few nodes have one, which saves a search for each
	for node, facts := range m.Nodes {
		if text := nodeText(facts); text != "" {
			ofNodes[node] = text
		}
	}
	for _, i := range m.View.ByName() {
		a := &m.Agents[i]
		if _, isAbsent := m.View.Absences().Nodes[a.Node]; isAbsent { // textAbsences lists it
			continue
		}
		if m.Node != "" && a.Node != m.Node {
			continue
		}
		if text := ofNodes[a.Node]; text != "" {
			list = append(list, remark{a.Node, text, []string{text}})
			delete(ofNodes, a.Node)
		}
		list = append(list, m.remarksOn(a)...)
	}
	return list
}

func (m *Matrix) remarksOn(a *matrix.AgentView) (list []remark) {
	add := func(kind, text string) { list = append(list, remark{a.Key.String(), text, []string{kind}}) }
	if m.isTerminating(a) {
		add("terminating", "terminating")
	}
	if a.Report != mesh.Reporting {
		accepted := acceptedText(m.isSilenceAccepted(a))
		add(a.Report.String()+accepted, a.Report.String()+m.silenceText(a)+accepted)
	}
	if a.Report.IsAway() {
		return list
	}
	if a.Doubt != 0 {
		text := "doubts its own measurements: " + a.Doubt.String()
		add(text, text)
	}
	if a.Via != "" && a.Report == mesh.Reporting {
		add("reports arrive only through a peer", "reports arrive only through "+a.Via)
	}
	if c, ok := m.Conflicts[a.Name]; ok {
		add("address conflict", fmt.Sprintf("address conflict: %v and %v report under the name %s", c[0], c[1], a.Name))
	}
	if a.HasOnlyHealthyServices {
		return list
	}
	for j := range a.Services {
		if s := &a.Services[j]; s.State >= probe.Degraded && !probe.IsNodePort(s.Name) {
			texts := serviceTexts(s, acceptedText(isAccepted(m.View, a.Key, s)))
			list = append(list, remark{a.Key.String(), texts[0], texts})
		}
	}
	return list
}

// silenceText says when an agent last reported, and which it is.
func (m *Matrix) silenceText(a *matrix.AgentView) string {
	last := ""
	if !a.LastReport.IsZero() {
		last = ", last report " + m.ago(a.LastReport)
	} else if !a.Report.IsAway() { // the history does not keep the time
		last = ", never reported"
	}
	who := a.Name
	if address := addressOf(a); address != "" {
		who += " at " + address
	}
	return last + " (" + who + ")"
}

// serviceTexts returns a remark about a service in full, without its detail, and also without its address. A detail
// may name an agent's own port, and agents may check different addresses.
func serviceTexts(s *probe.Service, accepted string) []string {
	result, detail := s.State.String(), ""
	if s.Code != probe.CodeNone {
		result += " " + s.Code.String()
	}
	if s.Detail != "" {
		detail = ": " + s.Detail
	}
	return []string{
		printable(fmt.Sprintf("service %s (%s %s) %s%s%s", s.Name, s.Kind, s.Address, result, detail, accepted)),
		printable(fmt.Sprintf("service %s (%s %s) %s%s", s.Name, s.Kind, s.Address, result, accepted)),
		printable(fmt.Sprintf("service %s (%s) %s%s", s.Name, s.Kind, result, accepted)),
	}
}

// maxUnproven bounds the agents that one line names.
const maxUnproven = 5

// unproven names the live agents that have not proven in gossip who they are, "" for none: they have not
// enrolled yet, or are somebody else.
func (m *Matrix) unproven() string {
	if !m.Proves {
		return ""
	}
	var names []string
	for _, i := range m.View.ByName() {
		if a := &m.Agents[i]; a.Life == roster.Alive && a.Badge.Proof != roster.Proven && !a.Report.IsAway() {
			names = append(names, a.Key.String())
		}
	}
	text := strings.Join(names[:min(len(names), maxUnproven)], ", ")
	if more := len(names) - maxUnproven; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// nodeText says what Kubernetes remarks of a node, "" for nothing.
func nodeText(facts diagnose.NodeFacts) string {
	var text []string
	if facts.Cordoned {
		text = append(text, "cordoned: takes no new pods")
	}
	if facts.NotReady {
		text = append(text, "not ready, says Kubernetes")
	}
	return strings.Join(text, "; ")
}

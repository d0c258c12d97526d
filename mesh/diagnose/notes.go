package diagnose

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/internal/standing"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/remedy"
)

// dependsOn says which workloads can break what a kind of finding is about, the likeliest first.
var dependsOn = map[causes.Kind][]mesh.WorkloadRole{
	causes.NodeUnreachable:     {mesh.ConnectsPods},
	causes.NodeRoutingBroken:   {mesh.ConnectsPods},
	causes.OverlayBroken:       {mesh.ConnectsPods},
	causes.RoutingBroken:       {mesh.ConnectsPods},
	causes.PodAttachmentBroken: {mesh.ConnectsPods},
	causes.PodSetupFailing:     {mesh.ConnectsPods},
	causes.PodRoutingBroken:    {mesh.ConnectsPods},
	causes.ForwardingBroken:    {mesh.ConnectsPods, mesh.TranslatesServices},
	causes.DNSFailing:          {mesh.AnswersDNS, mesh.TranslatesServices, mesh.ConnectsPods},
	causes.ServiceBroken:       {mesh.TranslatesServices, mesh.ConnectsPods},
	causes.ServerUnreachable:   {mesh.TranslatesServices, mesh.ConnectsPods},
}

// minControls is how many healthy nodes it takes to show what is usual.
const minControls = 2

// annotator adds what Kubernetes knows to the candidates of a round.
type annotator struct {
	*Input
	standings  *standing.Round
	candidates []*finding.Candidate
}

// addNotes notes which pods that the network depends on are not ready where a candidate is, and whose addresses are not
// those that Kubernetes assigned.
func addNotes(in *Input, standings *standing.Round, candidates []*finding.Candidate) {
	r := &annotator{in, standings, candidates}
	for _, c := range candidates {
		switch {
		case c.Location.Scope == locate.ScopeNode:
			r.noteCIDR(c)
			r.notePods(c)
		case c.Location.Scope == locate.ScopeCluster && c.Kind == causes.DNSFailing:
			r.noteDNS(&c.Note)
		}
		c.Note.IsUnknown = len(r.Workloads) == 0 || slices.ContainsFunc(c.Location.Nodes, r.isLost)
	}
}

// addNote appends a note to a finding. If that has no cause, the note is the first thing to check.
func (f *Finding) addNote(n *finding.Note) {
	f.Evidence, f.Detail = append(slices.Clip(f.Evidence), n.Facts...), message.Join(f.Detail, n.Text.Detail)
	if len(n.Text.Steps) == 0 || f.Cause != causes.CauseUnknown {
		return
	}
	f.Check = strings.TrimSuffix(remedy.Checks(n.Text.Steps)+"; "+f.Check, "; ")
	f.Remedy = message.Prepend(n.Text.Steps, f.Remedy)
	f.Remediation = remedy.Remediation(f.Remedy)
}

// noteSteps renders the check of a note about a node.
func noteSteps(check remedy.Step, node string, system mesh.NodeSystem, values remedy.Values) []causes.Step {
	c := remedy.Context{Example: node, Values: values.With(remedy.Values{"node": remedy.Name(node)})}
	c.Systems = map[string]mesh.NodeSystem{node: system}
	step, _ := c.Step(check)
	return []causes.Step{step}
}

// isLost reports whether Kubernetes knows nothing of the pods of a node, or they need not be ready.
func (r *annotator) isLost(node string) bool {
	return r.Nodes[node].Lost || !r.standings.OfNode(node).Allows(standing.Member)
}

// controls returns the nodes without a finding that workloads of a role could explain.
func (r *annotator) controls(role mesh.WorkloadRole) (list []string) {
	suspect := map[string]bool{}
	for _, c := range r.candidates {
		for _, node := range c.Location.Nodes {
			suspect[node] = suspect[node] || c.Kind == causes.NodeDown || slices.Contains(dependsOn[c.Kind], role)
		}
	}
	for i := range r.View.Len() { // in the order of their nodes
		if node := r.View.Agent(i).Node; !suspect[node] && r.standings.Allows(i, standing.Member) {
			list = append(list, node)
		}
	}
	return slices.Compact(list)
}

func otherNodes(n int) string {
	return fmt.Sprintf("%d other %s", n, message.Plural(n, "node", "nodes"))
}

// workloadSteps renders a check of a workload and its pod on a node.
func (r *annotator) workloadSteps(check remedy.Step, w *mesh.Workload, node string) []causes.Step {
	return noteSteps(check, node, r.Nodes[node].System, remedy.Values{
		"ofNamespace": remedy.Name(w.Namespace), "workload": remedy.Name(w.Name),
		"pod": remedy.Name(w.ByNode[node].Name),
	})
}

// noteDNS says how many DNS pods are ready.
func (r *annotator) noteDNS(note *finding.Note) {
	for i := range r.Workloads {
		w := &r.Workloads[i]
		if w.Role != mesh.AnswersDNS || w.ByNode != nil || w.Ready == w.Pods {
			continue
		}
		f := causes.Fact{Fact: "ready pods of " + w.Kind + " " + w.Name,
			Value: fmt.Sprintf("%d of %d", w.Ready, w.Pods), Expected: fmt.Sprint(w.Pods)}
		note.Subjects, note.Facts = append(note.Subjects, f), append(note.Facts, f)
		if w.Ready == 0 {
			note.Text = message.Text{
				Detail: "No pod of " + w.Name + " is ready.", Steps: r.workloadSteps(remedy.CheckUnreadyPods, w, ""),
			}
		}
	}
}

// podState is what a node has of a workload; "" if Kubernetes does not know.
type podState string

const podReady, podNotReady, podMissing podState = "ready", "not ready", "missing"

// count returns on how many of some nodes a workload's pod is in each state.
func (r *annotator) count(w *mesh.Workload, nodes []string) map[podState]int {
	counts := map[podState]int{}
	for _, node := range nodes {
		switch pod, isThere := w.ByNode[node]; {
		case r.isLost(node):
		case !isThere:
			counts[podMissing]++
		case pod.Ready:
			counts[podReady]++
		default:
			counts[podNotReady]++
		}
	}
	return counts
}

// notePods lists the workloads that all of a candidate's nodes lack. One healthy node that lacks it too proves that it
// does not matter. A DaemonSet need not be for every node, and in a migration each node has one of two.
func (r *annotator) notePods(c *finding.Candidate) {
	nodes := c.Location.Nodes
	for _, role := range dependsOn[c.Kind] {
		runsThere := func(w mesh.Workload) bool {
			return w.Role == role && w.ByNode != nil && r.count(&w, nodes)[podMissing] < len(nodes)
		}
		for i := range r.Workloads {
			w := &r.Workloads[i]
			if w.Role != role || w.ByNode == nil || len(nodes) == 0 {
				continue
			}
			controls := r.controls(role)
			here, elsewhere := r.count(w, nodes), r.count(w, controls)
			isTheirs := func(s podState) bool { return here[s] == len(nodes) && elsewhere[s] == 0 }
			switch ready := elsewhere[podReady]; {
			case isTheirs(podNotReady) && ready > 0:
				r.noteLack(c, w, podNotReady, ready)
			case isTheirs(podMissing) && ready >= max(minControls, len(controls)/2+1) &&
				!slices.ContainsFunc(r.Workloads, runsThere):
				r.noteLack(c, w, podMissing, ready)
			}
		}
	}
}

// noteLack adds a workload to the evidence. The first one, which is the likeliest reason, also gets a sentence.
func (r *annotator) noteLack(c *finding.Candidate, w *mesh.Workload, state podState, ready int) {
	const maxFacts = 5
	note, nodes, of := &c.Note, c.Location.Nodes, ""
	if w.Kind != "" {
		of = " of " + w.Kind + " " + w.Name
	}
	check := remedy.CheckStaticPod
	switch {
	case state == podNotReady:
		check = remedy.CheckUnreadyPod
	case w.Kind != "":
		check = remedy.CheckMissingPod
	}
	if len(note.Subjects) == 0 || note.Subjects[len(note.Subjects)-1].Fact == agentAddress {
		note.Text.Detail = message.Join(note.Text.Detail, fmt.Sprintf("The pod of %s is %s on %s, and ready on %s.",
			w.Name, state, causes.EnumerateNodes(nodes), otherNodes(ready)))
		if note.Text.Steps == nil {
			note.Text.Steps = r.workloadSteps(check, w, nodes[0])
		}
	}
	for _, node := range nodes[:min(len(nodes), maxFacts)] {
		f := causes.Fact{Node: node, Fact: "pod" + cmp.Or(of, " "+w.Name), Value: string(state)}
		if pod, isThere := w.ByNode[node]; isThere {
			f.Fact, f.Value = "pod "+pod.Name+of, f.Value+since(pod.Since, r.Now)
			if pod.Waiting != "" {
				f.Value += ", " + pod.Waiting
			}
			if pod.Restarts > 0 {
				f.Value += fmt.Sprintf(", restarts: %d", pod.Restarts)
			}
		}
		f.Expected = "ready, as on " + otherNodes(ready)
		note.Subjects, note.Facts = append(note.Subjects, causes.Fact{Node: node, Fact: f.Fact}), append(note.Facts, f)
	}
}

// since words a time, with the date unless that is today's.
func since(at, now time.Time) string {
	switch at, now = at.UTC(), now.UTC(); {
	case at.IsZero():
		return ""
	case at.Format(time.DateOnly) == now.Format(time.DateOnly):
		return " since " + at.Format(time.TimeOnly) + " UTC"
	}
	return " since " + at.Format(time.DateTime) + " UTC"
}

const agentAddress = "address of the agent's pod"

// noteCIDR says that the pods of a node have addresses outside its podCIDR, as after it was registered anew. Many CNIs
// ignore that network; then healthy nodes differ from it as well, and there is no note.
func (r *annotator) noteCIDR(c *finding.Candidate) {
	if len(c.Nodes) != 1 || c.Kind != causes.AddressConflict && !slices.Contains(dependsOn[c.Kind], mesh.ConnectsPods) {
		return
	}
	node, inside := c.Nodes[0], 0
	addr, given := r.podCIDR(node)
	if !given.IsValid() || given.Contains(addr) {
		return
	}
	for _, other := range r.controls(mesh.ConnectsPods) {
		if own, cidr := r.podCIDR(other); cidr.Contains(own) {
			inside++
		} else if cidr.IsValid() && other != node {
			return
		}
	}
	if inside < minControls {
		return
	}
	f := causes.Fact{Node: node, Fact: agentAddress, Value: addr.String(), Expected: "in " + given.String()}
	c.Note = finding.Note{Subjects: []causes.Fact{f}, Facts: []causes.Fact{f}, Text: message.Text{
		Detail: fmt.Sprintf("The agent's pod on %s has %s, outside the node's podCIDR %s; on %s it is inside.",
			node, addr, given, otherNodes(inside)),
		Steps: noteSteps(remedy.CheckPodCIDR, node, r.Nodes[node].System, nil),
	}}
}

// podCIDR returns an address of a node's pod agent and the node's podCIDR of that family: a pair that does not fit if
// there is one, and zero values if there is nothing to compare.
func (r *annotator) podCIDR(node string) (addr netip.Addr, given netip.Prefix) {
	i, isKnown := r.View.Find(mesh.Key{Node: node, Network: mesh.Pod})
	for _, cidr := range r.Nodes[node].PodCIDRs {
		for f := range mesh.Family(mesh.Families) {
			if isKnown && r.View.Agent(i).Addr(f).BitLen() == cidr.Addr().BitLen() {
				if addr, given = r.View.Agent(i).Addr(f), cidr; !cidr.Contains(addr) {
					return addr, given
				}
			}
		}
	}
	return addr, given
}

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
	"netchecker/mesh/diagnose/locate"
)

// dependsOn says which workloads can break what a kind of finding is about, the likeliest first.
var dependsOn = map[causes.Kind][]mesh.WorkloadRole{
	causes.NodeUnreachable:     {mesh.ConnectsPods},
	causes.NodeRoutingBroken:   {mesh.ConnectsPods},
	causes.OverlayBroken:       {mesh.ConnectsPods},
	causes.RoutingBroken:       {mesh.ConnectsPods},
	causes.PodAttachmentBroken: {mesh.ConnectsPods},
	causes.ForwardingBroken:    {mesh.ConnectsPods, mesh.TranslatesServices},
	causes.DNSFailing:          {mesh.AnswersDNS, mesh.TranslatesServices, mesh.ConnectsPods},
	causes.ServiceBroken:       {mesh.TranslatesServices, mesh.ConnectsPods},
	causes.ServerUnreachable:   {mesh.TranslatesServices, mesh.ConnectsPods},
}

// standing is what a node has of a workload.
type standing uint8

const (
	// notKnown is the standing at nodes that Kubernetes has lost or deleted.
	notKnown standing = iota
	podReady
	podNotReady
	podMissing
)

// isLost reports whether Kubernetes knows nothing of the pods of a node.
func (r *annotator) isLost(node string) bool { return r.Nodes[node].Gone || r.Nodes[node].Lost }

func (r *annotator) standingOf(w *mesh.Workload, node string) standing {
	if r.isLost(node) {
		return notKnown
	}
	pod, there := w.ByNode[node]
	switch {
	case !there:
		return podMissing
	case pod.Ready:
		return podReady
	}
	return podNotReady
}

// lack is a workload that the nodes of a finding do not have ready, while others do.
type lack struct {
	*mesh.Workload
	nodes     []string
	isMissing bool
	elsewhere string
}

// annotator adds what Kubernetes knows to the candidates of a round.
type annotator struct {
	*Input
	candidates []*finding.Candidate
}

// addNotes notes which pods that the network depends on are not ready where a candidate is, and whose addresses are not
// those that Kubernetes assigned.
func addNotes(in *Input, candidates []*finding.Candidate) {
	r := &annotator{in, candidates}
	for _, c := range candidates {
		switch {
		case c.Location.Scope == locate.ScopeNode:
			c.Note = joinNotes(r.noteOnCIDR(c), r.noteOn(r.lacksOf(c)))
		case c.Location.Scope == locate.ScopeCluster && c.Kind == causes.DNSFailing:
			c.Note = r.noteOnDNS()
		}
		c.Note.IsUnknown = len(r.Workloads) == 0 || slices.ContainsFunc(c.Location.Nodes, r.isLost)
	}
}

// addNote appends a note to a finding. If that has no cause, the note is the first thing to check.
func (f *Finding) addNote(n *finding.Note) {
	f.Evidence = append(slices.Clip(f.Evidence), n.Facts...)
	if n.Text.Summary == "" {
		return
	}
	f.Detail = message.Join(f.Detail, n.Text.Summary)
	if f.Cause == causes.CauseUnknown {
		f.Detail += " Find out why first."
		f.Check = n.Text.Check + "; " + f.Check
	}
}

// noteOn has all lacks as evidence, and the likeliest reason as a sentence.
func (r *annotator) noteOn(lacks []*lack) (out finding.Note) {
	for i, l := range lacks {
		if i == 0 {
			out.Text.Summary, out.Text.Check = l.sentence(r.Now), l.check()
		}
		for _, node := range l.nodes[:min(len(l.nodes), maxWitnesses)] {
			f := l.fact(node, r.Now)
			out.Subjects = append(out.Subjects, causes.Fact{Node: node, Fact: f.Fact})
			out.Facts = append(out.Facts, f)
		}
	}
	return out
}

// noteOnDNS says how many pods of DNS are ready, where DNS fails for everybody.
func (r *annotator) noteOnDNS() (out finding.Note) {
	for i := range r.Workloads {
		w := &r.Workloads[i]
		if w.Role != mesh.AnswersDNS || w.ByNode != nil || w.Ready == w.Pods {
			continue
		}
		f := causes.Fact{Fact: "ready pods of " + w.Kind + " " + w.Name,
			Value: fmt.Sprintf("%d of %d", w.Ready, w.Pods), Expected: fmt.Sprint(w.Pods)}
		out.Subjects = append(out.Subjects, causes.Fact{Fact: f.Fact, Value: f.Value})
		out.Facts = append(out.Facts, f)
		if w.Ready == 0 {
			out.Text.Summary = fmt.Sprintf("No pod of %s is ready.", w.Name)
			out.Text.Check = fmt.Sprintf("kubectl -n %s describe %s %s", w.Namespace, strings.ToLower(w.Kind), w.Name)
		}
	}
	return out
}

// lacksOf are the workloads that tell the nodes of a finding from others, the likeliest reason first.
func (r *annotator) lacksOf(c *finding.Candidate) (list []*lack) {
	for _, role := range dependsOn[c.Kind] {
		for i := range r.Workloads {
			if w := &r.Workloads[i]; w.Role == role && w.ByNode != nil {
				if l := r.compare(w, c.Location.Nodes); l != nil {
					list = append(list, l)
				}
			}
		}
	}
	return list
}

// compare returns what the nodes of a finding lack of a workload, nil for nothing that tells them from others: one
// node without a like fault that lacks it too proves that it does not matter.
func (r *annotator) compare(w *mesh.Workload, nodes []string) *lack {
	at := r.standingOfAll(w, nodes)
	if at != podNotReady && at != podMissing {
		return nil
	}
	ready, well := 0, r.without(w.Role)
	for _, node := range well {
		switch r.standingOf(w, node) {
		case at:
			return nil
		case podReady:
			ready++
		}
	}
	isMissing := at == podMissing
	if ready == 0 || isMissing && (ready < leastOthers || 2*ready <= len(well) || r.hasOther(w, nodes)) {
		return nil
	}
	return &lack{Workload: w, nodes: nodes, isMissing: isMissing, elsewhere: r.others(ready, len(nodes))}
}

// standingOfAll is the standing that nodes have in common.
func (r *annotator) standingOfAll(w *mesh.Workload, nodes []string) (at standing) {
	for i, node := range nodes {
		if own := r.standingOf(w, node); i == 0 {
			at = own
		} else if own != at {
			return notKnown
		}
	}
	return at
}

// leastOthers is how many other nodes must have a pod before one is missed: not every DaemonSet is for every node.
const leastOthers = 2

// hasOther reports whether one of the nodes has a pod of another workload that does the same: in the middle of a
// migration each has one of the two.
func (r *annotator) hasOther(w *mesh.Workload, nodes []string) bool {
	return slices.ContainsFunc(r.Workloads, func(other mesh.Workload) bool {
		return other.Role == w.Role && slices.ContainsFunc(nodes, func(node string) bool {
			_, there := other.ByNode[node]
			return there
		})
	})
}

// without are the nodes that no finding names which workloads of a role could explain.
func (r *annotator) without(role mesh.WorkloadRole) (list []string) {
	suspect := map[string]bool{}
	for _, c := range r.candidates {
		if c.Kind == causes.NodeDown || slices.Contains(dependsOn[c.Kind], role) {
			for _, node := range c.Location.Nodes {
				suspect[node] = true
			}
		}
	}
	return slices.DeleteFunc(r.nodeNames(), func(node string) bool { return suspect[node] })
}

// nodeNames are those of all nodes that have agents. A view has its agents in the order of their nodes.
func (r *annotator) nodeNames() (list []string) {
	for i := range r.View.Len() {
		list = append(list, r.View.Agent(i).Node)
	}
	return slices.Compact(list)
}

// others says on how many nodes but those of a finding something is so.
func (r *annotator) others(n, concerned int) string {
	the, nodes := "", "nodes"
	if n+concerned == len(r.nodeNames()) {
		the = "the "
	}
	if n == 1 {
		nodes = "node"
	}
	if n == 1 && the != "" {
		return "the other node"
	}
	return fmt.Sprintf("%s%d other %s", the, n, nodes)
}

// maxWitnesses is of how many nodes of a crowd each pod is evidence of its own.
const maxWitnesses = 5

// fact is the evidence at one node.
func (l *lack) fact(node string, now time.Time) causes.Fact {
	pod, of := l.ByNode[node], " of "+l.Kind+" "+l.Name
	if l.Kind == "" {
		of = ""
	}
	f := causes.Fact{Node: node, Fact: "pod " + pod.Name + of, Value: "not ready" + sinceWords(pod.Since, now),
		Expected: "ready, as on " + l.elsewhere}
	if l.isMissing {
		f.Fact, f.Value = "pod"+cmp.Or(of, " "+l.Name), "missing"
		return f
	}
	if pod.Waiting != "" {
		f.Value += ", " + pod.Waiting
	}
	if pod.Restarts > 0 {
		f.Value += fmt.Sprintf(", restarts: %d", pod.Restarts)
	}
	return f
}

// sentence says what is lacking where, and that others have it.
func (l *lack) sentence(now time.Time) string {
	where, since := causes.Enumerate(l.nodes), ""
	if l.isMissing {
		return fmt.Sprintf("There is no pod of %s on %s; on %s there is.", l.Name, where, l.elsewhere)
	}
	if len(l.nodes) == 1 {
		since = sinceWords(l.ByNode[l.nodes[0]].Since, now)
	}
	return fmt.Sprintf("%s on %s is not ready%s; on %s it is.", l.Name, where, since, l.elsewhere)
}

// check is a command that shows why.
func (l *lack) check() string {
	switch {
	case !l.isMissing:
		return fmt.Sprintf("kubectl -n %s describe pod %s", l.Namespace, l.ByNode[l.nodes[0]].Name)
	case l.Kind != "":
		return fmt.Sprintf("kubectl -n %s describe %s %s", l.Namespace, strings.ToLower(l.Kind), l.Name)
	}
	return fmt.Sprintf("kubectl -n %s get pods -o wide", l.Namespace)
}

// sinceWords say since when something is so: with the date, unless that is today's.
func sinceWords(at, now time.Time) string {
	if at.IsZero() {
		return ""
	}
	layout := "2006-01-02 15:04:05"
	if at, now = at.UTC(), now.UTC(); at.Truncate(24 * time.Hour).Equal(now.Truncate(24 * time.Hour)) {
		layout = time.TimeOnly
	}
	return " since " + at.Format(layout) + " UTC"
}

// noteOnCIDR says that the pods of a node have addresses of another network than Kubernetes gave the node, as after
// it was registered anew: others send what is for them elsewhere. Many CNIs do not heed that network; then healthy
// nodes differ from it as well, and nothing is said.
func (r *annotator) noteOnCIDR(c *finding.Candidate) (out finding.Note) {
	if len(c.Nodes) != 1 || c.Kind != causes.AddressConflict && !slices.Contains(dependsOn[c.Kind], mesh.ConnectsPods) {
		return finding.Note{}
	}
	node := c.Nodes[0]
	addr, given, isOutside := r.outsideCIDR(node)
	if !isOutside {
		return finding.Note{}
	}
	inside := 0
	for _, other := range r.without(mesh.ConnectsPods) {
		if other == node {
			continue
		}
		_, cidr, isOutside := r.outsideCIDR(other)
		if isOutside {
			return finding.Note{}
		}
		if cidr.IsValid() {
			inside++
		}
	}
	if inside < leastOthers {
		return finding.Note{}
	}
	elsewhere := r.others(inside, 1)
	out.Facts = []causes.Fact{{Node: node, Fact: "address of the agent's pod", Value: addr.String(),
		Expected: fmt.Sprintf("in %s, its Node's podCIDR, as on %s", given, elsewhere)}}
	out.Subjects = []causes.Fact{{Node: node, Value: addr.String(), Expected: given.String()}}
	out.Text.Summary = fmt.Sprintf("Kubernetes has given %s the network %s for its pods, but the agent's "+
		"pod there has %s; on %s such addresses are in the given network.", node, given, addr, elsewhere)
	out.Text.Check = "kubectl get nodes -o custom-columns=NAME:.metadata.name,CIDR:.spec.podCIDRs"
	return out
}

// outsideCIDR compares the address of a node's pod agent with the networks that Kubernetes gave the node. It returns
// one that does not fit, else one that does; given is the zero Prefix where there is nothing to compare.
func (r *annotator) outsideCIDR(node string) (addr netip.Addr, given netip.Prefix, isOutside bool) {
	i, ok := r.View.Find(mesh.Key{Node: node, Network: mesh.Pod})
	if !ok {
		return addr, given, false
	}
	for f := range mesh.Family(mesh.Families) {
		own := r.View.Agent(i).Addr(f)
		for _, cidr := range r.Nodes[node].PodCIDRs {
			if own.IsValid() && cidr.Addr().BitLen() == own.BitLen() {
				if addr, given = own, cidr; !cidr.Contains(own) {
					return addr, given, true
				}
			}
		}
	}
	return addr, given, false
}

// joinNotes joins two notes, of which the first is the likelier reason.
func joinNotes(first, second finding.Note) finding.Note {
	if len(first.Subjects) == 0 {
		return second
	}
	first.Subjects, first.Facts = append(first.Subjects, second.Subjects...), append(first.Facts, second.Facts...)
	if second.Text.Summary != "" {
		first.Text.Summary += " " + second.Text.Summary
	}
	return first
}

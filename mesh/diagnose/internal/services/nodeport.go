package services

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"netchecker/internal/role"
	"netchecker/mesh"
	"netchecker/mesh/coverage"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/inhibit"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/internal/rules"
	"netchecker/mesh/diagnose/internal/standing"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/remedy"
	"netchecker/mesh/matrix"
	"netchecker/probe"
)

const (
	// proxySync covers the time in which the proxies of all nodes learn of a new endpoint.
	proxySync = 5 * time.Second
	// untilAllRecover is how much later than the server's Service address its NodePorts may work again.
	untilAllRecover = 20 * time.Second
	// nodePortSettles is how many holds a new agent gets to learn the port and its neighbours, and to report on them.
	nodePortSettles = 3
)

// nodePortKey is the NodePort of one node in one address family.
type nodePortKey struct {
	node   string
	isIPv6 bool
}

func (k nodePortKey) family() mesh.Family {
	if k.isIPv6 {
		return mesh.IPv6
	}
	return mesh.IPv4
}

// nodePort holds the probes of one node's NodePort in one address family.
type nodePort struct {
	nodePortKey
	own nodePortProbe
	// failed are the probes of other nodes that fail for no other known reason.
	failed []nodePortProbe
	// isReached is set if another node connects, isPending while one has no result yet.
	isReached, isPending bool
	// isLocalOnly is set if a connection succeeded without crossing from one node to this one.
	isLocalOnly bool
	// hasCutWitness is set if another fault explains the failure of another node's probe.
	hasCutWitness bool
	// isAnyWorking is set for a failing one if that of another node works.
	isAnyWorking bool
	verdict      nodePortVerdict
}

// nodePortProbe is a result and the node that reported it.
type nodePortProbe struct {
	*probe.Service
	from  string
	began time.Time
	row   *matrix.Row
}

func (p nodePortProbe) connects() bool { return p.State == probe.OK || p.Code == probe.CodeLoss }

func (p nodePortProbe) id() finding.ResultID {
	return finding.ResultID{Agent: p.row.Source.Key, Name: p.Name}
}

// NodePorts is the state of one NodePort number between rounds. It is not safe for concurrent use.
type NodePorts struct {
	port uint16
	// verdicts are by node.
	verdicts map[string]nodePortVerdict
	// reporting is the number of agents that report, and changed when it last changed.
	reporting int
	changed   time.Time
	// Results are those of the round at the time Checked.
	Results coverage.NodePortResults
	Checked time.Time
}

// NodePortInput is what Evaluator.NodePorts needs besides the probes.
type NodePortInput struct {
	// Port is 0 if agents probe none.
	Port uint16
	// Reported are the nodes that the open finding about NodePorts names.
	Reported []string
	// TakesNoTraffic reports whether external load balancers exclude a node.
	TakesNoTraffic func(node string) bool
}

// nodePortRound is the diagnosis of NodePorts in one round.
type nodePortRound struct {
	*Evaluator
	NodePortInput
}

// nodePortVerdict is the result for one node. Of those for two address families the greater counts.
type nodePortVerdict uint8

const (
	portWorks nodePortVerdict = iota + 1
	portLocalOnly
	portUnprobed
	portObscured
	portClosed
	portBroken
)

// NodePorts returns the candidate, if any, for the nodes whose NodePort has stopped working, or fails unlike most.
func (e *Evaluator) NodePorts(in NodePortInput) []*finding.Candidate {
	history := &e.history.NodePorts
	if history.port != in.Port {
		*history = NodePorts{port: in.Port}
	}
	if in.Port == 0 {
		return nil
	}
	r := &nodePortRound{e, in}
	ports := r.collectNodePorts()
	for _, family := range inhibit.GroupBy(ports, func(p *nodePort) bool { return p.isIPv6 }) {
		r.judgeNodePorts(family)
	}
	history.Results, history.Checked = r.nodePortResults(ports), r.Now
	if broken := slices.DeleteFunc(ports, func(p *nodePort) bool { return p.verdict != portBroken }); len(broken) > 0 {
		return []*finding.Candidate{r.evaluate(broken)}
	}
	return nil
}

// judgeNodePorts sets the verdicts of the ports of one address family.
func (r *nodePortRound) judgeNodePorts(ports []*nodePort) {
	working := 0
	var failing []*nodePort
	for _, p := range ports {
		switch {
		case p.isReached:
			r.Worked.AddNodePort(p.node, r.Port, p.family(), r.Now)
			p.verdict = portWorks
			working++
		case p.isLocalOnly && len(p.failed) == 0:
			p.verdict = portLocalOnly
		case p.hasCutWitness && len(p.failed) == 0:
			p.verdict = portObscured
		case len(p.failed) == 0, p.isPending && !slices.Contains(r.Reported, p.node):
			p.verdict = portUnprobed
		default:
			p.verdict, failing = portClosed, append(failing, p)
		}
	}
	for _, p := range failing {
		// A firewall or nodePortAddresses closes the port on most nodes, or on those that take no outside traffic.
		isOutlier := len(failing) <= working && !r.TakesNoTraffic(p.node)
		p.isAnyWorking = working > 0
		if isOutlier || r.Worked.NodePort(p.node, r.Port, p.family()) || slices.Contains(r.Reported, p.node) {
			p.verdict = portBroken
		}
	}
}

// nodePortResults sorts all nodes by their verdict.
func (r *nodePortRound) nodePortResults(ports []*nodePort) coverage.NodePortResults {
	verdicts, reporting := map[string]nodePortVerdict{}, 0
	for i, s := range r.Standings.Agents {
		if s.Allows(standing.Member) {
			verdicts[r.View.Agent(i).Node] = 0
		}
		if !s.Has(standing.Silent) {
			reporting++
		}
	}
	for _, p := range ports {
		verdicts[p.node] = max(verdicts[p.node], p.verdict)
	}
	out := coverage.NodePortResults{Port: r.Port}
	for node, verdict := range verdicts {
		switch verdict {
		case portWorks:
			out.Working++
		case portBroken:
			out.Broken, out.IsPending = append(out.Broken, node), out.IsPending || len(r.Reported) == 0
		case portLocalOnly:
			out.LocalOnly = append(out.LocalOnly, node)
		case portClosed:
			out.Closed = append(out.Closed, node)
		case portObscured:
			out.Obscured = append(out.Obscured, node)
		default:
			out.Unprobed = append(out.Unprobed, node)
		}
	}
	history := r.history
	history.verdicts = verdicts
	if history.reporting != reporting {
		history.reporting, history.changed = reporting, r.Now
	}
	isSettled := r.Now.Sub(history.changed) >= nodePortSettles*r.nodePortHold()
	out.IsPending = out.IsPending || !isSettled && out.Working+len(out.Broken)+len(out.LocalOnly) < len(verdicts)
	return out
}

// nodePortHold is how long a port must fail to be reported.
func (r *nodePortRound) nodePortHold() time.Duration {
	return proxySync + time.Duration(r.Standings.NodeCount)*intervalPerNode
}

// collectNodePorts matches each node's probe of its own NodePort with those of other nodes, by address.
func (r *nodePortRound) collectNodePorts() (ports []*nodePort) {
	own, remote := r.nodePortProbes()
	for _, o := range own {
		p := &nodePort{nodePortKey: nodePortKey{o.from, strings.HasSuffix(o.Name, probe.NodePortIPv6)}, own: o}
		p.isPending = !o.connects() && o.State != probe.Failing
		witnesses := remote[o.Address]
		if len(remote) == 0 && own[len(own)-1].from == own[0].from { // a single node can only check itself
			witnesses = []nodePortProbe{o}
		}
		for _, w := range witnesses {
			switch {
			case w.Detail == probe.TranslatedLocally, w.State == probe.OK && w.from == p.node:
				p.isLocalOnly = true
			case w.State == probe.OK:
				p.isReached = true
			case r.isExplained(w, o):
				p.hasCutWitness = true
			case w.State == probe.Failing:
				p.failed = append(p.failed, w)
			default:
				p.isPending = true
			}
		}
		ports = append(ports, p)
	}
	return ports
}

// nodePortProbes returns the probes of each node's own NodePort, and those of other nodes by address.
func (r *nodePortRound) nodePortProbes() (own []nodePortProbe, remote map[string][]nodePortProbe) {
	remote, port := map[string][]nodePortProbe{}, fmt.Sprint(":", r.Port)
	for i, row := range r.rows {
		_, at := r.View.Reported(i)
		if !r.Standings.Allows(i, standing.Services) || r.View.Agent(i).Network != mesh.Host {
			continue
		}
		for k := range row.Services {
			s, node := &row.Services[k], r.View.Agent(i).Node
			if !probe.IsNodePort(s.Name) || !strings.HasSuffix(s.Address, port) {
				continue
			}
			if p := (nodePortProbe{s, node, at.Add(-s.Age), row}); strings.HasPrefix(s.Name, probe.NodePortOwn) {
				own = append(own, p)
			} else {
				remote[s.Address] = append(remote[s.Address], p)
			}
		}
	}
	return own, remote
}

// isExplained reports whether another fault accounts for a witness's probe of the port that own has. That node forwards
// the connection as it does those to its pods, and the server is the endpoint.
func (r *nodePortRound) isExplained(w, own nodePortProbe) bool {
	isServer := func(p *endpoint) bool { return p.Service == role.Server }
	return r.faults.Explains(&inhibit.Request{
		ResultID: w.id(), Failure: inhibit.FailureOf(w.Service, r.interval(targetOf(w.Service))), Began: w.began,
		Route: inhibit.Route{
			To:      []mesh.Key{{Node: own.from, Network: mesh.Host}, {Node: own.from, Network: mesh.Pod}},
			Address: targetOf(w.Service).Addr(), IsOwn: true,
		},
		Through: slices.Concat(r.resultsOf(w.row, isServer), r.resultsOf(own.row, isServer)),
	})
}

const (
	// brokenNodePort is the only symptom of NodePorts.
	brokenNodePort rules.Symptoms = 1

	nodePortTitle = "The NodePort is unreachable on {nodes}"
	nodePortFails = "Connections from {sources} to {addresses} on {node} fail ({result}), "
)

// nodePortRules describe the broken ports by the first of them.
var nodePortRules = []rules.Rule[*nodePort, rules.Result]{
	{
		Cause: causes.NodePortUnreachable, Kind: causes.ServiceBroken, Symptoms: brokenNodePort, Eval: worksNowhere,
		Title:    "NodePorts have stopped working on {nodes}",
		Detail:   nodePortFails + "and none to another node is known to succeed.",
		Possible: possible(filter, outerFilter, missingRules), For: untilAllRecover,
	},
	{
		Cause: causes.NodePortUnreachable, Kind: causes.ServiceBroken, Symptoms: brokenNodePort, Eval: worksLocally,
		Title: nodePortTitle, Detail: nodePortFails + "while those from {node} itself and to other nodes succeed.",
		Possible: possible(filter, outerFilter),
	},
	{
		Cause: causes.NodePortUnreachable, Kind: causes.ServiceBroken, Symptoms: brokenNodePort,
		Eval:  rules.Always[*nodePort](rules.Result{Details: finding.NodeState}),
		Title: nodePortTitle, Detail: nodePortFails + "as do those from {node} itself. Those to other nodes succeed.",
		Remedy:   remedy.RestoreNodePort,
		Possible: possible(missingRules, filter),
	},
}

func worksNowhere(p *nodePort) *rules.Result {
	if p.isAnyWorking {
		return nil
	}
	return &rules.Result{Severity: causes.Critical}
}

func worksLocally(p *nodePort) *rules.Result {
	if !p.own.connects() {
		return nil
	}
	return &rules.Result{}
}

func (r *nodePortRound) evaluate(broken []*nodePort) *finding.Candidate {
	for rule, out := range rules.Matches(brokenNodePort, broken[0], nodePortRules) {
		c := rules.Candidate(rule, broken[0], out)
		c.Key, c.Proof, c.For = finding.NewKey(finding.NodePorts), causes.Eliminated, c.For+r.nodePortHold()
		r.place(c, broken)
		nodes := c.Nodes
		c.Message = func() message.Text {
			text := r.Fill(rule.Template(locate.ScopeNode), out, portArguments(broken, nodes))
			replaceCheck(&text, remedy.CheckRequestsLeave, remedy.CheckRequestsArrive)
			r.advise(&text, broken[0].node, targetOf(broken[0].own.Service),
				remedy.Values{"ruleWord": remedy.Number(r.Port)})
			return text
		}
		return c
	}
	return nil
}

// place sets the location and the evidence of a candidate.
func (r *nodePortRound) place(c *finding.Candidate, broken []*nodePort) {
	const maxDescribed = 8
	var nodes []string
	for i, p := range broken {
		nodes = append(nodes, p.node)
		c.Weight += len(p.failed)
		if i < maxDescribed {
			c.Evidence = append(c.Evidence, p.facts(r.Now)...)
			c.Results = append(c.Results, p.failed[0].id())
		}
	}
	c.Nodes = finding.SortedSet(nodes)
	c.Location = finding.Location{Scope: locate.ScopeNode, Nodes: c.Nodes}
	if len(c.Nodes) == 1 {
		c.Location.Culprit = c.Nodes[0]
	}
}

func portArguments(broken []*nodePort, nodes []string) map[string]string {
	first := broken[0]
	var addresses, sources []string
	for _, p := range broken {
		if p.node == first.node {
			addresses = append(addresses, p.own.Address)
		}
	}
	for _, w := range first.failed {
		sources = append(sources, w.from)
	}
	return map[string]string{
		"nodes": causes.EnumerateNodes(nodes),
		"node":  first.node, "addresses": causes.Enumerate(addresses), "sources": causes.EnumerateNodes(sources),
		"result": first.failed[0].result(),
	}
}

func (p *nodePort) facts(now time.Time) (list []causes.Fact) {
	for _, w := range append(slices.Clip(p.failed), p.own) {
		list = append(list, causes.Fact{
			Node: w.from, Fact: "connection to " + w.Address, Value: w.result(), Expected: "accepted", At: now,
		})
	}
	return list
}

func (p nodePortProbe) result() string {
	if p.State == probe.OK {
		return "accepted"
	}
	return cmp.Or(p.Detail, p.State.String())
}

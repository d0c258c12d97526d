package standing

import (
	"maps"
	"net/netip"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/matrix"
	"netchecker/mesh/roster"
	"netchecker/probe"
)

const (
	// newRun is the least time for which a restarted agent is New.
	newRun = 6 * time.Second
	// FirstRows is how long after the server's start the first row of an agent may take if it needs a relay.
	FirstRows = 8 * time.Second
	// LongestStall is the longest silence or outage that lack of CPU accounts for.
	LongestStall = 10 * time.Second
)

// Input is what the standings follow from.
type Input struct {
	View *matrix.View
	Now  time.Time
	// Facts returns the zero value for a node that Kubernetes does not list.
	Facts func(node string) Facts
}

// Facts is what Kubernetes reports about a node.
type Facts struct {
	IsListed, IsGone, IsNotReady bool
	// Machine and BootID are "" if they are unknown.
	Machine, BootID string
	// Pool is "" if the Node shows none. IsMarked is set if its removal was announced.
	Pool     string
	IsMarked bool
	Created  time.Time
}

// History is what Assess keeps between rounds. The zero value is empty. It is not safe for concurrent use.
type History struct {
	// started is the time of the first round.
	started     time.Time
	runs        map[mesh.Key]run
	nodes       map[string]*node
	lastAbsence time.Time
}

// run is one life of an agent's process.
type run struct {
	name  string
	boot  uint64
	addrs [mesh.Families]netip.Addr
	// seen is its first round, and addressed the first in which this or an earlier run had these addresses.
	seen, addressed time.Time
}

// Of returns the standings of a single view, without Kubernetes and earlier rounds.
func Of(v *matrix.View) *Round {
	return new(History).Assess(Input{View: v, Now: v.Generated, Facts: func(string) Facts { return Facts{} }})
}

// Assess returns the standings of the next round.
func (h *History) Assess(in Input) *Round {
	if h.runs == nil {
		h.started, h.runs = in.Now, map[mesh.Key]run{}
	}
	v := in.View
	r := &Round{Agents: make([]Standing, v.Len()), nodes: make([]*node, v.Len()), in: in, history: h}
	for name := range v.Absences().Nodes { // some have no agent
		h.followNode(&in, name)
	}
	var n *node
	var ofNode Standing
	for i := range r.Agents {
		m := v.Agent(i)
		if i == 0 || m.Node != v.Agent(i-1).Node {
			n, ofNode = h.followNode(&in, m.Node)
			r.NodeCount++
		}
		r.nodes[i] = n
		r.Agents[i] = ofNode | h.followRun(&in, i) | h.ofReports(&in, i)
		if m.Network == mesh.Host && n.machine.BootID == "" {
			n.followUplink(&in, i)
		}
		if _, isExcused := v.Absences().Agents[m.Name]; isExcused {
			r.Agents[i] |= Terminating
		}
	}
	r.markDisplaced()
	r.noteRestarts()
	h.forget(&in)
	return r
}

func (in *Input) ofNode(node string, facts Facts) (s Standing) {
	switch phase := in.View.Absences().Nodes[node].Phase; {
	case phase == mesh.PhaseGone, facts.IsGone:
		s = Gone
	case phase != mesh.PhaseServing:
		s = Absent
	}
	if facts.IsNotReady {
		s |= NotReady
	}
	return s
}

// followRun records the run of an agent, and returns New if it has just started.
func (h *History) followRun(in *Input, agent int) Standing {
	m := in.View.Agent(agent)
	current, isKnown := h.runs[m.Key]
	if addrs := [...]netip.Addr{m.IPv4, m.IPv6}; addrs != current.addrs {
		current.addrs, current.addressed = addrs, in.Now
		h.runs[m.Key] = current
	}
	if !isKnown || current.name != m.Name || current.boot != m.Boot {
		current.name, current.boot, current.seen = m.Name, m.Boot, in.Now
		h.runs[m.Key] = current
	}
	settle := newRun
	if row, _ := in.View.RowOf(agent); row != nil {
		settle = max(settle, row.Interval*3/2)
	}
	if current.seen.After(h.started) && in.Now.Sub(current.seen) < settle {
		return New
	}
	return 0
}

// ofReports returns what follows from the rows of an agent.
func (h *History) ofReports(in *Input, agent int) (s Standing) {
	state, last := in.View.Reported(agent)
	switch {
	case state == mesh.ReportLeft:
		return Silent | Left
	case state == mesh.ReportAbsent:
		return h.ofUnreported(in, in.View.Agent(agent))
	}
	row, _ := in.View.RowOf(agent)
	age := in.View.Generated.Sub(last)
	if row != nil && mayStall(row, age) {
		s |= Stalling
	}
	if state != mesh.Reporting {
		return s | Silent
	}
	if isOverdue(row, age) {
		s |= Overdue
	}
	if row.Doubt&probe.DoubtLoopback != 0 {
		s |= NoLoopback
	}
	if row.EffectiveDoubt()&^probe.DoubtLoopback != 0 {
		s |= Starved
	}
	if row.Doubt&probe.DoubtDrops != 0 {
		s |= Dropping
	}
	return s
}

func isOverdue(row *matrix.Row, age time.Duration) bool {
	return age > row.Rest+row.Interval*8/5+300*time.Millisecond
}

// mayStall reports whether an agent may be without CPU. It can report a stall only after its peers have missed it, so a
// late row counts as one if it has stalled before.
func mayStall(row *matrix.Row, age time.Duration) bool {
	return (row.MayAnswerLate() || row.HasStalled() && isOverdue(row, age)) && age < row.Rest+row.Interval+LongestStall
}

// ofUnreported returns the standing of an agent that has sent no row.
func (h *History) ofUnreported(in *Input, m *roster.Member) Standing {
	s := Silent
	if in.Now.Sub(h.started) < FirstRows {
		s |= Awaited
	}
	if facts := in.Facts(m.Node); m.Life == roster.Dead && facts.IsListed && !facts.IsNotReady {
		s |= Unjoined
	}
	return s
}

// forget bounds the history by the size of the view.
func (h *History) forget(in *Input) {
	if len(h.nodes) > 2*in.View.Len()+64 {
		maps.DeleteFunc(h.nodes, func(name string, n *node) bool {
			i, _ := in.View.Find(mesh.Key{Node: name})
			hasAgent := i < in.View.Len() && in.View.Agent(i).Node == name
			return !hasAgent && in.Now.Sub(n.Absent) > absenceRetention
		})
	}
	if len(h.runs) > 2*in.View.Len()+64 {
		maps.DeleteFunc(h.runs, func(key mesh.Key, _ run) bool {
			_, isThere := in.View.Find(key)
			return !isThere
		})
	}
}

package locate

import (
	"net/netip"
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/internal/standing"
	"netchecker/mesh/matrix"
	"netchecker/probe"
)

// PathStats is one view in one address family, read for diagnosis: which agents may be believed, and
// how many paths of each class lead from and to each node.
type PathStats struct {
	View       *matrix.View
	Family     mesh.Family
	Nodes      []Node
	NodeOf     []int32
	networks   []mesh.Network // of the agents; the view's members are too large to look up for every vote
	Standings  *standing.Round
	hasAddress []bool
	tallies    []tally
	total      tally
	Sources    int
	polls      [probe.Kinds]*poll
	// matrixLag is how much longer than in a small mesh it takes to probe every path twice.
	matrixLag time.Duration
	all       []int
	// peers caches PeersOf by side.
	peers map[string][]int
	// excused has the paths that the result of Suspects explains.
	excused *excuse
	// common are the classes of the paths inside nodes that most nodes have.
	common [2]Symptoms
	// ofBadPaths has the symptoms that occur on degraded and failing paths. Suspects sets it.
	ofBadPaths Symptoms
	// withoutPings is the result of kindsWithoutPings.
	withoutPings Kinds
	// closures is set by Suspects if a stateful filter may exist, and countsDeadAsTCPOnly while it looks for them.
	closures            *closures
	countsDeadAsTCPOnly bool
}

// Node is a node and its agents' numbers, -1 for none. A node that is absent or gone has none.
type Node struct {
	Name, zone string
	Agent      [mesh.Networks]int32
	// IsSuspect is set by Suspects if paths of the node fail in more than ping.
	IsSuspect bool
	// local has the symptoms of the paths inside the node: host to pod, and pod to host.
	local [2]Symptoms
	heard [2]bool
}

func (n *Node) localFor(c Class) [2]Class { return [2]Class{n.local[0].For(c), n.local[1].For(c)} }

// tally counts the votes on paths that leave or reach a node.
type tally struct {
	bad   [Classes][mesh.PathKinds][Ways]int32
	known [mesh.PathKinds][Ways]int32
	// besideLoss counts the paths of the class in question that are lossy or slow for another reason.
	besideLoss [mesh.PathKinds][Ways]int32
}

// add counts a path in the search for faults of class c.
func (t *tally) add(k mesh.PathKind, w Way, s Symptoms, c Class) {
	if t.known[k][w]++; s != 0 {
		t.addBad(k, w, s, c)
	}
}

func (t *tally) addBad(k mesh.PathKind, w Way, s Symptoms, c Class) {
	t.bad[s.For(c)][k][w]++
	if s.hasBesideLoss(c) {
		t.besideLoss[k][w]++
	}
}

// New reads a view in one address family.
func New(view *matrix.View, family mesh.Family, standings *standing.Round) *PathStats {
	p := &PathStats{View: view, Family: family, NodeOf: make([]int32, view.Len()), Standings: standings,
		hasAddress: make([]bool, view.Len()),
		matrixLag:  2 * (view.Turn() - probe.LeastPeriod), peers: map[string][]int{}}
	p.Nodes = slices.Grow(p.Nodes, view.Len()/mesh.Networks)
	for i := range view.Len() {
		m, isPresent := view.Agent(i), !standings.Agents[i].Has(standing.Absent|standing.Gone)
		if n := len(p.Nodes); n == 0 || p.Nodes[n-1].Name != m.Node {
			if isPresent {
				p.all = append(p.all, n)
			}
			p.Nodes = append(p.Nodes,
				Node{Name: m.Node, zone: m.Zone, Agent: [mesh.Networks]int32{-1, -1}})
		}
		at := len(p.Nodes) - 1
		p.NodeOf[i], p.networks = int32(at), append(p.networks, m.Network)
		if !isPresent || !m.Addr(family).IsValid() {
			continue
		}
		p.Nodes[at].Agent[m.Network], p.hasAddress[i] = int32(i), true
		if p.Allows(i, standing.Source) {
			p.Sources++
		}
	}
	p.withoutPings = p.kindsWithoutPings()
	p.locals()
	return p
}

// Allows reports whether an agent has an address in the family, and a standing that allows a use.
func (p *PathStats) Allows(agent int, u standing.Use) bool {
	return p.Standings.Allows(agent, u) && p.hasAddress[agent]
}

// locals reads the paths inside nodes.
func (p *PathStats) locals() {
	for n := range p.Nodes {
		for i, kind := range localKinds {
			if symptoms, isKnown := p.Symptoms(n, n, kind); isKnown {
				p.Nodes[n].heard[i], p.Nodes[n].local[i] = true, symptoms
			}
		}
	}
	for k := range p.common {
		for c := range Class(Classes) {
			if bad, known := p.inClass(k, c); known > 2 && judge(bad, known) == Broken {
				p.common[k] |= 1 << c
			}
		}
	}
}

// inClass counts the nodes whose inner path of a kind is in a class, and those of which it is known.
func (p *PathStats) inClass(k int, c Class) (bad, known int) {
	return Count(p.Nodes, func(n Node) bool { return n.local[k].Has(c) }),
		Count(p.Nodes, func(n Node) bool { return n.heard[k] })
}

// ownInside drops what is known of the paths inside a node where they fail on most nodes alike: that says nothing of
// what is wrong with this one.
func (p *PathStats) ownInside(c *Cells) {
	for k, common := range p.common {
		if common.Has(c.Local[k]) {
			c.Local[k], c.Heard[k] = Fine, false
		}
	}
}

// Ends returns the agents of a path between two nodes, and whether the first is heard and paths to the second count.
func (p *PathStats) Ends(a, b int, k mesh.PathKind) (from, to int, counts bool) {
	source, destination := k.Ends()
	from, to = int(p.Nodes[a].Agent[source]), int(p.Nodes[b].Agent[destination])
	return from, to, from >= 0 && to >= 0 && p.Allows(from, standing.Source) && p.Allows(to, standing.Destination) &&
		!p.View.IsHidden(from, to, p.Family)
}

// Symptoms returns those of a path between two nodes, and whether it is known.
func (p *PathStats) Symptoms(a, b int, k mesh.PathKind) (Symptoms, bool) {
	from, to, counts := p.Ends(a, b, k)
	if !counts {
		return 0, false
	}
	states, isKnown := p.View.StatesBetween(from, to, p.Family)
	symptoms := p.behindFilter(p.symptomsOf(from, to, states), int32(a), int32(b), k)
	if p.mayShowStall(to, symptoms) {
		return 0, false
	}
	return symptoms, isKnown
}

// mayShowStall reports whether a path may be lossy only for the answers that its destination has missed in a stall. Its
// window keeps these after the agent has recovered, while the pooled counts leave them out.
func (p *PathStats) mayShowStall(to int, symptoms Symptoms) bool {
	if symptoms != 1<<Lossy {
		return false
	}
	row, _ := p.View.RowOf(to)
	return row != nil && row.HasStalled()
}

// Path returns a path between two nodes. It is the zero value, which is unknown, unless the path counts.
func (p *PathStats) Path(a, b int, k mesh.PathKind) (path mesh.Path) {
	from, to, counts := p.Ends(a, b, k)
	if !counts {
		return path
	}
	path, _ = p.View.PathBetween(from, to, p.Family)
	if path.State == probe.Failing && p.Standings.Agents[to].Has(standing.Displaced) {
		for k := range path.Probes { // any answer is that of the address's new holder
			path.Probes[k].State, path.Probes[k].Code = probe.Failing, probe.CodeTimeout
		}
	}
	return path
}

// FewSpeak reports whether most of the agents that should report do not: what the few others see of
// them has too few witnesses to tell a place by what is left over. Agents that never joined are
// no lost witnesses, as long as several nodes report.
func (p *PathStats) FewSpeak() bool {
	expected, hasSeveral := 0, p.Sources > 0 && p.OnlySpeaker() < 0
	for i, s := range p.Standings.Agents {
		isDispensable := hasSeveral && s.Has(standing.Unjoined) && !s.Has(standing.Awaited)
		if p.Allows(i, standing.Destination) && !isDispensable {
			expected++
		}
	}
	return 5*p.Sources < 2*expected
}

// OnlySpeaker is the node whose agents alone report, -1 where there is none such. The server lives
// there, or its agents have the only way to it.
func (p *PathStats) OnlySpeaker() int {
	only := -1
	for i := range p.NodeOf {
		n := int(p.NodeOf[i])
		if !p.Allows(i, standing.Source) || n == only {
			continue
		}
		if only >= 0 {
			return -1
		}
		only = n
	}
	return only
}

// Name is that of a node, "" for none.
func (p *PathStats) Name(n int) string {
	if n < 0 {
		return ""
	}
	return p.Nodes[n].Name
}

// Addr is the address of a node's agent in the address family, the zero Addr when there is none.
func (p *PathStats) Addr(n int, network mesh.Network) netip.Addr {
	return p.AddrIn(n, network, p.Family)
}

// AddrIn is Addr for any address family.
func (p *PathStats) AddrIn(n int, network mesh.Network, family mesh.Family) netip.Addr {
	if n < 0 || p.Nodes[n].Agent[network] < 0 {
		return netip.Addr{}
	}
	return p.View.Agent(int(p.Nodes[n].Agent[network])).Addr(family)
}

// Names are those of nodes, sorted.
func (p *PathStats) Names(list []int) []string {
	out := make([]string, len(list))
	for i, n := range list {
		out[i] = p.Nodes[n].Name
	}
	slices.Sort(out)
	return out
}

// excuse says which paths are already explained while the rest is counted.
type excuse struct {
	// mask holds the kinds explained by a node, by class and way.
	mask [][Classes][Ways]Kinds
	// group numbers the parts of a split, -1 for nodes outside it; between are the kinds that fail
	// between parts.
	group   []int16
	between [Classes]Kinds
	// all are the kinds explained wherever they are; within is the class of the paths inside nodes that this explains.
	all    [Classes]Kinds
	within [Classes][2]Class
	// pairs are explained whatever the class, as far as paths of these kinds go.
	pairs map[[2]int32]Kinds
	// any says that something is explained.
	any bool
}

func newExcuse(nodes int) *excuse {
	x := &excuse{mask: make([][Classes][Ways]Kinds, nodes), pairs: map[[2]int32]Kinds{}}
	for c := range x.within {
		x.within[c] = [2]Class{Fine, Fine}
	}
	return x
}

func (x *excuse) explained(c Class, k mesh.PathKind, a, b int32) bool {
	return x.any && (x.covers(c, k, a, b) || x.isOfPair(k, a, b))
}

// covers reports whether a path belongs to a suspect other than a pair.
func (x *excuse) covers(c Class, k mesh.PathKind, a, b int32) bool {
	return (x.mask[a][c][Out] | x.mask[b][c][In] | x.all[c]).Has(k) || x.between[c].Has(k) && x.areApart(a, b)
}

func (x *excuse) isOfPair(k mesh.PathKind, a, b int32) bool {
	return len(x.pairs) > 0 && x.pairs[[2]int32{min(a, b), max(a, b)}].Has(k)
}

// isWideSplit reports whether so many nodes are split off that agents take minutes to update their other paths. Only
// nodes that are unreachable can be found beside that.
func (x *excuse) isWideSplit() bool {
	return x.between[Unreachable] != 0 && Count(x.group, func(part int16) bool { return part > 0 }) > manyNodes
}

// areApart reports whether two nodes are in different parts of a split.
func (x *excuse) areApart(a, b int32) bool {
	return x.group[a] != x.group[b] && min(x.group[a], x.group[b]) >= 0
}

// eachBad calls yield with the bad cells between nodes, however old, as far as they may be believed. For ICMPOnly these
// include the paths that are ok although ping fails.
func (p *PathStats) eachBad(c Class, yield func(vote)) {
	var list []matrix.Vote
	quiet := func(to int, f mesh.Family, states uint8) {
		list = append(list, matrix.Vote{Place: uint32(to)<<1 | uint32(f), States: states})
	}
	for i := range p.NodeOf {
		switch list = list[:0]; {
		case !p.Allows(i, standing.Source):
		case c == ICMPOnly:
			p.View.QuietOf(i, quiet)
			if p.ofBadPaths.Has(ICMPOnly) {
				list = p.View.BadPaths(list, i)
			}
		default:
			list = p.View.BadPaths(list, i)
		}
		for _, path := range list {
			if v := (vote{}); p.resolve(&v, i, path) {
				yield(v)
			}
		}
	}
}

// count fills the tallies with the votes on class c that are not explained yet.
func (p *PathStats) count(c Class, x *excuse) {
	p.total, p.tallies = tally{}, append(p.tallies[:0], make([]tally, len(p.Nodes))...)
	var closed Kinds
	if c == TCPOnly && x.any {
		closed = p.closedKinds() &^ x.all[c]
	}
	for _, v := range p.poll(c).votes {
		switch {
		case closed.Has(v.kind) && v.symptoms&noConnections != 0:
			v.symptoms = 1 << TCPOnly
		case x.any && x.covers(c, v.kind, v.a, v.b), v.symptoms != 0 && x.isOfPair(v.kind, v.a, v.b):
			continue
		case v.isOnlySlow && c != Lossy: // no other fault makes answers late
			v.symptoms = 0
		}
		if v.counts[Out] {
			p.tallies[v.a].add(v.kind, Out, v.symptoms, c)
			p.total.add(v.kind, Out, v.symptoms, c)
		}
		if v.counts[In] {
			p.tallies[v.b].add(v.kind, In, v.symptoms, c)
			p.total.add(v.kind, In, v.symptoms, c)
		}
	}
}

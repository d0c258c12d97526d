package main

import (
	"fmt"
	"net/netip"
	"sync"

	"netchecker/mesh"
)

// nodeOf returns the node of a column. Columns number the agents in the order of a roster: by node, then by network.
func nodeOf(column int) int { return column / mesh.Networks }

func keyOf(column int) mesh.Key {
	return mesh.Key{Node: nodeName(nodeOf(column)), Network: mesh.Network(column % mesh.Networks)}
}

func nodeName(node int) string { return fmt.Sprintf("node%05d", node) }

// leastNodes leaves each group two nodes, and mostNodes is what the addresses have room for.
const leastNodes, mostNodes = 20, 1 << 14

// hostAddr and podAddr are loopback addresses, so that the server sees a source for each agent as in a cluster.
// Every run of a pod has another address.
func hostAddr(n int) netip.Addr { return netip.AddrFrom4([4]byte{127, 64 | byte(n>>8), byte(n), 1}) }
func podAddr(n, run int) netip.Addr {
	return netip.AddrFrom4([4]byte{127, 128 | byte(n>>8), byte(n), byte(2 + run%250)})
}

func addrOf(column, run int) netip.Addr {
	if mesh.Network(column%mesh.Networks) == mesh.Host {
		return hostAddr(nodeOf(column))
	}
	return podAddr(nodeOf(column), run)
}

// nodeAt is the node of a hostAddr or podAddr.
func nodeAt(a netip.Addr) int { b := a.As4(); return int(b[1]&63)<<8 | int(b[2]) }

// A group is a range of nodes that no fault divides.
type group int

const (
	// majority has the servers' nodes.
	majority group = iota
	// minority is the other side of the partition, together with spot and few.
	minority
	// spot and few are the fifth of the nodes that is replaced at once.
	spot
	// few are the nodes that are cut off by themselves.
	few
	groups = 4
)

// mostCut is the most nodes of the group few.
const mostCut = 25

// A fault separates the groups from firstApart on from those before.
type fault struct {
	firstApart group
	// isSilent is set if the separated nodes cannot reach a server either.
	isSilent bool
	// isOff is set if they are switched off, and so measure nothing of the fault.
	isOff bool
	// loss is the share of the packets to the lossy node that is lost.
	loss float64
}

var (
	noFault   = fault{firstApart: groups}
	cutOff    = fault{firstApart: few, isSilent: true}
	partition = fault{firstApart: minority}
	lightLoss = fault{firstApart: groups, loss: 0.01}
)

// lossyNode returns the node of lightLoss.
func lossyNode(nodes int) int { return min(nodes, 100) - 1 }

func (f fault) isApart(g group) bool     { return g >= f.firstApart }
func (f fault) connects(a, b group) bool { return f.isApart(a) == f.isApart(b) }

// topology is what never changes in a cluster.
type topology struct {
	nodes int
	// first has the first column of each group, and then the number of columns.
	first [groups + 1]int
	ids   []mesh.DestID // by column
	// sorted has the columns in the order of their IDs, and rank the position of each column there.
	rank     []uint16
	sorted   []sortedColumn
	columnOf map[uint64]int
	// buffers has a *buffer for each full update that is under way.
	buffers sync.Pool
}

type sortedColumn struct {
	id     mesh.DestID
	column int
}

func newTopology(nodes int) *topology {
	t := &topology{nodes: nodes, columnOf: map[uint64]int{}}
	t.buffers.New = func() any {
		return &buffer{values: make([]value, t.columns()), columns: make([]mesh.Change, 0, t.columns())}
	}
	for g, node := range [...]int{0, nodes/2 + 1, nodes - nodes/5, nodes - min(nodes/10, mostCut), nodes} {
		t.first[g] = mesh.Networks * node
	}
	for column := range t.columns() {
		t.ids = append(t.ids, mesh.Dest{Key: keyOf(column)}.DestID())
		t.columnOf[t.ids[column].Agent] = column
	}
	t.rank = make([]uint16, t.columns())
	for rank, id := range mesh.NewIndex(t.ids).IDs() {
		t.rank[t.columnOf[id.Agent]] = uint16(rank)
		t.sorted = append(t.sorted, sortedColumn{id, t.columnOf[id.Agent]})
	}
	return t
}

func (t *topology) columns() int     { return t.first[groups] }
func (t *topology) size(g group) int { return t.first[g+1] - t.first[g] }

func (t *topology) groupOf(column int) group {
	switch {
	case column < t.first[minority]:
		return majority
	case column < t.first[spot]:
		return minority
	case column < t.first[few]:
		return spot
	}
	return few
}

// apart returns the names of the nodes that a fault separates or makes lossy.
func (t *topology) apart(f fault) map[string]bool {
	names := map[string]bool{}
	if f.loss > 0 {
		names[nodeName(lossyNode(t.nodes))] = true
	}
	for node := nodeOf(t.first[f.firstApart]); node < t.nodes; node++ {
		names[nodeName(node)] = true
	}
	return names
}

// side returns the range of the columns that a fault leaves connected to a group.
func (t *topology) side(f fault, g group) (first, end int) {
	if f.isApart(g) {
		return t.first[f.firstApart], t.columns()
	}
	return 0, t.first[f.firstApart]
}

// rotation maps each column to another one of the same group and network.
type rotation struct {
	*topology
	by [groups]int
}

func (t *topology) rotation(seed uint64) rotation {
	r := rotation{topology: t}
	for g := range group(groups) {
		r.by[g] = mesh.Networks * int(seed%uint64(nodeOf(t.size(g))))
	}
	return r
}

func (r *rotation) apply(column int) int {
	g := r.groupOf(column)
	if column += r.by[g]; column >= r.first[g+1] {
		column -= r.size(g)
	}
	return column
}

func (r *rotation) undo(column int) int {
	g := r.groupOf(column)
	if column -= r.by[g]; column < r.first[g] {
		column += r.size(g)
	}
	return column
}

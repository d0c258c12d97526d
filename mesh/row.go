package mesh

import (
	"slices"
	"time"

	"netchecker/probe"
	"netchecker/probe/evidence"
)

// Doubt says why an agent does not trust its own measurements. The bits travel on the wire.
type Doubt = probe.Doubt

// Row is what one agent says: the state of all its outgoing paths and what it heard from each
// sender, column by column in the order of its table. The column of the agent itself says nothing.
// A row is built by its agent and immutable from then on.
type Row struct {
	Source Agent
	// Sequence grows with every row of one Boot of the source.
	Sequence uint64
	// Interval is the longest time until the agent's next row.
	Interval time.Duration
	// Turn is how long it takes until each path was asked once, while nothing is wrong.
	Turn time.Duration
	// Heeds says that the agent asks sooner for itself what its peers warn of, see probe.Engine.Heeds.
	Heeds bool
	// Experiments says that the agent takes part in experiments, and Recording is its result of the one that the
	// server's last answer ordered; nil until that has ended.
	Experiments bool
	Recording   *evidence.Recording
	Doubt       Doubt
	// Leaving says that this is the agent's last row: it goes on purpose.
	Leaving bool
	Table   *Table
	// Details and HeardDetails are sorted by table index.
	Details      []Detail
	HeardDetails []HeardDetail
	Services     []probe.Service
	// Checks are the results of those that imitate applications; see probe.CheckNames.
	Checks []probe.Service
	// Known are the agents of which the source need not be told.
	Known Known
	// Unwanted is zero while next to none of these packets come.
	Unwanted Unwanted
	// Gaps are what the source should measure and does not.
	Gaps []Gap
	// Evidence is what the node last read about itself; nil in rows that say nothing new of it. The
	// matrix keeps the last one that the same run of the agent sent.
	Evidence *evidence.Packed
	// EvidenceAge is how long the agent has kept that to itself; 0 if it sends it at once.
	EvidenceAge time.Duration
	// planes holds the cells as the wire carries them, in each plane one byte of every column. Nothing is unpacked
	// until somebody asks.
	planes planes
	// cells replaces planes in the rows that a matrix stores.
	cells *cells
}

// planes are the parts of all cells of a row, see Cell and Heard.
type planes [rowPlanes][]byte

const (
	statesPlane = 0
	rttPlane    = 1 // and those behind it
	lossPlane   = rttPlane + rttPlanes
	heardPlane  = lossPlane + 1
	rowPlanes   = heardPlane + 1
)

// planesOf are those that stand one behind the other in b, of n columns each.
func planesOf(b []byte, n int) (p planes) {
	for k := range p {
		p[k] = b[k*n : (k+1)*n : (k+1)*n]
	}
	return p
}

// MaxDetails bounds the details of one row: a node cut off from thousands would otherwise cost
// the server gigabytes to repeat one fact. Cells beyond it still say state and loss.
const MaxDetails = 1024

// MaxDetails returns how many details a row of this table keeps: MaxDetails up to 2,500 destinations, 256 of 10,000.
func (t *Table) MaxDetails() int {
	const ofAllRows = 2500 * MaxDetails
	return min(MaxDetails, ofAllRows/max(t.Len(), 1))
}

// NewRow returns an empty row with every path unknown; the caller fills it with Set and SetHeard
// and then calls Seal.
func NewRow(source Agent, table *Table) *Row {
	return &Row{Source: source, Table: table, planes: planesOf(make([]byte, rowPlanes*table.Len()), table.Len())}
}

// Set states the probes of the path to the destination at index i.
func (r *Row) Set(i int, status *[probe.Kinds]probe.Status) {
	c := PackCell(status)
	r.planes[statesPlane][i] = c.States
	for p, v := range c.RTT[:keptTrips(r.Table.Len())] {
		r.planes[rttPlane+p][i] = v
	}
	r.planes[lossPlane][i] = uint8(c.Loss)
	if d, needed := PackDetail(uint32(i), status); needed && len(r.Details) < r.Table.MaxDetails() {
		r.Details = append(r.Details, d)
	}
}

// SetHeard states what was heard of the sender at index i.
func (r *Row) SetHeard(i int, h *probe.Heard) {
	packed := PackHeard(h)
	r.planes[heardPlane][i] = uint8(packed)
	if packed.healthy() || len(r.HeardDetails) >= r.Table.MaxDetails() {
		return
	}
	r.HeardDetails = append(r.HeardDetails, PackHeardDetail(uint32(i), h))
}

func (h Heard) healthy() bool {
	for k := probe.UDP; k <= probe.TCP; k++ {
		if s := h.State(k); s == probe.HeardLossy || s == probe.HeardSilent {
			return false
		}
	}
	return true
}

// Seal sorts the details; the row must not be changed after it.
func (r *Row) Seal() {
	slices.SortFunc(r.Details, func(a, b Detail) int { return int(a.Dest) - int(b.Dest) })
	slices.SortFunc(r.HeardDetails, func(a, b HeardDetail) int { return int(a.Sender) - int(b.Sender) })
	for f := range Family(Families) {
		if r.Table.families[f] > 0 && !r.Source.Addr(f).IsValid() {
			r.forget(f)
		}
	}
}

// manyTrips is the number of columns beyond which a row keeps the round trips of udp alone: those of tcp and icmp would
// take another 200 MB of the server of 5,000 nodes, and nearly always tell the same.
const manyTrips = 8192

// keptTrips is how many planes of round trips a row of so many columns has. Agents leave the others empty, which makes
// a row a third as long; those of older agents are emptied when they arrive.
func keptTrips(columns int) int {
	if columns > manyTrips {
		return 1
	}
	return rttPlanes
}

// settle copies the planes out of the buffer that they share with the rest of a message, so that it can be used again.
func (r *Row) settle() {
	for _, unkept := range r.planes[rttPlane+keptTrips(r.Table.Len()) : lossPlane] {
		clear(unkept)
	}
	r.planes = planesOf(slices.Concat(r.planes[:]...), r.Table.Len())
}

// flat returns the planes, also of a row that a matrix stores.
func (r *Row) flat() planes {
	if r.cells == nil {
		return r.planes
	}
	p := planesOf(make([]byte, rowPlanes*r.Table.Len()), r.Table.Len())
	for i := range r.Table.Len() {
		c := r.Cell(i)
		p[statesPlane][i], p[lossPlane][i], p[heardPlane][i] = c.States, byte(c.Loss), byte(r.Heard(i))
		for k, rtt := range c.RTT {
			p[rttPlane+k][i] = rtt
		}
	}
	return p
}

// forget makes unknown what the row says of paths in a family that its source does not have: there are none.
func (r *Row) forget(f Family) {
	for i := range r.Table.dests {
		if r.Table.dests[i].Family == f {
			r.planes[statesPlane][i] = 0
		}
	}
}

// Cell returns what the row says about the path to the destination at index i.
func (r *Row) Cell(i int) Cell {
	if r.cells != nil {
		return r.cells.cell(i)
	}
	c := Cell{States: r.planes[statesPlane][i], Loss: probe.Loss(r.planes[lossPlane][i])}
	for p := range c.RTT {
		c.RTT[p] = r.planes[rttPlane+p][i]
	}
	return c
}

// Heard returns what the row says about the sender at index i.
func (r *Row) Heard(i int) Heard {
	if r.cells != nil {
		return r.cells.heardAt(i)
	}
	return Heard(r.planes[heardPlane][i])
}

// Detail returns the detail of the path to the destination at index i, or nil.
func (r *Row) Detail(i int) *Detail {
	if at := r.detailIndex(i); at >= 0 {
		return &r.Details[at]
	}
	return nil
}

func (r *Row) detailIndex(i int) int {
	at, ok := slices.BinarySearchFunc(r.Details, i, func(d Detail, i int) int { return int(d.Dest) - i })
	if !ok {
		return -1
	}
	return at
}

// HeardDetail returns the detail of the sender at index i, or nil.
func (r *Row) HeardDetail(i int) *HeardDetail {
	at, ok := slices.BinarySearchFunc(r.HeardDetails, i, func(d HeardDetail, i int) int { return int(d.Sender) - i })
	if !ok {
		return nil
	}
	return &r.HeardDetails[at]
}

// Status unpacks the probes of the path to the destination at index i.
func (r *Row) Status(i int) (out [probe.Kinds]probe.Status) {
	c, d := r.Cell(i), r.Detail(i)
	for k := range out {
		s := &out[k]
		s.State = c.ProbeState(probe.Kind(k))
		s.Loss, s.Forward, s.Return = probe.LossUnknown, probe.LossUnknown, probe.LossUnknown
		if d != nil {
			p := &d.Probes[k]
			s.Code, s.Loss, s.Forward, s.Return = p.Code, p.Loss, p.Forward, p.Return
			s.MaxBytes, s.BadFlows, s.Age = p.MaxBytes, p.BadFlows, time.Duration(p.AgeMillis)*time.Millisecond
		}
	}
	out[probe.UDP].Loss = c.Loss
	for p, k := range rttKinds {
		out[k].RTT = unpackRTT(c.RTT[p])
	}
	return out
}

package model

import (
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/agent"
	"netchecker/probe"
)

// Row is what an agent has measured at one moment, for tests that need only full updates. The embedded row is their
// head. Its table has the destinations, by whose indexes the paths are set.
type Row struct {
	mesh.Row
	columns      []mesh.Change
	details      map[int]mesh.Detail
	heardDetails map[int]mesh.HeardDetail
}

// NewRow returns a row in which every path is unknown.
func NewRow(source mesh.Agent, table *mesh.Table) *Row {
	return &Row{Row: mesh.Row{Source: source, Table: table}, columns: make([]mesh.Change, table.Len()),
		details: map[int]mesh.Detail{}, heardDetails: map[int]mesh.HeardDetail{}}
}

// Set states the probes of the path to the destination at index i.
func (r *Row) Set(i int, statuses *Statuses) {
	r.columns[i].Cell = mesh.PackCell(statuses)
	delete(r.details, i)
	if d, isNeeded := mesh.PackDetail(0, statuses); isNeeded {
		r.details[i] = d
	}
}

// SetHeard states what was received from the sender at index i.
func (r *Row) SetHeard(i int, heard *probe.Heard) {
	r.columns[i].Heard = mesh.PackHeard(heard)
	delete(r.heardDetails, i)
	if _, isMissing := r.columns[i].Trouble(); isMissing {
		r.heardDetails[i] = mesh.PackHeardDetail(0, heard)
	}
}

// Update returns the full update that the real Sender makes of the row. In a sampled mesh it has the outcomes of the
// latest probes too.
func (r *Row) Update() *mesh.Update {
	var now time.Time
	head, columns := r.Row, r.Columns()
	head.Table = nil
	sender := agent.NewSender(now, r.Source.ID(), r.Table.Len()/mesh.Networks)
	if r.Table.Len() > mesh.SampleSize {
		first := r.Source.ID()%mesh.MaxDests + r.Sequence*mesh.SampleSize
		for i := range uint64(min(len(columns), mesh.SampleSize)) {
			c := columns[(first+i)%uint64(len(columns))]
			isLost := c.Cell.ProbeState(probe.UDP) >= probe.Degraded
			sender.Outcome(now, mesh.Outcome{Dest: c.Dest, Kind: probe.UDP, Lost: isLost, RTT: c.Cell.RTT[0]})
		}
	}
	return sender.Next(now, head, &rowSource{r, columns})
}

// Send applies the row's update to a matrix.
func (r *Row) Send(m *mesh.Matrix, now time.Time) error {
	_, err := m.Apply(r.Update(), "", now)
	return err
}

// Columns returns the paths that a full update lists.
func (r *Row) Columns() []mesh.Change {
	all := make([]mesh.Change, 0, len(r.columns))
	for i, c := range r.columns {
		if r.hasPath(i) && !agent.IsBlank(c) {
			c.Dest = r.Table.Dest(i).DestID()
			all = append(all, c)
		}
	}
	slices.SortFunc(all, func(a, b mesh.Change) int { return a.Dest.Compare(b.Dest) })
	return all
}

// hasPath reports whether the agent probes the destination at index i.
func (r *Row) hasPath(i int) bool {
	to := r.Table.Dest(i)
	return to.Key != r.Source.Key && r.Source.Addr(to.Family).IsValid()
}

// rowSource implements agent.Source.
type rowSource struct {
	row     *Row
	columns []mesh.Change
}

func (s *rowSource) Columns() []mesh.Change { return s.columns }

func (s *rowSource) Details(most int) (details []mesh.DestDetail, heard []mesh.DestHeardDetail) {
	r := s.row
	for i := range r.columns {
		if d, ok := r.details[i]; ok && r.hasPath(i) && len(details) < most {
			details = append(details, mesh.DestDetail{ID: r.Table.Dest(i).DestID(), Detail: d})
		}
		if d, ok := r.heardDetails[i]; ok && r.hasPath(i) && len(heard) < most {
			heard = append(heard, mesh.DestHeardDetail{ID: r.Table.Dest(i).DestID(), HeardDetail: d})
		}
	}
	slices.SortFunc(details, func(a, b mesh.DestDetail) int { return a.ID.Compare(b.ID) })
	slices.SortFunc(heard, func(a, b mesh.DestHeardDetail) int { return a.ID.Compare(b.ID) })
	return details, heard
}

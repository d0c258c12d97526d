package agent

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
)

var senderStart = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// columns is a row, of an agent or as a server has it.
type columns map[mesh.DestID]mesh.Change

func (c columns) Columns() []mesh.Change {
	return slices.SortedFunc(maps.Values(c), func(a, b mesh.Change) int { return a.Dest.Compare(b.Dest) })
}

func (columns) Details(int) ([]mesh.DestDetail, []mesh.DestHeardDetail) { return nil, nil }

func (c columns) set(s *Sender, now time.Time, agent uint64, states uint8) {
	id := mesh.DestID{Agent: agent}
	old := c[id]
	old.Dest = id
	c[id] = mesh.Change{Dest: id, Cell: mesh.Cell{States: states}}
	s.Change(now, old, c[id])
}

func ackOf(u *mesh.Update, nodes int) mesh.Ack {
	ack := mesh.Ack{Sequence: u.Head.Sequence}
	ack.SetPace(mesh.PaceFor(mesh.Networks*nodes, mesh.UpdateRate))
	return ack
}

func TestSender_SendsFullUpdatesWhileUnconfirmed(t *testing.T) {
	s, row := NewSender(senderStart, 1, 3), columns{}
	first := s.Next(s.Due(), mesh.Row{Sequence: 1}, row)
	s.Acked(senderStart, ackOf(first, 3))
	s.Next(s.Due(), mesh.Row{Sequence: 2}, row)
	for sequence := uint64(3); sequence < 6; sequence++ {
		answered := s.Due()
		s.Unconfirmed(answered)
		if due := s.Due(); !due.After(answered) {
			t.Errorf("update %d is due at once", sequence)
		}
		if !s.Next(s.Due(), mesh.Row{Sequence: sequence}, row).IsFull() {
			t.Errorf("update %d is a delta", sequence)
		}
	}
}

// Updates and answers get lost, answers are to copies, the server restarts, and the row changes all the time.
func TestSender_ServerHasTheRowAfterEachUpdateThatItApplies(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	s, row, now := NewSender(senderStart, 1, 3), columns{}, senderStart
	var stored columns
	change := func() {
		for range random.IntN(3) {
			row.set(s, now, random.Uint64N(8), uint8(random.IntN(4)))
		}
	}
	deltas := 0
	for sequence := uint64(1); sequence < 3000; sequence++ {
		change()
		now = s.Due()
		u, want := s.Next(now, mesh.Row{Sequence: sequence}, row), maps.Clone(row)
		change()
		if random.IntN(50) == 0 {
			stored = nil
		}
		switch {
		case random.IntN(5) == 0:
			s.Failed(now, 0)
			continue
		case u.IsFull():
			stored = columns{}
		case stored == nil:
			s.Acked(now, mesh.Ack{Full: true})
			continue
		default:
			deltas++
		}
		digest := uint64(0)
		for _, c := range u.Changes {
			stored[c.Dest] = c
		}
		for _, c := range stored {
			digest += c.Digest()
		}
		if !maps.Equal(stored, want) || digest != u.Digest {
			t.Fatalf("update %d: the server has %v and digest %x, want %v and %x",
				sequence, stored, digest, want, u.Digest)
		}
		switch random.IntN(5) {
		case 0:
			s.Failed(now, 0)
		case 1:
			s.Acked(now, mesh.Ack{})
		default:
			s.Acked(now, ackOf(u, 3))
		}
	}
	if deltas < 2000 {
		t.Errorf("only %d updates were deltas", deltas)
	}
}

// settled returns a sender that has just had an update acknowledged, and the time of that.
func settled(id uint64, nodes int) (s *Sender, now time.Time) {
	s = NewSender(senderStart, id, nodes)
	for sequence := range uint64(3) {
		now = s.Due()
		s.Acked(now, ackOf(s.Next(now, mesh.Row{Sequence: sequence + 1}, columns{}), nodes))
	}
	return s, now
}

func TestSender_Due(t *testing.T) {
	const ms = time.Millisecond
	slower := mesh.Ack{Sequence: 9, EarliestMillis: 12000, LatestMillis: 12000}
	for _, tt := range []struct {
		name        string
		nodes       int
		do          func(s *Sender, now time.Time)
		least, most time.Duration
	}{
		{"quiet", 3, func(*Sender, time.Time) {}, 1000 * ms, 1000 * ms},
		{"a change", 3, func(s *Sender, now time.Time) { columns{}.set(s, now, 1, 3) }, 200 * ms, 200 * ms},
		{"a change among 500", 500, func(s *Sender, now time.Time) { columns{}.set(s, now, 1, 3) }, 500 * ms, 500 * ms},
		{"a question among 5,000", 5000, (*Sender).Hurry, 5000 * ms, 5000 * ms},
		{"another loss rate", 3, func(s *Sender, now time.Time) {
			s.Change(now, mesh.Change{}, mesh.Change{Cell: mesh.Cell{Loss: 2}})
		}, 1000 * ms, 1000 * ms},
		{"a requested probe", 3, func(s *Sender, now time.Time) {
			s.Outcome(now, mesh.Outcome{Requested: true})
		}, 200 * ms, 200 * ms},
		{"an alarm", 5000, (*Sender).Alarm, 200 * ms, 1000 * ms},
		{"a second alarm", 5000, func(s *Sender, now time.Time) {
			s.Alarm(now)
			s.Acked(now, ackOf(s.Next(s.Due(), mesh.Row{Sequence: 9}, columns{}), 5000))
			s.Alarm(now.Add(2 * time.Second))
		}, 5000 * ms, 7000 * ms},
		{"a change among 5,000", 5000, (*Sender).Changed, 10000 * ms, 10000 * ms},
		{"a server that has restarted", 5000, func(s *Sender, now time.Time) {
			s.Next(now, mesh.Row{Sequence: 9}, columns{})
			s.Restarted(now)
		}, 5000 * ms, 5000 * ms},
		{"Retry-After", 3, func(s *Sender, now time.Time) {
			s.Next(now, mesh.Row{Sequence: 9}, columns{})
			s.Failed(now, 4*time.Second)
			s.Alarm(now)
		}, 4001 * ms, 6000 * ms},
		{"a slower pace", 5000, func(s *Sender, now time.Time) {
			for range 2 { // the first interval only chooses a phase
				s.Next(now, mesh.Row{Sequence: 9}, columns{})
				s.Acked(now, slower)
			}
		}, 12000 * ms, 12000 * ms},
		{"a server that knows few agents yet", 5000, func(s *Sender, now time.Time) {
			s.Acked(now, ackOf(s.Next(now, mesh.Row{Sequence: 9}, columns{}), 3))
		}, 10000 * ms, 10000 * ms},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s, now := settled(77, tt.nodes)
			tt.do(s, now)
			if got := s.Due().Sub(now); got < tt.least || got > tt.most {
				t.Errorf("due after %v, want %v to %v", got, tt.least, tt.most)
			}
		})
	}
}

// All agents start in the same moment, and always have news.
func TestSender_AllAgentsTogetherKeepTheRate(t *testing.T) {
	const seconds = 40
	for _, nodes := range []int{1000, 5000} {
		var sent [seconds]int
		for i := range mesh.Networks * nodes {
			s := NewSender(senderStart, rand.New(rand.NewPCG(uint64(i), 1)).Uint64(), nodes)
			for n := uint64(1); s.Due().Sub(senderStart) < seconds*time.Second; n++ {
				now := s.Due()
				sent[now.Sub(senderStart)/time.Second]++
				s.Acked(now, ackOf(s.Next(now, mesh.Row{Sequence: n}, columns{}), nodes))
				s.Hurry(now)
			}
		}
		// Stagger leaves an eighth of the interval empty.
		if most := slices.Max(sent[:]); most > mesh.UpdateRate*5/4 {
			t.Errorf("%d nodes: %d updates in one second: %v", nodes, most, sent)
		}
	}
}

func TestSender_SendsAnOutcomeOnce(t *testing.T) {
	s, now := settled(1, 3)
	s.Outcome(now.Add(-2*mesh.MaxOutcomeAge), mesh.Outcome{RTT: 1})
	s.Outcome(now.Add(-time.Second), mesh.Outcome{RTT: 2})
	got := s.Next(now, mesh.Row{Sequence: 9}, columns{}).Outcomes
	if want := []mesh.Outcome{{RTT: 2, Age: time.Second}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	s.Failed(now, 0)
	if got := s.Next(now, mesh.Row{Sequence: 10}, columns{}).Outcomes; len(got) > 0 {
		t.Errorf("sent again: %v", got)
	}
}

func TestSender_SendsAFullUpdateWhenMostHasChanged(t *testing.T) {
	s, now := settled(1, 3)
	row := columns{}
	underWay := s.Next(now, mesh.Row{Sequence: 9}, row)
	for agent := range uint64(manyChanges + 10) {
		row.set(s, now, agent, 3)
	}
	s.Acked(now, ackOf(underWay, 3))
	u := s.Next(now, mesh.Row{Sequence: 10}, row)
	if !u.IsFull() || len(u.Changes) != len(row) || u.Troubled != len(row) {
		t.Errorf("base %d, %d changes, %d troubled; want a full update of %d",
			u.Base, len(u.Changes), u.Troubled, len(row))
	}
}

func TestSender_SendsOnlyOutcomesThatVote(t *testing.T) {
	s, now := settled(1, 5000)
	want := []mesh.Outcome{{Kind: probe.TCP}, {Requested: true}}
	s.Outcome(now, want[0])
	s.Outcome(now, want[1])
	for agent := range uint64(3 * mesh.SampleSize) {
		o := mesh.Outcome{Dest: mesh.DestID{Agent: agent}}
		if s.Outcome(now, o); agent >= 2*mesh.SampleSize {
			want = append(want, o)
		}
	}
	if got := s.Next(now, mesh.Row{Sequence: 9}, columns{}).Outcomes; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestHasChanged_CountsRoundTripsOfLongRows(t *testing.T) {
	with := func(rtt uint8) mesh.Change { return mesh.Change{Cell: mesh.Cell{States: 1, RTT: [3]uint8{rtt}}} }
	for _, tt := range []struct {
		rtt     uint8
		columns int
		want    bool
	}{{83, 1000, false}, {84, 1000, true}, {79, 1000, true}, {200, mesh.SampleSize, false}} {
		if got := HasChanged(with(80), with(tt.rtt), tt.columns); got != tt.want {
			t.Errorf("%+v: got %v", tt, got)
		}
	}
}

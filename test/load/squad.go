package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
)

// squad are agents that start and leave together: those on one network of some nodes that are never cut off from
// each other. The same is broken for all of them, so that one measures, with a real engine, and all say what it found.
// Ten thousand engines would need a cluster.
type squad struct {
	crowd   *crowd
	network mesh.Network
	nodes   []int
	agents  []*agent
	engine  *probe.Engine
	leaving chan struct{} // closed when its agents are to go
	work    sync.WaitGroup

	mu       sync.Mutex   // guards what follows
	roster   *mesh.Roster // the last that was adopted
	table    *mesh.Table  // a column for each agent of the roster
	columns  []int        // by target
	statuses []probe.PathStatus
	rows     []*mesh.Row // what the agents say: one row for all, or several that flicker each in its own way
	turn     uint64      // see crowd.turn
	measured time.Time
	changed  time.Time
	news     chan struct{} // closed by the next change
}

// newSquad makes the agents of a network on some nodes, two or more, and lets the mesh know them.
func (c *crowd) newSquad(network mesh.Network, nodes []int) (*squad, error) {
	s := &squad{crowd: c, network: network, nodes: nodes, leaving: make(chan struct{}), news: make(chan struct{})}
	c.gossip(func(r *mesh.Registry) {
		now := time.Now()
		for _, n := range nodes {
			c.started++
			a := newAgent(s, n, c.started)
			s.agents = append(s.agents, a)
			c.byAddr[a.self.IPv4] = a
			c.net.Attach(a.probePort(), c.answers[c.started%responders])
			r.Alive(a.self, now)
			c.members.Join(a.self, a.identity)
		}
	})
	return s, s.startEngine()
}

// startEngine makes the engine that measures in the name of the first agent.
func (s *squad) startEngine() (err error) {
	c, first := s.crowd, &s.agents[0].self
	s.engine, err = probe.NewEngine(probe.Config{Self: first.ID(), Boot: first.Boot, Keys: c.probes, IPv4: true,
		Transport: c.net.Port(first.IPv4), Clock: c.clock.Now})
	if err != nil {
		return fmt.Errorf("squad of %s: %w", first.Name, err)
	}
	return nil
}

// run starts the agents, one after the other within some time. They end with ctx, or with leave.
func (s *squad) run(ctx context.Context, within time.Duration) {
	s.adopt()
	s.crowd.mu.Lock()
	s.crowd.squads = append(s.crowd.squads, s)
	s.crowd.mu.Unlock()
	began := time.Now()
	for i, a := range s.agents {
		start := began.Add(within * time.Duration(i) / time.Duration(len(s.agents)))
		s.work.Go(func() {
			if a.sleep(ctx, start, nil) {
				s.work.Go(func() { a.sendReports(ctx) })
				a.sendRows(ctx)
			}
		})
	}
}

// leave makes the agents go on purpose, and waits until they are gone.
func (s *squad) leave() {
	c := s.crowd
	c.gossip(func(r *mesh.Registry) {
		for _, a := range s.agents {
			r.Left(a.self.Name, time.Now())
			c.members.Leave(a.self, a.identity)
		}
	})
	close(s.leaving)
	s.work.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.squads = slices.DeleteFunc(c.squads, func(other *squad) bool { return other == s })
	for _, a := range s.agents {
		delete(c.byAddr, a.self.IPv4)
	}
}

// wait returns once the agents of all squads have ended.
func (c *crowd) wait() {
	for _, s := range c.running() {
		s.work.Wait()
	}
}

// step lets the engine work for a tick and tells the agents of changes.
func (s *squad) step() {
	s.adopt()
	s.engine.Step()
	turn := s.crowd.turn()
	s.mu.Lock()
	defer s.mu.Unlock()
	select {
	case <-s.engine.Changed():
	default:
		if turn == s.turn {
			return
		}
	}
	s.turn = turn
	s.changed = time.Now()
	close(s.news)
	s.news = make(chan struct{})
}

// adopt makes the engine's targets of what gossip says.
func (s *squad) adopt() {
	s.mu.Lock()
	defer s.mu.Unlock()
	roster := s.crowd.roster.Load()
	if s.roster == roster {
		return
	}
	table, err := mesh.TableOf(roster)
	if err != nil {
		s.crowd.figures.fail(err)
		return
	}
	var targets []probe.Target
	s.columns = s.columns[:0]
	for i := range roster.Agents {
		if m := &roster.Agents[i]; m.Key != s.agents[0].self.Key && m.Life != mesh.Left {
			at := netip.AddrPortFrom(m.IPv4, m.ProbePort)
			targets = append(targets, probe.Target{ID: m.ID(), Addr: at, Bytes: min(m.MTU, s.agents[0].self.MTU)})
			s.columns = append(s.columns, i)
		}
	}
	s.roster, s.table, s.rows = roster, table, nil
	s.engine.SetTargets(targets)
}

// interval is how often the agents send rows when nothing changes.
func (c *crowd) interval() time.Duration { return mesh.RowInterval(c.size()) }

// size is how many nodes the mesh has.
func (c *crowd) size() int { return len(c.roster.Load().Agents) / mesh.Networks }

// since reports whether something has changed after a moment, and returns what is closed when it does again.
func (s *squad) since(last time.Time) (changed bool, news <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.changed.After(last), s.news
}

const (
	// noises is how many different rows a squad has while paths flicker, noise how many of 1,000 paths do at a time.
	noises, noise = 8, 10
	// flicker is how long a path is bad.
	flicker = 5 * time.Second
)

// turn counts how often other paths began to flicker; 0 while none do.
func (c *crowd) turn() uint64 {
	if !c.isNoisy.Load() {
		return 0
	}
	return 1 + uint64(c.clock.Now().Mono/(flicker/noises))
}

// row is what agent number i of the squad says of its paths, and when that was measured: the engine is not asked for
// each row, since to read 10,000 paths takes milliseconds. The row is shared: only the copy may be changed.
func (s *squad) row(i int) (mesh.Row, time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if s.rows == nil || now.Sub(s.measured) >= mesh.RowDelay(0, 0, s.crowd.size())/2 {
		s.measure(now)
	}
	return *s.rows[i%len(s.rows)], s.measured
}

// measure asks the engine. The caller holds mu.
func (s *squad) measure(now time.Time) {
	s.measured = now
	s.statuses = s.engine.Snapshot(s.statuses[:0])
	s.rows = s.rows[:0]
	if s.turn == 0 {
		s.rows = append(s.rows, s.measuredRow(nil))
		return
	}
	for i := range uint64(noises) {
		kept := s.turn - (s.turn+i)%noises // of the rows one has other paths at each turn
		luck := rand.New(rand.NewPCG(s.crowd.seed^s.agents[0].self.ID(), kept*noises+i))
		s.rows = append(s.rows, s.measuredRow(luck))
	}
}

// measuredRow makes a row of the engine's last answer. With luck some paths flicker.
func (s *squad) measuredRow(luck *rand.Rand) *mesh.Row {
	row := mesh.NewRow(s.agents[0].self, s.table)
	row.Interval, row.Turn, row.Heeds = s.crowd.interval(), s.engine.Periods()[probe.UDP], s.engine.Heeds()
	own, _ := s.table.Find(mesh.Dest{Key: s.agents[0].self.Key})
	like, _ := s.table.Find(mesh.Dest{Key: s.agents[1].self.Key})
	for i, col := range s.columns {
		probes := s.statuses[i].Probes
		if col == like { // the others reach the one that measures as they reach each other
			heard := heardOf(&probes)
			row.Set(own, &probes)
			row.SetHeard(own, &heard)
		}
		if luck != nil && luck.IntN(1000) < noise {
			probes = flickering()
		}
		heard := heardOf(&probes)
		row.Set(col, &probes)
		row.SetHeard(col, &heard)
	}
	row.Seal()
	return row
}

// flickering is a path on which nothing has come back for some seconds.
func flickering() (probes [probe.Kinds]probe.Status) {
	for k := range probes {
		probes[k] = probe.Status{State: probe.Failing, Code: probe.CodeTimeout, Loss: probe.LossOf(1, 2),
			Forward: probe.LossUnknown, Return: probe.LossUnknown, Age: flicker / 2}
	}
	return probes
}

// heardOf is what an agent hears of another whose answers it gets, or not: all faults here are of both directions.
func heardOf(probes *[probe.Kinds]probe.Status) (h probe.Heard) {
	for k := probe.UDP; k <= probe.TCP; k++ {
		switch probes[k].State {
		case probe.OK:
			h.State[k] = probe.HeardOK
		case probe.Degraded:
			h.State[k] = probe.HeardLossy
		case probe.Failing:
			h.State[k] = probe.HeardSilent
		}
	}
	return h
}

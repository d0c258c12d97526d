package main

import "netchecker/mesh"

// scouts is how many agents must warn of a destination before others ask it out of turn.
const scouts = 3

// startScouts starts the engines that find a fault first. In a real mesh of any size, 240 agents a second probe each
// destination, and the first to lose it warn all others. The few engines of the squads would take half a minute to come
// across it. Scouts are no members of the mesh, and send no rows.
func (c *crowd) startScouts() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range scouts {
		s := &squad{crowd: c, network: mesh.Pod, news: make(chan struct{})}
		c.started++
		s.agents = []*agent{newAgent(s, lastNode-i, c.started)} // warnings of one node count once
		if err := s.startEngine(); err != nil {
			return err
		}
		c.scouts, c.squads = append(c.scouts, s), append(c.squads, s)
	}
	return nil
}

// scout gives the scouts their turn at the agents of some nodes. What they find there, they measure themselves.
func (c *crowd) scout(nodes map[int]bool) {
	for _, m := range c.roster.Load().Agents {
		if !nodes[nodeAt(m.IPv4)] {
			continue
		}
		for _, s := range c.scouts {
			for by := range uint64(scouts) {
				s.engine.Warned(1+by, m.ID())
			}
		}
	}
}

package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"netchecker/mesh"
)

// phase is a part of the test. Its figures are printed at its end.
type phase struct {
	name, about string
	// share is its part of the whole time.
	share int
	// do is called at its beginning and told how long it lasts; nil where nothing happens.
	do func(ctx context.Context, length time.Duration) error
}

func (l *load) phases() []phase {
	cut := func(nodes ...[]int) func(context.Context, time.Duration) error {
		return func(ctx context.Context, length time.Duration) error {
			return l.cutOff(ctx, slices.Concat(nodes...), length)
		}
	}
	return []phase{
		{"start", fmt.Sprintf("%d agents a second", startRate), 2, l.start},
		{"steady", "nothing is wrong", 1, nil},
		{"cut", fmt.Sprintf("%d nodes are cut off", len(l.groups[0])), 2, cut(l.groups[0])},
		{"noise", "1 % of the paths flicker", 1, l.flicker},
		{"update", "all agents are replaced", 2, l.update},
		{"resize", "nodes are added and removed", 1, l.resize},
		{"split", "two halves are apart", 2, cut(l.groups[halves:]...)},
		{"restart", "the server is replaced", 1, l.restart},
	}
}

// choose returns the first phase, which starts the agents, and those with the names; all of them for no names.
func choose(all []phase, names []string) ([]phase, error) {
	if len(names) == 0 {
		return all, nil
	}
	var known []string
	for _, p := range all[1:] {
		known = append(known, p.name)
	}
	chosen := []phase{all[0]}
	for _, name := range names {
		at := slices.Index(known, name)
		if at < 0 {
			return nil, fmt.Errorf("-phases %q: want some of %s", name, strings.Join(known, ", "))
		}
		chosen = append(chosen, all[1+at])
	}
	return chosen, nil
}

const (
	// groups is how many groups of nodes there are. The agents of one are replaced together, and never cut off from
	// each other. Those from halves on are one of two halves; the first is the one that is cut off by itself.
	groups, halves = 7, 4
	// mostCut is the most nodes of the first group.
	mostCut = 25
)

// groupNodes deals the nodes to the groups. The server is on node 0, and that is not cut off.
func groupNodes(nodes int) (out [groups][]int) {
	cut := min(max(nodes/10, 2), mostCut)
	for n := range nodes {
		group := 1 + n*(groups-1)/(nodes-cut)
		if n >= nodes-cut {
			group = 0
		}
		out[group] = append(out[group], n)
	}
	return out
}

// mostJoining is about how many nodes join the gossip at once. Their agents must start soon after that: the server
// would rightly say that they do not report.
const mostJoining = 1250

// start starts all agents.
func (l *load) start(ctx context.Context, _ time.Duration) error {
	var pods, hosts []*squad
	for some := range slices.Chunk(l.groups[:], max(1, groups*mostJoining/l.nodes)) {
		squads, err := l.startSquads(ctx, some...)
		if err != nil {
			return err
		}
		pods, hosts = append(pods, squads[:len(some)]...), append(hosts, squads[len(some):]...)
		sleep(ctx, startTime(some))
	}
	l.squads = append(pods, hosts...)
	return l.crowd.startScouts()
}

// rosterLag is how long a roster takes to follow the news of gossip, that of agents as well as the server's.
const rosterLag = time.Second

// startRate is how many agents start in a second: twelve times as many pods as kube-controller-manager creates by
// default. With 500, this process does not get to read the server's answers in time.
const startRate = 250

// startTime is how long it takes to start the agents of groups of nodes.
func startTime(groups [][]int) time.Duration {
	return time.Duration(mesh.Networks*len(slices.Concat(groups...))) * time.Second / startRate
}

// startSquads starts the agents of groups of nodes, and returns a squad for each group: those of pods, then those of
// hosts. The server hears of them by gossip when the other agents do.
func (l *load) startSquads(ctx context.Context, groups ...[]int) (squads []*squad, err error) {
	for network := range mesh.Network(mesh.Networks) {
		for _, nodes := range groups {
			s, err := l.crowd.newSquad(network, nodes)
			if err != nil {
				return nil, err
			}
			squads = append(squads, s)
		}
	}
	if err := l.crowd.members.tell(ctx, l.server.gossip); err != nil {
		return nil, err
	}
	sleep(ctx, rosterLag)
	for _, s := range squads {
		s.run(ctx, startTime(groups))
	}
	return squads, nil
}

// stopSquads makes agents leave, and tells the server's gossip.
func (l *load) stopSquads(ctx context.Context, squads ...*squad) error {
	for _, s := range squads {
		s.leave()
	}
	return l.crowd.members.tell(ctx, l.server.gossip)
}

// flicker makes 1 % of the paths fail at any time, each for some seconds.
func (l *load) flicker(ctx context.Context, length time.Duration) error {
	t := l.judge.begin()
	l.crowd.isNoisy.Store(true)
	sleep(ctx, length*2/3)
	l.crowd.isNoisy.Store(false)
	l.judge.end(t)
	return nil
}

// cutOff cuts nodes off from all others and mends that at half time.
func (l *load) cutOff(ctx context.Context, nodes []int, length time.Duration) error {
	t := l.judge.begin(nodes...)
	l.crowd.cutOff(nodes)
	sleep(ctx, length/2)
	l.crowd.cut.Store(nil)
	l.judge.end(t)
	return nil
}

// update replaces the agents of one group after the other, on both networks, as two DaemonSets do.
func (l *load) update(ctx context.Context, length time.Duration) error {
	pause := length / (groups + 2) / 2
	for i := range groups {
		if err := l.stopSquads(ctx, l.squads[i], l.squads[groups+i]); err != nil {
			return err
		}
		sleep(ctx, pause)
		fresh, err := l.startSquads(ctx, l.groups[i])
		if err != nil {
			return err
		}
		l.squads[i], l.squads[groups+i] = fresh[mesh.Pod], fresh[mesh.Host]
		sleep(ctx, pause)
	}
	return nil
}

// resize adds a tenth more nodes and removes them again.
func (l *load) resize(ctx context.Context, length time.Duration) error {
	var nodes []int
	for n := range max(l.nodes/10, 2) {
		nodes = append(nodes, l.nodes+n)
	}
	added, err := l.startSquads(ctx, nodes)
	if err != nil {
		return err
	}
	sleep(ctx, length/2)
	return l.stopSquads(ctx, added...)
}

// restart ends the server and starts it again with the same data.
func (l *load) restart(ctx context.Context, _ time.Duration) error {
	l.server.stop()
	l.before = counters{} // it counts anew
	return l.server.start(ctx)
}

// sleep returns after d, or when ctx ends.
func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

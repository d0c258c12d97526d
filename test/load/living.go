package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"netchecker/mesh"
	"netchecker/test/fakekube"
)

const (
	// drainTime passes between a cordon or taint and the node's end.
	drainTime = 10 * time.Second
	// rebootTime is too short for Kubernetes to notice.
	rebootTime = 20 * time.Second
	// A Node is deleted deleteAfter after its machine's end, and its pods collectAfter later.
	deleteAfter, collectAfter = time.Minute, 10 * time.Second
	// joinRate is how many nodes get their agents in a second. Each takes two requests, like a replacement.
	joinRate = updateRate
)

// nodeRange are the nodes from first to before end.
type nodeRange struct{ first, end int }

func (r nodeRange) each(do func(name string)) {
	for node := r.first; node < r.end; node++ {
		do(nodeName(node))
	}
}

func (l *load) agentsOn(r nodeRange) []*agent {
	return l.agents[mesh.Networks*r.first : mesh.Networks*r.end]
}

func machineOf(node int) fakekube.Machine {
	return fakekube.Machine{Name: nodeName(node), Addr: hostAddr(node), PodCIDR: podNet(node)}
}

// live reboots and replaces nodes. Every finding is false meanwhile.
func (l *load) live(ctx context.Context) error {
	lastFifth := nodeRange{nodeOf(l.first[spot]), l.nodes}
	for _, step := range []struct {
		name string
		play func()
	}{
		{"single nodes go with a goodbye", func() { l.shutDownSingleNodes(ctx) }},
		{"drained nodes are reset", func() { l.resetFew(ctx) }},
		{"a fifth vanishes", func() { l.vanish(ctx, lastFifth) }},
		{"a fifth joins", func() { l.join(ctx, lastFifth) }},
		{"the new paths are probed", func() { l.awaitTurn(ctx, "matrix complete a turn after the joins") }},
	} {
		began := time.Now()
		before, _, errBefore := l.servers[0].usage()
		step.play()
		after, _, errAfter := l.servers[0].usage()
		if err := errors.Join(errBefore, errAfter); err != nil {
			return err
		}
		length := time.Since(began).Seconds()
		l.current.steps = append(l.current.steps,
			fmt.Sprintf("%s (%.0f s): server %.2f cores", step.name, length, (after-before).Seconds()/length))
		for _, j := range l.judges {
			for _, headline := range j.takeWrong() {
				l.current.wrong = append(l.current.wrong, "while "+step.name+": "+headline)
			}
		}
	}
	return nil
}

// shutDownSingleNodes reboots one node and replaces another. Their agents say goodbye.
func (l *load) shutDownSingleNodes(ctx context.Context) {
	rebooted, replaced := nodeRange{2, 3}, nodeRange{3, 4} // the servers are on the first two
	l.setCordoned(rebooted, true)
	replaced.each(l.kube.TaintForDeletion)
	sleep(ctx, drainTime)
	for _, a := range l.agentsOn(nodeRange{rebooted.first, replaced.end}) {
		a.stop()
		l.registry.Left(a.self.Name, time.Now())
	}
	l.publish()
	sleep(ctx, rebootTime)
	l.boot(ctx, rebooted)
	l.deleteNodes(ctx, replaced)
	l.join(ctx, replaced)
}

// resetFew drains the group few, and reboots it without a goodbye.
func (l *load) resetFew(ctx context.Context) {
	nodes := nodeRange{nodeOf(l.first[few]), l.nodes}
	l.setCordoned(nodes, true)
	sleep(ctx, drainTime)
	began := l.powerOff(ctx, nodes, "paths of the reset nodes unknown")
	sleep(ctx, time.Until(began.Add(rebootTime)))
	l.fault.Store(&noFault)
	l.boot(ctx, nodes)
	l.awaitTurn(ctx, "matrix complete a turn after the reboots")
}

// vanish scales nodes down without a goodbye.
func (l *load) vanish(ctx context.Context, nodes nodeRange) {
	nodes.each(l.kube.TaintForDeletion)
	sleep(ctx, drainTime)
	began := l.powerOff(ctx, nodes, "paths of the vanished nodes unknown")
	sleep(ctx, time.Until(began.Add(fakekube.MonitorGrace)))
	nodes.each(l.kube.MarkUnreachable)
	for _, a := range l.agentsOn(nodes) {
		l.registry.Dead(a.self.Name, time.Now())
		l.members.announce(l.members.Kill(a.self.Name))
		sleep(ctx, 5*time.Millisecond) // a burst would overflow the server's queue
	}
	l.publish()
	sleep(ctx, time.Until(began.Add(deleteAfter)))
	l.deleteNodes(ctx, nodes)
	l.fault.Store(&noFault)
}

// powerOff switches off the last groups of nodes, and waits until their paths are unknown instead of failing. It
// returns when they went off.
func (l *load) powerOff(ctx context.Context, nodes nodeRange, event string) time.Time {
	began, remaining := time.Now(), mesh.Networks*nodes.first
	l.fault.Store(&fault{firstApart: l.groupOf(remaining), isSilent: true, isOff: true})
	for _, a := range l.agentsOn(nodes) {
		a.kill()
	}
	l.awaitMatrix(ctx, event, began, func(m *matrixCounts) bool {
		return m.ok > 0 && m.ok <= remaining*(remaining-1) && m.failing == 0
	})
	return began
}

func (l *load) setCordoned(nodes nodeRange, isCordoned bool) {
	nodes.each(func(name string) { l.kube.SetCordoned(name, isCordoned) })
}

// boot brings drained nodes back, with the same pods.
func (l *load) boot(ctx context.Context, nodes nodeRange) {
	nodes.each(l.kube.MarkRebooted)
	for _, a := range l.agentsOn(nodes) {
		a.keepsPod = true
	}
	l.deploy(ctx, mesh.Networks*nodes.first, mesh.Networks*nodes.end, startRate)
	nodes.each(l.kube.MarkReady)
	l.setCordoned(nodes, false)
}

func (l *load) deleteNodes(ctx context.Context, nodes nodeRange) {
	nodes.each(func(name string) { l.registry.Gone(name, time.Now()) })
	l.publish()
	nodes.each(l.kube.DeleteNode)
	sleep(ctx, collectAfter)
	for _, a := range l.agentsOn(nodes) {
		l.kube.DeletePod(a.self.Name)
	}
}

// join adds new nodes, with the names and host addresses of deleted ones.
func (l *load) join(ctx context.Context, nodes nodeRange) {
	for node := nodes.first; node < nodes.end; node++ {
		l.kube.RegisterNode(machineOf(node))
	}
	for first := nodes.first; first < nodes.end; first += joinRate {
		batch := nodeRange{first, min(first+joinRate, nodes.end)}
		l.deploy(ctx, mesh.Networks*batch.first, mesh.Networks*batch.end, startRate)
		batch.each(l.kube.MarkReady)
	}
}

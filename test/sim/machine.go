package sim

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"netchecker/mesh"
)

// nodeMonitorGrace is how long the control plane calls a dead node Ready.
const nodeMonitorGrace = 45 * time.Second

// Startup says how a machine comes up.
type Startup struct {
	// PodNetworkAfter is how long after the host agent's start the node's pod network works.
	PodNetworkAfter time.Duration
	// IsReadyEarly makes the node Ready and starts its pod agent before that, as when routes are distributed late.
	IsReadyEarly bool
	// TakesAddresses gives its agents the addresses that were last given up.
	TakesAddresses bool
}

// NewNode returns the number of a node that has never existed.
func (c *Cluster) NewNode() int {
	c.nodes++
	return c.nodes - 1
}

// Join registers a new machine as a node that is new or was deleted, and starts it.
func (c *Cluster) Join(node int, how Startup) {
	c.api.register(node)
	c.hostNumbers[node] = c.freshNumber(mesh.Host, how)
	c.Boot(node, how)
}

// Boot starts a machine that is off. Its agents keep the names of their pods.
func (c *Cluster) Boot(node int, how Startup) {
	c.switched[node] = c.now
	c.api.boot(node, corev1.ConditionFalse)
	name, ready := "no CNI on "+nodeName(node), startUp+how.PodNetworkAfter
	c.Break(name, func(p *Packet) Verdict {
		fromPod := p.Source.Network == mesh.Pod && p.Source.Node == node && p.Destination.Node != node
		return drop(fromPod || PodNetworkDown(node)(p).Drop)
	})
	c.unlessSwitched(node, ready, func() { c.Heal(name) })
	if how.IsReadyEarly {
		ready = 0
	}
	c.unlessSwitched(node, ready, func() { c.api.setReady(node, corev1.ConditionTrue) })
	c.unlessSwitched(node, startUp, func() { c.runPod(c.Place(node, mesh.Host), c.hostNumber(node)) })
	c.unlessSwitched(node, ready+startUp, func() { c.runPod(c.Place(node, mesh.Pod), c.freshNumber(mesh.Pod, how)) })
}

// unlessSwitched runs a function later, unless the machine is switched on or off before.
func (c *Cluster) unlessSwitched(node int, after time.Duration, do func()) {
	last := c.switched[node]
	c.at(c.now+after, func() {
		if c.switched[node] == last {
			do()
		}
	})
}

// runPod starts the agent of a listed pod. It joins the gossip once it reaches the server.
func (c *Cluster) runPod(p Place, number int) {
	c.serial++
	c.places[p.Key()] = p
	a, err := c.startAs(p, c.skew(), c.api.pods[p].Name, number)
	if err != nil {
		panic(err) // the same configuration has started other agents
	}
	a.isUnjoined = true
	var join func()
	join = func() {
		if a.isUnjoined = !c.exchange(p, serverPlace); a.isUnjoined {
			c.unlessSwitched(p.Node, time.Second, join)
		} else {
			c.announce(a)
		}
	}
	join()
}

// freshNumber returns the number of an address that is not in use.
func (c *Cluster) freshNumber(network mesh.Network, how Startup) int {
	const firstUnused = 1 << 20
	if free := c.freed[network]; how.TakesAddresses && len(free) > 0 {
		c.freed[network] = free[:len(free)-1]
		return free[len(free)-1]
	}
	c.serial++
	return firstUnused + c.serial
}

func (c *Cluster) hostNumber(node int) int {
	if number, isKnown := c.hostNumbers[node]; isKnown {
		return number
	}
	return node
}

// PowerOff switches a machine off. With a goodbye, its agents get SIGTERM and their grace period first.
func (c *Cluster) PowerOff(node int, withGoodbye bool) {
	c.switched[node] = c.now
	c.unlessSwitched(node, nodeMonitorGrace, func() { c.api.setReady(node, corev1.ConditionUnknown) })
	for _, a := range slices.Clone(c.agents) {
		if a.Node != node {
			continue
		}
		a.isPoweredOff = true
		if withGoodbye {
			c.Leave(a)
		} else {
			c.Kill(a)
		}
	}
}

// Terminate switches a machine off for good, which frees its addresses.
func (c *Cluster) Terminate(node int, withGoodbye bool) {
	for _, a := range c.agents {
		if a.Node == node {
			c.at(c.now+lameDuck, func() { c.freed[a.Network] = append(c.freed[a.Network], a.number) })
		}
	}
	c.PowerOff(node, withGoodbye)
}

// Migrate stops a machine's processes for a moment, as a live migration does.
func (c *Cluster) Migrate(node int, pause time.Duration) {
	for _, a := range c.agents {
		if a.Node == node {
			a.Pause(pause)
		}
	}
}

// After runs a function when some time has passed.
func (c *Cluster) After(d time.Duration, do func()) { c.at(c.now+d, do) }

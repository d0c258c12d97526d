package kube

import (
	corev1 "k8s.io/api/core/v1"

	"netchecker/mesh"
	"netchecker/mesh/diagnose"
	"netchecker/mesh/lifecycle"
)

// Lifecycle returns the nodes and the agents' pods, as far as they have been listed.
func (c *Cluster) Lifecycle() *lifecycle.Cluster {
	// Pods come first, so that the node of each is in the list. An error leaves a list nil.
	pods, _ := c.Pods()
	nodes, isCurrent, _ := c.Nodes()
	return lifecycleOf(nodes, pods, isCurrent)
}

// LifecycleOf returns what Cluster.Lifecycle does for an API server with these objects.
func LifecycleOf(nodes []*corev1.Node, pods []*corev1.Pod) *lifecycle.Cluster {
	byName, list := make(map[string]Node, len(nodes)), make([]Pod, len(pods))
	for _, n := range nodes {
		_, byName[n.Name] = ExtraTaints{}.readNode(trimNode(n))
	}
	for i, p := range pods {
		_, list[i] = readPod(trimPod(p))
	}
	return lifecycleOf(byName, list, true)
}

func lifecycleOf(nodes map[string]Node, pods []Pod, isCurrent bool) *lifecycle.Cluster {
	out := &lifecycle.Cluster{IsCurrent: isCurrent && nodes != nil}
	if nodes != nil {
		out.Nodes = make(map[string]lifecycle.Node, len(nodes))
	}
	for name, n := range nodes {
		out.Nodes[name] = lifecycle.Node{
			NodeFacts: diagnose.NodeFacts{
				Leaving: n.Leaving, Cordoned: n.Cordoned, NotReady: n.NotReady, Lost: n.Lost, Machine: n.UID,
				BootID: n.bootID, NoLoadBalancer: n.NoLoadBalancer, PodCIDRs: n.PodCIDRs, Labels: n.labels,
				System: n.system, ExternalIPs: n.ExternalIPs, Pool: n.pool, Created: n.created,
			},
			Zone: n.Zone, IsStarting: n.isStarting, Announced: n.announced,
			ReadyChanged: n.readyChanged, IsShuttingDown: n.isShuttingDown,
			IsPoweredOff: n.isPoweredOff, HasScheduledEvent: n.hasScheduledEvent,
		}
	}
	if pods != nil {
		out.Pods = make([]lifecycle.Pod, len(pods))
	}
	for i := range pods {
		p := &pods[i]
		out.Pods[i] = lifecycle.Pod{
			Name: p.Name, Key: p.Key, Image: p.image, Started: p.started, Due: p.DueAt(), Taken: p.Taken,
			Waiting: p.Waiting, IsTerminating: p.Terminating,
		}
		for _, addr := range p.Addrs {
			if addr.Is4() {
				out.Pods[i].Addrs[mesh.IPv4] = addr
			} else if addr.Is6() {
				out.Pods[i].Addrs[mesh.IPv6] = addr
			}
		}
	}
	return out
}

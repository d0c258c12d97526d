package pattern

import (
	"cmp"

	"netchecker/mesh/diagnose/internal/rules"
	"netchecker/mesh/diagnose/locate"
)

// The symptoms of paths. Those of a node with unreachable paths are its shapes.
const (
	AtNodeCut     rules.Symptoms = 1 << iota // nothing reaches the node or leaves it
	AtOverlay                                // between the node's pods and other nodes
	AtForwarding                             // nothing is forwarded to or from its pods
	AtPodLink                                // its pods are cut off from their own node
	AtPodIngress                             // nothing new gets into its pods
	AtPodEgress                              // its pods open nothing
	AtNodeIngress                            // nothing new gets to the node itself
	AtNodeEgress                             // the node itself opens nothing
	AtNodeWall                               // nothing new gets in, neither to the node nor to its pods
	AtNodeInside                             // only paths inside the node
	AtNodeSomehow                            // no part of the node that explains it
	AtPair                                   // between two nodes
	AtGroups                                 // between parts of the cluster
	AtCluster                                // everywhere
	AtSize                                   // only large packets
	AtConnections                            // only connections, or all but these
	AtQuality                                // loss, slowness, dead flows
	AtPing                                   // only pings
)

// Sets of symptoms.
const (
	AtNodes = AtNodeCut | AtOverlay | AtForwarding | AtPodLink
	AtPods  = AtOverlay | AtForwarding | AtPodLink | AtPodIngress | AtPodEgress
	AtHost  = AtNodeIngress | AtNodeEgress | AtNodeWall
	// AtAgent are those of a node with a dead agent, and AtDead those of unreachable paths.
	AtAgent = AtNodeCut | AtForwarding | AtPodLink | AtPodIngress | AtNodeIngress
	AtDead  = AtNodes | AtPods | AtHost | AtNodeInside | AtNodeSomehow | AtPair | AtGroups | AtCluster
	// AtWalls are those that a firewall for the whole node has while flows to its host agent live on.
	AtWalls = AtOverlay | AtForwarding | AtPodLink

	atCut    = AtNodeCut | AtPair | AtGroups | AtCluster
	atAnswer = AtDead | AtConnections | AtQuality
)

var (
	shapeSymptoms = map[locate.Shape]rules.Symptoms{
		locate.ShapeCut:     AtNodeCut,
		locate.ShapeOverlay: AtOverlay,
		locate.ShapeForward: AtForwarding,
		locate.ShapeAttach:  AtPodLink,
		locate.ShapePodIn:   AtPodIngress,
		locate.ShapePodOut:  AtPodEgress,
		locate.ShapeHostIn:  AtNodeIngress,
		locate.ShapeHostOut: AtNodeEgress,
		locate.ShapeWall:    AtNodeWall,
		locate.ShapeRouting: AtNodeInside,
	}
	classSymptoms = map[locate.Class]rules.Symptoms{
		locate.MTU:      AtSize,
		locate.TCPOnly:  AtConnections,
		locate.Lossy:    AtQuality,
		locate.ICMPOnly: AtPing,
	}
	scopeSymptoms = map[locate.Scope]rules.Symptoms{
		locate.ScopePair:    AtPair,
		locate.ScopeGroups:  AtGroups,
		locate.ScopeCluster: AtCluster,
	}
)

// Symptom returns where the suspect is and how its paths fail.
func (p *Pattern) Symptom() rules.Symptoms {
	if p.Connects {
		return AtConnections
	}
	return cmp.Or(classSymptoms[p.Class], p.place())
}

// place returns the symptom of a suspect whose paths are unreachable.
func (p *Pattern) place() rules.Symptoms {
	return cmp.Or(scopeSymptoms[p.Scope], shapeSymptoms[p.Shape], AtNodeSomehow)
}

package finding

import (
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe"
)

// Impact is what a fault does to packets. It decides which other failures the fault explains.
type Impact struct {
	// Loss is the share of round trips that it loses, by the probe that stands for such packets: probe.MTU for large
	// ones of any protocol, the others for small ones.
	Loss [probe.Kinds]float64
	// Delay is the round-trip time, if that is far above the baseline.
	Delay time.Duration
	// IsByFlow is set if it loses all packets of some flows.
	IsByFlow bool
	// IsOutage is set if it cuts nodes or their pods off.
	IsOutage bool
	// IsStarved stands for a node that is short of CPU, and IsUnobserved for a time in which any fault may have come
	// and gone.
	IsStarved, IsUnobserved bool
	// Only, if set, are the only paths that it hits. They take the place of its location and its extent.
	Only []mesh.PathSet
	Extent
}

// Extent says which traffic at its location a fault hits.
type Extent struct {
	// Spared are the kinds of path that are seen to work. SparedInside are the paths inside a node, by the network of
	// their destination.
	Spared       [locate.Ways]locate.Kinds
	SparedInside [mesh.Networks]bool
	// HitsNAT is set for a fault of a node's filter or routing, which may hit Service addresses on spared paths too.
	HitsNAT bool
	// IsAgentsOnly is set if only the agents' probes suffer, and IsNamespaceOnly if only traffic to netchecker's pods.
	IsAgentsOnly, IsNamespaceOnly bool
}

// Symptom is a set of ways in which probes fail.
type Symptom uint8

// The symptoms.
const (
	NoAnswer    Symptom = 1 << iota // they time out, or cannot be sent
	Stalled                         // they connect, and then wait for data that fills a packet
	Late                            // they are answered late
	Rejected                        // they get a refusal, a reset or a wrong answer
	FlowStalled                     // an established flow gets no answer, while new ones do
	FlowReset                       // it is reset
	NodeDefect                      // a node reports a defect of its own; no packet has left it
)

// Failure is how the probes of a path, a service or an application check fail.
type Failure struct {
	Symptom Symptom
	// Packets is the index of Impact.Loss that applies.
	Packets probe.Kind
	// RoundTrips is how many a probe takes, and Took how long it has waited for them.
	RoundTrips int
	Took       time.Duration
	// Share is the part of about so many Probes that failed.
	Share, Probes float64
}

// ResultID identifies one agent's result for a service or an application check.
type ResultID struct {
	Agent   mesh.Key
	Name    string
	IsCheck bool
}

// MaxResults is how many results of a finding are followed to see its recovery.
const MaxResults = 16

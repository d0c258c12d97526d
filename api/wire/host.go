package wire

import (
	"net/netip"

	"netchecker/mesh"
)

// Host is what a server without Kubernetes stores beside a report, to expect its agent after a restart.
type Host struct {
	// Source is the zero value if the roster did not list the agent.
	Source Source `json:"source,omitzero"`
	// Departure is empty while the agent is expected. The record's LastUpdated is its time.
	Departure Departure `json:"departure,omitempty"`
}

// Departure is how an agent has stopped being expected.
type Departure string

const (
	// Left agents have announced that they stop.
	Left Departure = "left"
	// Retired agents were removed by an operator.
	Retired Departure = "retired"
)

// Source is one run of an agent, and where it answers probes.
type Source struct {
	Zone       string     `json:"zone,omitempty"`
	IPv4       netip.Addr `json:"ipv4,omitzero"`
	IPv6       netip.Addr `json:"ipv6,omitzero"`
	ProbePort  uint16     `json:"probe_port"`
	GossipPort uint16     `json:"gossip_port"`
	MTU        uint16     `json:"mtu,omitempty"`
	Boot       uint64     `json:"boot"`
}

// SourceOf returns what is stored of an agent.
func SourceOf(a *mesh.Agent) Source {
	return Source{
		Zone: a.Zone, IPv4: a.IPv4, IPv6: a.IPv6,
		ProbePort: a.ProbePort, GossipPort: a.GossipPort, MTU: a.MTU, Boot: a.Boot,
	}
}

// Agent returns the sender of the report. It has no address if the record has no Source.
func (r *Record) Agent() mesh.Agent {
	s := &r.Host.Source
	return mesh.Agent{
		Name: r.Name, Key: r.Key(), Zone: s.Zone, IPv4: s.IPv4, IPv6: s.IPv6,
		ProbePort: s.ProbePort, GossipPort: s.GossipPort, MTU: s.MTU, Boot: s.Boot,
	}
}

// HasDeparted reports whether the record only marks that its agent is no longer expected.
func (r *Record) HasDeparted() bool { return r.Host.Departure != "" }

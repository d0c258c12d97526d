package wire

import (
	"net/netip"
	"regexp"

	"netchecker/probe"
)

// Checks says which of the checks that imitate applications an agent should run. It is comparable with ==.
type Checks struct {
	LocalPods       bool `json:"local_pods,omitempty"`
	ProxyHealth     bool `json:"proxy_health,omitempty"`
	HeldConnections bool `json:"held_connections,omitempty"`
	Lookups         bool `json:"lookups,omitempty"`
	UpstreamDNS     bool `json:"upstream_dns,omitempty"`
	// APIAddresses are those of the Service kubernetes, which a lookup must find; zero where they are not known.
	APIAddresses [2]netip.Addr `json:"api_addresses,omitzero"`
	// Canary is zero between two rounds.
	Canary Canary `json:"canary,omitzero"`
}

// Canary is a new pod that every node should reach by now.
type Canary struct {
	UID     string         `json:"uid"`
	Pod     netip.AddrPort `json:"pod"`
	Service netip.AddrPort `json:"service"`
}

var podUID = regexp.MustCompile(`^[0-9a-f-]{1,64}$`)

// IsValid reports whether an agent may ask the canary.
func (c Canary) IsValid() bool {
	return podUID.MatchString(c.UID) && probe.IsAlikeEverywhere(c.Pod.Addr()) &&
		probe.IsAlikeEverywhere(c.Service.Addr())
}

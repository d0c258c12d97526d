package wire

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"netchecker/mesh"
	"netchecker/probe"
)

// Checks says which of the checks that imitate applications an agent should run. It is comparable with ==.
type Checks struct {
	// Names are those of the checks, separated by commas.
	Names string `json:"names,omitempty"`
	// Release 2.1.0 knows only these switches. Later checks get none.
	LocalPods       bool `json:"local_pods,omitempty"`
	ProxyHealth     bool `json:"proxy_health,omitempty"`
	HeldConnections bool `json:"held_connections,omitempty"`
	Lookups         bool `json:"lookups,omitempty"`
	UpstreamDNS     bool `json:"upstream_dns,omitempty"`
	// APIAddresses are those of the Service kubernetes, which a lookup must find; zero where they are not known.
	APIAddresses [2]netip.Addr `json:"api_addresses,omitzero"`
	// UpstreamZone is the zone below which agents check external names; empty for one that names no third party.
	UpstreamZone string `json:"upstream_zone,omitempty"`
	// Canary is zero between two rounds.
	Canary Canary `json:"canary,omitzero"`
}

// ChecksWithout asks for all checks but those of some groups.
func ChecksWithout(disabled []mesh.CheckGroup) (c Checks) {
	var names []string
	for _, spec := range probe.CheckSpecs() {
		if spec.Name == "" || slices.Contains(disabled, mesh.CheckGroup(spec.Group)) {
			continue
		}
		names = append(names, spec.Name)
		if isOn := c.releasedSwitch(spec.Name); isOn != nil {
			*isOn = true
		}
	}
	c.Names = strings.Join(names, ",")
	return c
}

// Wants reports whether agents should run a check.
func (c Checks) Wants(name string) bool {
	if c.Names != "" {
		return slices.Contains(strings.Split(c.Names, ","), name)
	}
	isOn := c.releasedSwitch(name)
	return isOn != nil && *isOn
}

// releasedSwitch returns what turns a check on in release 2.1.0, or nil if that release lacks the check.
func (c *Checks) releasedSwitch(name string) *bool {
	switch name {
	case probe.CheckLocalPods:
		return &c.LocalPods
	case probe.CheckProxyHealth:
		return &c.ProxyHealth
	case probe.CheckHeldDNS, probe.CheckHeldNext, probe.CheckHeldPrevious:
		return &c.HeldConnections
	case probe.CheckLookup:
		return &c.Lookups
	case probe.CheckUpstream:
		return &c.UpstreamDNS
	case probe.CheckCanaryPod, probe.CheckCanaryService:
		return new(c.Canary.UID != "")
	}
	return nil
}

// Canary is a new pod that every node should reach by now.
type Canary struct {
	UID     string         `json:"uid"`
	Pod     netip.AddrPort `json:"pod"`
	Service netip.AddrPort `json:"service"`
	// PolicyPort is the pod's port that a NetworkPolicy opens only to pod agents; 0 unless that is enforced.
	PolicyPort uint16 `json:"policy_port,omitempty"`
}

var podUID = regexp.MustCompile(`^[0-9a-f-]{1,64}$`)

// IsValid reports whether an agent may ask the canary.
func (c Canary) IsValid() bool {
	return podUID.MatchString(c.UID) && probe.IsAlikeEverywhere(c.Pod.Addr()) &&
		probe.IsAlikeEverywhere(c.Service.Addr())
}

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
	}
	c.Names = strings.Join(names, ",")
	return c
}

// Wants reports whether agents should run a check.
func (c Checks) Wants(name string) bool {
	return c.Names != "" && slices.Contains(strings.Split(c.Names, ","), name)
}

// Canary is a new pod that every node should reach by now.
type Canary struct {
	UID     string         `json:"uid"`
	Pod     netip.AddrPort `json:"pod"`
	Service netip.AddrPort `json:"service"`
	// PolicyPort is the pod's port that a NetworkPolicy opens only to pod agents; 0 unless that is enforced.
	PolicyPort uint16 `json:"policy_port,omitempty"`
}

var podUID = regexp.MustCompile(`^[0-9a-f-]+$`)

// IsValid reports whether an agent may ask the canary.
func (c Canary) IsValid() bool {
	return len(c.UID) <= 64 && podUID.MatchString(c.UID) && probe.IsAlikeEverywhere(c.Pod.Addr()) &&
		probe.IsAlikeEverywhere(c.Service.Addr())
}

package accept

import (
	"cmp"
	"slices"

	"netchecker/probe"
)

// Extent says how much fails at the location of a finding. Its lists are sorted.
type Extent struct {
	// Probes are the kinds of probe, the protocols of a service, or the application checks that fail.
	Probes []string `json:"probes,omitempty"`
	// Paths are seen from the first node of the location.
	Paths Paths `json:"paths,omitempty"`
	// Family is set if the paths of only one address family fail.
	Family string `json:"family,omitempty"`
	// Endpoints are the addresses of services that fail, with their ports.
	Endpoints []string `json:"endpoints,omitempty"`
	// HasOtherEndpoints is set if these are not all.
	HasOtherEndpoints bool `json:"other_endpoints,omitempty"`
	// Loss is the share of the probes that fail. Below 1, chance decides which paths and endpoints show it.
	Loss float64 `json:"loss,omitempty"`
	// Spread is the share of the location's paths, or of the cluster's clients, that fail; 0 if it is not counted.
	Spread float64 `json:"spread,omitempty"`
	// DelaySeconds is how late answers are.
	DelaySeconds float64 `json:"delay_seconds,omitempty"`
	// IsSilent is set if no agent of the location's nodes reports.
	IsSilent bool `json:"silent,omitempty"`
	// IsRecurring is set while the fault comes and goes.
	IsRecurring bool `json:"recurring,omitempty"`
}

// The application checks whose findings rest on no single result of agents.
const (
	CheckHeldTCP   = "held-tcp"
	CheckRecords   = "records"
	CheckSandboxes = "sandboxes"
)

// ProbeNames returns all that Extent.Probes may have.
func ProbeNames() (names []string) {
	for _, k := range probe.AllKinds() {
		names = append(names, k.String())
	}
	return slices.Concat(names, probe.CheckNames(), []string{CheckHeldTCP, CheckRecords, CheckSandboxes})
}

// Add widens the extent by another one.
func (x *Extent) Add(o *Extent) {
	x.AddPaths(o)
	x.Probes, x.Endpoints = union(x.Probes, o.Probes), union(x.Endpoints, o.Endpoints)
	x.Loss, x.DelaySeconds = max(x.Loss, o.Loss), max(x.DelaySeconds, o.DelaySeconds)
	x.Spread, x.IsSilent = max(x.Spread, o.Spread), x.IsSilent || o.IsSilent
}

// AddPaths widens the extent by the paths of another one.
func (x *Extent) AddPaths(o *Extent) {
	x.Paths |= o.Paths
	if x.Family != o.Family {
		x.Family = ""
	}
}

// Includes reports whether nothing more fails in another extent.
func (x *Extent) Includes(o *Extent) bool {
	return isSubset(o.Probes, x.Probes) && x.Paths.Includes(o.Paths) && isSubset(o.Endpoints, x.Endpoints) &&
		cmp.Or(x.Family, o.Family) == o.Family &&
		o.Loss <= x.Loss && o.Spread <= x.Spread && o.DelaySeconds <= x.DelaySeconds && (x.IsSilent || !o.IsSilent)
}

func isSubset(some, all []string) bool {
	return !slices.ContainsFunc(some, func(s string) bool { return !slices.Contains(all, s) })
}

func union(a, b []string) []string {
	if isSubset(b, a) {
		return a
	}
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

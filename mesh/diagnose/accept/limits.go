package accept

import (
	"slices"
	"strings"
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/locate"
)

// Limits say how large an accepted fault may be. An empty field is no limit.
type Limits struct {
	// Scope is the widest one, and Severity the highest.
	Scope    locate.Scope
	Severity causes.Severity
	// The others bound the fields of Extent. Paths are seen from the entry's nodes, and an endpoint needs no port.
	Probes, Endpoints  []string
	Paths              Paths
	Family             string
	MaxLoss, MaxSpread float64
	MaxDelay           time.Duration
}

var scopeRanks = map[locate.Scope]int{
	locate.ScopeAgent: 1, locate.ScopePair: 2, locate.ScopeNode: 3, locate.ScopeGroups: 4, locate.ScopeZone: 4,
	locate.ScopeCluster: 5,
}

// Exceeded returns the key of the first limit that a fault exceeds, or "".
func (l *Limits) Exceeded(scope locate.Scope, severity causes.Severity, x *Extent) string {
	switch {
	case l.Severity != "" && severity.Rank() > l.Severity.Rank():
		return "severity"
	case l.Scope != "" && scopeRanks[scope] > scopeRanks[l.Scope]:
		return "scope"
	case !isWithin(x.Probes, l.Probes):
		return "probes"
	case !isWithin(l.asListed(x.Endpoints), l.Endpoints):
		return "endpoints"
	case isAbove(x.Loss, l.MaxLoss):
		return "maxLoss"
	case isAbove(x.Spread, l.MaxSpread):
		return "maxSpread"
	case isAbove(x.DelaySeconds, l.MaxDelay.Seconds()):
		return "maxDelay"
	}
	return l.ExceededByPaths(x)
}

// ExceededByPaths is Exceeded for the limits on which paths fail.
func (l *Limits) ExceededByPaths(x *Extent) string {
	switch {
	case l.Paths != 0 && (x.Paths == 0 || !l.Paths.Includes(x.Paths)):
		return "paths"
	case l.Family != "" && x.Family != l.Family:
		return "family"
	}
	return ""
}

func isAbove(value, limit float64) bool { return limit > 0 && value > limit }

// isWithin is false for a fault without such items, since the limit was meant for another one.
func isWithin(items, limit []string) bool {
	return len(limit) == 0 || len(items) > 0 && isSubset(items, limit)
}

// asListed removes the port from the endpoints that the limit does not have with it.
func (l *Limits) asListed(endpoints []string) (list []string) {
	for _, endpoint := range endpoints {
		port := strings.LastIndex(endpoint, ":")
		hasPort := port > 0 && (strings.Count(endpoint, ":") == 1 || endpoint[port-1] == ']')
		if hasPort && !slices.Contains(l.Endpoints, endpoint) {
			endpoint = strings.Trim(endpoint[:port], "[]")
		}
		list = append(list, endpoint)
	}
	return list
}

// Package accept defines the entries of the list of accepted findings: faults that are intended or known.
package accept

import (
	"path"
	"slices"
	"strings"
	"time"

	"netchecker/mesh/diagnose/causes"
)

// Entry accepts the findings that meet all its conditions. An empty field is no condition.
type Entry struct {
	Kinds  []causes.Kind
	Causes []causes.Cause
	// Nodes must include every node that a finding names. With Peers, they have one end of a pair or a split, and Peers
	// the other.
	Nodes, Peers Nodes
	// Network is "pod" or "host", as in the finding's location.
	Network string
	// Services must include every service that a finding is about.
	Services []string
	Limits
	Reason string
	Until  time.Time
}

// HasExpired reports whether the entry has ended.
func (e *Entry) HasExpired(now time.Time) bool { return !e.Until.IsZero() && !now.Before(e.Until) }

// Excess says what an entry accepts beyond a single fault, because it lacks limits; "" for nothing. An entry that has a
// severity is taken to be as wide as it was meant.
func (e *Entry) Excess() string {
	has := func(kinds ...causes.Kind) bool {
		return slices.ContainsFunc(kinds, func(k causes.Kind) bool { return slices.Contains(e.Kinds, k) })
	}
	isOneCause := len(e.Causes) > 0 && e.Nodes.IsSet()
	switch {
	case e.Severity != "":
	case len(e.Probes) == 0 && has(causes.ProtocolBlocked, causes.PortBlocked, causes.MTUBlackhole, causes.MTUMismatch):
		return "whichever probes fail"
	case e.MaxLoss == 0 && has(causes.PartialLoss, causes.FlowBlackhole, causes.RepeatedOutages):
		return "any share of loss"
	case e.MaxDelay == 0 && has(causes.HighLatency):
		return "any delay"
	case len(e.Endpoints) == 0 && !isOneCause && has(causes.DNSFailing, causes.ServiceBroken, causes.ServerUnreachable):
		return "an outage of all endpoints"
	case len(e.Endpoints) == 0 && !e.Nodes.IsSet() && e.Scope == "":
		return "its fault on any number of nodes"
	}
	return ""
}

// Nodes selects nodes by their names, by their labels, or by both at once.
type Nodes struct {
	// Names are in lower case, and may have the wildcards of path.Match. Each also fits a node that adds a domain.
	Names []string
	// Selector is nil for none.
	Selector func(labels map[string]string) bool
}

// IsSet reports whether there is any condition.
func (n Nodes) IsSet() bool { return len(n.Names) > 0 || n.Selector != nil }

// Matcher returns a test for the selected nodes. A selector fits no node whose labels are nil: they are unknown.
func (n Nodes) Matcher() func(name string, labels map[string]string) bool {
	var patterns []string
	isListed := map[string]bool{}
	for _, name := range n.Names {
		if isListed[name] = true; strings.ContainsAny(name, "*?[") {
			patterns = append(patterns, name)
		}
	}
	fits := func(name string) bool {
		return isListed[name] || slices.ContainsFunc(patterns, func(pattern string) bool {
			isMatch, err := path.Match(pattern, name)
			return err == nil && isMatch
		})
	}
	return func(name string, labels map[string]string) bool {
		if n.Selector != nil && (labels == nil || !n.Selector(labels)) {
			return false
		}
		name = strings.ToLower(name)
		host, domain, _ := strings.Cut(name, ".")
		hasDomain := strings.Trim(domain, "0123456789.") != "" // some nodes are named by their address
		return len(n.Names) == 0 || fits(name) || hasDomain && fits(host)
	}
}

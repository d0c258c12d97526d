package nodestate

import (
	"slices"
	"time"

	"netchecker/mesh/diagnose/locate"
)

// Fault is a sign that some nodes lose packets, or that this cannot be ruled out.
type Fault struct {
	// Key is the same for as long as it lasts.
	Key   uint64
	Class locate.Class
	Scope locate.Scope
	// Nodes are sorted.
	Nodes []string
	// IsAccepted makes it the normal state of its nodes, with which their other faults are compared.
	IsAccepted bool
}

// outage is a fault with the first round that had it, and the first that did not.
type outage struct {
	Fault
	began, ended time.Time
}

func (o *outage) overlaps(s *sample) bool {
	return !o.began.After(s.to) && (o.ended.IsZero() || o.ended.After(s.from))
}

func (o *outage) isAt(node string) bool {
	_, isNamed := slices.BinarySearch(o.Nodes, node)
	return isNamed || o.Scope == locate.ScopeCluster
}

// outages are the present and the recent ones, in the order in which they began.
type outages []*outage

const (
	// outageRetention is long enough for the agents of the largest mesh to replace the samples of that time.
	outageRetention = 15 * time.Minute
	// maxOutages bounds those that are kept, unless more are present.
	maxOutages = 64
)

// update returns the list after a round.
func (list outages) update(faults []Fault, now time.Time) outages {
	earlier := map[uint64]*outage{}
	for _, o := range list {
		if o.ended.IsZero() {
			o.ended = now
		}
		if now.Sub(o.ended) < provenAfter { // no sample fits in between
			earlier[o.Key] = o
		}
	}
	for _, f := range faults {
		o := earlier[f.Key]
		if o == nil {
			o = &outage{began: now}
			list = append(list, o)
		} else if !slices.Equal(o.Nodes, f.Nodes) {
			f.Nodes = slices.Compact(slices.Sorted(slices.Values(slices.Concat(o.Nodes, f.Nodes))))
		}
		o.Fault, o.ended = f, time.Time{}
	}
	excess := len(list) - maxOutages
	return slices.DeleteFunc(list, func(o *outage) bool {
		if o.ended.IsZero() {
			return false
		}
		excess--
		return excess >= 0 || now.Sub(o.ended) > outageRetention
	})
}

// disprove reports whether a node had a fault at the time of a sample.
func (list outages) disprove(node string, s *sample) bool {
	return slices.ContainsFunc(list, func(o *outage) bool { return !o.IsAccepted && o.overlaps(s) && o.isAt(node) })
}

// of returns those that may have the same cause as a suspect of a class. It has no nodes if it is a wide one.
func (list outages) of(class locate.Class, nodes []string) (related outages) {
	for _, o := range list {
		isWide := o.Scope == locate.ScopeCluster || o.Scope == locate.ScopeGroups
		isThere := slices.ContainsFunc(nodes, o.isAt) || len(nodes) == 0 && isWide
		if isThere && (!o.IsAccepted || o.Class == class) {
			related = append(related, o)
		}
	}
	return related
}

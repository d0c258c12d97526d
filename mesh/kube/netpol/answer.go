// Package netpol says whether Kubernetes NetworkPolicies admit a connection. Where network plugins differ, or a label
// is not known, it answers Perhaps. It does no I/O.
package netpol

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// Answer says whether something holds, as far as that can be known. Of two answers the greater one says whether either
// holds, the smaller one whether both do.
type Answer uint8

// The answers.
const (
	No Answer = iota
	Perhaps
	Yes
)

func answerOf(holds bool) Answer {
	if holds {
		return Yes
	}
	return No
}

// not turns an answer around.
func not(a Answer) Answer { return Yes - a }

// Namespace is a namespace as selectors see it.
type Namespace struct {
	Name string
	// Labels are nil if they are not known.
	Labels labels.Set
}

func (n Namespace) fits(s labels.Selector) Answer {
	if s == nil || n.Labels != nil {
		return fits(n.Labels, s)
	}
	known := labels.Set{corev1.LabelMetadataName: n.Name} // the API server sets this one
	requirements, _ := s.Requirements()
	out := Yes
	for i := range requirements {
		if r := &requirements[i]; known.Has(r.Key()) {
			out = min(out, answerOf(r.Matches(known)))
		} else {
			out = min(out, Perhaps)
		}
	}
	return out
}

// fits says whether labels match a selector, which is nil if it could not be read.
func fits(set labels.Set, s labels.Selector) Answer {
	if s == nil {
		return Perhaps
	}
	return answerOf(s.Matches(set))
}

package evidence

import (
	"regexp"
	"slices"
	"strings"
)

// The default ports of the CNIs' agents.
const (
	FelixHealthPort   = 9099
	CiliumHealthPort  = 9879
	CiliumMetricsPort = 9962
	GKEMetricsPort    = 9990 // Cilium's on GKE's Dataplane V2
)

// CNIProgram names the agent of a CNI. The numbers travel on the wire.
type CNIProgram uint8

// The programs whose endpoints a host agent reads.
const (
	Cilium CNIProgram = iota + 1
	Felix
)

// CNIHealth is the result of a request to a health endpoint. The numbers travel on the wire.
type CNIHealth uint8

// The results.
const (
	CNIUnknown   CNIHealth = iota // not read yet, or the response is not one of that program
	CNIHealthy                    // status 200 or 204
	CNIUnhealthy                  // status 503
	CNISilent                     // the port is open, and requests time out without any response
)

// IsFailing reports whether the program is known to be unhealthy or silent.
func (h CNIHealth) IsFailing() bool { return h == CNIUnhealthy || h == CNISilent }

// CNIAgent is the state of a CNI's agent whose health port is open on a node.
type CNIAgent struct {
	Program CNIProgram
	Health  CNIHealth
	// Detail lists the components that fail, if the program reports them. It is empty, or IsCNIText accepts it.
	Detail string
	// HasMetrics is set if the port of its drop counters is open.
	HasMetrics bool
}

// HasFailingCNI reports whether the agent of a CNI is known to be unhealthy or silent.
func (s *Snapshot) HasFailingCNI() bool {
	return slices.ContainsFunc(s.CNIAgents, func(a CNIAgent) bool { return a.Health.IsFailing() })
}

// CNIAgents decodes only these.
func (p *Packed) CNIAgents() []CNIAgent { return p.part("cni").CNIAgents }

// DropReason holds the labels of one of Cilium's drop counters, such as "Policy denied" and "ingress".
type DropReason struct{ Reason, Direction string }

// IsPolicy is true of the reasons "Policy denied" and "Policy denied by denylist".
func (r DropReason) IsPolicy() bool { return strings.HasPrefix(r.Reason, "Policy denied") }

// DropSeries is the growth of one drop counter.
type DropSeries struct {
	DropReason
	Growth Series
}

// CNIDrops is what Cilium's drop counters show during an experiment. The time of a sample is inexact, and older
// versions update the counters only every 5 s. A counter that does not respond therefore rules nothing out.
type CNIDrops struct {
	// Missed are the slots that lack a sample at their start or end.
	Missed SlotSet
	// Counters are at most MaxDropSeries of those that grew.
	Counters []DropSeries
}

// MaxDropSeries bounds CNIDrops.Counters.
const MaxDropSeries = 16

var cniText = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9 ,:/()!_-]*$`)

// IsCNIText reports whether a finding may quote a text from a CNI's port. Any process in the host network can listen
// there, so the text must be short and free of markup, quotation marks and domain names.
func IsCNIText(text string) bool { return len(text) <= 120 && cniText.MatchString(text) }

func (w *wire) cniAgents(s *Snapshot) {
	const most = 8
	list(w, &s.CNIAgents, func(w *wire, a *CNIAgent) {
		wireByte(w, &a.Program)
		wireByte(w, &a.Health)
		w.flags(&a.HasMetrics)
		w.cniText(&a.Detail)
	})
	w.bad = w.bad || len(s.CNIAgents) > most
}

// cniDrops is absent without metrics.
func (w *wire) cniDrops(r *Recording) {
	if !w.writing && len(w.b) > 0 {
		r.CNIDrops = &CNIDrops{}
	}
	d := r.CNIDrops
	if d == nil {
		return
	}
	number(w, (*uint32)(&d.Missed))
	count := uint8(len(d.Counters))
	if wireByte(w, &count); count > MaxDropSeries {
		w.bad = true
		return
	}
	if !w.writing {
		d.Counters = make([]DropSeries, count)
	}
	for i := range d.Counters {
		w.cniText(&d.Counters[i].Reason)
		w.cniText(&d.Counters[i].Direction)
		w.series(&d.Counters[i].Growth)
	}
	if !w.writing {
		lacksLabel := func(c DropSeries) bool { return c.Reason == "" || c.Direction == "" }
		d.Counters = slices.DeleteFunc(d.Counters, lacksLabel)
	}
}

// cniText reads a text as empty unless IsCNIText accepts it.
func (w *wire) cniText(text *string) {
	length := uint8(len(*text))
	wireByte(w, &length)
	if w.writing {
		w.b = append(w.b, (*text)[:length]...)
	} else if read := string(w.take(int(length))); IsCNIText(read) {
		*text = read
	}
}

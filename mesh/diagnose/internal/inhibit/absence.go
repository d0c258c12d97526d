package inhibit

import (
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/locate"
)

// absentShare returns the share of a request's probes that present or recent absences of nodes can make fail. A Service
// without any other endpoint is not explained, since its clients suffer an outage.
func (fs *Faults) absentShare(r *Request) float64 {
	if !fs.hasAbsences() {
		return 0
	}
	isFlow := r.Symptom&brokenFlow != 0
	// Of a node's own requests, only broken flows and earlier losses outlast its absence.
	if (isFlow || r.Share < 1) && fs.wasAbsentFor(r, r.Agent.Node) {
		return 1
	}
	absent := locate.Count(r.To, func(to mesh.Key) bool { return fs.wasAbsentFor(r, to.Node) })
	switch {
	case absent == 0, r.MayBeOutside:
		return 0
	case isFlow, !r.IsTranslated:
		return 1
	case absent == len(r.To):
		return 0
	}
	return hit(float64(absent)/float64(len(r.To)), &r.Failure)
}

// wasAbsentFor reports whether a node is absent, or a request may still fail from its absence.
func (fs *Faults) wasAbsentFor(r *Request, node string) bool {
	return fs.isAftermath(r, fs.standings.TimesOf(node).Absent)
}

func (fs *Faults) hasAbsences() bool { return fs.now.Sub(fs.standings.LastAbsence()) < retention }

// LosesToAbsence reports whether a route leads to a Service with an endpoint on a node that was lately absent.
func (fs *Faults) LosesToAbsence(route *Route) bool {
	return route.IsTranslated && slices.ContainsFunc(route.To, func(to mesh.Key) bool {
		return fs.now.Sub(fs.standings.TimesOf(to.Node).Absent) < aftermath
	})
}

package show

import (
	"net/netip"

	"netchecker/mesh"
	"netchecker/probe"
)

// Route is the way that the probes of one flow, that is of one source port, take between two hosts.
type Route struct {
	Source      string `json:"source"`
	Destination string `json:"destination"`
	Flow        int    `json:"flow"`
	// State is "failing" when the flow loses everything, else "ok".
	State string `json:"state"`
	// Routers are those that the probes came to, nearest first; "" is one that does not answer. Behind the last one of
	// a failing flow none does.
	Routers []string `json:"routers"`
}

// routes lists what the hosts of a pair traced to each other. They do so while a flow_blackhole is open.
func (e *Explanation) routes(all []mesh.AgentView) {
	if e.Node != "" || e.Source == e.Destination {
		return
	}
	for _, way := range [][2]string{{e.Source, e.Destination}, {e.Destination, e.Source}} {
		from, to := hostOn(all, way[0]), hostOn(all, way[1])
		if from.Node == "" || to.Node == "" {
			continue
		}
		traces := from.Evidence.Traces()
		for i := range traces[:min(len(traces), probe.MaxTraces)] {
			if t := &traces[i]; t.To == to.IPv4 || t.To == to.IPv6 {
				e.Routes = append(e.Routes, routeOf(way[0], way[1], t))
			}
		}
	}
}

func routeOf(source, destination string, t *probe.Trace) Route {
	r := Route{Source: source, Destination: destination, Flow: int(t.Flow), Routers: []string{}}
	r.State = probe.OK.String()
	if t.IsDead {
		r.State = probe.Failing.String()
	}
	for _, router := range t.Hops[:min(len(t.Hops), probe.MaxHops)] {
		name := ""
		if router != (netip.Addr{}) {
			name = router.String()
		}
		r.Routers = append(r.Routers, name)
	}
	return r
}

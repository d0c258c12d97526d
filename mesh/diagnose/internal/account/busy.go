package account

import (
	"maps"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/internal/standing"
	"netchecker/mesh/matrix"
	"netchecker/probe"
)

// addBusy records that an agent's lack of CPU may have made a probe fail. That changes the verdict, and needs no alert.
func (r *round) addBusy(agent int) {
	key := r.View.Agent(agent).Key
	f := Failure{Topic: Topic{Sort: Agents}, Node: key.Node, Network: key.Network}
	f.Detail = "has failed its self-check, and probes fail"
	r.keep(sighting{f, Excused})
}

// isNewlyDoubted reports whether a reporting agent has failed its self-check for less than matrix.DoubtLimit.
func (r *round) isNewlyDoubted(agent int) bool {
	row, _ := r.View.RowOf(agent)
	return row.Doubt != 0 && !row.HasLastingDoubt()
}

// busyEnd returns the agent whose lack of CPU may make probes of a path time out.
func (r *round) busyEnd(from, to int) (agent int, isBusy bool) {
	if r.isNewlyDoubted(from) || r.Standings.Agents[from].Has(standing.Starved) {
		return from, true
	}
	_, hasStalled := r.stalled[r.View.Agent(to).Key]
	return to, hasStalled
}

// mayBeStall reports whether an agent that does not run for a while can make a probe fail in this way. It causes no
// error, its kernel still answers pings and handshakes, and it does not pick one kind or size of probe.
func mayBeStall(p *mesh.Path, k probe.Kind) bool {
	const together = 5 * time.Second
	s, udp, tcp, ping := &p.Probes[k], &p.Probes[probe.UDP], &p.Probes[probe.TCP], &p.Probes[probe.ICMP]
	switch {
	case s.Code != probe.CodeTimeout && s.Code != probe.CodeLoss && s.Code != probe.CodeHung:
		return false
	case s.State == probe.Failing && ping.State == probe.Failing && ping.Age <= s.Age+together: // no old filter
		return false
	case k == probe.MTU && s.State == probe.Failing && s.MaxBytes > 0 && udp.State == probe.OK: // smaller packets pass
		return false
	case s.State != probe.Failing || s.Age < standing.LongestStall:
		return true
	}
	answersNothing := udp.State == probe.Failing && tcp.State == probe.Failing
	return answersNothing && tcp.Code == probe.CodeHung
}

// noteStalls records the agents that may answer late. They can report that only after their peers have missed them, so
// the short failures of paths to them need no finding in retrospect.
func (a *Account) noteStalls(in *Input) {
	maps.DeleteFunc(a.stalled, func(_ mesh.Key, last time.Time) bool { return in.Now.Sub(last) > matrix.DoubtLimit })
	isStalling := map[string]bool{}
	for i, s := range in.Standings.Agents {
		if s.Has(standing.Starved | standing.Stalling) {
			a.stalled[in.View.Agent(i).Key] = in.Now
			isStalling[in.View.Agent(i).Node] = true
		}
	}
	for s, e := range a.episodes {
		if f := &e.Latest; s.Sort == Paths && !f.IsTotal && !f.hasBusyEnd && isStalling[f.Target] {
			e.Unnamed.Reset()
		}
	}
}

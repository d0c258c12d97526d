package agent

import (
	"time"

	"netchecker/api/metrics/series"
	"netchecker/mesh"
	core "netchecker/mesh/agent"
	"netchecker/mesh/gossip"
	"netchecker/probe"
)

// snapshot is what the agent's metrics say at a scrape.
func (a *Agent) snapshot() series.AgentSnapshot {
	p, g := a.plan.Load(), a.gossip.Stats()
	s := series.AgentSnapshot{
		Self:     a.gossip.Self().Key,
		Doubt:    a.engine.Doubt(),
		Probes:   a.engine.Stats(),
		Requests: series.RequestStats(a.echo.Stats()),
		Services: a.watch.Snapshot(),
		Gossip:   gossipStats(g),
		Traffic:  a.trafficStats(g),
		Evicted:  a.door.Stats().Evicted,
	}
	c, r := a.client.Stats(), a.relay.Stats()
	s.Direct, s.Relayed, s.Undelivered = c.Direct, c.Relayed, c.Failed
	s.RelayDone, s.RelayRefused = r.Done, r.Refused
	s.Throttle = a.throttleSeries()
	s.SkipsPathSeries = uint(len(p.Targets)) > a.cfg.PathMetricsTargets
	s.Paths = a.pathSeries(p, s.SkipsPathSeries)
	s.Excuse(p.IsExcused)
	return s
}

// pathSeries returns all paths, or only the bad ones and without their quality.
func (a *Agent) pathSeries(p *core.Plan, onlyBad bool) (paths []series.AgentPath) {
	var qualities map[probe.Target]probe.Quality
	if !onlyBad {
		qualities = a.engine.Qualities()
	}
	for _, status := range a.engine.Snapshot(nil) {
		if onlyBad && !badPath(&status.Probes) {
			continue
		}
		if i := p.ColumnOf(status.Target); i >= 0 {
			d := p.Table.Dest(i)
			paths = append(paths, series.AgentPath{Destination: d.Key, Family: d.Family, Probes: status.Probes,
				Quality: qualities[status.Target], IsAccepted: status.Target.IsAccepted && badPath(&status.Probes)})
		}
	}
	return paths
}

// gossipStats picks the counters of gossip that have series.
func gossipStats(g gossip.Stats) series.GossipStats {
	return series.GossipStats{
		Proven:          g.Proven,
		Expired:         g.Expired,
		Foreign:         g.Foreign,
		Refused:         g.Refused,
		Members:         g.Processes,
		Unread:          g.Unread,
		Health:          g.Health,
		Joins:           g.Joins,
		JoinsFailed:     g.JoinsFailed,
		LookupsFailed:   g.LookupsFailed,
		Conflicts:       g.Conflicts,
		KeyErrors:       g.KeyErrors,
		ForeignMessages: g.ForeignMessages,
		Malformed:       g.Malformed,
		PacketsSent:     g.PacketsSent,
		PacketsReceived: g.PacketsReceived,
		BytesSent:       g.BytesSent,
		BytesReceived:   g.BytesReceived,
	}
}

// observe files a round trip under its path's kind.
func (a *Agent) observe(kind probe.Kind, target uint64, rtt time.Duration) {
	p := a.plan.Load()
	if p == nil {
		return
	}
	for f := range mesh.Family(mesh.Families) {
		if i := p.Column(target, f); i >= 0 {
			a.metrics.ObserveRTT(mesh.KindOf(a.cfg.Network, p.Table.Dest(i).Network), kind, rtt)
			return
		}
	}
}

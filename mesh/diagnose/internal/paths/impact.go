package paths

import (
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/pool"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe"
)

// impact returns what the fault does to packets, as far as its paths show.
func (d *diagnosis) impact() finding.Impact {
	p, v := d.Pattern, d.Verdict
	impact := finding.Impact{
		Loss: d.loss(), IsByFlow: p.Kind == causes.FlowBlackhole, IsOutage: v.Severity == causes.Critical,
		Extent: d.extent(),
	}
	if p.Kind == causes.HighLatency {
		impact.Delay = d.delay()
	}
	return impact
}

// loss returns the share that new flows lose. The agents' UDP flows are established, and so outlive a stateful filter.
func (d *diagnosis) loss() (loss [probe.Kinds]float64) {
	p, v := d.Pattern, d.Verdict
	switch {
	case p.Connects:
		loss[probe.UDP], loss[probe.MTU] = 1, 1
	case p.IsCutOff(), v.Severity == causes.Critical, v.Kind == causes.PodIngressBlocked:
		for k := range loss {
			loss[k] = 1
		}
	case p.Class == locate.MTU:
		loss[probe.MTU] = 1
	case p.Class == locate.ICMPOnly:
		loss[probe.ICMP] = 1
	case p.Kind == causes.HighLatency: // what its paths lose is another fault's
	case p.Measured != nil:
		return measuredLoss(p.Measured)
	default:
		for k := range loss { // UDP probes are the most frequent, and show a loss first
			loss[k] = max(p.Facts.MeanLoss(probe.Kind(k)), p.Facts.MeanLoss(probe.UDP))
		}
		if p.Class == locate.TCPOnly {
			loss[probe.TCP] = 1
		}
	}
	return loss
}

// measuredLoss returns the share of round trips that a pooled fault loses.
func measuredLoss(f *pool.Fault) (loss [probe.Kinds]float64) {
	if f.Effect == causes.Late || f.Effect == causes.Corrupt {
		return loss
	}
	for k := range loss {
		share := f.SmallShare
		if f.Traffic == causes.AllPackets || probe.Kind(k) == f.Probe() {
			share = f.Share
		}
		if f.Effect == causes.Lost && f.Direction != causes.Inbound && f.Direction != causes.Outbound {
			share *= 2 - share
		}
		loss[k] = min(share, 0.99) // some packets do pass
	}
	return loss
}

func (d *diagnosis) delay() time.Duration {
	if f := d.Pattern.Measured; f != nil {
		return time.Duration(f.Seconds * float64(time.Second))
	}
	return locate.Median(d.Pattern.Facts.RTTs)
}

func (d *diagnosis) extent() finding.Extent {
	p, v := d.Pattern, d.Verdict
	// Applications adapt to an MTU that they are told of.
	harmless := []causes.Kind{causes.AgentDown, causes.AgentUnhealthy, causes.MTUMismatch}
	e := finding.Extent{
		IsAgentsOnly: slices.Contains(harmless, v.Kind) || v.Cause == causes.AgentPortBlocked ||
			v.Severity == causes.Info,
		IsNamespaceOnly: v.Cause == causes.NetworkPolicy && v.Kind == causes.PodIngressBlocked,
		HitsNAT: v.Kind == causes.ForwardingBroken ||
			v.Kind == causes.NodeRoutingBroken && v.Proof == causes.Shown,
	}
	if v.Kind == causes.AddressConflict || v.IsWall || v.IsIntermittent { // paths that work now prove nothing
		return e
	}
	for k := range mesh.PathKind(mesh.PathKinds) {
		for w := range locate.Way(locate.Ways) {
			if d.spares(k, w) {
				e.Spared[w] |= 1 << k
			}
		}
	}
	for to := range e.SparedInside {
		e.SparedInside[to] = !p.Inside && p.Cells.Heard[to] && p.Cells.Local[to] == locate.Fine
	}
	return e
}

// spares reports whether the paths of a kind are seen to work in one way.
func (d *diagnosis) spares(k mesh.PathKind, w locate.Way) bool {
	p := d.Pattern
	switch {
	case p.Inside:
		return true
	case p.Class == locate.Lossy: // other kinds may look healthy by chance
		return k == mesh.HostToHost && !p.Partial && p.Scope != locate.ScopePair && p.Spares(k)
	case len(p.Suspects()) == 0: // these cells have no direction
		return p.Spares(k)
	}
	return p.Cells.Known[k][w] > 0 && p.Cells.At(k, w) < locate.Mixed
}

// failure returns how one of the suspect's paths fails.
func (d *diagnosis) failure() finding.Failure {
	const (
		inARow, window = 3, 20
		probeGap       = 5 * time.Second // at most, on a failing path
		strayLoss      = 0.05
	)
	p := d.Pattern
	f := finding.Failure{Symptom: finding.NoAnswer, RoundTrips: 1, Took: time.Second, Share: 1, Probes: inARow}
	if !p.Began.IsZero() {
		f.Probes += float64(max(d.supported().Sub(p.Began), 0) / probeGap)
	}
	switch {
	case p.Class == locate.MTU:
		f.Packets = probe.MTU
	case p.Class == locate.ICMPOnly:
		f.Packets = probe.ICMP
	case p.Class == locate.TCPOnly:
		f.Packets = probe.TCP
		if p.Facts.Any(locate.Out, probe.CodeHung) || p.Facts.Any(locate.In, probe.CodeHung) {
			f.Symptom = finding.Stalled
		}
	case p.Kind == causes.HighLatency:
		f.Symptom, f.Took = finding.Late, d.delay()
	case p.Kind == causes.DataCorruption:
		f.Symptom = 0 // no other fault causes it
	case p.Measured != nil:
		f.Packets, f.Share, f.Probes = p.Measured.Probe(), p.Measured.Share, float64(max(p.Measured.Of, window))
	case p.Class == locate.Lossy:
		if f.Share, f.Probes = p.Facts.MeanLoss(probe.UDP), window; f.Share < strayLoss {
			f.Symptom, f.Packets = finding.Stalled, probe.TCP // only connections or large packets suffer
			f.Share = max(p.Facts.MeanLoss(probe.TCP), p.Facts.MeanLoss(probe.MTU))
		}
	}
	return f
}

package paths

import (
	"math/bits"
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/accept"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/paths/render"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe"
)

// extentOf returns how much fails, for the limits of accepted findings. A second fault of the same paths shows only
// here if the first one could cause its symptom.
func (d *diagnosis) extentOf(c *finding.Candidate) accept.Extent {
	p := d.Pattern
	x := accept.Extent{
		Family: p.Stats.Family.String(), Loss: d.lostShare(c), DelaySeconds: c.Impact.Delay.Seconds(),
		IsSilent: c.Kind == causes.NodeDown || p.Silent,
		Spread:   d.spread(),
	}
	for _, k := range probe.AllKinds() {
		if d.hits(k, c) || d.blocks(k) {
			x.Probes = append(x.Probes, k.String())
		}
	}
	slices.Sort(x.Probes)
	ways, isInside := render.Input(*d).FailingKinds()
	x.Paths = accept.PathsOf(ways[locate.Out], locate.Out) | accept.PathsOf(ways[locate.In], locate.In)
	if p.Groups != nil { // the location of a split names its second part
		x.Paths = x.Paths.Reversed()
	}
	if isInside {
		x.Paths |= accept.Local
	}
	return x
}

// hits reports whether the fault itself affects a kind of probe.
func (d *diagnosis) hits(k probe.Kind, c *finding.Candidate) bool {
	const strayLoss = 0.1
	switch p := d.Pattern; {
	case p.Measured != nil:
		return p.Measured.Traffic == causes.AllPackets || k == p.Measured.Probe()
	case p.Class == locate.Lossy:
		return true
	case c.Impact.Loss[k] == 1:
		return true
	case p.Connects: // a filter of UDP stalls no connection, so accepting it must not cover that
		return k == probe.TCP && (d.stallsForSize(locate.Out) || d.stallsForSize(locate.In))
	default:
		return p.Class == locate.TCPOnly && k == probe.UDP && p.Facts.MeanLoss(k) >= strayLoss
	}
}

// stallsForSize reports whether connections stall where large packets are lost. A long delay stalls them too, and has a
// finding of its own.
func (d *diagnosis) stallsForSize(w locate.Way) bool {
	facts := &d.Pattern.Facts
	return facts.Mostly(w, probe.TCP, probe.CodeHung) && facts.Still(w, probe.MTU, probe.Failing)
}

// blocks reports whether all large packets or all handshakes are lost on most of the suspect's paths. A connection that
// stalls later needs large packets.
func (d *diagnosis) blocks(k probe.Kind) bool {
	facts := &d.Pattern.Facts
	for w := range locate.Way(locate.Ways) {
		isOwnFailure := k == probe.MTU || k == probe.TCP && !facts.Mostly(w, k, probe.CodeHung)
		if isOwnFailure && facts.Still(w, k, probe.Failing) {
			return true
		}
	}
	return false
}

// lostShare returns that of the probes that suffer most.
func (d *diagnosis) lostShare(c *finding.Candidate) float64 {
	const most = 0.99 // some packets do pass
	switch p := d.Pattern; {
	case p.Class != locate.Lossy, d.blocks(probe.MTU), d.blocks(probe.TCP):
		return 1
	case p.Kind == causes.HighLatency:
		return 0
	case p.Measured != nil:
		return min(p.Measured.Share, most)
	}
	return min(c.Failure.Share, most)
}

// spread returns the share of a node's or the cluster's paths that fail, of the kind that fails most. Chance decides
// that for a loss and for the rare pings.
func (d *diagnosis) spread() (share float64) {
	const sampledAll = 0.9 // some votes of a large mesh are older than the fault
	p := d.Pattern
	switch nodes := float64(len(p.Stats.All())); {
	case p.Class >= locate.Lossy, p.Kind == causes.NodeDown, !p.IsNode() && !p.IsCluster():
		return 0
	case p.Partial && p.IsNode(): // the cells of a partial suspect have only its bad pairs
		return float64(len(p.Peers)) / max(nodes-1, 1)
	case p.Partial:
		kinds := max(bits.OnesCount8(uint8(p.Cells.Touched(locate.Out))), 1)
		return min(float64(p.Weight)/float64(kinds)/max(nodes*(nodes-1), 1), 1)
	}
	for k := range mesh.PathKind(mesh.PathKinds) {
		for w, bad := range p.Cells.Bad[k] {
			share = max(share, float64(bad)/float64(max(p.Cells.Known[k][w], bad, 1)))
		}
	}
	if p.Stats.View.IsSampled() && share >= sampledAll {
		return 1
	}
	return share
}

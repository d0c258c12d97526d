package inhibit

import (
	"math"
	"time"

	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/probe"
)

const (
	unanswered = finding.NoAnswer | finding.Stalled | finding.FlowStalled
	brokenFlow = finding.FlowStalled | finding.FlowReset
)

// consequences says what a fault can cause, on the way of probes of paths, services and application checks alike. Each
// row gives the largest share of probes that the fault can make fail with one of the symptoms.
var consequences = []struct {
	symptoms finding.Symptom
	share    func(*finding.Impact, *finding.Failure) float64
}{
	// Lost packets of the probe's protocol leave it without an answer.
	{unanswered, func(i *finding.Impact, f *finding.Failure) float64 { return hit(i.Loss[f.Packets], f) }},
	// Lost large packets stall only a connection that needs them.
	{finding.Stalled, func(i *finding.Impact, f *finding.Failure) float64 { return hit(i.Loss[probe.MTU], f) }},
	// TCP repeats lost packets, which makes its answers late.
	{finding.Late, func(i *finding.Impact, f *finding.Failure) float64 {
		return allIf(f.Packets == probe.TCP) * hit(i.Loss[probe.TCP], f)
	}},
	// A delay counts if it makes up most of the time that the probe has waited.
	{unanswered | finding.Late, func(i *finding.Impact, f *finding.Failure) float64 {
		return allIf(i.Delay*time.Duration(f.RoundTrips) > f.Took*2/3)
	}},
	// Only where no packet passes does something else answer in the target's place.
	{finding.Rejected | finding.FlowReset, func(i *finding.Impact, f *finding.Failure) float64 {
		return allIf(i.Loss[f.Packets] == 1)
	}},
	// An established flow keeps its ports, and so stays on a dead link.
	{finding.FlowStalled, func(i *finding.Impact, _ *finding.Failure) float64 { return allIf(i.IsByFlow) }},
	// Only a broken flow outlasts a fault that was not observed.
	{brokenFlow, func(i *finding.Impact, _ *finding.Failure) float64 { return allIf(i.IsUnobserved) }},
	// An agent without CPU misses answers.
	{unanswered | finding.Late, func(i *finding.Impact, _ *finding.Failure) float64 { return allIf(i.IsStarved) }},
	// What cuts a node or its pods off shows in the node's own checks too.
	{finding.NodeDefect, func(i *finding.Impact, _ *finding.Failure) float64 { return allIf(i.IsOutage) }},
}

func allIf(holds bool) float64 {
	if holds {
		return 1
	}
	return 0
}

// hit returns the share of probes that a loss makes fail. It counts the loss twice, since that is measured roughly. TCP
// makes up for its further round trips by repeating packets.
func hit(loss float64, f *finding.Failure) float64 {
	chances := 2.0
	if f.Packets != probe.TCP {
		chances *= float64(f.RoundTrips)
	}
	return 1 - math.Pow(1-loss, chances)
}

// expectedShare returns the largest share of probes that a fault on their way can make fail in the way they do.
func expectedShare(i *finding.Impact, f *finding.Failure) (share float64) {
	for _, row := range consequences {
		if row.symptoms&f.Symptom != 0 {
			share = max(share, row.share(i, f))
		}
	}
	return share
}

// significant is the excess that chance reaches less than once in 20,000 times.
const significant = 10

// excess measures how far more probes fail than the expected share: by the Chernoff bound, chance explains them with a
// probability of at most e^-excess.
func excess(f *finding.Failure, expected float64) float64 {
	if f.Share <= expected {
		return 0
	}
	divergence := f.Share * math.Log(f.Share/expected)
	if f.Share < 1 {
		divergence += (1 - f.Share) * math.Log((1-f.Share)/(1-expected))
	}
	return f.Probes * divergence
}

// canCause reports whether a source loses the packets that the paths of a target lose, in about that share.
func canCause(s Source, t *target) bool {
	return excess(&t.Failure, expectedShare(&s.Impact, &t.Failure)) < significant
}

// BlocksProbesOf reports whether a fault loses all packets of a kind that explains another one. The partial losses of
// its paths do not count, since they may be the other fault's.
func BlocksProbesOf(fault, other *finding.Candidate) bool {
	var blocked finding.Impact
	for k, loss := range fault.Impact.Loss {
		blocked.Loss[k] = allIf(loss == 1)
	}
	return expectedShare(&blocked, &other.Failure) == 1
}

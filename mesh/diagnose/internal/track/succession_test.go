package track

import (
	"slices"
	"testing"
	"time"

	"netchecker/mesh/diagnose/accept"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/inhibit"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/walk"
)

// openAfter returns the open findings after a round in which all footprints have one outcome.
func openAfter(tracker *Tracker, second int64, outcome Outcome, list ...*finding.Candidate) []Alert {
	observe := func(*finding.Candidate) Outcome { return outcome }
	tracker.Begin(time.Unix(1000+second, 0))
	alerts := tracker.Update(Round{Candidates: list, Explained: inhibit.Explained{}, Observe: observe})
	return slices.DeleteFunc(alerts, func(a Alert) bool { return !a.Closed.IsZero() })
}

func clusterFault(second int64, class locate.Class, kind causes.Kind, cause causes.Cause) *finding.Candidate {
	return &finding.Candidate{
		Key: finding.PathKey(locate.ScopeCluster, class), Class: class, Kind: kind, Cause: cause,
		Severity: causes.Critical, Weight: 12, For: 3 * time.Second, Supported: time.Unix(1000+second, 0),
		Location: finding.Location{Scope: locate.ScopeCluster}, Suspect: &finding.Suspect{Scope: locate.ScopeCluster},
		Message: func() message.Text { return message.Text{} },
	}
}

func provenFilter(second int64, class locate.Class) *finding.Candidate {
	c := clusterFault(second, class, causes.PodIngressBlocked, causes.PolicyOrFilter)
	c.Proof, c.IsByCounter, c.At = causes.Shown, true, walk.Forward
	return c
}

// outageThenLoss is an outage of one endpoint, and from second 10 a loss at both that only the agents' windows show.
func outageThenLoss(second int64, wait time.Duration) *finding.Candidate {
	c := &finding.Candidate{
		Key: finding.NewKey(finding.Service, "registry"), Class: locate.Fine, Kind: causes.ServiceBroken,
		Cause: causes.CauseUnknown, Severity: causes.Warning, For: time.Second,
		Location: finding.Location{Scope: locate.ScopeCluster},
		Extent:   accept.Extent{Loss: 1, Endpoints: []string{"a:443"}},
		Message:  func() message.Text { return message.Text{} },
	}
	if second >= 10 {
		c.For, c.Extent = wait, accept.Extent{Loss: 0.3, Endpoints: []string{"a:443", "b:443"}}
	}
	return c
}

func TestAWiderLossExceedsTheLimitsOfAnOutage(t *testing.T) {
	limits := accept.Limits{Endpoints: []string{"a:443"}}
	for _, wait := range []time.Duration{14 * time.Second, 45 * time.Second} {
		tracker, within := &Tracker{}, time.Duration(0)
		for second := range int64(400) {
			open := openAfter(tracker, second, Repaired, outageThenLoss(second, wait))
			if second < 10 {
				continue
			}
			if len(open) != 1 {
				t.Fatalf("setup: %d findings in second %d", len(open), second)
			}
			if a := &open[0]; limits.Exceeded(a.Location.Scope, a.Severity, &a.Extent) == "" {
				within += time.Second
			}
		}
		if within > wait+TextHold {
			t.Errorf("wait %v: the loss at both endpoints stayed within the limits of one for %v", wait, within)
		}
	}
}

func TestAnAbsorbedFilterOutlastsTheRepairOfTheOther(t *testing.T) {
	tracker, without := &Tracker{}, []int64(nil)
	for second := range int64(40) {
		dead, tcp := provenFilter(second, locate.Unreachable), provenFilter(second, locate.TCPOnly)
		dead.Paths, tcp.Paths = []finding.Selector{{Path: "host-to-pod"}}, []finding.Selector{{Path: "pod-to-pod"}}
		list := []*finding.Candidate{dead, tcp}
		if second >= 20 {
			list = list[1:]
		}
		kept, _ := inhibit.Paths([][]*finding.Candidate{list})
		if open := openAfter(tracker, second, Repaired, kept...); second >= 10 && len(open) == 0 {
			without = append(without, second)
		}
	}
	if len(without) > 0 {
		t.Errorf("no finding in seconds %v, while TCP between pods fails", without)
	}
}

func TestALossyPairDoesNotNameTheLossesOfTheCluster(t *testing.T) {
	for _, hasPair := range []bool{false, true} {
		tracker := &Tracker{}
		for second := range int64(60) {
			c := clusterFault(second, locate.Unreachable, causes.ForwardingBroken, causes.ForwardDropped)
			if second >= 10 {
				class := []locate.Class{locate.TCPOnly, locate.MTU}[second/2%2]
				c = clusterFault(second, class, causes.ProtocolBlocked, causes.CauseUnknown)
			}
			list := []*finding.Candidate{c}
			if hasPair {
				pair := clusterFault(second, locate.Lossy, causes.PartialLoss, causes.CauseUnknown)
				pair.Nodes, pair.Severity, pair.Weight = []string{"node8", "node9"}, causes.Warning, 2
				pair.Key = finding.PathKey(locate.ScopePair, locate.Lossy, pair.Nodes...)
				pair.Location = finding.Location{Scope: locate.ScopePair, Nodes: pair.Nodes, Network: "host"}
				list = append(list, pair)
			}
			open := openAfter(tracker, second, Recovering, list...)
			if second >= 9 && !slices.ContainsFunc(open, func(a Alert) bool { return a.Severity == causes.Critical }) {
				t.Errorf("with a lossy pair %t: no critical finding in second %d", hasPair, second)
				break
			}
		}
	}
}

func TestAnAcceptedFilterClosesNoUnobservedOne(t *testing.T) {
	tracker, entry := &Tracker{}, &accept.Entry{Reason: "intended"}
	for second := range int64(90) {
		known := provenFilter(second, locate.TCPOnly)
		known.Accepted = entry
		list := []*finding.Candidate{known}
		if second >= 30 && second < 50 { // then its paths are unknown
			outage := provenFilter(second, locate.Unreachable)
			outage.Kind, outage.Cause = causes.ForwardingBroken, causes.ForwardDropped
			list = append(list, outage)
		}
		open := openAfter(tracker, second, Unobserved, list...)
		if second >= 40 && !slices.ContainsFunc(open, func(a Alert) bool { return a.Accepted == nil }) {
			t.Fatalf("only accepted findings in second %d, although no probe has shown a repair", second)
		}
	}
}

func TestARepairedAcceptedFilterDelaysNoOther(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		tracker, entry, quiet := &Tracker{}, &accept.Entry{Reason: "intended"}, 0
		for second := range int64(200) {
			c := provenFilter(second, locate.TCPOnly)
			if second < 30 {
				c = provenFilter(second, locate.Unreachable)
				c.Kind, c.Cause, c.Accepted = causes.ForwardingBroken, causes.ForwardDropped, entry
			}
			for _, a := range tracker.firing() {
				if restarts { // as Update does while agents restart
					a.restarted = time.Unix(1000+second, 0)
				}
			}
			open := openAfter(tracker, second, Repaired, c)
			if second >= 30 && !slices.ContainsFunc(open, func(a Alert) bool { return a.Accepted == nil }) {
				quiet++
			}
		}
		if quiet > 20 {
			t.Errorf("restarts %t: no finding counts for %d s of a critical filter", restarts, quiet)
		}
	}
}

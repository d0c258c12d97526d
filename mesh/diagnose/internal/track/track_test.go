package track

import (
	"testing"
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/inhibit"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/locate"
)

func TestAWarningBecomesCriticalAndStaysSo(t *testing.T) {
	mild := finding.Candidate{Message: func() message.Text { return message.Text{} }}
	mild.Kind, mild.Severity = causes.AddressConflict, causes.Warning
	grave := mild
	grave.Severity = causes.Critical
	tracker, a := &Tracker{}, &alert{Candidate: mild}
	for _, c := range []*finding.Candidate{&grave, &mild} {
		if tracker.revise(a, c); a.Severity != causes.Critical {
			t.Errorf("%s after a round that says %s", a.Severity, c.Severity)
		}
	}
}

func TestAFilteredProtocolIsNotOnePortWhileItRecovers(t *testing.T) {
	tracker := &Tracker{now: time.Unix(1000, 0)}
	all := finding.Candidate{Kind: causes.ProtocolBlocked, Cause: causes.TCPFiltered, Proof: causes.Shown}
	one := finding.Candidate{Kind: causes.PortBlocked, Cause: causes.AgentPortBlocked, Proof: causes.Shown,
		Message: func() message.Text { return message.Text{} }}
	a := &alert{Candidate: all, seen: tracker.now, entered: tracker.now.Add(-time.Minute)}
	one.Supported = tracker.now
	for range 20 {
		if tracker.revise(a, &one); a.Cause == one.Cause {
			t.Fatalf("%s without a new loss", a.Cause)
		}
		tracker.now = tracker.now.Add(time.Second)
	}
	one.Supported = tracker.now
	if tracker.revise(a, &one); a.Cause != one.Cause {
		t.Errorf("%s after a new loss", a.Cause)
	}
}

// A full conntrack table fails a node's paths now wholly and now partly, and each way has its own key.
func TestAProvenCauseOpensWhileItsSymptomsAlternate(t *testing.T) {
	const wait = 3 * time.Second
	for _, proof := range []causes.Proof{causes.Shown, causes.Eliminated} { // without a proof, each way adds up
		tracker, start, ids := &Tracker{}, time.Unix(1000, 0), map[string]bool{}
		for round := range 20 {
			c := &finding.Candidate{
				Kind: causes.NodeUnreachable, Cause: causes.ConntrackFull, Proof: proof, Nodes: []string{"node1"},
				For: wait, Weight: 16, Message: func() message.Text { return message.Text{} },
			}
			c.Class = []locate.Class{locate.Unreachable, locate.Lossy}[round/2%2]
			c.Key = finding.PathKey(locate.ScopeNode, c.Class, c.Nodes...)
			elapsed := time.Duration(round) * time.Second
			tracker.Begin(start.Add(elapsed))
			r := Round{Candidates: []*finding.Candidate{c}, Explained: inhibit.Explained{}}
			for _, a := range tracker.Update(r) {
				if ids[a.ID] = true; elapsed < wait || !a.Closed.IsZero() {
					t.Errorf("proof %v: a finding after %v, closed at %v", proof, elapsed, a.Closed)
				}
			}
		}
		if len(ids) != 1 {
			t.Errorf("proof %v: %d findings, want 1", proof, len(ids))
		}
	}
}

func TestATrackerIsNotSteadyWhileAFindingMayOpenOrClose(t *testing.T) {
	tracker, opened := &Tracker{}, false
	repaired := func(*finding.Candidate) Outcome { return Repaired }
	for second := range int64(30) {
		r, hasFault := Round{Explained: inhibit.Explained{}, Observe: repaired}, second >= 5 && second < 15
		if hasFault {
			r.Candidates = []*finding.Candidate{{
				Key:  finding.PathKey(locate.ScopeNode, locate.Unreachable, "node1"),
				Kind: causes.NodeUnreachable, Cause: causes.ConntrackFull, For: 3 * time.Second,
				Message: func() message.Text { return message.Text{} },
			}}
		}
		tracker.Begin(time.Unix(1000+second, 0))
		alerts := tracker.Update(r)
		isOpen := len(alerts) > 0 && alerts[0].Closed.IsZero()
		if opened = opened || isOpen; tracker.IsSteady() != (isOpen == hasFault) {
			t.Errorf("second %d: steady %t with fault %t and finding %t", second, tracker.IsSteady(), hasFault, isOpen)
		}
		if tracker.HasEnding() != (isOpen && !hasFault) {
			t.Errorf("second %d: ending %t with fault %t and finding %t", second, tracker.HasEnding(), hasFault, isOpen)
		}
	}
	if !opened || tracker.Len() != 0 {
		t.Errorf("opened %t, %d alerts left: want a finding that opens and closes", opened, tracker.Len())
	}
}

func TestTheRemainsOfARepairedFaultAreNotAboutToOpen(t *testing.T) {
	outage := func(weight int, nodes ...string) *finding.Candidate {
		return &finding.Candidate{
			Key:  finding.PathKey(locate.ScopeNode, locate.Unreachable, nodes...),
			Kind: causes.NodeUnreachable, Cause: causes.ConntrackFull, Nodes: nodes, Weight: weight,
			Location: finding.Location{Scope: locate.ScopeNode, Nodes: nodes}, For: 3 * time.Second,
		}
	}
	tracker, rest := &Tracker{}, outage(4, "node1")
	tracker.Begin(time.Unix(1000, 0))
	tracker.Update(Round{Candidates: []*finding.Candidate{rest}})
	if !tracker.HasNew() {
		t.Fatal("a new candidate is not about to open")
	}
	whole := outage(100, "node1", "node2")
	tracker.noteRepair(&alert{Candidate: *whole, state: firing, peak: whole.Weight}, tracker.now)
	if tracker.HasNew() {
		t.Error("it is about to open, although a repair delays it")
	}
}

// Behind a firewall that has just started, the symptoms change so often that none may last for its debounce.
func TestAFindingOutlastsItsSymptomWhileItsPathsKeepLosing(t *testing.T) {
	const changed, end = 5, 40
	degraded := func(*finding.Candidate) Outcome { return Recovering }
	for lastLoss, wantOpen := range map[int64]bool{changed: false, end: true} {
		tracker, alerts := &Tracker{}, []Alert(nil)
		for second := range int64(end) {
			c := &finding.Candidate{
				Kind: causes.ForwardingBroken, Cause: causes.ForwardDropped, Weight: 24, For: 3 * time.Second,
				Supported: time.Unix(1000+min(second, lastLoss), 0),
				Message:   func() message.Text { return message.Text{} },
			}
			if second >= changed {
				c.Kind, c.Cause = causes.ProtocolBlocked, causes.CauseUnknown
				c.Class = []locate.Class{locate.TCPOnly, locate.MTU}[second/2%2]
			}
			c.Key = finding.PathKey(locate.ScopeCluster, c.Class)
			tracker.Begin(time.Unix(1000+second, 0))
			alerts = tracker.Update(Round{Candidates: []*finding.Candidate{c}, Observe: degraded})
		}
		if isOpen := len(alerts) > 0; isOpen != wantOpen {
			t.Errorf("last loss in second %d: open %t, want %t", lastLoss, isOpen, wantOpen)
		}
	}
}

package track

import (
	"testing"
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/message"
)

func TestAWarningBecomesCriticalAndStaysSo(t *testing.T) {
	var mild finding.Candidate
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

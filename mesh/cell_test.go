package mesh

import (
	"testing"

	"netchecker/probe"
)

// TestACellHoldsEveryKindOfProbe fails when a kind is added for which Cell.States has no bits: nothing else notices
// that its state is lost.
func TestACellHoldsEveryKindOfProbe(t *testing.T) {
	for _, k := range probe.AllKinds() {
		var status [probe.Kinds]probe.Status
		status[k].State = probe.Failing
		if got := PackCell(&status).ProbeState(k); got != probe.Failing {
			t.Errorf("a failing %s probe is %s in its cell; see \"A kind of probe\" in CONTRIBUTING.md", k, got)
		}
	}
}

package inhibit

import (
	"testing"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
)

func TestDropAcrossFamilies_JoinsWhatOneMTUDoesToBoth(t *testing.T) {
	candidate := func(cause causes.Cause, device string) *finding.Candidate {
		return &finding.Candidate{
			Cause: cause, Proof: causes.Shown, Nodes: []string{"node3"}, IsOneFamily: true, Suspect: &finding.Suspect{},
			Evidence: []causes.Fact{{Node: "node3", Fact: "MTU of " + device, Value: "1279"}},
		}
	}
	for device, isOneFault := range map[string]bool{"cni0": true, "eth0": false} {
		off := candidate(causes.IPv6Off, "cni0")
		byFamily := [][]*finding.Candidate{{candidate(causes.PodMTULow, device)}, {off}}
		Explained{}.dropAcrossFamilies(byFamily)
		if isDropped := len(byFamily[0]) == 0; isDropped != isOneFault || off.IsOneFamily == isOneFault {
			t.Errorf("a low MTU of %s: dropped %v, and IPv6 alone fails: %v", device, isDropped, off.IsOneFamily)
		}
	}
}

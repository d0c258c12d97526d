package accept

import "testing"

func TestNodes_PatternsMatchShortNamesAsNamesDo(t *testing.T) {
	for name, want := range map[string]bool{
		"edge-1": true, "edge-[12]": true, "edge-?": true, "*-1": true, "*.example.org": true,
		"edge": false, "edge-[23]": false, "*.example.com": false,
	} {
		if got := (Nodes{Names: []string{name}}).Matcher()("Edge-1.example.org", nil); got != want {
			t.Errorf("%s: %t, want %t", name, got, want)
		}
	}
}

func TestNodes_AnAddressHasNoShortName(t *testing.T) {
	for name, want := range map[string]bool{"10.0.0.*": true, "10.0.0.7": true, "*0": false, "10": false} {
		if got := (Nodes{Names: []string{name}}).Matcher()("10.0.0.7", nil); got != want {
			t.Errorf("%s: %t, want %t", name, got, want)
		}
	}
}

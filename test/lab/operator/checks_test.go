package operator

import (
	"fmt"
	"slices"
	"testing"
)

func TestUsageError_TellsMisuseFromSymptoms(t *testing.T) {
	for out, isMisuse := range map[string]bool{
		"RTNETLINK answers: Invalid argument":                  true,
		"sh: 1: tcpdumb: not found":                            true,
		"tcpdump: can't parse filter expression: syntax error": true,
		"RTNETLINK answers: Network is unreachable":            false,
		"sh: 1: crictl: not found":                             false,
	} {
		if err := usageError("check", out, nil); (err != nil) != isMisuse {
			t.Errorf("%q: error %v", out, err)
		}
	}
}

func TestChecksIn_SplitsByPlace(t *testing.T) {
	var got []string
	for _, s := range checksIn("on node1 and node2: a; b; kubectl get pods; in the agent's pod on node3: c <DEVICE>") {
		got = append(got, fmt.Sprintf("%s %v %s %v", s.Place, s.Nodes, s.Command, s.Ready))
	}
	if want := []string{"nodes [node1 node2] a; b true", "pod [node3] c <DEVICE> false"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

//go:build lab

package e2e

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"netchecker/test/lab"
	"netchecker/test/lab/cluster"
)

// TestAClusterMovesFromFlannelToCalico migrates one node after the other, those of DNS and the server last. Then it
// blocks the port that Calico has taken over from flannel.
func TestAClusterMovesFromFlannelToCalico(t *testing.T) {
	t.Parallel()
	cfg := lab.Config{Nodes: 4}
	c := start(t, cfg, trial(cfg))
	for _, i := range []int{3, 4, 2, 1} {
		migrate(t, c, i)
	}
	tryFault(t, c, &planeFault{"fw-8472-in", 1, "k", overlay, "vxlan_port_blocked",
		noFilter + "|flannel|cni0|4789|CNI bridge"}, patience)
}

// migrate moves node i to Calico and waits until no finding is open.
func migrate(t *testing.T, c *cluster.Cluster, i int) {
	t.Helper()
	began, done, heard := time.Now(), make(chan error, 1), map[string]bool{}
	go func() { done <- c.Migrate(i) }()
	for list := allSaid(t, c); len(done) == 0 || len(list) > 0; list = allSaid(t, c) {
		for _, s := range list {
			text := fmt.Sprintf("%s/%s %v: %s", s.Kind, s.Cause, s.Location.Nodes, s.Summary)
			if heard[text] {
				continue
			}
			heard[text] = true
			t.Logf("  says after %.1f s: %s", time.Since(began).Seconds(), text)
			if !isOfMigration(&s, i) {
				t.Errorf("wrong while %s is migrated: %s", lab.NodeName(i), s.text)
			}
		}
		if time.Since(began) > 2*patience {
			t.Fatalf("%s is not migrated, or still found: %v", lab.NodeName(i), list)
		}
		pause(t.Context())
	}
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	awaitAllOK(t, c)
	t.Logf("FIGURE %s migrated after %.1f s", lab.NodeName(i), time.Since(began).Seconds())
}

// isOfMigration reports whether a finding is true while node i is migrated. For a while the agent's pod is still
// running but cut off, since flannel's devices are gone and Calico's do not exist yet; operators may be told so. On a
// busy machine, the paths into that pod may be all that is known to fail at first.
func isOfMigration(s *said, i int) bool {
	v := verdict{where: "k"}
	kinds := slices.Concat(overlay, podLink, []string{"pod_ingress_blocked"})
	return v.at(&s.finding, []int{i}) && slices.Contains(kinds, s.Kind) &&
		slices.Contains([]string{"overlay_device_missing", "bridge_missing", "route_missing"}, s.Cause)
}

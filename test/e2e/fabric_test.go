//go:build lab

package e2e

import (
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/test/lab"
)

// routerFault is a fault of the routers between racks and what must be said of it, and of nothing else.
type routerFault struct {
	name  string
	args  []int
	kind  string
	cause string
	says  string
	// near is the smaller group of nodes, none where all nodes are concerned.
	near []string
}

// TestFaultsOfRoutersAreLocated breaks links and routers between racks, of which the nodes know nothing.
func TestFaultsOfRoutersAreLocated(t *testing.T) {
	t.Parallel()
	cfg := lab.Config{Nodes: 6, Zones: 3, Routers: true}
	c := start(t, cfg, trial(cfg))
	rack := []string{"node1", "node2"}
	list := []routerFault{
		{"uplink-dead", []int{1, 1}, "flow_blackhole", "router_loses_flows", lab.LeafAddr(1), rack},
		{"uplink-mtu-low", []int{1, 2}, "mtu_blackhole", "router_mtu_low", lab.LeafAddr(1), rack},
		{"downlink-mtu-told", []int{1, 2}, "mtu_mismatch", "router_mtu_low", lab.SpineAddr(2), rack},
		{"uplink-loss", []int{1, 2}, "partial_loss", "router_link_lossy", lab.LeafAddr(1) + " and " + lab.SpineAddr(2),
			rack},
		{"spine-drops-flows", []int{1}, "flow_blackhole", "router_loses_flows", lab.SpineAddr(1), nil},
	}
	for _, f := range list {
		heal, err := c.Lab.Inject(t.Context(), f.name, f.args...)
		if err != nil {
			t.Fatal(err)
		}
		f.await(t, func() []finding { return findings(t, c) })
		if err := heal(); err != nil {
			t.Fatal(err)
		}
		awaitAllOK(t, c)
		awaitQuiet(t, c, func() {})
	}
}

// await waits until the one finding there is says what it should. Traces take some time, but none may lead to another
// router.
func (f *routerFault) await(t *testing.T, found func() []finding) {
	t.Helper()
	var list []finding
	for began := time.Now(); time.Since(began) < 2*patience; pause(t.Context()) {
		list = found()
		if len(list) == 1 && f.isSaid(&list[0]) {
			t.Logf("FIGURE %s after %.1f s: %s", f.name, time.Since(began).Seconds(), list[0].Summary)
			return
		}
		for _, g := range list {
			if strings.HasPrefix(g.Cause, "router_") && !strings.Contains(g.Summary, f.says) {
				t.Fatalf("%s: another router is blamed: %s", f.name, g.Summary)
			}
		}
	}
	t.Errorf("%s: %+v", f.name, list)
}

func (f *routerFault) isSaid(g *finding) bool {
	if g.Kind != f.kind || g.Cause != f.cause || !strings.Contains(g.Summary, f.says) {
		return false
	}
	if f.near == nil {
		return true
	}
	groups := g.Location.Groups
	return len(groups) == 2 && slices.Equal(groups[1], f.near)
}

//go:build compat

package compat

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"netchecker/api/show"
)

// testProbeHistory rolls a server with a data directory back to the last release without a probe history, and forward
// again. netcheck explain of each version must work with the server of the other.
func testProbeHistory(t *testing.T, old version) {
	now, c, dir := tree(t), newCluster(t, 4), t.TempDir()
	explain := func(v version, wantStatus int, want string, args ...string) {
		t.Helper()
		status, out := v.run(t, nil, netcheck, append([]string{"explain", "--server", c.server.url()}, args...)...)
		if status != wantStatus || !strings.Contains(out, want) {
			t.Errorf("explain %v: status %d, want %d and %q in:\n%s", args, status, wantStatus, want, out)
		}
	}
	total := func() *show.ProbeFigures {
		var p show.Probes
		_, body := c.get("/api/v1/probes")
		check(t, json.Unmarshal([]byte(body), &p))
		return p.Total
	}
	c.startServer(now, "-data-dir", dir)
	c.startAgents(now, c.agents...)
	c.awaitHealthy("the tree alone")
	at := time.Now().UTC().Format(time.RFC3339Nano)
	// The first minute with counts ends within 70 s.
	time.Sleep(time.Until(time.Now().Add(10 * time.Second).Truncate(time.Minute).Add(time.Minute)))
	var before *show.ProbeFigures
	c.await("a minute with round trips", func() error {
		if before = total(); before == nil || before.RTT.Median == 0 {
			return fmt.Errorf("total %+v", before)
		}
		return nil
	})
	explain(old, 0, "PATHS", "node1")

	c.stopServer()
	c.startServer(old, "-data-dir", dir)
	explain(now, 0, "PATHS", "node1", "--at", at)
	explain(now, 1, "release 2.2.0 or later", "--at", at)

	c.stop(func() {}, append(c.agents, c.server)...)
	c.startServer(now, "-data-dir", dir)
	if after := total(); after == nil || after.Sent < before.Sent {
		t.Errorf("total %+v after the rollback, %+v before", after, before)
	}
}

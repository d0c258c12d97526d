//go:build compat

package compat

import (
	"fmt"
	"maps"
	"regexp"
	"strings"
	"testing"
	"time"
)

// testBehaviour compares a mesh of the tree with what each release did under the same fault. The releases' own
// netcheck must work against it too.
func testBehaviour(t *testing.T, built map[release]version) {
	now := tree(t)
	c := newCluster(t, 6)
	c.startServer(now, "-data-dir", t.TempDir())
	seen := c.startAndBreak(now)
	promised := promises{}
	for _, r := range releases {
		maps.Copy(promised, r.behaviour(t))
	}
	// Some keys and series appear only once their value is known.
	for deadline := time.Now().Add(patience / 2); time.Now().Before(deadline); time.Sleep(time.Second) {
		c.observe(seen)
		c.observeClient(now, seen)
		if len(promised.without(seen)) == 0 {
			break
		}
	}
	for _, r := range releases {
		r.reportBroken(t, r.behaviour(t).without(seen))
		r.reportAddedColumns(t, seen)
	}
	for r, old := range built {
		want := r.behaviour(t)
		maps.DeleteFunc(want, func(line string, _ bool) bool { return !strings.HasPrefix(line, "netcheck ") })
		c.await("netcheck of "+r.commit+" to work as with its own server", func() error {
			got := promises{}
			c.observeClient(old, got)
			if want = want.without(got); len(want) > 0 {
				return fmt.Errorf("missing:\n%s", want)
			}
			return nil
		})
	}
}

// behaviour returns the recorded behaviour that any run must show.
func (r release) behaviour(t *testing.T) promises {
	p := r.promised(t, behaviourFile)
	maps.DeleteFunc(p, func(line string, _ bool) bool { return incidentalKeys.MatchString(line) })
	return p
}

// incidentalKeys depend on the machine, its load, or when each probe ran. The surface has them
// from the OpenAPI description.
var incidentalKeys = regexp.MustCompile(`\.(ips|nslookup|facts)\.|\.doubt$|` +
	`\.(evidence|walk|alternatives|different|same)\[\]\.|` +
	`\.(icmp|mtu|tcp)\.(loss|forward_loss|return_loss|rtt_ms|error)|\.changes\[\]\.probes\.`)

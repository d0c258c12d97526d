package diagnose

import (
	"fmt"
	"hash/fnv"
	"strings"
	"testing"
	"time"

	"netchecker/probe"
)

// Alertmanagers and webhooks identify a finding by these values, also across an upgrade of the server.
func TestTracker_KeepsKeysAndIDsOfEarlierReleases(t *testing.T) {
	t.Parallel()
	hash := func(parts ...string) string {
		h := fnv.New64a()
		h.Write([]byte(strings.Join(parts, "\x00")))
		return fmt.Sprintf("%016x", h.Sum64())
	}
	pair := func(from, to place) (effect, bool) { return dies(true, true), between(from, to, 1, 2) }
	for key, f := range map[string]fault{
		"node dead node3":                   overlayCut(2),
		"node dead many overlay_broken pod": overlayCut(0, 1, 2, 3),
		"pair dead node2 node3":             {path: pair},
		"silence":                           {silent: everybody},
		"mute":                              {silent: hosts},
		"agent not_reporting node3/pod":     {silent: func(at place) bool { return thirdNode(at) && pods(at) }},
		"service dns":                       who(everybody).fails("dns", probe.CodeRefused, ""),
		"service dns node3":                 who(thirdNode).fails("udp", probe.CodeTimeout, ""),
		"rules node3":                       who(thirdNode).fails("vip", probe.CodeTimeout, ""),
		"rules ":                            who(everybody).fails("vip", probe.CodeTimeout, ""),
	} {
		t.Run(key, func(t *testing.T) {
			w := newWorld(t, 12, nil)
			w.services = true
			w.start().inject(f)
			found := w.run(30 * time.Second)
			if len(found) != 1 {
				t.Fatalf("got %d findings, want 1: %+v", len(found), found)
			}
			parts := strings.Split(key, " ")
			id := hash(append(parts, fmt.Sprint(found[0].Since.UnixMilli()))...)
			if got := found[0]; got.Key != hash(parts...) || got.ID != id {
				t.Errorf("got key %s and ID %s, want %s and %s: %s", got.Key, got.ID, hash(parts...), id, got.Summary)
			}
		})
	}
}

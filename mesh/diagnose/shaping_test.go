package diagnose

import (
	"strings"
	"testing"
	"time"

	"netchecker/probe/evidence"
)

func TestLoss_NamesShapingOnlyIfTheUplinkMayShape(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name       string
		qdisc      string
		controls   []evidence.Control
		isOutbound bool
		want       bool
	}{
		{"no queue", "noqueue", []evidence.Control{{Dev: "eth0"}}, true, false},
		{"a queue, and inbound loss", "fq_codel", []evidence.Control{{Dev: "eth0"}}, false, false},
		{"a queue, and outbound loss", "fq_codel", []evidence.Control{{Dev: "eth0"}}, true, true},
		{"an ingress filter", "noqueue", []evidence.Control{{Dev: "eth0", Ingress: "u32"}}, false, true},
		{"filters were not read", "noqueue", nil, false, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			w := startWithEvidence(t, 5)
			w.inject(fault{
				path: func(from, to place) (effect, bool) {
					isForth := (to.node == sick) != tt.isOutbound
					isAffected := from.node != to.node && touches(from, to, sick)
					return effect{lossy: 0.2, forth: isForth, back: !isForth}, isAffected
				},
				evidence: func(_ place, s *evidence.Snapshot) {
					if uplink := s.Link("eth0"); uplink != nil {
						uplink.Qdisc, s.Controls = tt.qdisc, tt.controls
					}
				},
			})
			found := w.run(40 * time.Second)
			if len(found) != 1 || strings.Contains(found[0].Summary, "traffic shaping") != tt.want {
				t.Errorf("found %+v, want traffic shaping: %v", found, tt.want)
			}
		})
	}
}

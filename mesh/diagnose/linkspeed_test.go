package diagnose

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"netchecker/probe/evidence"
)

func TestLinkSpeed_IsComparedWithThePastAndWithLikeCards(t *testing.T) {
	const fast, card, otherCard = 10_000, 0x1000, 0xf
	for _, tt := range []struct {
		name                 string
		slow                 int
		before, after, modes uint32
		want                 string
	}{
		{"it fell", 1, fast, 1000, card, "warning: The link eth0 of node1 runs at 1 Gbit/s"},
		{"it was slow from the start", 1, 10, 10, card, "warning: The link eth0 of node1 runs at 10 Mbit/s"},
		{"a slower port", 1, 1000, 1000, card, "info: The link eth0 of node1 runs at 1 Gbit/s"},
		{"another card", 1, 100, 100, otherCard, ""},
		{"a slower pool", 3, 1000, 1000, card, ""},
		{"it rose", 1, fast, 100_000, card, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w, speed := newWorld(t, 8, nil), tt.before
			w.evidence, w.spoil = true, func(at place, s *evidence.Snapshot) {
				if s.Speeds = []evidence.Speed{{Dev: "eth0", Mbits: fast, Modes: card}}; at.node < tt.slow {
					s.Speeds[0].Mbits, s.Speeds[0].Modes = speed, tt.modes
				}
			}
			w.start().run(6 * time.Second)
			speed = tt.after
			var got []string
			for _, f := range w.run(15 * time.Second) {
				got = append(got, fmt.Sprintf("%s: %s", f.Severity, f.Title))
			}
			if speed = max(speed, fast); strings.Join(got, "; ") != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
			if open := w.run(15 * time.Second); len(open) > 0 {
				t.Errorf("after the repair: %s", open[0].Summary)
			}
		})
	}
}

func TestLinkSpeed_OfTunDevicesIsNotComparedBetweenNodes(t *testing.T) {
	w := newWorld(t, 8, nil)
	w.evidence, w.spoil = true, func(at place, s *evidence.Snapshot) {
		s.Link("eth0").Kind = "tun"
		s.Speeds = []evidence.Speed{{Dev: "eth0", Mbits: 10_000}}
		if at.node == 0 { // Linux before 6.2
			s.Speeds[0].Mbits = 10
		}
	}
	if open := w.start().run(20 * time.Second); len(open) > 0 {
		t.Error(open[0].Summary)
	}
}

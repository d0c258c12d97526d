package diagnose

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/probe/evidence"
)

func TestFindings_NameAMissingRouteToATunnelsAddress(t *testing.T) {
	t.Parallel()
	w := startWithEvidence(t, 5)
	w.inject(fault{
		path: func(from, to place) (effect, bool) {
			return dies(false, true), from.node == sick && to.node != sick && kindIs(from, to, hp)
		},
		evidence: onSick(func(s *evidence.Snapshot) {
			s.Link("flannel.1").Addrs = []netip.Prefix{netip.MustParsePrefix("10.244.99.0/32")}
		}),
	})
	found := w.run(20 * time.Second)
	if len(found) != 1 || found[0].Cause != causes.RouteMissing ||
		!strings.Contains(found[0].Title, "tunnel address 10.244.99.0 of node3") {
		t.Errorf("found %+v", found)
	}
}

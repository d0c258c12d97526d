package diagnose

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
)

func TestUnwantedPacketsAreAFindingOfTheAgentThatGetsThem(t *testing.T) {
	for _, tt := range []struct {
		from netip.Addr
		want string
	}{
		{netip.MustParseAddr("10.0.0.9"),
			"2007 packets a second that it does not answer (7 without a valid tag, 2000 replayed), most of them with " +
				"the source address 10.0.0.9"},
		{netip.Addr{}, "from many addresses"},
	} {
		w := newWorld(t, 3, nil)
		w.start()
		w.inject(fault{unwanted: func(at place) mesh.Unwanted {
			if at == (place{1, mesh.Pod}) {
				return mesh.Unwanted{Bad: 7, Replayed: 2000, From: tt.from}
			}
			return mesh.Unwanted{}
		}})
		found := w.run(30 * time.Second)
		if len(found) != 1 || found[0].Kind != causes.AgentUnhealthy || found[0].Cause != causes.UnwantedPackets ||
			found[0].Location.Culprit != w.names[1] ||
			!strings.Contains(found[0].Summary, tt.want) {
			t.Errorf("%+v", found)
		}
	}
}

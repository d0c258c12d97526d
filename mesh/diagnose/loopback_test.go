package diagnose

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
)

// lostFrom loses the packets of one agent to another: its requests, and its replies.
func lostFrom(sender, receiver place) planeFault {
	return planeFault{path: func(from, to place) (effect, bool) {
		return dies(from == sender, to == sender), from == sender && to == receiver || from == receiver && to == sender
	}}
}

func TestRoutes_ToLoopbackAreNamedWithoutABaseline(t *testing.T) {
	t.Parallel()
	for kind := range mesh.PathKind(mesh.PathKinds) {
		for _, peer := range []int{sick - 1, sick + 1} {
			t.Run(fmt.Sprint(kind, "/", peer), func(t *testing.T) {
				w := plane{nodes: 4, reads: withControls(hostGW)}.start(t)
				source, destination := kind.Ends()
				receiver := place{peer, destination}
				f := lostFrom(place{sick, source}, receiver)
				misroute := atSick(func(n *node) {
					n.link("lo", "loopback", 65536)
					n.route(netip.PrefixFrom(w.address(receiver), 32), netip.Addr{}, "lo")
				})
				if source == mesh.Pod {
					f.inPod = misroute
				} else {
					f.change = misroute
				}
				f.into(w)
				found := w.settle(20 * time.Second)
				if len(found) != 1 || found[0].Cause != causes.RouteWrong || found[0].Location.Culprit != "node3" {
					t.Errorf("want route_wrong at node3, found %v", sentences("", found))
				}
			})
		}
	}
}

// The network carries the packets of both ends to the other node, so it is no likelier than NAT on the pod's node.
func TestNetwork_IsNoProbableCauseOfOnePodToHostPath(t *testing.T) {
	t.Parallel()
	w := plane{nodes: 4, reads: withControls(hostGW)}.start(t)
	f := lostFrom(place{sick, mesh.Pod}, place{sick + 1, mesh.Host})
	f.into(w)
	if found := w.settle(20 * time.Second); len(found) != 1 || found[0].Cause != causes.CauseUnknown {
		t.Errorf("want no cause, found %v", sentences("", found))
	}
}

package pattern

import (
	"slices"
	"testing"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/standing"
	"netchecker/mesh/diagnose/internal/viewtest"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe"
)

func TestClassify_NamesTheKindByTheFailingPaths(t *testing.T) {
	node, pod := viewtest.Touching("node3"), mesh.Key{Node: "node3", Network: mesh.Pod}
	intoPod := func(from, to mesh.Key) bool { return node(from, to) && to == pod }
	outOfPod := func(from, to mesh.Key) bool { return node(from, to) && from == pod }
	for want, m := range map[causes.Kind]viewtest.Mesh{
		causes.NodeUnreachable:     {Fails: node},
		causes.OverlayBroken:       {Fails: viewtest.Touching("node3", mesh.PodToPod, mesh.HostToPod)},
		causes.ForwardingBroken:    {Fails: func(a, b mesh.Key) bool { return intoPod(a, b) || outOfPod(a, b) }},
		causes.PodAttachmentBroken: {Fails: func(a, b mesh.Key) bool { return a == pod || b == pod }},
		causes.PodIngressBlocked:   {Fails: intoPod},
		causes.PodEgressBlocked:    {Fails: outOfPod},
		causes.PairBroken:          {Fails: viewtest.Between("node1", "node2")},
		causes.Partition:           {Fails: viewtest.Leaving("node1", "node2")},
		causes.MTUBlackhole:        {Fails: node, Probes: []probe.Kind{probe.MTU}},
		causes.ProtocolBlocked:     {Fails: node, Probes: []probe.Kind{probe.ICMP}},
	} {
		for _, m.Nodes = range []int{5, 40} {
			view := m.View(t)
			stats := locate.New(view, mesh.IPv4, standing.Of(view))
			var got []causes.Kind
			for _, s := range stats.Suspects() {
				got = append(got, Classify(Input{Stats: stats, Suspect: s}).Kind)
			}
			if !slices.Equal(got, []causes.Kind{want}) {
				t.Errorf("%d nodes: got %s, want %s", m.Nodes, got, want)
			}
		}
	}
}

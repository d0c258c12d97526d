package diagnose

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// serviceFinding returns the only finding about some faults of the services of five nodes.
func serviceFinding(t *testing.T, faults ...fault) Finding {
	t.Helper()
	w := newWorld(t, 5, nil)
	w.services, w.evidence, w.asked = true, true, theRegistry
	w.start()
	w.inject(faults...)
	found := w.settle(50 * time.Second)
	if len(found) != 1 {
		t.Fatalf("want one finding, got %+v", found)
	}
	return found[0]
}

func stepSaying(t *testing.T, f *Finding, words string) causes.Step {
	t.Helper()
	at := slices.IndexFunc(f.Remedy, func(s causes.Step) bool { return strings.Contains(s.Text+s.LookFor, words) })
	if at < 0 {
		t.Fatalf("no step has %q: %+v", words, f.Remedy)
	}
	return f.Remedy[at]
}

func TestServiceAdvice_RestartsTheProxyAndBlamesNoUnusedFile(t *testing.T) {
	f := serviceFinding(t, who(thirdNode).fails("vip", probe.CodeTimeout, ""))
	if s := stepSaying(t, &f, "Restart kube-proxy"); !strings.HasSuffix(s.Command, "spec.nodeName=node3") {
		t.Errorf("the restart is %+v", s)
	}
	// Stock nodes have "flush ruleset" in a file that nothing loads.
	s := stepSaying(t, &f, "flush ruleset")
	if s.Command != "systemctl is-active nftables" || !strings.HasPrefix(s.LookFor, "Only if") {
		t.Errorf("the step about nftables is %+v", s)
	}
}

// The hosts on the node of an endpoint need no masquerading.
func TestServiceAdvice_NamesTheClusterCIDRForHosts(t *testing.T) {
	remoteHosts := func(at place) bool { return hosts(at) && at.node != 0 }
	for _, clients := range []who{hosts, remoteHosts} {
		f := serviceFinding(t, clients.fails("vip", probe.CodeTimeout, ""))
		check := stepSaying(t, &f, "kube-proxy's clusterCIDR")
		if !strings.Contains(f.Alternatives[0], "masquerading") || !strings.Contains(check.Command, "-d 10.96.0.") {
			t.Errorf("got %q and %+v", f.Alternatives, check)
		}
	}
}

func TestServiceText_SaysAllNodesOnlyOfAll(t *testing.T) {
	times := func(clients who) fault { return clients.fails("registry", probe.CodeTimeout, "") }
	untested := fault{service: func(at place, s *probe.Service) {
		if at.node > 2 && s.Name == "registry" {
			s.State, s.Code = probe.Unknown, probe.CodeNone
		}
	}}
	for want, faults := range map[string][]fault{
		"all nodes":        {times(everybody)},
		"all tested nodes": {times(everybody), untested},
		"pods on all nodes and from node1, node3, node4 and node5 (host network)": {
			times(func(at place) bool { return at != place{1, mesh.Host} }),
		},
		"pods on node1 and node2 and from node1 (host network)": {
			times(func(at place) bool { return at.node == 0 || at == place{1, mesh.Pod} }),
		},
	} {
		f := serviceFinding(t, faults...)
		if !strings.HasPrefix(f.Detail, "Requests from "+want+" to 198.51.100.7:443 time out.") ||
			strings.Contains(f.Title, "all nodes") != (want == "all nodes") {
			t.Errorf("want requests from %s, got: %s", want, f.Summary)
		}
	}
}

func TestServiceAdvice_OpensDNSOnlyWithProof(t *testing.T) {
	blocked := who(thirdNode).fails("udp", probe.CodeTimeout, "")
	isCommand := func(s causes.Step) bool { return s.Action == causes.Fix && s.Command+s.Traffic != "" }
	if f := serviceFinding(t, blocked); slices.ContainsFunc(f.Remedy, isCommand) {
		t.Errorf("without proof: %+v", f.Remedy)
	}
	blocked.evidence = func(at place, s *evidence.Snapshot) {
		if s.Firewall = new(evidence.Firewall); at == (place{2, mesh.Host}) {
			s.Firewall.Drops = []evidence.DropRule{{
				Family: "inet", Table: "acl", Chain: "forward", Verdict: "drop", Proto: "udp",
				PortLow: 53, PortHigh: 53, ICMPType: -1, Growth: 9,
			}}
		}
	}
	f := serviceFinding(t, blocked)
	s := stepSaying(t, &f, "allow forwarded UDP 53")
	if !strings.HasPrefix(s.Traffic, "forward udp/53 from 10.244.1.0/24,") || s.Where() != "on node3" {
		t.Errorf("with proof: %+v", s)
	}
}

func TestServiceAdvice_RestoresTheGatewayOfOtherNodes(t *testing.T) {
	unrouted := who(thirdNode).fails("registry", probe.CodeNetUnreachable, "")
	var gateway netip.Addr
	unrouted.evidence = func(at place, s *evidence.Snapshot) {
		if at == (place{2, mesh.Host}) {
			gateway = s.RouteTo(netip.MustParseAddr("198.51.100.7"), evidence.MainTable).Via
			s.Routes = slices.DeleteFunc(s.Routes, func(r evidence.Route) bool { return r.Dst.Bits() == 0 })
		}
	}
	f := serviceFinding(t, unrouted)
	if s := stepSaying(t, &f, "default route"); s.Command != "ip route replace default via "+gateway.String() {
		t.Errorf("got %+v", s)
	}
}

package diagnose

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/coverage"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// This file has faults of services that exist before the agents start, mostly on all nodes.

// bornWith returns a cluster of five nodes that has had some faults from its start.
func bornWith(t *testing.T, asked []probe.Service, faults ...fault) *world {
	w := newWorld(t, 5, nil)
	born := w.now
	sinceStart := fault{service: func(_ place, s *probe.Service) { s.Age = w.now.Sub(born) }}
	w.services, w.evidence, w.asked, w.faults = true, true, asked, append(faults, sinceStart)
	return w
}

// wantOnly runs a world, in which one finding must open and no other. It names some nodes, or else the cluster.
func (w *world) wantOnly(cause causes.Cause, says string, nodes ...string) Finding {
	w.t.Helper()
	f := w.start().soleFinding(time.Minute)
	isPlaced := slices.Equal(f.Location.Nodes, nodes) || nodes == nil && f.Location.Scope == "cluster"
	if f.Cause != cause || !strings.Contains(f.Summary, says) || !isPlaced || len(w.seen) != 1 {
		w.t.Errorf("want only %q at %v with %q, got %d findings and %q at %+v: %s",
			cause, nodes, says, len(w.seen), f.Cause, f.Location, f.Summary)
	}
	return f
}

func on(node int, is who) who { return func(at place) bool { return at.node == node && is(at) } }

// apiServersOn are the targets of API servers that run in the host network of some nodes.
func apiServersOn(nodes ...int) []probe.Service {
	list := slices.Concat(onePod, tcpAt("apiserver-vip", "10.96.0.1:443"))
	for _, n := range nodes {
		list = append(list, tcpAt(fmt.Sprint("apiserver-endpoint-", n+1), fmt.Sprint(hostAddr(n), ":6443"))...)
	}
	return list
}

// dropsAtInput makes the counters of some nodes count the lost probes of experiments as undelivered.
func dropsAtInput(nodes ...int) fault {
	return fault{evidence: func(at place, s *evidence.Snapshot) {
		if at.network == mesh.Host && slices.Contains(nodes, at.node) {
			vanish(s, 20)
		}
	}}
}

func TestHostFilter_IsProvenAtTheNodeOfTheEndpoint(t *testing.T) {
	t.Parallel()
	timeout, drop := probe.CodeTimeout, causes.HostFirewallDrop
	otherNodes := who(func(at place) bool { return at.node != 0 })
	var ofThree []fault
	for n := range 2 {
		ofThree = append(ofThree, on(n, pods).loses("apiserver-vip"),
			on(n, pods).fails(fmt.Sprint("apiserver-endpoint-", n+1), timeout, ""))
	}
	for name, c := range map[string]struct {
		asked   []probe.Service
		faults  []fault
		cause   causes.Cause
		says    string
		nodes   []string
		traffic []string
	}{
		"its own pods": {apiServersOn(0), []fault{on(0, pods).fails("apiserver", timeout, ""), dropsAtInput(0)},
			drop, "INPUT on node1 drops requests from pods to apiserver", []string{"node1"},
			[]string{"6443", "10.244."}},
		"with a reject": {apiServersOn(0),
			[]fault{on(0, pods).fails("apiserver", probe.CodeRefused, "connection refused"), dropsAtInput(0)},
			causes.HostFirewallReject, "INPUT on node1 rejects", []string{"node1"}, []string{"6443"}},
		"other nodes": {apiServersOn(0), []fault{otherNodes.fails("apiserver", timeout, ""), dropsAtInput(0)},
			drop, "INPUT on node1 drops requests to apiserver", []string{"node1"}, []string{"6443", "192.0."}},
		"each of two API servers": {apiServersOn(0, 1), append(ofThree, dropsAtInput(0, 1)),
			drop, "INPUT on node1 and node2 drops", []string{"node1", "node2"}, []string{"6443"}},
		"the DNS cache of all nodes": {onePod,
			[]fault{{evidence: holdsDNSAddress}, who(pods).fails("dns-vip", timeout, ""), dropsAtInput(0, 1, 2, 3, 4)},
			drop, "INPUT on all nodes drops requests from pods to DNS", nil, []string{"53", "10.244."}},
	} {
		t.Run(name, func(t *testing.T) {
			f := bornWith(t, c.asked, c.faults...).wantOnly(c.cause, c.says, c.nodes...)
			for _, part := range c.traffic {
				admits := func(s causes.Step) bool { return strings.Contains(s.Text+s.Command, part) }
				if !slices.ContainsFunc(f.Remedy, admits) {
					t.Errorf("no step names %s: %+v", part, f.Remedy)
				}
			}
		})
	}
}

func TestHostFilter_IsNotNamedWithoutItsCounters(t *testing.T) {
	t.Parallel()
	const located = "These requests go to the pods' own node."
	ownPods := on(0, pods).fails("apiserver", probe.CodeTimeout, "")
	bornWith(t, apiServersOn(0), ownPods).wantOnly("", located, "node1")

	old := bornWith(t, apiServersOn(0), ownPods, dropsAtInput(0))
	old.lacksExperiments = true
	old.wantOnly("", located, "node1")

	// The cache answers its node, so it is not down.
	bornWith(t, onePod, fault{evidence: holdsDNSAddress}, on(2, pods).fails("dns-vip", probe.CodeTimeout, "")).
		wantOnly("", located, "node3")

	// An egress policy drops at the node of each pod, which includes that of the API server.
	bornWith(t, apiServersOn(4), who(pods).fails("apiserver", probe.CodeTimeout, ""), dropsAtInput(0, 1, 2, 3)).
		wantOnly("", "Requests to apiserver fail from pods on all nodes")
}

// routesByDefaultFrom gives each node a second interface with the default route.
func routesByDefaultFrom(address func(node int) string) fault {
	return fault{evidence: func(at place, s *evidence.Snapshot) {
		for i, r := range s.Routes {
			if r.Dst.Bits() == 0 {
				s.Routes[i].Via, s.Routes[i].Dev = netip.MustParseAddr("10.0.2.2"), "nat0"
				s.Links = append(s.Links, evidence.Link{Name: "nat0", Up: true, LowerUp: true, MTU: 1500,
					Addrs: []netip.Prefix{netip.MustParsePrefix(address(at.node) + "/24")}})
			}
		}
	}}
}

func TestSource_ThatNodesShareIsOneFinding(t *testing.T) {
	t.Parallel()
	shared := routesByDefaultFrom(func(int) string { return "10.0.2.15" })
	unique := routesByDefaultFrom(func(node int) string { return fmt.Sprint("10.0.2.", 10+node) })
	hostsBut := func(node int) who { return func(at place) bool { return hosts(at) && at.node != node } }
	dns := hostsBut(1).fails("dns-vip", probe.CodeTimeout, "")
	server := hostsBut(0).fails("server-vip", probe.CodeTimeout, "")

	f := bornWith(t, onePod, shared, dns, server).wantOnly(causes.MasqueradeMissing, "shared address 10.0.2.15")
	for _, part := range []string{"clusterCIDR", "from node1, node3, node4 and node5 (host network) to 10.96.0.10:53"} {
		if !strings.Contains(f.Summary, part) {
			t.Errorf("want %q in %s", part, f.Summary)
		}
	}
	bornWith(t, onePod, unique, dns).wantOnly("", "node1 sends them from 10.0.2.10 on nat0")
	// The other nodes have the same source and succeed.
	bornWith(t, onePod, shared, on(2, hosts).fails("vip", probe.CodeTimeout, "")).
		wantOnly("", "node3 sends them from 10.0.2.15 on nat0", "node3")
	if w := bornWith(t, onePod, shared).start(); len(w.run(30*time.Second)) > 0 {
		t.Errorf("a shared source alone is a finding: %+v", w.seen)
	}
}

// withoutAPI returns a cluster whose server on node1 has never reached the API server.
func withoutAPI(t *testing.T, faults ...fault) *world {
	resolver := probe.Service{Name: coverage.SoleResolver, Kind: probe.ServiceDNSUDP, Address: "10.96.0.10:53"}
	neverAnswered := fault{service: func(_ place, s *probe.Service) {
		if s.State == probe.Failing {
			s.RTT = 0
		}
	}}
	w := bornWith(t, append(tcpAt("apiserver-vip", "10.96.0.1:443"), resolver), append(faults, neverAnswered)...)
	w.api = mesh.APIAccess{
		URL: "https://10.96.0.1:443", ClusterIP: netip.MustParseAddrPort("10.96.0.1:443"), Node: "node1",
		FailingSince: w.now, Failure: "dial tcp 10.96.0.1:443: i/o timeout",
	}
	return w
}

func TestWithoutAPI_ClusterIPsThatAllFailAreOneFinding(t *testing.T) {
	t.Parallel()
	timeout, missing := probe.CodeTimeout, causes.ServiceRulesMissing
	w := withoutAPI(t, who(everybody).fails("apiserver dns", timeout, ""))
	f := w.wantOnly(missing, "No probed ClusterIP answers there. The agents' pod addresses work.")
	if !strings.Contains(f.Summary, "kube-proxy") || f.Severity != causes.Critical {
		t.Errorf("want a critical finding that names kube-proxy, got %s: %s", f.Severity, f.Summary)
	}
	w.soleFinding(2 * time.Minute) // the server's own connection adds none

	withoutAPI(t, on(0, everybody).fails("apiserver dns", timeout, "")).wantOnly(missing, "on node1", "node1")
	withoutAPI(t, who(everybody).fails("apiserver", timeout, "")).wantOnly("", "Requests to apiserver fail")
	withoutAPI(t, who(everybody).fails("apiserver", probe.CodeRefused, "connection refused")).
		wantOnly(causes.ServiceDown, "apiserver is probably down")
}

func TestWithoutAPI_TheFindingOutlastsTheAgentsReports(t *testing.T) {
	t.Parallel()
	w := withoutAPI(t)
	opened := w.start().soleFinding(2 * time.Minute)
	w.faults = append(w.faults, fault{silent: everybody})
	isOpen := func(f Finding) bool { return f.ID == opened.ID && f.ClosedAt == nil }
	if found := w.run(5 * time.Minute); !slices.ContainsFunc(found, isOpen) {
		t.Errorf("it has ended although the requests still fail; %d findings are open", len(found))
	}
}

func TestWithoutAPI_TheServersOwnConnectionIsReportedIfItLasts(t *testing.T) {
	t.Parallel()
	for name, lacks := range map[string]func(place) bool{"agents reach it": nil, "no agent reports": everybody} {
		t.Run(name, func(t *testing.T) {
			w := withoutAPI(t)
			w.lacks = lacks
			if found := w.start().run(80 * time.Second); len(found) > 0 {
				t.Fatalf("a short outage is a finding: %s", found[0].Summary)
			}
			f := w.soleFinding(20 * time.Second)
			if !strings.Contains(f.Summary, "cannot connect to the API server") || f.Cause != "" ||
				!strings.Contains(f.Summary, "kube-proxy") || (f.Severity == causes.Critical) != (lacks != nil) {
				t.Errorf("got %s/%s: %s", f.Severity, f.Cause, f.Summary)
			}
			w.api.FailingSince = time.Time{}
			if found := w.run(time.Minute); len(found) > 0 {
				t.Errorf("it stays open: %s", found[0].Summary)
			}
		})
	}
}

//go:build lab

package e2e

import (
	"bytes"
	"cmp"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/test/lab"
	"netchecker/test/oracle"
	"netchecker/test/support/stall"
)

// reportedFault is a fault from a public bug report whose obvious explanation is wrong. It is injected at node3.
type reportedFault struct {
	fault, plane string
	// isCheap faults are tried in every run.
	isCheap bool
	// hasNoHostIPv6 gives the agents only their IPv4 address.
	hasNoHostIPv6 bool
	// isOnAllNodes is set if the fault of node3 also changes the others.
	isOnAllNodes bool
	// dependsOnSize is set if large packets fare worse than small ones.
	dependsOnSize bool
	// hops lose the packets; causes name the fault, effects a true consequence.
	hops, causes, effects []string
	// want must hold for the open findings, without interruption for hold or else for settled.
	want []requirement
	hold time.Duration
	// verdict, if set, is one more requirement, which queries the server.
	verdict func(j *judged) string
}

// suspects requires a concluded or possible cause at a hop.
func suspects(hop string) requirement {
	return hasClaim("a cause at "+hop, func(c oracle.Claim) bool {
		return c.Grade != "observed" && slices.Contains(c.Hops, hop)
	})
}

// observes requires an observed claim whose subject matches a pattern.
func observes(pattern string) requirement {
	return hasClaim("an observation of "+pattern, func(c oracle.Claim) bool {
		return c.Grade == "observed" && regexp.MustCompile(pattern).MatchString(c.Subject)
	})
}

// lostOnNode3 requires a walk whose bracket lies on node3 and includes one of the hops.
func lostOnNode3(hops ...string) requirement {
	return require(fmt.Sprint("a bracket on node3 with one of ", hops), func(f *oracle.Finding) bool {
		lost := slices.DeleteFunc(slices.Clone(f.Walk), func(h oracle.Hop) bool { return h.Packet != "lost" })
		return slices.ContainsFunc(lost, func(h oracle.Hop) bool { return slices.Contains(hops, h.Name) }) &&
			!slices.ContainsFunc(lost, func(h oracle.Hop) bool { return !strings.Contains(h.Node, "node3") })
	})
}

func omits(text string) requirement {
	return require("a summary without "+text, func(f *oracle.Finding) bool {
		return !strings.Contains(f.Summary, text)
	})
}

// isNotOK requires that the verdict shown to a person is not ok.
func isNotOK(j *judged) string {
	_, text, err := j.c.Get(j.t.Context(), "/api/v1/matrix?format=text")
	if err != nil || !bytes.HasPrefix(text, []byte("DEGRADED")) && !bytes.HasPrefix(text, []byte("FAILING")) {
		return "a verdict other than ok"
	}
	return ""
}

// isNoAlarm requires that the mesh counts as healthy.
func isNoAlarm(j *judged) string {
	status, _, err := j.c.Get(j.t.Context(), "/api/v1/connectivity_check?matrix=true")
	if err != nil || status != http.StatusOK || j.state != "ok" ||
		slices.ContainsFunc(j.open, func(f oracle.Finding) bool { return f.Severity != "info" }) {
		return "the verdict ok, a connectivity check that passes and no finding above info"
	}
	return ""
}

func reportedFaults() []reportedFault {
	const dualStack = "flannel-vxlan+ipv6"
	var (
		atNode3, everywhere = only("node"), only("cluster")
		arrival, fabric     = []string{oracle.Arrival}, []string{oracle.Fabric}
		forwarding          = []string{oracle.Routing, oracle.Delivery}
		ownRules            = []string{oracle.IntoNode, oracle.Routing}
		inputFilter         = []string{"host_firewall_drops", "policy_or_filter", "filter_rule"}
		tunnelFilter        = append([]string{"vxlan_port_blocked"}, inputFilter...)
	)
	return []reportedFault{
		{fault: "acl-port-range", hops: fabric, causes: []string{"underlay_filtered", "policy_or_filter"},
			want: []requirement{suspects(oracle.Fabric), mentions(`node3.*ACL`), mentions(`port`)}},
		{fault: "legacy-nat-stale", isCheap: true, hops: ownRules,
			causes: []string{"endpoint_gone", "address_translated"},
			want:   []requirement{atNode3, mentions(`(?i)stale`), checks(`-inspect 'rules for 10.96.0.10'`)}},
		{fault: "endpoint-dead", hops: ownRules, causes: []string{"endpoint_gone"},
			want: []requirement{everywhere, mentions(`\d+ ?%`)}, verdict: isNotOK},
		{fault: "two-nics-strict-rpf", hops: []string{oracle.Arrival, oracle.OuterRoute},
			causes: []string{"rp_filter_drop"},
			want: []requirement{atNode3, hasCause("rp_filter_drop"), observes(`ReversePathFilter`),
				mentions(`eth1`)}},
		{fault: "direct-routing-8472-in", hops: arrival, causes: tunnelFilter,
			want: []requirement{atNode3, mentions(`8472`), lostOnNode3(oracle.Arrival)}},
		{fault: "fw-8472-in", isCheap: true, hops: arrival, causes: tunnelFilter,
			want: []requirement{atNode3, hasCause("vxlan_port_blocked"), lostOnNode3(oracle.Arrival)}},
		{fault: "nic-tx-hang", hops: fabric, hold: 20 * time.Second, // longer than a period
			want: []requirement{atNode3, mentions(`\d+ times`), omits("neither")}},
		{fault: "default-route-gone", hops: ownRules, causes: []string{"route_missing"},
			want: []requirement{atNode3, hasCause("route_missing"), checks(`ip route`)}},
		{fault: "vpn-drops-pods", hops: arrival, causes: inputFilter,
			want: []requirement{atNode3, lostOnNode3(oracle.Arrival), checks(`-inspect `)}},
		{fault: "iptables-flush", plane: "calico-bgp", isCheap: true, hops: forwarding,
			causes: append([]string{"forward_dropped"}, inputFilter...),
			want:   []requirement{atNode3, lostOnNode3(forwarding...), checks(`-inspect 'forward `)}},
		{fault: "dns-half-lost", hops: ownRules, causes: []string{"dns_queries_lost"},
			want: []requirement{atNode3, hasCause("dns_queries_lost")}},
		{fault: "v6-tunnel-mtu", plane: dualStack, hops: []string{oracle.Routing, oracle.Encapsulation},
			causes: []string{"pod_mtu_high", "overlay_mtu_low"}, hold: 20 * time.Second,
			dependsOnSize: true, verdict: isNoAlarm},
		{fault: "v6-tunnel-end-gone", plane: dualStack, isOnAllNodes: true, dependsOnSize: true,
			hops:   []string{oracle.Encapsulation, oracle.OuterRoute, oracle.Fabric, oracle.Arrival},
			causes: []string{"vtep_address_wrong"}, effects: []string{"pod_mtu_high"},
			want: []requirement{hasCause("vtep_address_wrong"), mentions(`node3.*public-ipv6`)}},
		{fault: "v6-ndp-dropped", plane: dualStack, hops: []string{oracle.SourcePod, oracle.IntoNode, oracle.Delivery},
			causes: append([]string{"neighbor_unresolved", "icmp_filtered"}, inputFilter...),
			want:   []requirement{atNode3, mentions(`ICMPv6`), mentions(`IPv4`), omits("elete the pod")}},
		{fault: "v6-fabric-drop", plane: dualStack, hasNoHostIPv6: true,
			hops:   []string{oracle.OuterRoute, oracle.Fabric},
			causes: []string{"underlay_filtered"}, effects: []string{"neighbor_unresolved"},
			want: []requirement{everywhere, mentions(`IPv6`)}},
	}
}

// TestReportedFaults tries the cheap faults, or those that NETCHECKER_FAULTS names, each in a lab of its own.
func TestReportedFaults(t *testing.T) {
	t.Parallel()
	faults := filter(reportedFaults(), func(r reportedFault) bool { return r.isCheap })
	labs := uint64(1) // other tests run beside this one
	chosen := chosenFaults(t)
	if chosen != nil {
		faults, labs = chosen.reported, faultLabs(t)
	}
	cures := newCureTable(t, chosen.least(leastEndedReported))
	inLabs(labs, len(faults), func(i int) {
		t.Run(faults[i].fault, func(t *testing.T) {
			stall.RetryOnce(t, func(t *testing.T) []string { return faults[i].try(t, cures) })
		})
	})
}

func (r *reportedFault) try(t *testing.T, cures *cureTable) (failures []string) {
	cfg := lab.Config{Nodes: 5}
	if err := cfg.SetPlane(r.plane); err != nil {
		t.Fatal(err)
	}
	programs := trial(cfg)
	programs.IPv6 = programs.IPv6 && !r.hasNoHostIPv6
	j := newJudged(t, start(t, cfg, programs))
	for j.poll(); cfg.IPv6 && !allHostsProbeIPv6(j); j.poll() {
		if time.Since(j.began) > patience {
			t.Fatal("IPv6 is not probed")
		}
	}
	j.broke(r.inject(t, j))
	met, missing := r.await(j)
	t.Logf("VERDICT %-24s met %-5v wrong %d after %.0f s", r.fault, len(missing) == 0, len(j.Verdict().Errors),
		met.Seconds())
	for _, line := range j.report {
		t.Log("  says after", line)
	}
	if len(missing) > 0 {
		failures = append(failures, fmt.Sprintf("wrong: %s lacks %s", r.fault, strings.Join(missing, "; ")))
	}
	return slices.Concat(failures, failuresOf(j.Verdict()), cures.try(newCure(t, j.c, "reported-"+r.fault), 1))
}

// allHostsProbeIPv6 reports whether IPv6 works between all nodes. Agents that are given no such address find theirs one
// after the other.
func allHostsProbeIPv6(j *judged) bool {
	paths := filter(j.results, func(r oracle.Result) bool {
		return r.Path == "host-to-host" && r.Family == "ipv6" && r.Probe == "udp" && r.State == "ok"
	})
	return len(paths) == len(j.Nodes)*(len(j.Nodes)-1)
}

// inject breaks the lab and returns the truth about it.
func (r *reportedFault) inject(t *testing.T, j *judged) oracle.Damage {
	f, err := lab.FindFault(r.fault)
	if err != nil {
		t.Fatal(err)
	}
	d := oracle.Damage{Nodes: j.Nodes, Hops: r.hops, Causes: r.causes, Effects: r.effects,
		DependsOnSize: r.dependsOnSize}
	var args []int
	if f.Args != "" {
		args = []int{3}
	}
	if f.Args != "" && !r.isOnAllNodes {
		d.Nodes = []string{"node3"}
	}
	if _, err := f.Inject(t.Context(), j.c.Lab, args...); err != nil {
		t.Fatal(err)
	}
	return d
}

// await polls until all requirements have held for long enough. It returns since when they did, or what was missing
// last.
func (r *reportedFault) await(j *judged) (met time.Duration, missing []string) {
	hold, limit := cmp.Or(r.hold, settled), patience
	if os.Getenv("NETCHECKER_FAULTS") != "" { // a test is patient, figures are not
		limit = time.Minute
	}
	for met < limit {
		j.poll()
		var lacks []string
		for _, want := range r.want {
			if text := want(&j.observed); text != "" {
				lacks = append(lacks, text)
			}
		}
		if r.verdict != nil {
			if text := r.verdict(j); text != "" {
				lacks = append(lacks, text)
			}
		}
		if len(lacks) > 0 {
			met, missing = time.Since(j.damaged), lacks
		} else if time.Since(j.damaged)-met >= hold {
			return met, nil
		}
	}
	return met, missing
}

package diagnose

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	"netchecker/test/support/golden"
)

// policyRound runs a canary on a node for a time. Its policy port denies the agents of some nodes, which are the last
// to report.
func (w *world) policyRound(host string, lasts time.Duration, reason probe.Reason, denied ...int) []Finding {
	c := &mesh.Canary{UID: fmt.Sprint(w.now.Unix()), Node: host, Addr: netip.MustParseAddrPort("10.244.9.9:8095"),
		Policy: mesh.PolicyEnforced, PolicyPort: 8096}
	began := w.now.Add(15 * time.Second)
	w.canary, w.checks = c, func(at place) []probe.Service {
		s := probe.Service{Name: probe.CheckCanaryPolicy, State: probe.OK,
			Address: probe.CanaryURL(netip.AddrPortFrom(c.Addr.Addr(), c.PolicyPort), c.UID)}
		if slices.Contains(denied, at.node+1) {
			s.State, s.Code, s.Reason, s.Age = probe.Failing, probe.CodeTimeout, reason, w.now.Sub(began)
			if s.Detail = "no answer in time"; reason == probe.ReasonMasqueraded {
				s.Detail = fmt.Sprintf("%v arrives as 10.244.%d.0", podAddr(at.node), at.node+1)
			}
		}
		if at.network != mesh.Pod || s.Age < 0 {
			return nil
		}
		return []probe.Service{s}
	}
	w.run(lasts)
	w.canary, w.checks = nil, nil
	return w.run(20 * time.Second)
}

func TestChecks_ADeniedSelectorStaysUntilItIsDisproved(t *testing.T) {
	const whole = 70 * time.Second
	var lines []string
	for _, c := range []struct {
		want   string
		cause  causes.Cause
		reason probe.Reason
		denied []int
		// useless is the node of a canary that cannot show the repair, and useful that of one that can.
		useless, useful string
	}{
		{"Traffic that a NetworkPolicy allows is denied on node1.", "", 0, []int{3}, "node2", "node1"},
		{"NetworkPolicies deny masqueraded traffic from pods on node3.", causes.SourceMasqueraded,
			probe.ReasonMasqueraded, []int{3}, "node3", "node2"},
		{"NetworkPolicies deny masqueraded traffic to pods on node1.", causes.SourceMasqueraded,
			probe.ReasonMasqueraded, []int{1, 2, 3, 4}, "node2", "node1"},
	} {
		w := newWorld(t, 4, nil).start()
		wantSummaries(t, "briefly, as in a rollout", w.policyRound("node1", whole/2, c.reason, c.denied...))
		found := w.policyRound("node1", whole, c.reason, c.denied...)
		wantSummaries(t, "denied", found, c.want)
		lines = append(lines, sentences(fmt.Sprint("denied from nodes ", c.denied), found)...)
		wantSummaries(t, "denied briefly", w.policyRound("node1", whole/2, c.reason, c.denied...), c.want)
		wantSummaries(t, "elsewhere", w.policyRound(c.useless, whole, 0), c.want)
		wantSummaries(t, "repaired", w.policyRound(c.useful, whole, 0))
		w.wantCause(c.cause)
	}
	golden.Compare(t, "testdata/canary_policy.golden", strings.Join(lines, "\n")+"\n")
}

func TestChecks_APolicyPortThatNeverAdmittedGivesNoFinding(t *testing.T) {
	w := newWorld(t, 3, nil).start()
	wantSummaries(t, "denied from the start", w.policyRound("node1", 2*time.Minute, 0, 1, 2, 3))
	if w.tracker.HasTestedPolicy() {
		t.Error("the policy counts as tested")
	}
}

func TestChecks_AClientThatSeveralNodesDenyIsBlamed(t *testing.T) {
	const whole, client = 70 * time.Second, "NetworkPolicies do not match the agent's pod on node3."
	w := newWorld(t, 4, nil).start()
	w.policyRound("node1", whole, 0, 3)
	wantSummaries(t, "two nodes", w.policyRound("node2", whole, 0, 3), client)
	found := w.policyRound("node4", whole, 0, 3)
	wantSummaries(t, "three nodes", found, client)
	if !strings.Contains(found[0].Remediation, "app=netchecker-agent --field-selector spec.nodeName=node3") {
		t.Errorf("advice: %s", found[0].Remediation)
	}
	wantSummaries(t, "re-created", w.policyRound("node2", whole, 0))

	w.policyRound("node1", whole, 0, 2, 3, 4)
	wantSummaries(t, "two nodes deny all others", w.policyRound("node2", whole, 0, 1, 3, 4),
		"Traffic that a NetworkPolicy allows is denied on node1 and node2.")
}

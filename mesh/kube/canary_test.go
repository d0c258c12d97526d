package kube

import (
	"net/netip"
	"testing"
)

func TestCanaryAdmitsAgents_NeedsARuleForThePort(t *testing.T) {
	const canary = "canary: {podSelector: {matchLabels: {app: netchecker-canary}}, ingress: [{ports: [{port: 8095}]}"
	const current = canary + ", {from: [{podSelector: {}}], ports: [{port: 8096}]}]}"
	for policies, want := range map[string]bool{
		"": false, canary + "]}": false, current: true, current + "\ndeny: {policyTypes: [Egress]}": false,
	} {
		c := followed(t, policed(t, policies))
		var got bool
		eventually(t, "the policies are known", func() (isKnown bool) {
			got, isKnown = c.CanaryAdmitsAgents(netip.MustParseAddrPort("10.244.2.9:8096"))
			return isKnown
		})
		if got != want {
			t.Errorf("%q: %v, want %v", policies, got, want)
		}
	}
}

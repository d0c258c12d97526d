package message

import "testing"

func TestComplete_ListsCausesAndSaysWhereToRunTheirChecks(t *testing.T) {
	text := Text{Title: "Packets are lost", Detail: "Paths fail.", Check: "ip6tables -S INPUT; nft list ruleset",
		Possible: []Possible{
			{Text: "a rule", Check: "nft list ruleset"},
			{Text: "a policy", Check: "kubectl get networkpolicy -A"},
			{Text: "an ACL", Check: "on both ends: tcpdump -ni any host fd00::3; ip link"},
			{Text: "a route", Check: "ip route"},
		}}.Complete("on node3")
	want := "Packets are lost. Paths fail. Likely causes include a rule, a policy, an ACL and a route."
	if got := text.String(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	want = "on node3: ip6tables -S INPUT; ip6tables-legacy -S INPUT; nft list ruleset; kubectl get networkpolicy -A; " +
		"on both ends: tcpdump -ni any host fd00::3; ip link; on node3: ip route"
	if text.Check != want {
		t.Errorf("got %q, want %q", text.Check, want)
	}
	if got, want := text.Possible[0].Check, "on node3: nft list ruleset"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

package services

import (
	"slices"
	"testing"

	"netchecker/internal/role"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/remedy"
	"netchecker/probe"
)

func TestRules_HaveACheckForEachPossibleCause(t *testing.T) {
	for i, r := range slices.Concat(tables...) {
		if r.Remedy == nil && len(r.Possible) == 0 && len(remedy.OfCause(r.Cause)) == 0 {
			t.Errorf("rule %d (%s) has no step", i, r.Title)
		}
		for _, p := range r.Possible {
			s, _ := remedy.Context{}.Step(p.Step)
			if s.Action != causes.Check || s.Command == "" || s.LookFor == "" {
				t.Errorf("rule %d has no check for %s", i, p.Text)
			}
		}
	}
}

func TestTarget_GivesACommandThatRepeatsItsRequest(t *testing.T) {
	for _, c := range []struct{ kind, address, want string }{
		{probe.ServiceDNSTCP, "[fd00::a]:53", "dig @fd00::a -p 53 +time=5 +tries=1 +noall +comments +stats . NS +tcp"},
		{probe.ServiceHTTP, "http://shop.test/ping", "curl -gsS -m 10 -o /dev/null -D - http://shop.test/ping"},
		{probe.ServiceHTTP, "https://shop.test/?a&b", "nc -vz -w 5 shop.test 443"},
		{probe.ServiceTLS, "[fd00::1]:443", "timeout 10 openssl s_client -brief -connect '[fd00::1]:443' </dev/null"},
		{probe.ServiceICMP, "fd00::1", "ping -c 3 -w 5 fd00::1"},
		{probe.ServiceTCP, "-e:80", "<REQUEST>"},
		{probe.ServiceTCP, "a;b:80", "<REQUEST>"},
	} {
		values := target{role.Target{Kind: c.kind, Address: c.address}}.values()
		if got, _ := (remedy.Context{Values: values}).Step(remedy.CheckRequest); got.Command != c.want {
			t.Errorf("%s: got %s, want %s", c.address, got.Command, c.want)
		}
	}
}

package service

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"

	"netchecker/probe"
)

func TestCanaryPolicy_FailsOnlyBesideAnOpenPort(t *testing.T) {
	const own = "10.244.1.2"
	for name, c := range map[string]struct {
		isOpen, hasPort, isAdmitted bool
		source                      string
		state                       probe.State
		reason                      probe.Reason
	}{
		"admitted":               {true, true, true, own, probe.OK, probe.ReasonNone},
		"admitted despite NAT":   {true, true, true, "10.244.1.0", probe.OK, probe.ReasonNone},
		"denied":                 {true, true, false, own, probe.Failing, probe.ReasonNone},
		"denied beside a proxy":  {true, true, false, "127.0.0.6", probe.Failing, probe.ReasonNone},
		"masqueraded":            {true, true, false, "10.244.1.0", probe.Failing, probe.ReasonMasqueraded},
		"no policy port":         {true, false, false, "", probe.Unknown, probe.ReasonNone},
		"a canary that has gone": {false, true, false, own, probe.Unknown, probe.ReasonNone},
	} {
		addrOf := func(s *httptest.Server) netip.AddrPort { return netip.MustParseAddrPort(s.Listener.Addr().String()) }
		policed := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		defer policed.Close()
		open := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if c.hasPort {
				w.Header().Set(probe.PolicyPortField, fmt.Sprint(addrOf(policed).Port()))
				w.Header().Set(probe.SourceField, c.source)
			}
		}))
		defer open.Close()
		if !c.isAdmitted {
			policed.Close()
		}
		if !c.isOpen {
			open.Close()
		}
		check := CanaryPolicy(addrOf(open), addrOf(policed).Port(), "1", netip.MustParseAddr(own), 3)
		if got, _ := check.step(t.Context()); got.State != c.state || got.Reason != c.reason {
			t.Errorf("%s: %+v, want %v with reason %d", name, got, c.state, c.reason)
		}
	}
}

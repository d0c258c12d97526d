package service

import (
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/net/dns/dnsmessage"

	"netchecker/probe"
)

func TestUpstreamOfZone_FailsBehindAResolverThatAnswersForInvalid(t *testing.T) {
	var isDead atomic.Bool
	unbound := startDNS(t, func(query []byte) [][]byte {
		var m dnsmessage.Message
		if m.Unpack(query) != nil {
			return nil
		}
		switch name := m.Questions[0].Name.String(); {
		case name == ".": // cached
		case isDead.Load() && !strings.HasSuffix(name, ".invalid."):
			m.RCode = dnsmessage.RCodeServerFailure
		default:
			m.RCode = dnsmessage.RCodeNameError
		}
		m.Response = true
		answer, _ := m.Pack()
		return [][]byte{answer}
	})
	check := UpstreamOfZone(unbound.addr, "corp.example")
	if got, _ := check.step(t.Context()); got.State != probe.OK {
		t.Errorf("with an upstream: %+v", got)
	}
	isDead.Store(true)
	check.step(t.Context()) // a failure needs confirmation
	if got, _ := check.step(t.Context()); got.State != probe.Failing {
		t.Errorf("without: %+v", got)
	}
}

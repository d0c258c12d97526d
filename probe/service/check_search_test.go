package service

import (
	"strings"
	"testing"

	"golang.org/x/net/dns/dnsmessage"

	"netchecker/probe"
)

// wildcardZone has an address for all names with a suffix, fails for broken.test and has no records in empty.test.
func wildcardZone(suffix string) func(query []byte) [][]byte {
	return func(query []byte) [][]byte {
		var m dnsmessage.Message
		if m.Unpack(query) != nil {
			return nil
		}
		q := m.Questions[0]
		m.Response, m.RecursionAvailable, m.Additionals = true, true, nil
		switch name := q.Name.String(); {
		case strings.HasSuffix(name, ".broken.test."):
			m.RCode = dnsmessage.RCodeServerFailure
		case strings.HasSuffix(name, ".empty.test."):
		case strings.HasSuffix(name, ".half.test.") && q.Type == dnsmessage.TypeA: // musl accepts either NXDOMAIN
		case strings.HasSuffix(name, ".six.test.") && q.Type == dnsmessage.TypeAAAA:
			m.Answers = []dnsmessage.Resource{{Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class},
				Body: &dnsmessage.AAAAResource{AAAA: [16]byte{15: 1}}}}
		case strings.HasSuffix(name, ".four.test.") && q.Type == dnsmessage.TypeAAAA:
		case !strings.HasSuffix(name, suffix):
			m.RCode = dnsmessage.RCodeNameError
		case q.Type == dnsmessage.TypeA:
			m.Answers = []dnsmessage.Resource{{Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class},
				Body: &dnsmessage.AResource{A: [4]byte{127, 0, 0, 9}}}}
		}
		answer, _ := m.Pack()
		return [][]byte{answer}
	}
}

func TestSearchDomains_ReportsWildcardsAndEmptyAnswers(t *testing.T) {
	for _, c := range []struct {
		wildcard, search string
		want             Result
	}{
		{".corp.test.", "cluster.test", Result{State: probe.OK}},
		{".corp.test.", "cluster.test empty.test broken.test", Result{State: probe.Degraded, Code: probe.CodeBadAnswer,
			Detail: "*.empty.test gets NOERROR without an address"}},
		{".corp.test.", "empty.test corp.test", wrong(0, "*.corp.test resolves to 127.0.0.9")},
		{".corp.test.", "half.test", Result{State: probe.OK}},
		{".corp.test.", "four.test", Result{State: probe.OK}},
		{".corp.test.", "six.test", wrong(0, "*.six.test resolves to ::1")},
		{".corp.test.", "", Result{State: probe.OK}},
		{".corp.test.", "cluster.test broken.test corp.test", wrong(0, "*.corp.test resolves to 127.0.0.9")},
		{".corp.test.", "broken.test cluster.test", undecided("no answer for broken.test")},
		{".", "corp.test", undecided("every name has an address")},
	} {
		domains := func() ([]string, error) { return strings.Fields(c.search), nil }
		check := SearchDomains(startDNS(t, wildcardZone(c.wildcard)).addr, domains, 3)
		check.step(t.Context()) // a failure needs confirmation
		if got, _ := check.step(t.Context()); got != c.want {
			t.Errorf("*%s with the search list %q: %+v, want %+v", c.wildcard, c.search, got, c.want)
		}
	}
}

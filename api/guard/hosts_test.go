package guard_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"netchecker/api/guard"
)

func TestNamed(t *testing.T) {
	h := guard.Named(http.HandlerFunc(done), func(name string) bool { return name == "node3.dc1.acme.com" },
		"ask elsewhere")
	for _, c := range []struct {
		host, headers string
		status        int
	}{
		{"rebound.attacker.net", "Accept-Language Connection", http.StatusForbidden},
		{"rebound.attacker.net:31081", "Accept-Language Connection", http.StatusForbidden},
		{"Local.Attacker.NET.", "Accept-Language Connection", http.StatusForbidden},
		{"10.0.0.7.attacker.net", "Accept-Language Connection", http.StatusForbidden},
		{"rebound.attacker.net", "Accept-Language Connection X-Forwarded-For X-Forwarded-Host", http.StatusForbidden},
		{"node3.dc1.acme.com:31081", "Accept-Language Connection", http.StatusOK},
		{"Node3.dc1.acme.com", "Accept-Language Connection", http.StatusOK},
		{"netchecker.acme.com", "Accept-Language X-Forwarded-For", http.StatusOK}, // an Ingress
		{"netchecker.acme.com", "Accept-Language Connection Via", http.StatusOK},  // another proxy
		{"netchecker.acme.com", "Connection", http.StatusOK},                      // a program
		{"netchecker.acme.com", "", http.StatusOK},                                // curl
		{"192.0.2.7:31081", "Accept-Language Connection", http.StatusOK},
		{"[2001:db8::7]:31081", "Accept-Language Connection", http.StatusOK},
		{"[2001:db8::7]", "Accept-Language Connection", http.StatusOK},
		{"localhost:31081", "Accept-Language Connection", http.StatusOK},
		{"node3:31081", "Accept-Language Connection", http.StatusOK},
		{"netchecker-service.netchecker.svc", "Accept-Language Connection", http.StatusOK},
		{"netchecker-service.netchecker.svc.cluster.local:8081", "Accept-Language Connection", http.StatusOK},
		{"ip-10-0-0-7.eu-west-1.compute.internal", "Accept-Language Connection", http.StatusOK},
		{"", "Accept-Language Connection", http.StatusOK}, // HTTP/1.0
	} {
		r, w := httptest.NewRequest(http.MethodGet, "/", nil), httptest.NewRecorder()
		r.Host = c.host
		for name := range strings.FieldsSeq(c.headers) {
			r.Header.Set(name, map[string]string{"Connection": "keep-alive"}[name])
		}
		if strings.Contains(c.headers, "Via") {
			r.Header.Set("Via", "1.1 proxy")
		}
		h.ServeHTTP(w, r)
		if w.Code != c.status {
			t.Errorf("%s with %q: status %d, want %d: %s", c.host, c.headers, w.Code, c.status, w.Body)
		}
	}
}

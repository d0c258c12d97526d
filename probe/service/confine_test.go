package service

import (
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"netchecker/probe"
)

// probes probes a target as a Watch with that list of allowed addresses does.
func probes(t *testing.T, target Target, allow string) Result {
	t.Helper()
	list, err := ParseAllow(allow)
	if err != nil {
		t.Fatal(err)
	}
	return New(Config{Allow: list}).prober(t.Context(), target)
}

// isAdmitted reports whether a probe was answered. Without root, the kernel may refuse the socket for a ping, which is
// opened only after the address has been admitted.
func isAdmitted(r Result) bool {
	return r.State == probe.OK || os.Geteuid() != 0 && strings.HasPrefix(r.Detail, "ping socket: permission denied")
}

// TestWhatAServerHandsOutIsConfined has servers listen on loopback: nothing that a server names reaches
// them, by whatever kind or name, unless the operator lists the address.
func TestWhatAServerHandsOutIsConfined(t *testing.T) {
	var asked atomic.Int32
	web := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { asked.Add(1) }))
	defer web.Close()
	secure := listen(t, "127.0.0.1:0",
		&tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			asked.Add(1)
			c := trusted().issue(time.Now())
			return &c, nil
		}})
	dns := startDNS(t, one(dnsmessage.RCodeSuccess, nil))
	_, port, _ := net.SplitHostPort(web.Listener.Addr().String())
	for _, target := range []Target{
		{Name: "a", Kind: probe.ServiceHTTP, Address: web.URL},
		{Name: "a", Kind: probe.ServiceHTTP, Address: "http://localhost:" + port},
		{Name: "a", Kind: probe.ServiceHTTP, Address: "http://[::ffff:127.0.0.1]:" + port},
		{Name: "a", Kind: probe.ServiceTCP, Address: "localhost:" + port},
		{Name: "a", Kind: probe.ServiceTCP, Address: "0.0.0.0:" + port},
		{Name: "a", Kind: probe.ServiceTLS, Address: "localhost:" + secure, Query: probe.AnyCertificate},
		{Name: "a", Kind: probe.ServiceICMP, Address: "127.0.0.1"},
		{Name: "a", Kind: probe.ServiceICMP, Address: "localhost"},
		{Name: "a", Kind: probe.ServiceDNSUDP, Address: dns.addr.String(), Query: goodQuery},
		{Name: "a", Kind: probe.ServiceDNSTCP, Address: dns.addr.String(), Query: goodQuery},
	} {
		target.Told = true
		got := probes(t, target, "169.254.20.10")
		if got.State != probe.Unknown || got.Code != probe.CodeOff || !strings.Contains(got.Detail, "-services-allow") {
			t.Errorf("%s: %+v, want off", target, got)
		}
		if asked.Load() != 0 || dns.queries.Load() != 0 {
			t.Fatalf("%s: somebody on loopback was asked", target)
		}
		if got := probes(t, target, "169.254.20.10, 127.0.0.0/8,::1,0.0.0.0"); !isAdmitted(got) {
			t.Errorf("%s, which the operator allows: %+v", target, got)
		}
		target.Told = false
		if got := probes(t, target, ""); !isAdmitted(got) {
			t.Errorf("%s, the operator's own: %+v", target, got)
		}
		asked.Store(0)
		dns.queries.Store(0)
	}
}

func TestWhereAToldTargetMayLead(t *testing.T) {
	r := reach{
		confined: true,
		allow:    []netip.Prefix{netip.MustParsePrefix("169.254.20.10/32"), netip.MustParsePrefix("fe80::/64")},
	}
	for addr, want := range map[string]bool{
		"10.96.0.10": true, "192.0.2.1": true, "fd00::a": true, "2001:db8::1": true, "100.64.0.1": true,
		"::ffff:10.0.0.1": true,
		"127.0.0.1":       false, "127.1.2.3": false, "::1": false, "::ffff:127.0.0.1": false, "0.0.0.0": false,
		"0.1.2.3": false, "::": false,
		"169.254.169.254": false, "fe80:1::1": false, "fe80:1::1%lo": false, "::ffff:169.254.169.254": false,
		"224.0.0.1": false, "ff02::1": false, "255.255.255.255": false,
		// metadata of clouds
		"fd00:ec2::254": false, "fd20:ce::254": false, "168.63.129.16": false, "100.100.100.200": false,
		"64:ff9b::a9fe:a9fe": false, "2002:a9fe:a9fe::1": false, "::a9fe:a9fe": false, "64:ff9b::8.8.8.8": true,
		"169.254.20.10": true, "fe80::7": true, "fe80::7%eth0": true, "::ffff:169.254.20.10": true,
	} {
		if got := r.check(netip.MustParseAddr(addr)) == nil; got != want {
			t.Errorf("%s: allowed %v, want %v", addr, got, want)
		}
		if (reach{}).check(netip.MustParseAddr(addr)) != nil {
			t.Errorf("%s: refused to the operator", addr)
		}
	}
}

func TestParseAllow(t *testing.T) {
	got, err := ParseAllow(" 169.254.20.10 , 10.1.2.3/8,, fd00::1")
	if err != nil || len(got) != 3 || got[1] != netip.MustParsePrefix("10.0.0.0/8") || got[2].Bits() != 128 {
		t.Errorf("%v, %v", got, err)
	}
	for _, bad := range []string{"x", "10.0.0.0/33", "10.0.0.1:53", "fe80::1%eth0", "localhost"} {
		if got, err := ParseAllow(bad); err == nil || !strings.Contains(err.Error(), bad) {
			t.Errorf("%q: %v, %v", bad, got, err)
		}
	}
}

// TestCheck has what a server may name and no flag would take.
func TestCheck(t *testing.T) {
	for target, want := range map[Target]bool{
		{Name: "a", Kind: probe.ServiceTCP, Address: "db.example.org:5432"}:                           true,
		{Name: "a", Kind: probe.ServiceHTTP, Address: "http://192.0.2.1/x"}:                           true,
		{Name: "a", Kind: probe.ServiceDNSUDP, Address: "10.96.0.10:53", Query: "x.example.org"}:      true,
		{Name: "a", Kind: probe.ServiceHTTP, Address: "http://192.0.2.1/x", Query: "401"}:             true,
		{Name: "a", Kind: probe.ServiceHTTP, Address: "http://192.0.2.1/x#401"}:                       false,
		{Name: "a", Kind: probe.ServiceHTTP, Address: "http://192.0.2.1/x", Query: "yes"}:             false,
		{Name: "a", Kind: probe.ServiceTLS, Address: "192.0.2.1:443", Query: probe.AnyCertificate}:    true,
		{Name: "a", Kind: probe.ServiceTLS, Address: "192.0.2.1:443", Query: "a/b"}:                   false,
		{Name: "a", Kind: probe.ServiceICMP, Address: "192.0.2.1"}:                                    true,
		{Name: "a", Kind: probe.ServiceICMP, Address: "192.0.2.1:1"}:                                  false,
		{Name: "a", Kind: "of-tomorrow", Address: "whatever", Query: "x"}:                             false,
		{Name: "a", Kind: "of-tomorrow", Address: "whatever"}:                                         true,
		{Name: "a", Kind: probe.ServiceHTTP, Address: "ftp://192.0.2.1/x"}:                            false,
		{Name: "a", Kind: probe.ServiceHTTP, Address: "file:///etc/passwd"}:                           false,
		{Name: "a", Kind: probe.ServiceHTTP, Address: "192.0.2.1"}:                                    false,
		{Name: "a", Kind: probe.ServiceHTTP, Address: "http://user:secret@192.0.2.1/"}:                false,
		{Name: "a\n", Kind: probe.ServiceTCP, Address: "192.0.2.1:1"}:                                 false,
		{Name: "a=tcp://192.0.2.9:9", Kind: probe.ServiceTCP, Address: "192.0.2.1:1"}:                 false,
		{Name: "", Kind: probe.ServiceTCP, Address: "192.0.2.1:1"}:                                    false,
		{Name: "a", Kind: probe.ServiceTCP, Address: "192.0.2.1:1\r\nx"}:                              false,
		{Name: "a", Kind: probe.ServiceTCP, Address: "192.0.2.1:1", Query: "x"}:                       false,
		{Name: "a", Kind: probe.ServiceDNSUDP, Address: "10.96.0.10:53", Query: "x..y"}:               false,
		{Name: "a", Kind: probe.ServiceDNSUDP, Address: "dns:53", Query: "x"}:                         false,
		{Name: strings.Repeat("a", 64), Kind: probe.ServiceTCP, Address: "192.0.2.1:1"}:               false,
		{Name: "a", Kind: probe.ServiceHTTP, Address: "http://192.0.2.1/" + strings.Repeat("x", 2e3)}: false,
	} {
		target.Told = true
		if err := target.Check(); (err == nil) != want {
			t.Errorf("%q: %v, want good %v", target, err, want)
		}
	}
}

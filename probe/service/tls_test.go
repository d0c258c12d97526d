package service

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"io"
	"log"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"netchecker/probe"
)

// authority signs the certificates of the tests' servers.
type authority struct {
	key  *ecdsa.PrivateKey
	cert *x509.Certificate
}

// trusted is an authority that the system believes, see trustAuthority.
var trusted = sync.OnceValue(func() *authority {
	a := &authority{}
	a.key, a.cert = a.sign(&x509.Certificate{IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
		NotBefore: time.Now().Add(-48 * time.Hour), NotAfter: time.Now().Add(time.Hour)})
	return a
})

// trustAuthority adds the authority to the system's for this process. It must come before the first handshake.
func trustAuthority(folder string) error {
	file := filepath.Join(folder, "ca.crt")
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: trusted().cert.Raw})
	if err := errors.Join(os.WriteFile(file, text, 0o600), os.Setenv("SSL_CERT_FILE", file)); err != nil {
		return err
	}
	_, err := x509.SystemCertPool() // else the first handshake reads hundreds of files within its time limit
	return err
}

func (a *authority) sign(c *x509.Certificate) (*ecdsa.PrivateKey, *x509.Certificate) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		panic(err)
	}
	c.SerialNumber, c.Subject = big.NewInt(time.Now().UnixNano()), pkix.Name{CommonName: "netchecker test"}
	parent, by := a.cert, a.key
	if parent == nil {
		parent, by = c, key
	}
	der, err := x509.CreateCertificate(rand.Reader, c, parent, &key.PublicKey, by)
	if err != nil {
		panic(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		panic(err)
	}
	return key, cert
}

// issue returns a certificate for some hosts that is valid for two hours around a moment.
func (a *authority) issue(around time.Time, hosts ...string) tls.Certificate {
	c := &x509.Certificate{NotBefore: around.Add(-time.Hour), NotAfter: around.Add(time.Hour)}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			c.IPAddresses = append(c.IPAddresses, ip)
		} else {
			c.DNSNames = append(c.DNSNames, host)
		}
	}
	key, cert := a.sign(c)
	return tls.Certificate{Certificate: [][]byte{cert.Raw}, PrivateKey: key}
}

// listen starts a TLS server and returns its port.
func listen(t *testing.T, address string, config *tls.Config) (port string) {
	t.Helper()
	listener, err := net.Listen("tcp", address)
	if err != nil {
		t.Skipf("cannot listen on %s: %v", address, err)
	}
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.Listener.Close()
	server.Listener, server.TLS = listener, config
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	t.Cleanup(server.Close)
	_, port, _ = net.SplitHostPort(listener.Addr().String())
	return port
}

// isAnswer reports whether a result is that of a right answer: ok, or slow if a busy machine has made it so.
func isAnswer(r Result) bool { return r.RTT > 0 && r == answered(r.RTT) }

func TestATLSServerIsHeldAgainstItsCertificate(t *testing.T) {
	now := time.Now()
	stranger := &authority{}
	stranger.key, stranger.cert = stranger.sign(&x509.Certificate{
		IsCA: true, BasicConstraintsValid: true, NotAfter: now.Add(time.Hour),
	})
	serve := func(c tls.Certificate) string {
		return listen(t, "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{c}})
	}
	good := serve(trusted().issue(now, "localhost", "127.0.0.1", "ldap.example.org"))
	other := serve(trusted().issue(now, "other.example.org"))
	expired := serve(trusted().issue(now.Add(-24*time.Hour), "localhost"))
	early := serve(trusted().issue(now.Add(24*time.Hour), "localhost"))
	strange := serve(stranger.issue(now, "localhost"))
	refusing := listen(t, "127.0.0.1:0",
		&tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
			return nil, errors.New("not you")
		}})
	plain := httptest.NewServer(http.NotFoundHandler())
	defer plain.Close()
	for target, want := range map[string]string{
		"localhost:" + good:                       "",
		"127.0.0.1:" + good:                       "",
		"127.0.0.1:" + good + "/LDAP.example.org": "",
		"127.0.0.1:" + good +
			"/mail.example.org": "x509: certificate is valid for localhost, ldap.example.org, not mail.example.org",
		"localhost:" + other:        "x509: certificate is valid for other.example.org, not localhost",
		"localhost:" + other + "/*": "",
		"localhost:" + expired: "certificate expired at " +
			now.Add(-23*time.Hour).UTC().Format(time.RFC3339),
		"localhost:" + expired + "/*": "certificate expired at " +
			now.Add(-23*time.Hour).UTC().Format(time.RFC3339),
		"localhost:" + early: "certificate is not valid before " +
			now.Add(23*time.Hour).UTC().Format(time.RFC3339),
		"localhost:" + strange:                "x509: certificate signed by unknown authority",
		"localhost:" + strange + "/*":         "",
		"localhost:" + refusing + "/*":        "remote error: tls: ",
		plain.Listener.Addr().String() + "/*": "tls: first record does not look like a TLS handshake",
	} {
		targets, err := Parse("a=tls://" + target)
		if err != nil {
			t.Fatal(err)
		}
		got := Probe(t.Context(), targets[0])
		switch {
		case want == "" && !isAnswer(got):
			t.Errorf("%s: %+v, want ok", target, got)
		case want != "" &&
			(got.State != probe.Failing || got.Code != probe.CodeBadAnswer || !strings.HasPrefix(got.Detail, want)):
			t.Errorf("%s: %+v, want a bad answer: %s", target, got, want)
		}
	}
}

// resolves has every name lead to some addresses, in this order.
func resolves(t *testing.T, addresses ...string) {
	server := startDNS(t, one(dnsmessage.RCodeSuccess, func(m *dnsmessage.Message) {
		for _, text := range addresses {
			addr := netip.MustParseAddr(text)
			answer := dnsmessage.Resource{
				Header: dnsmessage.ResourceHeader{Name: m.Questions[0].Name, Class: dnsmessage.ClassINET},
			}
			switch kind := m.Questions[0].Type; {
			case kind == dnsmessage.TypeA && addr.Is4():
				answer.Body = &dnsmessage.AResource{A: addr.As4()}
			case kind == dnsmessage.TypeAAAA && addr.Is6():
				answer.Body = &dnsmessage.AAAAResource{AAAA: addr.As16()}
			default:
				continue
			}
			m.Answers = append(m.Answers, answer)
		}
	}))
	usual := net.DefaultResolver
	t.Cleanup(func() { net.DefaultResolver = usual })
	net.DefaultResolver = &net.Resolver{
		PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, network, server.addr.String())
		},
	}
}

func TestATLSServerIsFoundAtAnyAddressOfItsName(t *testing.T) {
	config := &tls.Config{Certificates: []tls.Certificate{trusted().issue(time.Now(), "ldap.example.org")}}
	for at, addresses := range map[string][]string{"127.0.0.1": {"127.0.0.2", "127.0.0.1"}, "::1": {"::1"}} {
		port := listen(t, net.JoinHostPort(at, "0"), config)
		resolves(t, addresses...)
		got := Probe(t.Context(), Target{Kind: probe.ServiceTLS, Address: "ldap.example.org:" + port})
		if !isAnswer(got) {
			t.Errorf("%v: %+v", addresses, got)
		}
	}
}

func TestATLSServerThatIsSlowOrSilent(t *testing.T) {
	t.Parallel()
	config := &tls.Config{Certificates: []tls.Certificate{trusted().issue(time.Now(), "127.0.0.1")}}
	slow := listen(t, "127.0.0.1:0", &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		time.Sleep(SlowAfter)
		return config, nil
	}})
	if got := Probe(t.Context(),
		Target{Kind: probe.ServiceTLS, Address: "127.0.0.1:" + slow}); got.State != probe.Degraded ||
		got.Code != probe.CodeSlow {
		t.Errorf("a slow one: %+v", got)
	}
	silent, err := net.Listen("tcp", "127.0.0.1:0") // the kernel connects, nobody accepts
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	got := Probe(t.Context(),
		Target{Kind: probe.ServiceTLS, Address: silent.Addr().String(), Query: probe.AnyCertificate})
	if got.State != probe.Failing || got.Code != probe.CodeHung {
		t.Errorf("a silent one: %+v", got)
	}
	if got := Probe(t.Context(),
		Target{Kind: probe.ServiceTLS, Address: closedPort.String()}); got.Code != probe.CodeRefused {
		t.Errorf("none: %+v", got)
	}
}

// The API server logs and counts each connection that ends before its TLS handshake.
func TestTCP_IsHiddenFromTheListenersProcess(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if result := TCP(t.Context(), l.Addr().String()); result.State != probe.OK {
		t.Fatalf("the check: %+v", result)
	}
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	first, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	if first.RemoteAddr().String() != client.LocalAddr().String() {
		t.Errorf("the first connection comes from %v, want the client at %v", first.RemoteAddr(), client.LocalAddr())
	}
}

//go:build load

package attack

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"netchecker/probe"
	"netchecker/test/support/ports"
)

// unfinished returns, by kind, the beginnings of requests that cost a listener most.
func unfinished() map[string]string {
	fields := func(n, size int) string {
		var b strings.Builder
		for i := range n {
			fmt.Fprintf(&b, "%x:%s\r\n", i, strings.Repeat("v", size))
		}
		return b.String()
	}
	const get, unsent = "GET /healthz HTTP/1.1\r\nHost: x\r\n", "Content-Length: 1000\r\n\r\n"
	return map[string]string{
		"silent":       "",
		"many fields":  get + fields(2500, 0) + unsent,
		"long fields":  get + fields(120, 150) + unsent,
		"short header": get + fields(530, 0) + unsent, // the most that counts as one connection
		"long field":   get + "A: " + strings.Repeat("v", 19_000),
		"large body":   get + fields(120, 150) + "Content-Length: 1000000\r\n\r\n",
		"many parameters": "POST /api/v1/agents/a/row?" + strings.ReplaceAll(fields(4000, 0), ":\r\n", "&") +
			" HTTP/1.1\r\nHost: x\r\n" + unsent,
		"kept alive": get + "\r\n",
		"pipelined":  get + "\r\n" + get + fields(600, 0),
		"trailer":    get + "Transfer-Encoding: chunked\r\n\r\n0\r\n" + fields(600, 0),
		"stream":     "GET /api/v1/events HTTP/1.1\r\nHost: x\r\n" + fields(120, 150) + "\r\n",
	}
}

// agentsAddress is the source address of the agents' connections.
func agentsAddress(int) netip.Addr { return netip.AddrFrom4([4]byte{127, 0, 0, 1}) }

func ownAddress(i int) netip.Addr { return netip.AddrFrom4([4]byte{127, 99, byte(i >> 8), byte(i)}) }

// hold sends text on each of 10,000 connections, and leaves them open until release is called.
func hold(t *testing.T, s *bytesServer, from func(int) netip.Addr, text string) (release func()) {
	conns := make([]net.Conn, 10_000)
	var next atomic.Int32
	var senders sync.WaitGroup
	for range 64 {
		senders.Go(func() {
			for i := int(next.Add(1)) - 1; i < len(conns); i = int(next.Add(1)) - 1 {
				dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: from(i).AsSlice()}, Timeout: patience}
				if from(i) == agentsAddress(i) { // bind searches long for a free port
					dialer.LocalAddr = nil
				}
				c, err := dialer.Dial("tcp", s.host)
				if errors.Is(err, syscall.ECONNRESET) { // evicted already
					continue
				}
				if err != nil {
					t.Error(err)
					return
				}
				c.(*net.TCPConn).SetLinger(0) // TIME_WAIT would use up the ports
				c.SetDeadline(time.Now().Add(patience))
				if conns[i] = c; s.ca != "" {
					c = tls.Client(c, unverified)
				}
				io.WriteString(c, text)
			}
		})
	}
	senders.Wait()
	return func() {
		for _, c := range conns {
			if c != nil {
				c.Close()
			}
		}
	}
}

// serverMiB and agentMiB are the most memory that a flood may add.
const serverMiB, agentMiB = 128, 64

// withstands fails if some kinds of unfinished requests add more than limit MiB to a process. check runs during each.
func withstands(
	t *testing.T, s *bytesServer, limit int64, from func(int) netip.Addr, kinds []string, check func(*testing.T),
) {
	before, _ := s.resident(t)
	for _, kind := range kinds {
		t.Run(kind, func(t *testing.T) {
			defer hold(t, s, from, unfinished()[kind])()
			check(t)
			_, most := s.resident(t)
			t.Logf("%d MiB before, peak %d MiB higher", before>>20, (most-before)>>20)
			if most-before > limit<<20 {
				t.Errorf("want at most %d MiB more", limit)
			}
		})
	}
}

// wantOK makes one request on a new connection from another address than the flood's. It may wait, but not fail.
func wantOK(t *testing.T, url string) {
	t.Helper()
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: stranger(0).AsSlice()}}
	transport := &http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true, TLSClientConfig: unverified}
	began := time.Now()
	if status := ask(t.Context(), &http.Client{Timeout: patience, Transport: transport}, url, ""); status != 200 {
		t.Errorf("%s: status %d", url, status)
	}
	t.Logf("a new connection took %v", time.Since(began).Round(time.Millisecond))
}

func wantEvictions(t *testing.T, s *bytesServer, metric string) {
	t.Helper()
	status, text := fetch(s.url + "/metrics?detail=full")
	if !regexp.MustCompile(`(?m)^` + metric + ` [1-9]`).MatchString(text) {
		t.Errorf("/metrics: status %d, and %s is not above 0", status, metric)
	}
}

func TestUnfinishedRequests_ExhaustNoServer(t *testing.T) {
	for _, c := range []struct {
		name   string
		from   func(int) netip.Addr
		hasTLS bool
		kinds  []string
	}{
		{"one address", agentsAddress, false, slices.Sorted(maps.Keys(unfinished()))},
		{"many addresses", ownAddress, false, []string{"silent", "short header", "many fields", "long fields"}},
		{"TLS", agentsAddress, true, []string{"many fields", "long fields"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Setenv("GOMEMLIMIT", "345MiB") // as in a container of 384 MiB
			if c.hasTLS {
				t.Setenv(tlsEnv, writeWebConfig(t))
			}
			s := startServer(t, "secret", seeds()...)
			startAgents(t, "secret", s)
			allOK(t, s)
			withstands(t, s, serverMiB, c.from, c.kinds, func(t *testing.T) {
				wantOK(t, s.url+"/healthz")
				agentsGoOn(t, s, 1)
			})
			wantEvictions(t, s, "netchecker_connections_evicted_total")
		})
	}
}

func TestUnfinishedRequests_ExhaustNoCanary(t *testing.T) {
	free, err := ports.Free(1)
	if err != nil {
		t.Fatal(err)
	}
	s := startChild(t, fmt.Sprintf("%s=127.0.0.1:%d", canaryEnv, free[0]))
	withstandsAll(t, s, s.url+probe.CanaryPath+canaryUID)
}

func TestUnfinishedRequests_ExhaustNoAgent(t *testing.T) {
	s := startChild(t, agentEnv+"="+agentAt(0))
	withstandsAll(t, s, s.url+"/healthz")
	wantEvictions(t, s, "netchecker_agent_connections_evicted_total")
	t.Run("gossip", func(t *testing.T) {
		s.host = seeds()[0]
		withstands(t, s, agentMiB, ownAddress, []string{"silent"}, func(t *testing.T) { wantOK(t, s.url+"/healthz") })
	})
}

// withstandsAll waits until a URL answers, and wants it to answer during each kind of unfinished requests.
func withstandsAll(t *testing.T, s *bytesServer, url string) {
	await(t, "it answers", func() (bool, string) {
		status, text := fetch(url)
		return status == http.StatusOK, text
	})
	kinds := slices.Sorted(maps.Keys(unfinished()))
	withstands(t, s, agentMiB, agentsAddress, kinds, func(t *testing.T) { wantOK(t, url) })
}

// writeWebConfig returns a directory with web.yml and a self-signed certificate for the server.
func writeWebConfig(t *testing.T) string {
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{IPAddresses: []net.IP{loopback(9).AsSlice()}, NotAfter: time.Now().Add(time.Hour)}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	key, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for name, text := range map[string][]byte{
		"tls.crt": pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}),
		"tls.key": pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}),
		"web.yml": []byte("tls_server_config: {cert_file: tls.crt, key_file: tls.key}\n"),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

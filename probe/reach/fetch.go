package reach

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"time"
)

const (
	// maxHeaders and maxBody bound what is read of a response. The body is enough to need full-size packets.
	maxHeaders = 64 << 10
	maxBody    = 64 << 10
	// bodyWait ends the reading of a stream, such as one of events.
	bodyWait = time.Second
)

// fetch requests a URL at an address. It uses no proxy.
func fetch(ctx context.Context, addr netip.AddrPort, u *url.URL) (*TLS, *HTTP) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr.String())
	if err != nil {
		return nil, &HTTP{Outcome: outcomeOf(err)}
	}
	defer conn.Close()
	if u.Scheme != "https" {
		return nil, get(ctx, conn, u)
	}
	secured := tls.Client(conn, &tls.Config{
		ServerName: u.Hostname(), InsecureSkipVerify: true, // checkCertificate does what can be done without roots
	})
	if err := secured.HandshakeContext(ctx); err != nil {
		return &TLS{Outcome: outcomeOf(err)}, nil
	}
	leaf := secured.ConnectionState().PeerCertificates[0]
	handshake := &TLS{Issuer: bounded(leaf.Issuer.String()), Expires: leaf.NotAfter}
	if err := checkCertificate(leaf, u.Hostname(), time.Now()); err != nil {
		handshake.Outcome = Outcome{BadCertificate, bounded(err.Error())}
		return handshake, nil
	}
	return handshake, get(ctx, secured, u)
}

func checkCertificate(leaf *x509.Certificate, host string, now time.Time) error {
	switch {
	case now.After(leaf.NotAfter):
		return fmt.Errorf("certificate expired at %s", leaf.NotAfter.UTC().Format(time.RFC3339))
	case now.Before(leaf.NotBefore):
		return fmt.Errorf("certificate is not valid before %s", leaf.NotBefore.UTC().Format(time.RFC3339))
	}
	return leaf.VerifyHostname(host)
}

// get sends one request on an open connection.
func get(ctx context.Context, conn net.Conn, u *url.URL) *HTTP {
	open := func(context.Context, string, string) (net.Conn, error) { return conn, nil }
	transport := &http.Transport{
		DialContext: open, DialTLSContext: open,
		MaxResponseHeaderBytes: maxHeaders, DisableCompression: true, DisableKeepAlives: true,
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return &HTTP{Outcome: outcomeOf(err)}
	}
	request.Header.Set("User-Agent", "netcheck-reach")
	response, err := transport.RoundTrip(request)
	if err != nil {
		return &HTTP{Outcome: outcomeOf(err)}
	}
	defer response.Body.Close()
	isStream := response.ContentLength < 0
	if isStream {
		_ = conn.SetReadDeadline(time.Now().Add(bodyWait)) // a closed connection has nothing more to read
	}
	_, err = io.CopyN(io.Discard, response.Body, maxBody)
	if err == nil || errors.Is(err, io.EOF) || isStream && outcomeOf(err).Failure == Timeout {
		return &HTTP{Status: response.StatusCode}
	}
	return &HTTP{outcomeOf(err), response.StatusCode}
}

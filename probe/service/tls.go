package service

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"strings"
	"time"

	"netchecker/probe"
)

// shakeHands connects to a TLS server and completes the handshake, no more. It sends neither a certificate nor data, so
// nothing is at stake where the target takes any certificate: the probe then says that a TLS server answers, not which.
func shakeHands(ctx context.Context, t Target, dial dialer) Result {
	ctx, cancel := context.WithTimeout(ctx, ConnectLimit)
	defer cancel()
	start := time.Now()
	conn, err := dial(ctx, "tcp", t.Address)
	if err != nil {
		return failed(ctx, err, false)
	}
	session := tls.Client(conn, tlsConfig(t))
	defer session.Close() // says good-bye: a server logs a reset during the handshake as an error
	err = session.HandshakeContext(ctx)
	rtt := time.Since(start)
	if err != nil {
		resetOnClose(conn) // a server that hangs would keep it in its queue
		return failedExchange(ctx, err, true, rtt)
	}
	return answered(rtt)
}

func tlsConfig(t Target) *tls.Config {
	host, _, _ := net.SplitHostPort(t.Address) // the target was parsed
	switch t.Query {
	case "":
		return &tls.Config{ServerName: host}
	case probe.AnyCertificate:
		// Nothing secret is sent, and a post-quantum key exchange would double the bytes.
		return &tls.Config{ServerName: host, InsecureSkipVerify: true, VerifyConnection: isCurrent,
			CurvePreferences: []tls.CurveID{tls.X25519, tls.CurveP256, tls.CurveP384, tls.CurveP521}}
	}
	return &tls.Config{ServerName: t.Query}
}

// isCurrent returns an error if the server's certificate is not valid at this time. Whoever trusts it would refuse it.
func isCurrent(state tls.ConnectionState) error {
	certificate := state.PeerCertificates[0] // there is one, or the handshake had failed
	if now := time.Now(); now.Before(certificate.NotBefore) || now.After(certificate.NotAfter) {
		return x509.CertificateInvalidError{Cert: certificate, Reason: x509.Expired}
	}
	return nil
}

// failedExchange is the result of an exchange with a TLS or HTTP server that failed. A server that was reached and
// whose answer is not acceptable has answered.
func failedExchange(ctx context.Context, err error, connected bool, rtt time.Duration) Result {
	if detail := unacceptable(err); detail != "" {
		return wrong(rtt, shorten(detail))
	}
	return failed(ctx, err, connected)
}

// unacceptable says what is wrong with a server's answer: its certificate is not believed, it refuses the handshake, it
// speaks no TLS, or the header has no end. It returns "" for other errors.
func unacceptable(err error) string {
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		return validity(invalid.Cert)
	}
	if certificate, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return strings.TrimPrefix(certificate.Error(), "tls: failed to verify certificate: ")
	}
	if alert, ok := errors.AsType[*net.OpError](err); ok && alert.Op == "remote error" { // what crypto/tls calls it
		return alert.Error()
	}
	if other, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		return other.Error()
	}
	if errors.Is(err, http.ErrSchemeMismatch) {
		return http.ErrSchemeMismatch.Error()
	}
	if strings.Contains(err.Error(), "response headers exceeded") { // which has no type
		return "header is too long"
	}
	return ""
}

// validity says since or until when a certificate is not valid. The error of crypto/x509 names the present time, so
// that no two agents would say the same.
func validity(certificate *x509.Certificate) string {
	if time.Now().Before(certificate.NotBefore) {
		return "certificate is not valid before " + certificate.NotBefore.UTC().Format(time.RFC3339)
	}
	return "certificate expired at " + certificate.NotAfter.UTC().Format(time.RFC3339)
}

package service

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"syscall"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"netchecker/internal/meter"
	"netchecker/probe"
)

// HeldTCP returns a check that keeps one connection to an agent in use. boot tells the agent's runs apart.
func HeldTCP(name string, agent netip.AddrPort, boot uint64) Check {
	h := &holder{interval: retryInterval,
		open: func(ctx context.Context) (flow, error) { return dialAgent(ctx, agent) }}
	check := h.check(name, probe.ServiceTCP, agent.String())
	check.variant = fmt.Sprint(boot)
	return check
}

func dialAgent(ctx context.Context, agent netip.AddrPort) (flow, error) {
	conn, err := dial(ctx, "tcp", agent.String())
	if err != nil {
		return nil, err
	}
	return &httpFlow{Conn: conn, reader: bufio.NewReaderSize(conn, 512)}, nil
}

// httpFlow is a keep-alive connection to /healthz, which the agents of every release serve.
type httpFlow struct {
	net.Conn
	reader    *bufio.Reader
	isWaiting bool
}

func (f *httpFlow) exchange(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, ConnectLimit)
	defer cancel()
	defer boundBy(ctx, f.Conn)()
	if !f.isWaiting {
		if _, err := fmt.Fprintf(f.Conn, "HEAD /healthz HTTP/1.1\r\nHost: %v\r\n\r\n", f.RemoteAddr()); err != nil {
			return flowError(err)
		}
	}
	_, err := f.reader.Peek(1)
	if f.isWaiting = err != nil; f.isWaiting {
		return flowError(err)
	}
	header := bufio.NewReaderSize(io.LimitReader(f.reader, maxHeader), 512)
	response, err := http.ReadResponse(header, &http.Request{Method: http.MethodHead})
	if err != nil {
		return err
	}
	return response.Body.Close()
}

func flowError(err error) error {
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return errStalled
	case errors.Is(err, syscall.ECONNRESET):
		return errReset
	}
	return err
}

// HeldDNS returns a check that asks a name server from one socket, often enough to keep its conntrack entry.
func HeldDNS(server netip.AddrPort, name string) Check {
	h := &holder{interval: 10 * time.Second, keepsBroken: 5 * time.Minute, open: func(context.Context) (flow, error) {
		network := "udp6"
		if server.Addr().Is4() {
			network = "udp4"
		}
		conn, err := net.ListenUDP(network, nil)
		if err != nil {
			return nil, err
		}
		return &dnsFlow{conn, server, name}, nil
	}}
	return h.check(probe.CheckHeldDNS, probe.ServiceDNSUDP, server.String())
}

// dnsFlow is not connected: an eBPF load balancer would pin a connected socket to one pod by design.
type dnsFlow struct {
	*net.UDPConn
	server netip.AddrPort
	name   string
}

func (f *dnsFlow) exchange(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, DatagramLimit)
	defer cancel()
	defer boundBy(ctx, f.UDPConn)()
	q, err := newQuestion(f.name, dnsmessage.TypeA)
	if err != nil {
		return err
	}
	if _, err := f.WriteToUDPAddrPort(q.packed, f.server); err != nil {
		return err
	}
	headers := probe.Headers(f.server.Addr())
	meter.Add(ctx, f.server.Addr(), len(q.packed)+headers)
	for buf := make([]byte, 512); ; {
		n, _, err := f.ReadFromUDPAddrPort(buf)
		if err != nil {
			return flowError(err)
		}
		meter.Add(ctx, f.server.Addr(), n+headers)
		if _, err := q.read(buf[:n]); err == nil {
			return nil
		}
	}
}

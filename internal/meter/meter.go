// Package meter counts the bytes that connections put on the wire. The counter travels in the context of the dial.
package meter

import (
	"context"
	"net"
	"net/netip"
)

// Counter adds IP bytes that were exchanged with an address. Any goroutine may call it.
type Counter func(remote netip.Addr, bytes int)

type key struct{}

// With returns a context whose connections are counted by count.
func With(ctx context.Context, count Counter) context.Context {
	return context.WithValue(ctx, key{}, count)
}

// Also returns a context whose connections are counted by count, and by the counter of ctx if it has one.
func Also(ctx context.Context, count Counter) context.Context {
	return With(ctx, func(remote netip.Addr, bytes int) {
		count(remote, bytes)
		Add(ctx, remote, bytes)
	})
}

// Add counts bytes that no connection carries. It does nothing if ctx has no counter.
func Add(ctx context.Context, remote netip.Addr, bytes int) {
	if count, ok := ctx.Value(key{}).(Counter); ok {
		count(remote, bytes)
	}
}

// Header sizes in bytes; TCP's includes the timestamp option.
const ipv4Header, ipv6Header, udpHeader, tcpHeader = 20, 40, 8, 32

const (
	// segment is the assumed payload of a full TCP segment.
	segment = 1400
	// controlPackets is how many packets open and close a TCP connection.
	controlPackets = 5
)

// Conn returns conn counted by the counter of ctx, or conn itself if there is none. Payloads are exact. Headers are
// estimated, since the kernel chooses segments and acknowledgements.
func Conn(ctx context.Context, conn net.Conn) net.Conn {
	count, ok := ctx.Value(key{}).(Counter)
	if !ok || conn == nil {
		return conn
	}
	remote, _ := netip.ParseAddrPort(conn.RemoteAddr().String()) // the zero address counts as IPv4
	c := &counted{Conn: conn, count: count, remote: remote.Addr().Unmap(), header: ipv4Header + udpHeader}
	if c.remote.Is6() {
		c.header += ipv6Header - ipv4Header
	}
	if _, c.isTCP = conn.(*net.TCPConn); c.isTCP {
		c.header += tcpHeader - udpHeader
		count(c.remote, controlPackets*c.header)
	}
	return c
}

type counted struct {
	net.Conn
	count  Counter
	remote netip.Addr
	header int
	isTCP  bool
}

// Read implements net.Conn.
func (c *counted) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.add(n)
	return n, err
}

// Write implements net.Conn.
func (c *counted) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.add(n)
	return n, err
}

// NetConn returns the connection that is counted.
func (c *counted) NetConn() net.Conn { return c.Conn }

// SetLinger is that of net.TCPConn. It does nothing for UDP.
func (c *counted) SetLinger(seconds int) error {
	if tcp, ok := c.Conn.(*net.TCPConn); ok {
		return tcp.SetLinger(seconds)
	}
	return nil
}

func (c *counted) add(payload int) {
	if payload <= 0 {
		return
	}
	headers := c.header
	if c.isTCP { // one acknowledgement for every two segments
		headers = (payload + segment - 1) / segment * c.header * 3 / 2
	}
	c.count(c.remote, payload+headers)
}

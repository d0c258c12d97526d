package service

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"syscall"

	"netchecker/internal/meter"
	"netchecker/internal/parse"
	"netchecker/internal/tcpinfo"
	"netchecker/probe"
)

// reach says where a probe may lead. The zero reach leads anywhere: it is for what the operator configured.
type reach struct {
	confined bool
	allow    []netip.Prefix
	// isHalfOpen hides a connection that is reset at once from the server's process, which may count it as an error.
	isHalfOpen bool
}

// confinedError says that a target leads to where a server may not send an agent.
type confinedError netip.Addr

func (e confinedError) Error() string { return netip.Addr(e).String() + " is not in -services-allow" }

// check returns an error for addresses that mean another thing on every node, where only the operator
// knows what listens: loopback and link-local ones (node-local caches, the cloud's metadata), none and many.
func (r reach) check(addr netip.Addr) error {
	if !r.confined {
		return nil
	}
	addr = addr.Unmap().WithZone("")
	for _, p := range r.allow {
		if p.Contains(addr) {
			return nil
		}
	}
	if probe.IsAlikeEverywhere(addr) {
		return nil
	}
	return confinedError(addr)
}

// dial connects as a probe does. The address is checked after the lookup of its name and before the first
// packet, so that no name leads around the check.
func (r reach) dial(ctx context.Context, network, address string) (net.Conn, error) {
	d := net.Dialer{KeepAlive: -1, Control: r.control}
	if _, err := netip.ParseAddrPort(address); err == nil {
		d.Timeout = HandshakeLimit
	}
	conn, err := d.DialContext(ctx, network, address)
	return meter.Conn(ctx, conn), err
}

// control checks the address of a connection before the first packet, for net.Dialer.
func (r reach) control(_, address string, socket syscall.RawConn) error {
	if r.isHalfOpen {
		tcpinfo.DeferHandshake(socket)
	}
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return err
	}
	return r.check(to.Addr())
}

// dialRedirects returns the dialer of a probe that follows redirects. The operator chose where its first connection
// leads, but whoever answers there chooses the others: they are confined, except to the address of the first one.
func dialRedirects() dialer {
	var r reach
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := (&net.Dialer{KeepAlive: -1, Control: r.control}).DialContext(ctx, network, address)
		if err == nil && !r.confined {
			first := conn.RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap().WithZone("")
			r = reach{confined: true, allow: []netip.Prefix{netip.PrefixFrom(first, first.BitLen())}}
		}
		return meter.Conn(ctx, conn), err
	}
}

// ParseAllow reads addresses and CIDRs, separated by commas.
func ParseAllow(text string) (out []netip.Prefix, err error) {
	for _, item := range parse.List(text) {
		p, err := parse.Prefix(item)
		if err != nil {
			return nil, fmt.Errorf("%q: %w", item, err)
		}
		out = append(out, p)
	}
	return out, nil
}

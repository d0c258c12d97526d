package reach

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
)

// Limit is the longest time that Run takes.
const Limit = 9 * time.Second

// maxResolved is how many addresses of a name are tried.
const maxResolved = 4

// maxNameServers is how many name servers the C library asks.
const maxNameServers = 3

// Prober runs requests.
type Prober struct {
	// Resolver is nil for that of the system.
	Resolver *net.Resolver
	// NameServers are those of /etc/resolv.conf, which package net does not tell.
	NameServers []netip.Addr
}

// Run tries what a request names.
func (p Prober) Run(ctx context.Context, request Request) *Result {
	ctx, cancel := context.WithTimeout(ctx, Limit)
	defer cancel()
	result := &Result{Version: Version}
	var resolved []Connections
	var g errgroup.Group
	g.Go(func() error {
		result.Connections = connectAll(ctx, request.Addrs)
		return nil
	})
	if request.Host != "" {
		result.Resolvers = p.NameServers[:min(len(p.NameServers), maxNameServers)]
		g.Go(func() error {
			result.Control = p.lookUp(ctx, controlName)
			return nil
		})
		g.Go(func() error {
			result.Lookup = p.lookUp(ctx, request.Host)
			isKnown := func(a netip.AddrPort) bool { return slices.Contains(request.Addrs, a) }
			resolved = connectAll(ctx, slices.DeleteFunc(request.Usable(result.Lookup), isKnown))
			return nil
		})
	}
	_ = g.Wait() // nothing returns an error
	result.Connections = append(result.Connections, resolved...)
	if u, err := url.Parse(request.URL); err == nil && request.URL != "" {
		if addr, exists := result.openAddr(request, u); exists {
			result.TLS, result.HTTP = fetch(ctx, addr, u)
		}
	}
	return result
}

// Usable returns the addresses of a look-up that are tried.
func (r Request) Usable(l *Lookup) (list []netip.AddrPort) {
	if l == nil {
		return nil
	}
	hasFamily := func(a netip.Addr) bool { return a.Is4() && r.IPv4 || a.Is6() && r.IPv6 }
	isAnyUsable := slices.ContainsFunc(l.Addrs, hasFamily)
	for _, addr := range l.Addrs {
		if (hasFamily(addr) || !isAnyUsable) && len(list) < maxResolved {
			list = append(list, netip.AddrPortFrom(addr, r.Port))
		}
	}
	return list
}

// openAddr returns an address of a URL's host that has accepted a connection.
func (r *Result) openAddr(request Request, u *url.URL) (_ netip.AddrPort, exists bool) {
	addrs := request.Usable(r.Lookup)
	if literal, err := netip.ParseAddr(u.Hostname()); err == nil {
		addrs = []netip.AddrPort{netip.AddrPortFrom(literal.Unmap(), request.Port)}
	}
	for _, addr := range addrs {
		if c := r.To(addr); c != nil && c.Opened > 0 {
			return addr, true
		}
	}
	return netip.AddrPort{}, false
}

// maxDetail bounds a text, in bytes.
const maxDetail = 200

func bounded(text string) string {
	if len(text) > maxDetail {
		text = text[:maxDetail] + "…"
	}
	return strings.ToValidUTF8(text, "?")
}

func outcomeOf(err error) Outcome {
	switch timeout, isNet := errors.AsType[net.Error](err); {
	case isNet && timeout.Timeout():
		return Outcome{Failure: Timeout}
	case errors.Is(err, syscall.ECONNREFUSED):
		return Outcome{Failure: Refused}
	}
	if errno, isErrno := errors.AsType[syscall.Errno](err); isErrno {
		err = errno // without the addresses
	}
	return Outcome{Other, bounded(err.Error())}
}

package service

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"netchecker/probe"
)

// madeUpName exists nowhere and names no third party. All agents use the same, so that caches answer most queries.
const madeUpName = "wildcard.netchecker.invalid."

// SearchDomains returns a check that fails if a search domain has an address for a made-up name. domains returns those
// that the pod's resolver tries before an external name itself.
func SearchDomains(server netip.AddrPort, domains func() ([]string, error), nodes int) Check {
	interval := max(30*time.Second, 16*IntervalFor(nodes))
	resolver := &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return dialResolver(ctx, network, server.String())
	}}
	try := func(ctx context.Context) Result {
		list, err := domains()
		if err != nil {
			return undecided(err.Error())
		}
		return findWildcard(ctx, resolver, list)
	}
	return Check{
		name: probe.CheckSearchDomains, kind: probe.ServiceDNSUDP, address: server.String(),
		variant: interval.String(), interval: interval,
		step: backingOff(new(atomic.Bool), interval, confirming(interval, try)),
	}
}

func findWildcard(ctx context.Context, resolver *net.Resolver, domains []string) Result {
	result := Result{State: probe.OK}
	for _, domain := range domains {
		addr, err := addressOf(ctx, resolver, madeUpName+domain+".")
		if err != nil { // other checks report a DNS that fails
			result = undecided("no answer for " + domain)
		}
		if !addr.IsValid() {
			continue
		}
		// A proxy that makes up addresses, behind CoreDNS's autopath, would look like a wildcard.
		if bare, _ := addressOf(ctx, resolver, madeUpName); bare.IsValid() {
			return undecided("every name has an address")
		}
		return wrong(0, shorten(fmt.Sprintf("*.%s resolves to %v", domain, addr)))
	}
	return result
}

// addressOf returns the zero address and no error if a name has none. It repeats a lookup that times out once.
func addressOf(ctx context.Context, resolver *net.Resolver, name string) (netip.Addr, error) {
	for isRepeat := false; ; isRepeat = true {
		try, cancel := context.WithTimeout(ctx, DatagramLimit)
		found, err := resolver.LookupNetIP(try, "ip", name)
		cancel()
		switch failure, isOfDNS := errors.AsType[*net.DNSError](err); {
		case len(found) > 0:
			return slices.MinFunc(found, netip.Addr.Compare).Unmap(), nil
		case isOfDNS && failure.IsNotFound:
			return netip.Addr{}, nil
		case isRepeat || !isOfDNS || !failure.IsTimeout:
			return netip.Addr{}, err
		}
	}
}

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

	"golang.org/x/net/dns/dnsmessage"

	"netchecker/probe"
)

// madeUpName exists nowhere and names no third party. All agents use the same, so that caches answer most queries.
const madeUpName = "wildcard.netchecker.invalid."

// SearchDomains returns a check that fails if a search domain has an address for a made-up name. It is degraded if
// one answers without an address instead of with NXDOMAIN: musl ends its search there, and glibc does not. domains
// returns those that the pod's resolver tries before an external name itself.
func SearchDomains(server netip.AddrPort, domains func() ([]string, error), nodes int) Check {
	interval := max(30*time.Second, 16*IntervalFor(nodes))
	try := func(ctx context.Context) Result {
		list, err := domains()
		if err != nil {
			return undecided(err.Error())
		}
		return judgeSearchList(ctx, server, list)
	}
	return Check{
		name: probe.CheckSearchDomains, kind: probe.ServiceDNSUDP, address: server.String(),
		variant: interval.String(), interval: interval,
		step: backingOff(new(atomic.Bool), interval, confirming(interval, try)),
	}
}

// judgeSearchList returns the result of the first domain with a wildcard, else of the first with empty answers.
func judgeSearchList(ctx context.Context, server netip.AddrPort, domains []string) Result {
	result := Result{State: probe.OK}
	for _, domain := range domains {
		own := judgeDomain(ctx, server, domain)
		if own.State == probe.Failing {
			return own
		}
		if own.State != probe.OK && result.State != probe.Degraded {
			result = own
		}
	}
	return result
}

func judgeDomain(ctx context.Context, server netip.AddrPort, domain string) Result {
	addr, exists, err := lookUpName(ctx, server, madeUpName+domain+".")
	if err != nil { // other checks report a DNS that fails
		return undecided("no answer for " + domain)
	}
	if !exists {
		return Result{State: probe.OK}
	}
	// Behind CoreDNS's autopath, a proxy that answers every name would look like a fault of the domain.
	bareAddr, bareExists, _ := lookUpName(ctx, server, madeUpName)
	switch {
	case bareAddr.IsValid():
		return undecided("every name has an address")
	case addr.IsValid():
		return wrong(0, shorten(fmt.Sprintf("*.%s resolves to %v", domain, addr)))
	case bareExists:
		return undecided("no name gets NXDOMAIN")
	}
	return Result{State: probe.Degraded, Code: probe.CodeBadAnswer,
		Detail: shorten("*." + domain + " gets NOERROR without an address")}
}

// lookUpName distinguishes a name that does not exist from one without an address, which net.Resolver cannot.
func lookUpName(ctx context.Context, server netip.AddrPort, name string) (addr netip.Addr, exists bool, err error) {
	existsForA, err := nameExists(ctx, server, name, dnsmessage.TypeA)
	if err != nil {
		return addr, false, err
	}
	existsForAAAA, errAAAA := nameExists(ctx, server, name, dnsmessage.TypeAAAA)
	if existsForA || existsForAAAA {
		addr, err = addressOf(ctx, server, name)
	}
	if addr.IsValid() {
		return addr, true, nil
	}
	return addr, existsForA && existsForAAAA, errors.Join(err, errAAAA) // for musl, NXDOMAIN for either type is enough
}

// nameExists returns true for NOERROR and false for NXDOMAIN. It repeats a query that times out once.
func nameExists(ctx context.Context, server netip.AddrPort, name string, record dnsmessage.Type) (bool, error) {
	result := query(ctx, server, name, record, probe.ServiceDNSUDP)
	if result.Code == probe.CodeTimeout {
		result = query(ctx, server, name, record, probe.ServiceDNSUDP)
	}
	switch {
	case result.State == probe.OK, result.State == probe.Degraded:
		return true, nil
	case result.Detail == NoSuchName:
		return false, nil
	}
	return false, errors.New(result.Detail)
}

// addressOf returns the zero address and no error if a name has none. It repeats a lookup that times out once.
func addressOf(ctx context.Context, server netip.AddrPort, name string) (netip.Addr, error) {
	resolver := &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return dialResolver(ctx, network, server.String())
	}}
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

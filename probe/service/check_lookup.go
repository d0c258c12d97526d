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

	"netchecker/internal/meter"
	"netchecker/probe"
)

// LookupName is in every cluster. From another namespace than default, it is found by the second search domain.
const LookupName = "kubernetes.default"

// NameLookup returns a check that resolves LookupName as applications do: by the name servers, search list and
// options of /etc/resolv.conf, in both address families. want are the right addresses. Without any, nothing says
// that the name exists, and the check concludes nothing until it has worked.
func NameLookup(want []netip.Addr, nodes int) Check {
	interval := max(10*time.Second, IntervalFor(nodes))
	resolver := &net.Resolver{PreferGo: true, StrictErrors: true, Dial: dialResolver}
	try := func(ctx context.Context) Result { return resolve(ctx, resolver, want) }
	hasWorked := new(atomic.Bool)
	if len(want) == 0 {
		try = onceWorking(hasWorked, try)
	}
	return Check{
		name: probe.CheckLookup, kind: probe.ServiceDNSUDP, address: LookupName, variant: fmt.Sprint(want, interval),
		interval: interval, hasWorked: hasWorked, step: backingOff(hasWorked, interval, confirming(interval, try)),
	}
}

// datagrams lets package net see that a counted connection carries datagrams.
type datagrams struct {
	*net.UDPConn
	counted net.Conn
}

// Read implements net.Conn.
func (d datagrams) Read(b []byte) (int, error) { return d.counted.Read(b) }

// Write implements net.Conn.
func (d datagrams) Write(b []byte) (int, error) { return d.counted.Write(b) }

func dialResolver(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if udp, isUDP := conn.(*net.UDPConn); isUDP {
		return datagrams{udp, meter.Conn(ctx, conn)}, nil
	}
	return meter.Conn(ctx, conn), err
}

func resolve(ctx context.Context, resolver *net.Resolver, want []netip.Addr) Result {
	ctx, cancel := context.WithTimeout(ctx, ConnectLimit)
	defer cancel()
	start := time.Now()
	found, err := resolver.LookupNetIP(ctx, "ip", LookupName)
	rtt := time.Since(start)
	switch failure, isOfDNS := errors.AsType[*net.DNSError](err); {
	case isOfDNS && failure.IsNotFound:
		return wrong(rtt, "no such name")
	case isOfDNS && failure.IsTimeout:
		return Result{State: probe.Failing, Code: probe.CodeTimeout, Detail: "no answer in time"}
	case err != nil:
		return failed(ctx, err, false)
	}
	for _, addr := range found {
		if len(want) > 0 && !slices.Contains(want, addr.Unmap()) {
			return wrong(rtt, fmt.Sprintf("answer %v, want %v", addr.Unmap(), want[0]))
		}
	}
	return answered(rtt)
}

const upstreamInterval = 16 * time.Second

// Upstream returns a check that sends a resolver queries which the cluster's DNS must forward, and which name no third
// party. It concludes nothing until it has worked, as in an air-gapped cluster.
func Upstream(resolver netip.AddrPort) Check { return UpstreamOfZone(resolver, "") }

// UpstreamOfZone is Upstream with names below a zone, unless that is empty. It also sees a failure behind a resolver
// that answers for .invalid itself, as RFC 6761 allows and Unbound does.
func UpstreamOfZone(resolver netip.AddrPort, zone string) Check {
	hasWorked := new(atomic.Bool)
	try := onceWorking(hasWorked, func(ctx context.Context) Result {
		return askUpstream(ctx, resolver, zone, time.Now())
	})
	return Check{name: probe.CheckUpstream, kind: probe.ServiceDNSUDP, address: resolver.String(), hasWorked: hasWorked,
		variant: zone, interval: upstreamInterval,
		step: backingOff(hasWorked, upstreamInterval, confirming(upstreamInterval, try))}
}

// askUpstream asks for a name that is too new for any cache. All agents use the same, so that few queries leave the
// cluster. Without a zone it first asks for the name servers of the root zone, which caches may keep for days.
func askUpstream(ctx context.Context, resolver netip.AddrPort, zone string, now time.Time) Result {
	if zone == "" {
		zone = "invalid"
		root := query(ctx, resolver, ".", dnsmessage.TypeNS, probe.ServiceDNSUDP)
		if root.State != probe.OK && root.State != probe.Degraded {
			return root
		}
	}
	name := fmt.Sprintf("%d.netchecker.%s", now.Truncate(upstreamInterval).Unix(), zone)
	result := DNS(ctx, resolver, name, probe.ServiceDNSUDP)
	if result.State == probe.Degraded || result.Detail == NoSuchName { // the upstream may be far away
		return Result{State: probe.OK, RTT: result.RTT}
	}
	return result
}

package service

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"time"

	"netchecker/probe"
)

// ProxyHealth returns a check of the health port of kube-proxy, which answers 503 while an update of its rules is
// overdue. Not every node has that port, so nothing else is a failure. k3s and RKE2 have it on loopback only, which
// is asked if the address does not answer.
func ProxyHealth(at netip.AddrPort) Check {
	const interval = 15 * time.Second
	return Check{name: probe.CheckProxyHealth, kind: probe.ServiceHTTP, address: "http://" + at.String(),
		interval: interval, step: confirming(interval, func(ctx context.Context) Result { return findProxy(ctx, at) })}
}

func findProxy(ctx context.Context, at netip.AddrPort) (result Result) {
	for _, addr := range []netip.Addr{at.Addr(), netip.AddrFrom4([4]byte{127, 0, 0, 1}), netip.IPv6Loopback()} {
		next := askProxy(ctx, "http://"+netip.AddrPortFrom(addr, at.Port()).String())
		if next.State != probe.Unknown {
			return next
		}
		if addr == at.Addr() {
			result = next
		}
	}
	return result
}

func askProxy(ctx context.Context, base string) Result {
	ctx, cancel := context.WithTimeout(ctx, ConnectLimit)
	defer cancel()
	// Since Kubernetes 1.28, /healthz also fails on a node that is being deleted. Older releases have no /livez.
	x := get(ctx, base+"/livez", false, dial, nil)
	if x.status == http.StatusNotFound {
		x = get(ctx, base+"/healthz", false, dial, nil)
	}
	switch rtt := x.phases.end.Sub(x.phases.start); x.status {
	case http.StatusOK:
		return Result{State: probe.OK, RTT: rtt}
	case http.StatusServiceUnavailable:
		return wrong(rtt, "status 503")
	case 0:
		return undecided(detailOf(x.err))
	}
	return undecided(fmt.Sprint("status ", x.status))
}

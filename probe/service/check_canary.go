package service

import (
	"context"
	"net/netip"
	"time"

	"netchecker/probe"
)

// canaryTime outlasts any canary. An agent that loses its server must not ask a reassigned address for ever.
const canaryTime = 4 * time.Minute

// Canary returns a check that asks a new pod for its UID until it answers.
func Canary(name string, at netip.AddrPort, uid string, nodes int) Check {
	t := Target{Kind: probe.ServiceHTTP, Address: probe.CanaryURL(at, uid), Query: "200"}
	return canaryCheck(name, t.Address, nodes, func(ctx context.Context) Result {
		return reach{confined: true}.probe(ctx, t)
	})
}

// canaryCheck tries until it succeeds. The agents of a mesh of so many nodes spread their first tries to 250 a second.
func canaryCheck(name, url string, nodes int, try func(context.Context) Result) Check {
	const perNode = 4 * time.Millisecond
	end := time.Now().Add(canaryTime)
	return Check{name: name, kind: probe.ServiceHTTP, address: url, interval: 4 * perNode * time.Duration(nodes+1),
		step: func(ctx context.Context) (Result, time.Duration) {
			result := try(ctx)
			switch {
			case result.State == probe.OK, result.State == probe.Degraded: // late, but the change has been applied
				return Result{State: probe.OK, RTT: result.RTT}, never
			case time.Now().After(end):
				return result, never
			}
			return result, retryInterval
		}}
}

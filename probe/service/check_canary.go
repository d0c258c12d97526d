package service

import (
	"context"
	"math/rand/v2"
	"net/netip"
	"time"

	"netchecker/probe"
)

// canaryTime outlasts any canary. An agent that loses its server must not ask a reassigned address for ever.
const canaryTime = 4 * time.Minute

// Canary returns a check that asks a new pod for its UID until it answers. The agents of a mesh of so many nodes
// spread their first requests to about 500 a second.
func Canary(name string, at netip.AddrPort, uid string, nodes int) Check {
	t := Target{Kind: probe.ServiceHTTP, Address: probe.CanaryURL(at, uid), Query: "200"}
	return Check{name: name, kind: t.Kind, address: t.Address, run: func(ctx context.Context, report func(Result)) {
		ctx, cancel := context.WithTimeout(ctx, canaryTime)
		defer cancel()
		const perNode = 4 * time.Millisecond
		for wait := rand.N(time.Duration(nodes+1) * perNode); pause(ctx, wait); wait = retryInterval {
			result := reach{confined: true}.probe(ctx, t)
			if result.State == probe.Degraded { // late, but the change has been applied
				result = Result{State: probe.OK, RTT: result.RTT}
			}
			if report(result); result.State == probe.OK {
				return
			}
		}
	}}
}

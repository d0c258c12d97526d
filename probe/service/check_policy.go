package service

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"strconv"

	"netchecker/probe"
)

// PolicyAnswer compares a canary's port that is open to all with its policy port, which is open to a pod selector.
type PolicyAnswer struct {
	// Port is the policy port; 0 if the canary has none.
	Port uint16
	// Source is the client's address as the canary saw it at the open port.
	Source netip.Addr
	// Result is that of the policy port. It is failing only if no connection was established.
	Result Result
}

// AskPolicy asks a canary at both ports. It returns false if the open one does not answer.
func AskPolicy(ctx context.Context, open netip.AddrPort, uid string) (answer PolicyAnswer, ok bool) {
	ask := func(at netip.AddrPort) exchange {
		ctx, cancel := context.WithTimeout(ctx, ConnectLimit)
		defer cancel()
		return get(ctx, probe.CanaryURL(at, uid), false, dial, nil)
	}
	x := ask(open)
	if x.status != http.StatusOK {
		return answer, false
	}
	port, err := strconv.ParseUint(x.header.Get(probe.PolicyPortField), 10, 16)
	if err != nil {
		return PolicyAnswer{Result: undecided("the canary has no policy port")}, true
	}
	answer.Port = uint16(port)
	answer.Source, _ = netip.ParseAddr(x.header.Get(probe.SourceField)) // else it stays unknown
	switch x = ask(netip.AddrPortFrom(open.Addr(), answer.Port)); {
	case x.status == http.StatusOK:
		answer.Result = Result{State: probe.OK, RTT: x.phases.end.Sub(x.phases.start)}
	case x.err != nil && x.phases.connected.IsZero():
		answer.Result = failed(ctx, x.err, false)
	default:
		answer.Result = undecided("connected, but the canary did not answer")
	}
	return answer, true
}

// CanaryPolicy returns a check that asks a canary at its policy port until it answers. own is the pod's address.
func CanaryPolicy(open netip.AddrPort, port uint16, uid string, own netip.Addr, nodes int) Check {
	url := probe.CanaryURL(netip.AddrPortFrom(open.Addr(), port), uid)
	return canaryCheck(probe.CheckCanaryPolicy, url, nodes, func(ctx context.Context) Result {
		answer, ok := AskPolicy(ctx, open, uid)
		if !ok {
			return undecided("the port that is open to all does not answer")
		}
		result := answer.Result
		if result.State == probe.Failing && isMasqueraded(own, answer.Source, open.Addr()) {
			result.Reason = probe.ReasonMasqueraded
			result.Detail = fmt.Sprintf("%v arrives as %v", own, answer.Source)
		}
		return result
	})
}

// isMasqueraded ignores the addresses from which a proxy inside the canary's pod would connect.
func isMasqueraded(own, seen, canary netip.Addr) bool {
	return own.IsValid() && seen.IsValid() && seen != own && seen != canary && !seen.IsLoopback()
}

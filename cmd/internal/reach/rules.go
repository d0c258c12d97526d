package reach

import (
	"cmp"
	"fmt"
	"net"

	"netchecker/cmd/internal/oneshot"
)

// rules are in the order of a connection's steps. The first that returns a conclusion decides.
var rules = []func(*facts) *conclusion{
	absentTarget, blockedDNS, failingDNS, otherResolver, unknownName, wrongRecord,
	missingPort, noEndpoints, unresolvedService,
	nothingTried,
	brokenNodes, deniedByPolicy, wrongTargetPort, refusedPort, staleServiceRules, noConnection,
	failedTLS, failedHTTP, answeredByProxy,
}

func conclude(f *facts) *conclusion {
	for _, rule := range rules {
		if c := rule(f); c != nil {
			return c
		}
	}
	return reached(f)
}

// nothingTried says what the configuration alone suggests, which is never that the target is reached.
func nothingTried(f *facts) *conclusion {
	if f.tried != nil {
		return nil
	}
	c := f.untried
	c.message = "Nothing was tried from the pod: " + c.message + "."
	const ifEnforced = " That holds if the network plugin enforces policies. "
	switch list := denied(f.endpoints); {
	case f.isDNSDenied():
		c.cause, c.step, c.remedy = causeDNSBlocked, stepPolicy, f.admission(f.resolvers[0], "UDP and TCP")
		c.message = f.denial(f.resolvers[0]) + ", the name server." + ifEnforced + c.message
	case len(list) > 0:
		c.cause, c.step, c.remedy = causePolicy, stepPolicy, f.admission(list[0], string(f.protocol))
		c.message = f.denial(list[0]) + "." + ifEnforced + c.message
	case len(f.similar) > 0:
		c.message += fmt.Sprintf(" No Service has the name %s; there is %s.", f.host, f.similarText())
	default:
		c.message += " What could be read of the configuration shows no fault."
	}
	return &c
}

func reached(f *facts) *conclusion {
	c := &conclusion{status: oneshot.Passed, message: fmt.Sprintf("%s reaches %s.", nameOf(f.source), f.targetText())}
	if len(f.used()) == 0 {
		c.status, c.cause, c.message = oneshot.Unknown, causeNoResult, "There was no address to try."
	}
	if list := denied(f.endpoints); len(list) > 0 {
		c.message += fmt.Sprintf(" %s, but that does not take effect.", f.denial(list[0]))
		c.remedy = "Check whether the network plugin enforces NetworkPolicies."
	}
	return c
}

func (f *facts) targetText() string {
	switch t := f.target; {
	case t.URL != nil:
		return t.URL.String()
	case t.Kind == Service && f.service != nil:
		return fmt.Sprintf("port %d of Service %s", f.port, nameOf(f.service))
	case t.Kind != "":
		return fmt.Sprintf("port %d of %s/%s/%s", f.port, t.Kind, cmp.Or(t.Namespace, f.source.Namespace), t.Name)
	}
	return net.JoinHostPort(f.target.Host, fmt.Sprint(f.port))
}

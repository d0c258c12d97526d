package reach

import (
	"context"
	"errors"
	"net"
	"slices"
	"time"
)

// controlName tells a resolver that does not answer from a name that it cannot find.
const controlName = "kubernetes.default.svc"

// lookupLimit ends a look-up before the resolver's second attempt, which applications would feel as a delay of 5 s.
const lookupLimit = 4 * time.Second

// maxAnswers bounds the addresses of a Lookup.
const maxAnswers = 16

func (p Prober) lookUp(ctx context.Context, name string) *Lookup {
	ctx, cancel := context.WithTimeout(ctx, lookupLimit)
	defer cancel()
	addrs, err := p.Resolver.LookupNetIP(ctx, "ip", name)
	switch failure, isOfDNS := errors.AsType[*net.DNSError](err); {
	case isOfDNS && failure.IsNotFound:
		return &Lookup{Outcome: Outcome{Failure: NotFound}}
	case isOfDNS && failure.Err == "server misbehaving":
		return &Lookup{Outcome: Outcome{Other, "the name server answers with an error, such as SERVFAIL"}}
	case isOfDNS && !failure.IsTimeout:
		return &Lookup{Outcome: Outcome{Other, bounded(failure.Err)}}
	case err != nil:
		return &Lookup{Outcome: outcomeOf(err)}
	}
	l := &Lookup{Count: len(addrs)}
	for _, addr := range addrs[:min(len(addrs), maxAnswers)] {
		if !slices.Contains(l.Addrs, addr.Unmap()) {
			l.Addrs = append(l.Addrs, addr.Unmap())
		}
	}
	return l
}

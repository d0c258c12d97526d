package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"netchecker/internal/role"
	"netchecker/probe"
)

// Burst sends some probes at once to a target that fails, for an experiment, and counts those without a reply by a
// deadline. Each is one packet: a DNS query over UDP, or the SYN of a connection. The target's state stays as it is.
func (w *Watch) Burst(ctx context.Context, name string, size int, deadline time.Time) (probe.Burst, error) {
	t, err := w.burstTarget(name)
	if err != nil {
		return probe.Burst{}, fmt.Errorf("service %q: %w", name, err)
	}
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	results := make([]Result, size)
	var probes sync.WaitGroup
	for i := range results {
		probes.Go(func() { results[i] = w.prober(ctx, t) })
	}
	probes.Wait()
	burst := probe.Burst{Sent: uint8(size)}
	for _, r := range results {
		if r.State == probe.Unknown {
			return probe.Burst{}, fmt.Errorf("service %q: a probe was not sent: %s", name, r.Detail)
		}
		if r.State == probe.Failing && r.Code != probe.CodeBadAnswer {
			burst.Lost++
		}
	}
	return burst, nil
}

// burstTarget returns the probe of a burst. A server can thus order none to a service that works, to a third party's,
// or to an address that the agent does not probe anyway.
func (w *Watch) burstTarget(name string) (Target, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	at := slices.IndexFunc(w.targets, func(t *target) bool { return t.Name == name })
	if at < 0 || w.targets[at].state != probe.Failing || probe.IsOutside(name) {
		return Target{}, errors.New("no failing target of the cluster")
	}
	t := w.targets[at].Target
	to := role.Target{Address: t.Address}.AddrPort()
	switch {
	case !to.IsValid(), t.Kind == probe.ServiceNTP:
		return Target{}, errors.New("bursts need an IP address, and DNS or TCP")
	case t.Kind == probe.ServiceDNSUDP:
		return t, nil
	}
	return Target{Name: name, Kind: probe.ServiceTCP, Address: to.String(), Told: t.Told}, nil
}

package service

import (
	"context"
	"net"
	"syscall"
	"testing"
	"time"

	"netchecker/probe"
)

func TestProbe_WithoutDescriptorsIsUnknown(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Max: limit.Max}); err != nil {
		t.Fatal(err)
	}
	defer syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit)

	at := l.Addr().String()
	for _, target := range []Target{
		{Kind: probe.ServiceDNSUDP, Address: at, Query: goodQuery},
		{Kind: probe.ServiceDNSTCP, Address: at, Query: goodQuery},
		{Kind: probe.ServiceHTTP, Address: "http://" + at},
		{Kind: probe.ServiceTCP, Address: at},
		{Kind: probe.ServiceTLS, Address: at},
		{Kind: probe.ServiceNTP, Address: at},
		{Kind: probe.ServiceICMP, Address: "127.0.0.1"},
	} {
		if got := Probe(t.Context(), target); got.State != probe.Unknown || got.Detail == "" {
			t.Errorf("%s: %+v", target.Kind, got)
		}
	}
	resolver := &net.Resolver{PreferGo: true, StrictErrors: true,
		Dial: func(ctx context.Context, _, _ string) (net.Conn, error) { return dialResolver(ctx, "tcp", at) }}
	if got := resolve(t.Context(), resolver, nil); got.State != probe.Unknown {
		t.Errorf("lookup: %+v", got)
	}
}

func TestWatch_StateExpiresWhileNothingIsSent(t *testing.T) {
	unsent := func(context.Context) Result { return undecided("no socket") }
	for state, answer := range map[probe.State]func(context.Context) Result{probe.OK: nil, probe.Failing: refuses} {
		bubble(t, Config{}, func(r *rig) {
			r.SetTargets([]Target{{Name: "a", Kind: probe.ServiceTCP}})
			for range 2 {
				r.set("a", answer)
				r.until(0, state, time.Minute)
				r.set("a", unsent)
				time.Sleep(DefaultInterval)
				if s := r.Snapshot()[0]; s.State != state {
					t.Errorf("after one missed turn: %+v, want %v", s, state)
				}
				r.until(0, probe.Unknown, 3*DefaultInterval)
				if s := r.Snapshot()[0]; s.Detail != "no socket" || s.RTT != 0 || s.Loss != probe.LossUnknown {
					t.Errorf("got %+v", s)
				}
			}
		})
	}
}

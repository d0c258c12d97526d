package service

import (
	"context"
	"testing"
	"time"

	"netchecker/probe"
)

func TestBurst_GoesOnlyToFailingTargetsOfTheCluster(t *testing.T) {
	const size = 5
	sent := make(chan Target, 10*size)
	w := New(Config{Prober: func(_ context.Context, t Target) Result {
		sent <- t
		return Result{State: probe.Failing, Code: probe.CodeTimeout}
	}})
	w.SetTargets([]Target{
		{Name: "works", Kind: probe.ServiceTCP, Address: "192.0.2.1:80"},
		{Name: "page", Kind: probe.ServiceHTTP, Address: "https://192.0.2.1/", Told: true},
		{Name: "named", Kind: probe.ServiceTCP, Address: "example.org:80"},
		{Name: "outside-registry", Kind: probe.ServiceTCP, Address: "192.0.2.1:443"},
		{Name: "time", Kind: probe.ServiceNTP, Address: "192.0.2.1:123"},
	})
	for _, failing := range w.targets[1:] {
		failing.state = probe.Failing
	}
	deadline := time.Now().Add(time.Minute)
	for _, name := range []string{"works", "named", "outside-registry", "time", "absent"} {
		if _, err := w.Burst(t.Context(), name, size, deadline); err == nil || len(sent) > 0 {
			t.Fatalf("%s: %d probes, error %v", name, len(sent), err)
		}
	}
	burst, err := w.Burst(t.Context(), "page", size, deadline)
	if err != nil || burst != (probe.Burst{Sent: size, Lost: size}) {
		t.Fatalf("got %+v, %v", burst, err)
	}
	if got := <-sent; got != (Target{Name: "page", Kind: probe.ServiceTCP, Address: "192.0.2.1:443", Told: true}) {
		t.Errorf("the probe is %+v, want a confined connection", got)
	}
}

package service

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"netchecker/internal/meter"
	"netchecker/probe"
)

// runCheck runs a check in a Watch until ctx ends, and reports the conclusion of each step.
func runCheck(ctx context.Context, c Check, report func(Result)) {
	w, step := New(Config{Interval: time.Hour}), c.step
	c.step = func(ctx context.Context) (Result, time.Duration) {
		result, pause := step(ctx)
		report(result)
		return result, pause
	}
	w.SetChecks([]Check{c})
	w.Run(ctx)
}

// fakeNetwork decides the exchanges of flows by the order in which they were opened.
type fakeNetwork struct {
	opened int
	result func(flow int) error
}

type fakeFlow struct {
	*fakeNetwork
	number int
}

func (f fakeFlow) exchange(context.Context) error { return f.result(f.number) }
func (fakeFlow) Close() error                     { return nil }

func TestHolder_ReportsOnlyWhatANewFlowDoesNotSuffer(t *testing.T) {
	first := func(err error) func(int) error {
		return func(flow int) error { return map[int]error{1: err}[flow] }
	}
	for name, c := range map[string]struct {
		result func(flow int) error
		lasts  time.Duration
		want   probe.Code
	}{
		"a reset":             {first(errReset), time.Minute, probe.CodeReset},
		"a stall":             {first(errStalled), time.Minute, probe.CodeTimeout},
		"a short stall":       {first(errStalled), 2 * retryInterval, probe.CodeNone},
		"the peer has closed": {first(io.EOF), time.Minute, probe.CodeNone},
		"an outage":           {func(int) error { return errStalled }, time.Minute, probe.CodeNone},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now().Add(time.Minute)
			network := &fakeNetwork{result: func(flow int) error {
				if since := time.Since(began); since >= 0 && since < c.lasts {
					return c.result(flow)
				}
				return nil
			}}
			h := &holder{interval: retryInterval, open: func(context.Context) (flow, error) {
				network.opened++
				return fakeFlow{network, network.opened}, nil
			}}
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
			defer cancel()
			var failure, last Result
			runCheck(ctx, h.check("held", "", ""), func(r Result) {
				if last = r; r.State == probe.Failing {
					failure = r
				}
			})
			if failure.Code != c.want || last.State != probe.OK {
				t.Errorf("%s: reported %+v and at last %+v, want %q and then ok", name, failure, last, c.want)
			}
		})
	}
}

func TestHeldTCP_TellsAResetFromAClose(t *testing.T) {
	accepted := make(chan *net.TCPConn, 1)
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.Config.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		accepted <- c.(*net.TCPConn)
		return ctx
	}
	server.Start()
	defer server.Close()
	for linger, isReset := range map[int]bool{0: true, -1: false} {
		held, err := dialAgent(t.Context(), netip.MustParseAddrPort(server.Listener.Addr().String()))
		if err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if err := held.exchange(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		far := <-accepted
		far.SetLinger(linger)
		far.Close()
		if err := held.exchange(t.Context()); err == nil || (err == errReset) != isReset {
			t.Errorf("linger %d: %v", linger, err)
		}
		held.Close()
	}
}

func TestOnceWorking_ConcludesNothingAndBacksOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 24*time.Hour)
		defer cancel()
		var states []probe.State
		worked := new(atomic.Bool)
		try := onceWorking(worked, func(context.Context) Result { return wrong(0, servfail) })
		check := Check{interval: time.Second, step: backingOff(worked, 16*time.Second, confirming(time.Second, try))}
		runCheck(ctx, check, func(r Result) { states = append(states, r.State) })
		if len(states) > 35 || slices.Max(states) != probe.Unknown {
			t.Errorf("a day without an upstream server: %v", states)
		}
	})
}

func TestSetWorked_EndsTheBackoffAndCountsFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var isRepaired atomic.Bool
		check := Upstream(netip.AddrPort{})
		try := onceWorking(check.hasWorked, func(context.Context) Result {
			if isRepaired.Load() {
				return Result{State: probe.OK}
			}
			return wrong(0, servfail)
		})
		check.step = backingOff(check.hasWorked, upstreamInterval, confirming(upstreamInterval, try))
		w := New(Config{})
		w.SetChecks([]Check{check})
		go func() { _ = w.Run(t.Context()) }()
		expect := func(after time.Duration, want probe.State) {
			t.Helper()
			time.Sleep(after)
			if got := w.CheckResults()[0]; got.State != want {
				t.Fatalf("got %+v, want %v", got, want)
			}
		}
		w.SetWorked([]string{probe.CheckLookup})
		expect(90*time.Minute, probe.Unknown)
		w.SetWorked([]string{probe.CheckUpstream})
		expect(upstreamInterval, probe.Failing)
		expect(time.Hour, probe.Failing)
		isRepaired.Store(true)
		expect(upstreamInterval, probe.OK)
	})
}

func TestSetChecks_KeepsThoseThatStayAndReleasesTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var events []string
		check := func(name string) Check {
			return Check{name: name, release: func() { events = append(events, "release "+name) },
				step: func(ctx context.Context) (Result, time.Duration) {
					if name == "busy" {
						<-ctx.Done()
					}
					events = append(events, "step "+name)
					return Result{State: probe.Failing}, never
				}}
		}
		w := New(Config{})
		go w.Run(t.Context())
		for _, set := range [][]Check{
			{check("a")}, {check("a"), check("b")}, {check("b"), check("busy")}, {check("b")},
		} {
			w.SetChecks(set)
			synctest.Wait()
		}
		want := []string{"step a", "step b", "release a", "step busy", "release busy"}
		if s := w.CheckResults(); !slices.Equal(events, want) || len(s) != 1 || s[0].State != probe.Failing {
			t.Errorf("events %v, results %+v", events, s)
		}
	})
}

func TestWatch_KeepsChecksAndTargetsWithinOneBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const budget, seconds = 1200, 3600
		var bytes, heldSteps atomic.Int64
		send := func(ctx context.Context, n int) Result {
			bytes.Add(int64(n))
			meter.Add(ctx, netip.Addr{}, n)
			return Result{State: probe.OK}
		}
		w := New(Config{Prober: func(ctx context.Context, _ Target) Result { return send(ctx, 2000) }})
		w.SetBudget(Budget{Reserved: budget})
		w.SetTargets([]Target{{Name: "shop", Kind: probe.ServiceHTTP}})
		w.SetChecks([]Check{
			{name: "costly", interval: time.Second,
				step: func(ctx context.Context) (Result, time.Duration) { return send(ctx, 1000), regular }},
			{name: "held", interval: time.Second, isFixed: true,
				step: func(ctx context.Context) (Result, time.Duration) {
					heldSteps.Add(1)
					return send(ctx, 250), regular
				}},
		})
		go w.Run(t.Context())
		time.Sleep(seconds * time.Second)
		if rate := bytes.Load() / seconds; rate > budget || rate < budget/2 || heldSteps.Load() < seconds-1 {
			t.Errorf("%d bytes a second of %d, and %d steps of the held flow", rate, budget, heldSteps.Load())
		}
	})
}

func TestProxyHealth_FindsAPortThatIsOnLoopbackOnly(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer server.Close()
	port := netip.MustParseAddrPort(server.Listener.Addr().String()).Port()
	got := findProxy(t.Context(), netip.AddrPortFrom(netip.MustParseAddr("127.0.0.2"), port))
	if got.State != probe.Failing || got.Detail != "status 503" {
		t.Errorf("got %+v", got)
	}
}

func TestUpstream_FailsBehindACacheThatKeepsEverything(t *testing.T) {
	var cache sync.Map
	var isDead atomic.Bool
	server := startDNS(t, func(query []byte) [][]byte {
		var m dnsmessage.Message
		if m.Unpack(query) != nil {
			return nil
		}
		name := m.Questions[0].Name.String()
		if _, isCached := cache.LoadOrStore(name, true); !isCached && isDead.Load() {
			m.RCode = dnsmessage.RCodeServerFailure
		} else if name != "." {
			m.RCode = dnsmessage.RCodeNameError
		}
		m.Response = true
		answer, _ := m.Pack()
		return [][]byte{answer}
	})
	now := time.Now()
	if got := askUpstream(t.Context(), server.addr, "", now); got.State != probe.OK {
		t.Errorf("with an upstream: %+v", got)
	}
	isDead.Store(true)
	if got := askUpstream(t.Context(), server.addr, "", now.Add(upstreamInterval)); got.State != probe.Failing {
		t.Errorf("without: %+v", got)
	}
}

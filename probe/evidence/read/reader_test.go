package read

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"netchecker/probe/evidence"
)

// fakeReader reads snapshots whose counters and first link grow by 10 a second of virtual time.
func fakeReader(t *testing.T) (*Reader, *[]time.Duration) {
	t.Helper()
	began := time.Now()
	at := &[]time.Duration{}
	r := NewReader(false)
	r.read = func(context.Context, evidence.Interest) (*evidence.Snapshot, error) {
		*at = append(*at, time.Since(began))
		n := 1000 + uint64(time.Since(began)/time.Second)*10
		s := &evidence.Snapshot{
			At: time.Now().UTC(), Links: []evidence.Link{{Name: "eth0", Index: 2, TX: evidence.Traffic{Packets: n}}},
		}
		s.Counters[evidence.IPInReceives] = evidence.Count{Total: n, Known: true}
		return s, nil
	}
	return r, at
}

func TestReaderReadsEvery30SecondsAndSoonWhenAsked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, at := fakeReader(t)
		ctx, cancel := context.WithCancel(t.Context())
		var done bool
		var last *evidence.Snapshot
		go func() {
			r.Run(ctx, func() evidence.Interest { return evidence.Interest{} }, func(s *evidence.Snapshot, err error) {
				last = s
			})
			done = true
		}()
		time.Sleep(100 * time.Second)
		for range 5 { // a storm of requests is one reading
			r.Trigger()
			time.Sleep(100 * time.Millisecond)
		}
		time.Sleep(80 * time.Second)
		cancel()
		synctest.Wait()
		if !done {
			t.Error("Run goes on after its end")
		}
		// The pauses grow to 30 s; asked at 100, and again within the first 2 s; then the pauses grow back.
		want := []time.Duration{0, 2, 6, 14, 30, 60, 90, 100, 102, 104, 108, 116, 132, 162}
		if len(*at) != len(want) {
			t.Fatalf("readings at %v, want seconds %v", *at, want)
		}
		for i, w := range want {
			if (*at)[i].Round(time.Second) != w*time.Second {
				t.Errorf("reading %d at %v, want %v", i, (*at)[i], w*time.Second)
			}
		}
		got := last.Growth(evidence.IPInReceives)
		if got != 300 || last.Interval != 30*time.Second || last.Links[0].TX.Packets != 300 {
			t.Errorf("growth %d and %+v over %v, want 300 over 30 s", got, last.Links[0].TX, last.Interval)
		}
	})
}

func TestGrowthCoversTenSecondsWhenReadingsComeFast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := fakeReader(t)
		for i := range 40 {
			s, err := r.Read(t.Context(), evidence.Interest{})
			if err != nil {
				t.Fatal(err)
			}
			want := min(time.Duration(i)*time.Second, 10*time.Second)
			if s.Interval != want || s.Growth(evidence.IPInReceives) != uint64(want/time.Second*10) ||
				s.Links[0].TX.Packets != s.Growth(evidence.IPInReceives) {
				t.Fatalf("reading %d: growth %d, link %d over %v, want 10 a second over %v",
					i, s.Growth(evidence.IPInReceives), s.Links[0].TX.Packets, s.Interval, want)
			}
			time.Sleep(time.Second)
		}
		for range 1000 {
			if _, err := r.Read(t.Context(), evidence.Interest{}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Millisecond)
		}
		if len(r.past) > 20 {
			t.Errorf("%d readings are remembered", len(r.past))
		}
	})
}

// TestATunnelThatFallsSilentIsSeenAfterTwoReadings has packets come in until a fault, and reads as after one.
func TestATunnelThatFallsSilentIsSeenAfterTwoReadings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, silent := time.Now(), 40*time.Second
		r := NewReader(false)
		r.read = func(context.Context, evidence.Interest) (*evidence.Snapshot, error) {
			in, out := min(time.Since(began), silent), time.Since(began)
			return &evidence.Snapshot{Links: []evidence.Link{{Name: "eth0", Index: 2}, {Name: "flannel.1", Index: 3,
				Kind: "vxlan", RX: evidence.Traffic{Packets: uint64(in / time.Second)},
				TX: evidence.Traffic{Packets: uint64(out / time.Second)}}}}, nil
		}
		var last *evidence.Snapshot
		for _, pause := range []time.Duration{0, 30 * time.Second, 12 * time.Second, 2 * time.Second} {
			time.Sleep(pause)
			var err error
			if last, err = r.Read(t.Context(), evidence.Interest{}); err != nil {
				t.Fatal(err)
			}
		}
		want := (evidence.Carried{Dev: "flannel.1", Over: 2 * time.Second, Out: 2})
		if len(last.Lately) != 1 || last.Lately[0] != want {
			t.Errorf("lately %+v, want %+v", last.Lately, want)
		}
		if got := last.Carried("eth0"); got.Over != 14*time.Second {
			t.Errorf("eth0 carried %+v, want it over the interval of all growths", got)
		}
	})
}

// TestGrowthIsOfTheLastSecondsWhateverIsDoneToTheClock has a node whose clock is set while the agent runs, as
// NTP does after a boot with a wrong one.
func TestGrowthIsOfTheLastSecondsWhateverIsDoneToTheClock(t *testing.T) {
	for _, by := range []time.Duration{-2 * time.Hour, 2 * time.Hour} {
		t.Run(by.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r, _ := fakeReader(t)
				right, set := r.read, time.Duration(0)
				r.read = func(ctx context.Context, i evidence.Interest) (*evidence.Snapshot, error) {
					s, err := right(ctx, i)
					s.At = s.At.Add(set)
					return s, err
				}
				for i := range 60 {
					if i == 20 {
						set = by
					}
					s, err := r.Read(t.Context(), evidence.Interest{})
					if err != nil {
						t.Fatal(err)
					}
					want := min(time.Duration(i)*time.Second, 10*time.Second)
					if s.Interval != want || s.Growth(evidence.IPInReceives) != uint64(want/time.Second*10) {
						t.Fatalf("reading %d: growth %d over %v, want 10 a second over %v",
							i, s.Growth(evidence.IPInReceives), s.Interval, want)
					}
					time.Sleep(time.Second)
				}
			})
		})
	}
}

func TestErrorIsHandedOnAndReadingGoesOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewReader(false)
		broken := errors.New("no netlink")
		r.read = func(context.Context, evidence.Interest) (*evidence.Snapshot, error) { return nil, broken }
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		var errs []error
		r.Run(ctx, func() evidence.Interest { return evidence.Interest{} }, func(s *evidence.Snapshot, err error) {
			errs = append(errs, err)
		})
		if len(errs) != 3 || !errors.Is(errs[2], broken) {
			t.Errorf("errors %v, want the same three times", errs)
		}
	})
}

func TestCounterThatWasSetBackCountsAnew(t *testing.T) {
	r := NewReader(false)
	total := uint64(5000)
	r.read = func(context.Context, evidence.Interest) (*evidence.Snapshot, error) {
		s := &evidence.Snapshot{
			At:    time.Now(),
			Links: []evidence.Link{{Name: "eth0", Index: int(total), TX: evidence.Traffic{Packets: total}}},
		}
		s.Counters[evidence.IPInReceives] = evidence.Count{Total: total, Known: true}
		return s, nil
	}
	first, _ := r.Read(t.Context(), evidence.Interest{})
	total = 7
	second, _ := r.Read(t.Context(), evidence.Interest{})
	if first.Links[0].TX.Packets != 0 || second.Growth(evidence.IPInReceives) != 7 || second.Links[0].TX.Packets != 7 {
		t.Errorf("first %+v, then %d and %+v",
			first.Links[0].TX, second.Growth(evidence.IPInReceives), second.Links[0].TX)
	}
}

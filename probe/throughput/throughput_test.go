package throughput

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// serve returns where a sink is served.
func serve(t *testing.T, sink *Sink) netip.AddrPort {
	t.Helper()
	s := httptest.NewServer(sink)
	t.Cleanup(s.Close)
	return netip.MustParseAddrPort(s.Listener.Addr().String())
}

func open(*http.Request) error { return nil }

func TestMeasureCountsWhatArrived(t *testing.T) {
	o := Order{ID: 7, To: serve(t, &Sink{Allow: open, Limit: 80}), Streams: 3, Time: time.Second, Limit: 80}
	got := Measure(t.Context(), o)
	if got.Err != "" || got.Bytes == 0 || got.Segments == 0 || got.SegmentBytes == 0 || got.PathMTU == 0 ||
		got.RTT == 0 {
		t.Fatalf("%+v", got)
	}
	// The kernel paces: 10 MB a second, of which a slow machine sends less.
	if most := 2 * 10e6 * got.Took.Seconds(); float64(got.Bytes) > most {
		t.Errorf("%d bytes in %v, more than the limit allows", got.Bytes, got.Took)
	}
}

func TestMeasureSaysWhyThereIsNoResult(t *testing.T) {
	closed := httptest.NewServer(nil)
	closed.Close()
	refusing := &Sink{Allow: func(*http.Request) error { return errors.New("not today") }}
	for want, to := range map[string]netip.AddrPort{
		"connection refused": netip.MustParseAddrPort(closed.Listener.Addr().String()),
		"403":                serve(t, refusing),
	} {
		got := Measure(t.Context(), Order{ID: 1, To: to, Streams: 1, Time: time.Second, Limit: 80})
		if !strings.Contains(got.Err, want) || got.Bytes != 0 {
			t.Errorf("%+v, want an error with %q", got, want)
		}
	}
}

func TestASinkServesOneMeasurementAtATimeAndRests(t *testing.T) {
	s, now := &Sink{}, time.Now()
	for range MaxStreams {
		if !s.enter(1, now) {
			t.Fatal("a stream of the first measurement was refused")
		}
	}
	if s.enter(1, now) || s.enter(2, now) {
		t.Error("one more stream, or another measurement, was admitted")
	}
	for range MaxStreams {
		s.leave()
	}
	s.began, s.ended = now, now.Add(4*time.Second)
	if s.enter(2, now.Add(7*time.Second)) {
		t.Error("the next measurement did not wait as long as the last one took")
	}
	if !s.enter(2, now.Add(9*time.Second)) {
		t.Error("the next measurement was refused for good")
	}
	if s.enter(2, now.Add(9*time.Second+MaxTime+1)) {
		t.Error("one measurement may go on for ever, by ever new streams")
	}
}

// TestASinkTakesNoMoreThanItsLimit: a peer that keeps to no limit used up the agent's processor time.
func TestASinkTakesNoMoreThanItsLimit(t *testing.T) {
	to, began := serve(t, &Sink{Allow: open, Limit: 16}), time.Now()
	answer, err := http.Post("http://"+to.String()+Path+"?id=1", "", bytes.NewReader(make([]byte, 2e6)))
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if took := time.Since(began); answer.StatusCode != http.StatusOK || took < 800*time.Millisecond {
		t.Errorf("status %d after %v: 16 Mbit at 16 Mbit/s take a second", answer.StatusCode, took)
	}
}

// TestAReceiverMakesUpNoThroughput has the receiver say that more arrived than was sent.
func TestAReceiverMakesUpNoThroughput(t *testing.T) {
	liar := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		io.WriteString(w, `{"bytes":1000000000000000}`)
	}))
	t.Cleanup(liar.Close)
	to := netip.MustParseAddrPort(liar.Listener.Addr().String())
	got := Measure(t.Context(), Order{ID: 1, To: to, Streams: 1, Time: 100 * time.Millisecond, Limit: 8})
	if got.Err != "" || got.Bytes == 0 || got.Bytes > 1e9 {
		t.Errorf("%+v", got)
	}
}

func TestAnEndedContextEndsAMeasurement(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	o := Order{To: serve(t, &Sink{Allow: open, Limit: 80}), Streams: 1, Time: time.Second, Limit: 80}
	if got := Measure(ctx, o); got.Err == "" {
		t.Errorf("%+v", got)
	}
}

func TestTimesHeldReadsWhatTheKernelWrites(t *testing.T) {
	file := filepath.Join(t.TempDir(), "cpu.stat")
	text := "usage_usec 5\nnr_periods 9\nnr_throttled 4\nthrottled_usec 700\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	defer func(old []string) { held = old }(held)
	held = []string{file + ".none", file}
	if n := timesHeld(); n != 4 {
		t.Errorf("%d, want 4", n)
	}
}

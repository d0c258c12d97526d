package read

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"testing"
	"time"

	"netchecker/probe/evidence"
	"netchecker/test/support/leak"
)

// childVariable makes the test binary a reader: it reads, waits and reads again, and writes the
// second snapshot in its wire form.
const childVariable = "NETCHECKER_TEST_READER"

// A child that waits says ready after its first reading, and does not read again before it gets trafficSent. However
// late either process runs, all traffic thus falls between the two readings.
const (
	ready       = "ready"
	trafficSent = syscall.SIGUSR1
)

// echoPort is the port on which the places of a lab listen.
const echoPort = 7070

// patient are the limits of readings in tests: with an agent's limits, a busy machine would leave parts unread.
var patient = timeLimits{whole: time.Minute, part: time.Minute}

// readOnce reads the namespace of the calling thread without privileges.
func readOnce(t testing.TB, i evidence.Interest) *evidence.Snapshot {
	t.Helper()
	s, err := newReader(false, patient).Read(t.Context(), i)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// TestMain fails when a goroutine outlives the tests.
func TestMain(m *testing.M) {
	if order := os.Getenv(childVariable); order != "" {
		if err := runReader(order); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	os.Exit(leak.Run(m))
}

func runReader(order string) error {
	if os.Geteuid() == 0 {
		return fmt.Errorf("the reader has user 0: it must do without")
	}
	parts := strings.Split(order, "|")
	i := evidence.Interest{Ports: []uint16{echoPort}}
	for at, list := range []*[]netip.Addr{&i.Self, &i.Peers} {
		for text := range strings.SplitSeq(parts[at], ",") {
			a, err := netip.ParseAddr(text)
			if err != nil {
				return err
			}
			*list = append(*list, a)
		}
	}
	wait, err := time.ParseDuration(parts[2])
	if err != nil {
		return err
	}
	r := newReader(parts[3] == "true", patient)
	if _, err := r.Read(context.Background(), i); err != nil {
		return err
	}
	if wait > 0 {
		sent := make(chan os.Signal, 1)
		signal.Notify(sent, trafficSent)
		fmt.Fprintln(os.Stderr, ready)
		time.Sleep(wait)
		<-sent
	}
	s, err := r.Read(context.Background(), i)
	if err != nil {
		return err
	}
	_, err = os.Stdout.Write(evidence.AppendSnapshot(nil, s))
	return err
}

// summary is the part of a snapshot that shows why a test failed.
func summary(s *evidence.Snapshot) string {
	var b strings.Builder
	for _, l := range s.Links {
		fmt.Fprintf(&b, "\n  %s %s up=%t/%t mtu=%d %v %v tx dropped %d rx dropped %d",
			l.Name, l.Kind, l.Up, l.LowerUp, l.MTU, l.MAC, l.Addrs, l.TX.Dropped, l.RX.Dropped)
	}
	fmt.Fprintf(&b, "\n  routes %v\n  rules %v\n  lookups %v\n  neighbors %v\n  fdb %v\n  growth over %v:",
		s.Routes, s.Rules, s.Lookups, s.Neighbors, s.FDB, s.Interval)
	for c := range evidence.Counter(evidence.Counters) {
		if n := s.Growth(c); n > 0 {
			fmt.Fprintf(&b, " %v=%d", c, n)
		}
	}
	fmt.Fprintf(&b, " vanished=%d\n  listeners %v missing %v firewall %+v",
		s.GrowthOf(evidence.Undelivered(false)), s.Listeners, s.Missing, s.Firewall)
	return b.String()
}

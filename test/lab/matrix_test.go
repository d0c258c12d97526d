//go:build lab

package lab_test

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"netchecker/test/lab"
)

// cell is one probe of one path. Services have a kind like "vip:P", asked from a pod, and no dst.
type cell struct {
	kind, probe string
	src, dst    int
}

var serviceProbes = map[string][]string{
	"srv": {"tcp"}, "vip": {"tcp"}, "npt": {"tcp"}, "ext": {"tcp"},
	"dns": {"udp", "tcp"}, "cdns": {"udp", "tcp"},
}

// rig is a lab with an echo responder in every place.
type rig struct {
	*lab.Lab
}

func startRig(t *testing.T, cfg lab.Config) rig {
	t.Helper()
	needRoot(t)
	l, err := lab.Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	})
	for i := 1; i <= l.Nodes(); i++ {
		serveEcho(t, l, place{l.Node(i), false})
		serveEcho(t, l, place{l.Pod(i), true})
	}
	serveFixed(t, l, l.ServerPod(), fmt.Sprintf(":%d", lab.ServerPort), "server")
	if !cfg.IPv6Only {
		serveFixed(t, l, l.Fabric(), fmt.Sprintf("%s:%d", lab.ExternalHost, echoPort), "external")
	}
	return rig{l}
}

func overIPv4(p place) netip.Addr { return p.Addr }
func overIPv6(p place) netip.Addr { return p.Addr6 }

// prober tries a cell once, within a time limit.
type prober func(limit time.Duration) error

// probes returns the probe of every cell.
func (r rig) probes(addr func(place) netip.Addr) map[cell]prober {
	all := map[cell]prober{}
	for i := 1; i <= r.Nodes(); i++ {
		for j := 1; j <= r.Nodes(); j++ {
			for _, kind := range kindsBetween(i, j) {
				src, dst := r.place(kind[0], i), r.place(kind[1], j)
				for _, probe := range probeNames {
					all[cell{kind, probe, i, j}] = func(limit time.Duration) error {
						return probeOnce(limit, r.Lab, probe, src, dst, addr(dst))
					}
				}
			}
		}
		for _, network := range []byte("PH") {
			for name, probes := range serviceProbes {
				if name == "ext" && r.Config().IPv6Only {
					continue
				}
				for _, probe := range probes {
					src := r.place(network, i)
					c := cell{name + ":" + string(network), probe, i, 0}
					all[c] = func(limit time.Duration) error { return r.tryService(limit, name, probe, src.Namespace) }
				}
			}
		}
	}
	return all
}

// The time limits of a cell's attempts. A busy machine makes probes late, so what is meant to work gets more time, but
// less than the delay of coredns-slow, which would pass for repaired otherwise.
var (
	meantToFail = []time.Duration{brief, brief, brief}
	meantToWork = []time.Duration{brief, time.Second, 2500 * time.Millisecond}
)

// measure runs probes and returns the cells that fail every attempt, with the last error.
func (e expectation) measure(probes map[cell]prober) map[cell]error {
	var mu sync.Mutex
	failed := map[cell]error{}
	var jobs []func()
	for c, probe := range probes {
		limits := meantToWork
		if e.fail[c] || e.maybe[c] {
			limits = meantToFail
		}
		jobs = append(jobs, func() {
			if err := probe.retry(limits); err != nil {
				mu.Lock()
				defer mu.Unlock()
				failed[c] = err
			}
		})
	}
	parallel(jobs)
	return failed
}

func (p prober) retry(limits []time.Duration) (err error) {
	for _, limit := range limits {
		if err = p(limit); err == nil {
			return nil
		}
	}
	return err
}

func kindsBetween(i, j int) []string {
	if i == j {
		return []string{"HPL", "PHL"}
	}
	return []string{"HH", "PP", "HP", "PH"}
}

func (r rig) place(network byte, i int) place {
	if network == 'P' {
		return place{r.Pod(i), true}
	}
	return place{r.Node(i), false}
}

// tryService asks a service from a place; the node port is that of node 2.
func (r rig) tryService(limit time.Duration, name, probe, ns string) error {
	switch name {
	case "dns":
		_, vip := r.VIPs()
		return r.askService(limit, ns, probe, vip)
	case "cdns":
		return r.askService(limit, ns, probe, r.DNSPod().Addr.String())
	}
	return r.dialService(limit, name, ns)
}

func (r rig) dialService(limit time.Duration, name, ns string) error {
	addr, port, want := r.ServerPod().Addr, uint16(lab.ServerPort), "server"
	switch name {
	case "vip":
		vip, _ := r.VIPs()
		addr = netip.MustParseAddr(vip)
	case "npt":
		addr, port = r.Node(min(2, r.Nodes())).Addr, lab.ServerNodePort
	case "ext":
		addr, port, want = netip.MustParseAddr(lab.ExternalHost), echoPort, "external"
	}
	return exchangeTCP(limit, r.Lab, ns, netip.AddrPortFrom(addr, port).String(), want, 0)
}

func (r rig) askService(limit time.Duration, ns, network, server string) error {
	got, err := askDNS(limit, r.Lab, ns, network, server, "netchecker-service.netchecker.svc.cluster.local")
	if vip, _ := r.VIPs(); err == nil && got.String() != vip {
		err = fmt.Errorf("service resolves to %v", got)
	}
	return err
}

// check measures until the failing cells are exactly the expected ones, or complains about the
// difference. Some faults and repairs need a moment: neighbours and learned MTUs change lazily.
func (r rig) check(t *testing.T, want string) {
	t.Helper()
	r.checkFamily(t, want, overIPv4)
}

func (r rig) checkFamily(t *testing.T, want string, addr func(place) netip.Addr) {
	t.Helper()
	e, probes := parseExpectation(t, want, r.Nodes()), r.probes(addr)
	var diff []string
	// Measuring is what loads the machine most: where it is too slow for that, less of it helps.
	pause := 100 * time.Millisecond
	for deadline := time.Now().Add(90 * time.Second); ; time.Sleep(pause) {
		pause = min(pause*3/2, 5*time.Second)
		diff = e.diff(e.measure(probes))
		if len(diff) == 0 {
			return
		}
		if time.Now().After(deadline) {
			break
		}
	}
	t.Errorf("want failing %q; %d cells differ:\n%s", want, len(diff), strings.Join(diff[:min(len(diff), 60)], "\n"))
}

func (e expectation) diff(failed map[cell]error) (lines []string) {
	for c, err := range failed {
		if !e.fail[c] && !e.maybe[c] {
			lines = append(lines, fmt.Sprintf("  fails: %v: %v", c, err))
		}
	}
	for c := range e.fail {
		if failed[c] == nil {
			lines = append(lines, fmt.Sprintf("  works: %v", c))
		}
	}
	slices.SortFunc(lines, cmp.Compare)
	return lines
}

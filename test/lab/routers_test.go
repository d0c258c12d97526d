//go:build lab

package lab_test

import (
	"errors"
	"net/netip"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"netchecker/test/lab"
)

// routerFaults are those of the routers between racks, and which share of the flows between two racks they lose, in
// percent: of small packets, and of full-sized ones.
var routerFaults = []struct {
	name       string
	args       []int
	small, big [2]int // at least, at most
}{
	{"uplink-dead", []int{1, 1}, [2]int{30, 70}, [2]int{20, 80}},
	{"downlink-dead", []int{2, 2}, [2]int{30, 70}, [2]int{20, 80}},
	{"spine-drops-flows", []int{1}, [2]int{1, 20}, [2]int{0, 25}},
	{"uplink-loss", []int{1, 2}, [2]int{1, 15}, [2]int{0, 20}},
	{"uplink-mtu-low", []int{1, 1}, noneLost, [2]int{20, 80}},
	{"downlink-mtu-told", []int{1, 1}, noneLost, [2]int{0, 80}}, // who is told sends fragments
	{"routers-silent", nil, noneLost, noneLost},
}

// noneLost allows for what a busy machine loses.
var noneLost = [2]int{0, 5}

func TestRoutersLoseSomeFlowsBetweenRacks(t *testing.T) {
	t.Parallel()
	r := startRig(t, lab.Config{Nodes: 2, Zones: 2, Routers: true})
	for _, f := range routerFaults {
		t.Run(f.name, func(t *testing.T) {
			if !r.hearsRouters(t) {
				t.Fatal("no router says where packets end")
			}
			defer r.inject(t, f.name, f.args...)()
			for bytes, want := range map[int][2]int{1: f.small, 1400: f.big} {
				flows := 400
				if bytes > 1 {
					flows = 60 // more at once do not fit into the buffer of the one that answers
				}
				if lost := r.lostFlows(flows, bytes); lost < want[0] || lost > want[1] {
					t.Errorf("%d %% of the flows of %d bytes are lost, want %v", lost, bytes, want)
				}
			}
			if f.name == "routers-silent" && r.hearsRouters(t) {
				t.Error("a router says where packets end")
			}
		})
	}
}

// lostFlows is the share of the flows between two hosts that are lost, in percent, rounded up.
func (r rig) lostFlows(flows, bytes int) int {
	var lost atomic.Int64
	jobs := make([]func(), flows)
	for i := range jobs {
		jobs[i] = func() {
			if r.fromPort(22000+i, strings.Repeat("x", bytes)) != nil {
				lost.Add(1)
			}
		}
	}
	parallel(jobs)
	return (int(lost.Load())*100 + flows - 1) / flows
}

// hearsRouters reports whether host 1 is told that a packet has expired on its way to host 2.
func (r rig) hearsRouters(t *testing.T) bool {
	t.Helper()
	conn, err := r.Dial(t.Context(), "node1", "udp4", netip.AddrPortFrom(r.Node(2).Addr, echoPort).String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	raw, err := conn.(syscall.Conn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	var set error
	if err := raw.Control(func(fd uintptr) {
		set = errors.Join(unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_TTL, 1),
			unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_RECVERR, 1))
	}); err != nil || set != nil {
		t.Fatal(err, set)
	}
	for range 3 { // routers limit how often they say so
		conn.SetDeadline(time.Now().Add(patience / 2))
		if _, err := conn.Write([]byte("x")); errors.Is(err, unix.EHOSTUNREACH) {
			return true
		}
		if _, err = conn.Read(make([]byte, 100)); errors.Is(err, unix.EHOSTUNREACH) {
			return true
		}
	}
	return false
}

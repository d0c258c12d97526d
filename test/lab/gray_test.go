//go:build lab

package lab_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"netchecker/test/lab"
)

// stream is what became of datagrams that were sent one way.
type stream struct {
	lost, altered float64 // shares
	longestGap    int
}

// send sends numbered datagrams in batches that no queue overflows with. An empty one ends a batch, and is repeated
// until it arrives.
func (r rig) send(t *testing.T, from, to lab.Endpoint, port uint16, size int) (s stream) {
	t.Helper()
	const count, batch = 1600, 40
	address := netip.AddrPortFrom(to.Addr, port)
	in, err := r.ListenPacket(to.Namespace, "udp4", address.String())
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	out, err := r.Dial(t.Context(), from.Namespace, "udp4", address.String())
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	payload := make([]byte, size)
	for i := range payload {
		payload[i] = byte(i)
	}
	var numbers []int
	for n := range count {
		binary.BigEndian.PutUint16(payload, uint16(n))
		out.Write(payload)
		if (n+1)%batch != 0 {
			continue
		}
		for _, got := range endBatch(t, out, in) {
			numbers = append(numbers, int(binary.BigEndian.Uint16(got)))
			if !bytes.Equal(got[2:], payload[2:]) {
				s.altered += 1.0 / count
			}
		}
	}
	slices.Sort(numbers)
	for i := 1; i < len(numbers); i++ {
		s.longestGap = max(s.longestGap, numbers[i]-numbers[i-1]-1)
	}
	s.lost = 1 - float64(len(numbers))/count
	return s
}

// endBatch returns the datagrams that have arrived when an empty one has, and no more follow.
func endBatch(t *testing.T, out net.Conn, in net.PacketConn) (list [][]byte) {
	t.Helper()
	hasEnded := false
	for began := time.Now(); time.Since(began) < time.Minute; {
		buf := make([]byte, lab.NodeMTU)
		in.SetReadDeadline(time.Now().Add(5 * time.Millisecond))
		switch n, _, err := in.ReadFrom(buf); {
		case err != nil && hasEnded:
			return list
		case err != nil:
			out.Write(nil)
		case n == 0:
			hasEnded = true
		default:
			list = append(list, buf[:n])
		}
	}
	t.Fatal("nothing arrives")
	return nil
}

func isNear(got, want float64) bool { return got >= 0.7*want-0.03 && got <= 1.3*want+0.03 }

// injectGray breaks the network until the end of the test.
func (r rig) injectGray(t *testing.T, g lab.Gray) {
	t.Helper()
	heal, err := g.Inject(t.Context(), r.Lab)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := heal(); err != nil {
			t.Error(err)
		}
	})
}

func TestConfigLoss_ComesPartlyInBursts(t *testing.T) {
	t.Parallel()
	r := startRig(t, lab.Config{Nodes: 2, Zones: 2, Loss: 0.2})
	if s := r.send(t, r.Pod(1), r.Pod(2), 9100, 100); !isNear(s.lost, 0.2) || s.longestGap < 10 {
		t.Errorf("%+v, want a fifth lost, and ten in a row", s)
	}
}

func TestGray_HitsItsShareAndDirection(t *testing.T) {
	t.Parallel()
	r := startRig(t, lab.Config{Nodes: 3, Zones: 3, TapNode: 3})
	r.meet(t, 1, 3)
	none, lost := stream{}, stream{lost: 0.3}
	for _, c := range []struct {
		fault   lab.Gray
		port    uint16
		size    int
		in, out stream
	}{
		{lab.Gray{Sort: lab.PacketLoss, Node: 3, Direction: lab.Inbound, Share: 0.3}, 9100, 100, lost, none},
		{lab.Gray{Sort: lab.PacketLoss, Rack: 3, Direction: lab.Outbound, Share: 0.3}, 9100, 100, none, lost},
		{lab.Gray{Sort: lab.LargePacketLoss, Node: 3, Direction: lab.BothWays, Share: 0.3}, 9100, 1400, lost, lost},
		{lab.Gray{Sort: lab.LargePacketLoss, Node: 3, Direction: lab.BothWays, Share: 0.3}, 9100, 100, none, none},
		{lab.Gray{Sort: lab.LossBySize, Node: 3, Direction: lab.Inbound, Share: 0.6}, 9100, 670, lost, none},
		{lab.Gray{Sort: lab.QueryLoss, Share: 0.3}, 53, 100, lost, lost},
		{lab.Gray{Sort: lab.Corruption, Node: 3, Direction: lab.Inbound, Share: 0.3}, 9100, 1400,
			stream{altered: 0.3}, none},
		{lab.Gray{Sort: lab.SlowLink, Node: 3}, 9100, 1400, none, none},
	} {
		t.Run(c.fault.String(), func(t *testing.T) {
			r.injectGray(t, c.fault)
			got := []stream{
				r.send(t, r.Pod(1), r.Pod(3), c.port, c.size), r.send(t, r.Pod(3), r.Pod(1), c.port, c.size),
			}
			for i, want := range []stream{c.in, c.out} {
				if !isNear(got[i].lost, want.lost) || !isNear(got[i].altered, want.altered) {
					t.Errorf("inbound and outbound: %+v, want %+v and %+v", got, c.in, c.out)
				}
			}
		})
	}
}

func TestGray_DropsHandshakesInsideTheTunnelToo(t *testing.T) {
	t.Parallel()
	r := startRig(t, lab.Config{Nodes: 2})
	r.injectGray(t, lab.Gray{Sort: lab.ConnectionLoss, Node: 2, Direction: lab.Inbound, Share: 0.9})
	for _, to := range []lab.Endpoint{r.Node(2), r.Pod(2)} {
		var connected atomic.Int64
		parallel(slices.Repeat([]func(){func() {
			ctx, cancel := context.WithTimeout(t.Context(), 900*time.Millisecond) // before the SYN is repeated
			defer cancel()
			if conn, err := r.Dial(ctx, "pod1", "tcp", netip.AddrPortFrom(to.Addr, echoPort).String()); err == nil {
				connected.Add(1)
				conn.Close()
			}
		}}, 40))
		if n := connected.Load(); n > 20 {
			t.Errorf("%d of 40 connections to %s, want a tenth", n, to.Namespace)
		}
	}
	r.meet(t, 1, 2)
}

func TestGray_OutagesAndStallsRepeat(t *testing.T) {
	t.Parallel()
	r := startRig(t, lab.Config{Nodes: 2, Loss: lab.LeastNormalLoss})
	for _, sort := range []lab.GraySort{lab.Outages, lab.Stalls} {
		t.Run(string(sort), func(t *testing.T) {
			r.injectGray(t, lab.Gray{Sort: sort, Node: 2, Length: 500 * time.Millisecond, Period: time.Second})
			passes := func() bool {
				return ping(200*time.Millisecond, r.Lab, "node1", r.Node(2).Addr, 56, false) == nil
			}
			for _, want := range []bool{false, true, false, true} {
				for began := time.Now(); passes() != want; time.Sleep(20 * time.Millisecond) {
					if time.Since(began) > 30*time.Second {
						t.Fatalf("pings pass: always %v", !want)
					}
				}
			}
		})
	}
}

func TestGray_RefusesImpossibleFaults(t *testing.T) {
	needRoot(t)
	l := start(t, lab.Config{Nodes: 2, Zones: 2})
	for _, g := range []lab.Gray{
		{Node: 1, Share: 0.1}, {Sort: lab.PacketLoss, Share: 0.1}, {Sort: lab.PacketLoss, Rack: 1, Share: 0.1},
		{Sort: lab.PacketLoss, Node: 1, Share: 2}, {Sort: lab.Outages, Node: 1}, {Sort: lab.SlowLink, Node: 1},
	} {
		if _, err := g.Inject(t.Context(), l); err == nil {
			t.Errorf("%v is accepted", g)
		}
	}
}

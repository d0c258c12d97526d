package echo

import (
	"net"
	"net/netip"
	"testing"
)

func TestListener_wakes_up_without_allocating(t *testing.T) {
	local := netip.MustParseAddr("127.0.0.1")
	l, err := listen(NewResponder(Config{Self: 7, Boot: 7}), false, local, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer l.close()
	ready, err := l.ready.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	peer, err := net.DialUDP("udp4", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(local, l.port)))
	if err != nil {
		t.Fatal(err)
	}
	defer peer.Close()
	packet := []byte("wake up")
	if n := testing.AllocsPerRun(100, func() {
		if _, err := peer.Write(packet); err != nil {
			t.Fatal(err)
		}
		if err := l.wait(ready); err != nil {
			t.Fatal(err)
		}
		if n := l.serve(); n != 1 {
			t.Fatalf("read %d datagrams, want 1", n)
		}
	}); n > 0 {
		t.Errorf("%.1f allocations a wake-up", n)
	}
}

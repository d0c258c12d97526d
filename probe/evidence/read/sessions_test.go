package read

import (
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/vishvananda/netlink"

	"netchecker/probe/evidence"
)

// TestBGPSessionsAreFoundWhoeverOpenedThem connects a node to a daemon of another, and one to its own.
func TestBGPSessionsAreFoundWhoeverOpenedThem(t *testing.T) {
	ownNamespace(t)
	link(t, "lan0", 1500, "192.0.2.1/24", "192.0.2.2/32", "192.0.2.3/32", "2001:db8::1/64")
	lo, err := netlink.LinkByName("lo")
	if err != nil {
		t.Fatal(err)
	}
	if err := netlink.LinkSetUp(lo); err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "192.0.2.1:179")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	question := evidence.Interest{Questions: []evidence.Question{{Destination: netip.MustParseAddr("192.0.2.9")}}}
	if s := readOnce(t, question); s.BGP == nil || len(s.BGP.Peers) > 0 {
		t.Fatalf("a daemon without sessions: %+v", s.BGP)
	}
	dialer := net.Dialer{Timeout: 5 * time.Second, LocalAddr: &net.TCPAddr{IP: ip("192.0.2.2")}}
	c, err := dialer.Dial("tcp", "192.0.2.1:179")
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	accepted, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer accepted.Close()
	// Both ends are here: the peer of one is 192.0.2.2, that of the other 192.0.2.1.
	want := []netip.Addr{netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")}
	if s := readOnce(t, question); s.BGP == nil || !slices.Equal(s.BGP.Peers, want) {
		t.Errorf("%+v, want %v", s.BGP, want)
	}
	if s := readOnce(t, evidence.Interest{}); s.BGP != nil {
		t.Errorf("nothing is asked: %+v", s.BGP)
	}
}

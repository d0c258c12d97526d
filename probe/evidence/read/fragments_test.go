package read

import (
	"encoding/binary"
	"testing"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"netchecker/probe/evidence"
)

// The kernel counts each fragment as it comes in and delivers only the whole datagram.
func TestFragmentsDoNotVanish(t *testing.T) {
	ownNamespace(t)
	lo, err := netlink.LinkByName("lo")
	if err != nil {
		t.Fatal(err)
	}
	if err := netlink.LinkSetUp(lo); err != nil {
		t.Fatal(err)
	}
	raw, err := unix.Socket(unix.AF_INET, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.IPPROTO_RAW)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(raw)
	r := newReader(false, patient)
	if _, err := r.Read(t.Context(), evidence.Interest{}); err != nil {
		t.Fatal(err)
	}
	const datagrams, pieces, size = 50, 5, 64
	for id := range datagrams {
		for piece := range pieces {
			p := make([]byte, 20+size)
			p[0], p[8], p[9] = 0x45, 64, unix.IPPROTO_UDP
			binary.BigEndian.PutUint16(p[4:], uint16(4000+id))
			at := uint16(piece * size / 8)
			if piece < pieces-1 {
				at |= 0x2000 // more fragments
			}
			binary.BigEndian.PutUint16(p[6:], at)
			copy(p[12:], []byte{127, 0, 0, 1, 127, 0, 0, 1})
			if piece == 0 {
				copy(p[20:], []byte{0, 9, 0, 9})
				binary.BigEndian.PutUint16(p[24:], size*pieces)
			}
			if err := unix.Sendto(raw, p, 0, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}); err != nil {
				t.Fatal(err)
			}
		}
	}
	s, err := r.Read(t.Context(), evidence.Interest{})
	if err != nil {
		t.Fatal(err)
	}
	in, vanished := s.Growth(evidence.IPInReceives), s.GrowthOf(evidence.Undelivered(false))
	if in < datagrams*pieces || vanished != 0 {
		t.Errorf("of %d packets %d vanished, want none: %s", in, vanished, summary(s))
	}
}

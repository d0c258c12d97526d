package probe

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// ect1 is the ECN codepoint in the low bits of IPv4's TOS and IPv6's traffic class. Tunnels copy it to the outer
// header.
const ect1 = 1

// flight is a burst whose replies may still arrive.
type flight struct {
	Burst
	burster *Burster
	// sockets are one for each TCP probe, and one for all probes of the other kinds.
	sockets []int
	icmp    icmpSocket
}

// launch sends the probes of a burst. The error is for a socket that cannot be opened.
func (b *Burster) launch() (*flight, error) {
	f := &flight{burster: b}
	send := f.sendDatagrams
	if b.kind == TCP {
		send = f.connect
	}
	if err := send(); err != nil {
		f.close()
		return nil, err
	}
	return f, nil
}

func (f *flight) isIPv6() bool { return f.burster.target.Addr.Addr().Is6() }

func (f *flight) origin() origin { return f.burster.engine.cfg.origin(f.isIPv6()) }

// sendDatagrams marks every second probe, so that a network that drops the mark does not hide the real fault.
func (f *flight) sendDatagrams() error {
	b := f.burster
	fd, err := f.openDatagramSocket()
	if err != nil {
		return err
	}
	f.sockets = []int{fd}
	to, payload := sockaddr(f.isIPv6(), b.target.Addr.Addr(), int(b.target.Addr.Port())), b.request()
	if b.kind == ICMP {
		to = sockaddr(f.isIPv6(), b.target.Addr.Addr(), 0)
	}
	for i := range b.size {
		codepoint := ect1 * (i % 2)
		if err := f.setTrafficClass(fd, codepoint); err != nil {
			return err
		}
		if b.kind == ICMP {
			payload = f.icmp.request(make([]byte, icmpHeader+icmpData), make([]byte, icmpData))
		}
		f.Sent++
		if unix.Sendto(fd, payload, 0, to) != nil {
			f.Refused++
		} else if codepoint == ect1 {
			f.Marked++
		}
	}
	return nil
}

func (f *flight) openDatagramSocket() (int, error) {
	if f.burster.kind != ICMP {
		return openUDP(f.origin())
	}
	if f.icmp.open(f.origin()); f.icmp.fd < 0 {
		return -1, PingOffError(f.icmp.why)
	}
	return f.icmp.fd, nil
}

func (f *flight) setTrafficClass(fd, class int) error {
	level, option := unix.IPPROTO_IP, unix.IP_TOS
	if f.isIPv6() {
		level, option = unix.IPPROTO_IPV6, unix.IPV6_TCLASS
	}
	return os.NewSyscallError("setsockopt", unix.SetsockoptInt(fd, level, option, class))
}

// connect sends one SYN from each of its sockets. They are closed before the kernel repeats it.
func (f *flight) connect() error {
	b := f.burster
	for range b.size {
		fd, err := openTCP(f.origin())
		if err != nil {
			return err
		}
		f.sockets = append(f.sockets, fd)
		f.Sent++
		err = unix.Connect(fd, sockaddr(f.isIPv6(), b.target.Addr.Addr(), int(b.target.Addr.Port())))
		if err != nil && !errors.Is(err, unix.EINPROGRESS) {
			f.Refused++
		}
	}
	return nil
}

func (f *flight) countReplies() int {
	if f.burster.kind == TCP {
		return f.countConnections()
	}
	replies, buffer := 0, make([]byte, 2*PacketSize)
	for range 4 * maxBurst { // a read also reports ICMP errors, and a raw socket gets the replies to others
		n, from, err := unix.Recvfrom(f.sockets[0], buffer, unix.MSG_DONTWAIT)
		if errors.Is(err, unix.EAGAIN) {
			break
		}
		if err == nil && f.isReply(buffer[:n], from) {
			replies++
		}
	}
	return replies
}

func (f *flight) isReply(payload []byte, from unix.Sockaddr) bool {
	if f.burster.kind != ICMP {
		return f.burster.isReply(payload)
	}
	target := f.burster.target.Addr.Addr()
	switch from := from.(type) {
	case *unix.SockaddrInet4:
		return f.icmp.reply(payload) != nil && from.Addr == target.As4()
	case *unix.SockaddrInet6:
		return f.icmp.reply(payload) != nil && from.Addr == target.As16()
	}
	return false
}

func (f *flight) countConnections() (connected int) {
	for _, fd := range f.sockets {
		if _, err := unix.Getpeername(fd); err == nil {
			connected++
		}
	}
	return connected
}

func (f *flight) close() {
	for _, fd := range f.sockets {
		unix.Close(fd)
	}
}

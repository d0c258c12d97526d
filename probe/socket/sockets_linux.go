package socket

import (
	"errors"
	"fmt"
	"net/netip"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"netchecker/probe"
)

// sockets is the Transport on kernel sockets. They are raw non-blocking descriptors and not net.Conns:
// the runtime's poller would wake a thread for every packet, and wake-ups are what probing costs.
type sockets struct {
	families [2]*family // IPv4, IPv6; nil when not available
	why      [2]string  // why not
	tcp      tcpConns
	loop     loopback
	poll     []unix.PollFd
	batch    *Batch
	arrival  probe.Arrival
	queued   []probe.Arrival // errors found while sending
	name     rawAddr
	echo     [icmpHeader + probe.ICMPData]byte
	drops    uint64
	clock    func() time.Time

	errorData [errorData]byte
}

// Open opens the sockets of all families that the kernel has. It fails if there is none.
func Open(cfg Config) (probe.Transport, error) {
	s := &sockets{batch: NewBatch(answerData), clock: time.Now}
	var problems []error
	for i, wanted := range [...]bool{cfg.IPv4, cfg.IPv6} {
		if !wanted {
			continue
		}
		f := &family{origin: cfg.origin(i == 1)}
		if err := f.open(cfg.NoICMP); err != nil {
			f.close()
			s.why[i] = err.Error()
			problems = append(problems, err)
			continue
		}
		s.families[i] = f
	}
	if s.families[0] == nil && s.families[1] == nil {
		return nil, errors.Join(problems...)
	}
	s.loop.open()
	return s, nil
}

// Available implements Transport.
func (s *sockets) Available(k probe.Kind, addr netip.Addr) (ok bool, why string) {
	i := 0
	if addr.Is6() && !addr.Is4In6() {
		i = 1
	}
	f := s.families[i]
	switch {
	case f == nil:
		return false, fmt.Sprintf("IPv%d is off: %s", 4+2*i, s.why[i])
	case k == probe.ICMP && f.icmp.fd < 0:
		return false, fmt.Sprintf("icmp probes over IPv%d are off: %s", 4+2*i, f.icmp.why)
	}
	return true, ""
}

// Send implements Transport. It makes one system call a probe: sendmmsg saves at most 7 % of the CPU and loses
// the send time of each.
func (s *sockets) Send(out *probe.Outgoing) error {
	f := s.families[0]
	if out.To.Addr().Is6() {
		f = s.families[1]
	}
	if f == nil {
		return probe.ErrOff
	}
	switch out.Kind {
	case probe.TCP:
		return s.tcp.start(f, out)
	case probe.ICMP:
		if f.icmp.fd < 0 {
			return probe.ErrOff
		}
		s.name.set(netip.AddrPortFrom(out.To.Addr(), 0))
		return s.sendTo(f.icmp.fd, f.icmp.request(s.echo[:], out.Packet), out)
	}
	s.name.set(out.To)
	fd := f.udp[out.Flow].fd
	if out.Hops != 0 {
		if err := f.limitHops(fd, int(out.Hops)); err != nil {
			return err
		}
		defer f.limitHops(fd, usualHops)
	}
	return s.sendTo(fd, out.Packet, out)
}

// sendTo sends one datagram to s.name. An error that came in for an earlier probe of the same socket
// is handed to whoever sends next, be it EMSGSIZE to a small packet: such errors are taken off the
// queue, for the next Receive to hand over, and the packet is sent again. An error is this packet's own
// if the queue names the packet, or has no such explanation.
func (s *sockets) sendTo(fd int, packet []byte, out *probe.Outgoing) error {
	for range 8 {
		errno := sendOnce(fd, packet, &s.name)
		switch errno {
		case 0:
			return nil
		case unix.EAGAIN:
			return probe.ErrNotSent
		case unix.ENOKEY, unix.EDESTADDRREQ: // WireGuard has no peer, or no endpoint for it
			errno = unix.EHOSTUNREACH // as in its ICMP error, which is all that pods and TCP get
		}
		if earlier, own := s.explain(fd, out); earlier == 0 || own {
			return errno
		}
	}
	return probe.ErrNotSent
}

// explain empties the error queue after an error. Our own kernel's "too large" carries the MTU of
// the link but not the cookie of the probe, which is the one at hand. WireGuard and a local REJECT rule
// fail the send and also queue an ICMP error, which has the cookie.
func (s *sockets) explain(fd int, out *probe.Outgoing) (earlier int, own bool) {
	earlier, isLocal := s.errors(fd, out.Kind, out.Flow, func(a *probe.Arrival) {
		own = own || a.Cookie == out.Cookie
		if a.Code == probe.CodeTooBig && a.Cookie == 0 {
			a.Cookie = out.Cookie
		}
		if len(s.queued) < 1024 {
			s.queued = append(s.queued, *a)
		}
	})
	return earlier, own || isLocal
}

// sendOnce is a raw system call: it does not block, so the scheduler need not know of it.
func sendOnce(fd int, packet []byte, to *rawAddr) unix.Errno {
	_, _, errno := unix.RawSyscall6(unix.SYS_SENDTO, uintptr(fd), uintptr(unsafe.Pointer(unsafe.SliceData(packet))),
		uintptr(len(packet)), unix.MSG_DONTWAIT, uintptr(unsafe.Pointer(&to.raw)), uintptr(to.length))
	return errno
}

// Rotate implements Transport.
func (s *sockets) Rotate(flow int) error {
	for _, f := range s.families {
		if f == nil {
			continue
		}
		fd, err := openUDP(f.origin)
		if err != nil {
			return err
		}
		old := f.udp[flow]
		old.until = s.clock().Add(oldPort)
		f.old = append(f.old, old)
		f.udp[flow] = udpSocket{fd: fd, flow: uint8(flow)}
	}
	return nil
}

// Health implements Transport.
func (s *sockets) Health() probe.Health {
	return probe.Health{Dropped: s.drops, Loopback: s.loop.check()}
}

// Abandon implements Transport.
func (s *sockets) Abandon(k probe.Kind, cookie uint64) probe.Code {
	if k == probe.TCP {
		return s.tcp.abandon(cookie)
	}
	return probe.CodeTimeout
}

// Close implements Transport.
func (s *sockets) Close() error {
	for _, f := range s.families {
		if f != nil {
			f.close()
		}
	}
	s.tcp.close()
	s.loop.close()
	return nil
}

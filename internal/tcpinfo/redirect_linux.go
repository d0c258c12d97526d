package tcpinfo

import (
	"encoding/binary"
	"errors"
	"net"
	"net/netip"

	"golang.org/x/sys/unix"
)

// IsRedirected reports whether a connection leads elsewhere than to the address that was dialled, because a BPF program
// rewrote the call to connect. Such a program rewrites getpeername too, so this looks the socket up with sock_diag.
func IsRedirected(conn net.Conn, dialled netip.AddrPort) bool {
	local, isTCP := conn.LocalAddr().(*net.TCPAddr)
	if !isTCP {
		return false
	}
	request := newDiagRequest(local.AddrPort(), dialled)
	if !errors.Is(request.send(0), unix.ENOENT) {
		return false
	}
	// A kernel without tcp_diag gives the same error, also for a dump of no state. And a socket that was reset is gone.
	request.States = 0
	return request.send(unix.NLM_F_DUMP) == nil && isEstablished(conn)
}

func isEstablished(conn net.Conn) (is bool) {
	control(conn, func(fd int) {
		info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		is = err == nil && info.State == unix.BPF_TCP_ESTABLISHED
	})
	return is
}

// diagRequest is struct inet_diag_req_v2 of linux/inet_diag.h.
type diagRequest struct {
	Family, Protocol, Extensions, _ uint8
	States                          uint32
	SourcePort, DestinationPort     [2]byte
	Source, Destination             [16]byte
	Interface                       uint32
	Cookie                          [2]uint32
}

func newDiagRequest(from, to netip.AddrPort) diagRequest {
	const all = 1<<32 - 1 // all states, and any cookie
	r := diagRequest{Family: unix.AF_INET6, Protocol: unix.IPPROTO_TCP, States: all, Cookie: [2]uint32{all, all}}
	if to.Addr().Unmap().Is4() {
		r.Family = unix.AF_INET
	}
	binary.BigEndian.PutUint16(r.SourcePort[:], from.Port())
	binary.BigEndian.PutUint16(r.DestinationPort[:], to.Port())
	copy(r.Source[:], from.Addr().Unmap().AsSlice())
	copy(r.Destination[:], to.Addr().Unmap().AsSlice())
	return r
}

// send returns the error in the kernel's first answer.
func (r diagRequest) send(flags uint16) error {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK,
		unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	header := unix.NlMsghdr{
		Len: uint32(unix.SizeofNlMsghdr + binary.Size(r)), Type: unix.SOCK_DIAG_BY_FAMILY,
		Flags: unix.NLM_F_REQUEST | flags,
	}
	message, err := binary.Append(nil, binary.NativeEndian, struct {
		Header  unix.NlMsghdr
		Request diagRequest
	}{header, r})
	if err != nil {
		return err
	}
	if _, err := unix.Write(fd, message); err != nil { // the kernel answers within this call
		return err
	}
	var answer [unix.SizeofNlMsghdr + 4]byte
	if _, err := unix.Read(fd, answer[:]); err != nil {
		return err
	}
	kind, code := binary.NativeEndian.Uint16(answer[4:]),
		int32(binary.NativeEndian.Uint32(answer[unix.SizeofNlMsghdr:]))
	if (kind == unix.NLMSG_ERROR || kind == unix.NLMSG_DONE) && code < 0 {
		return unix.Errno(-code)
	}
	return nil
}

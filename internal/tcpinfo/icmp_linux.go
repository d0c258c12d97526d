package tcpinfo

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// WatchICMP is for the Control of a net.Dialer. It returns a function that must be called once after the dial, and
// reports whether an ICMP error answered the SYN. connect returns ECONNREFUSED both for that and for a reset. Linux
// queues these errors since 5.8; before, the function returns false.
func WatchICMP(socket syscall.RawConn) (wasRejected func() bool) {
	kept := -1
	_ = socket.Control(func(fd uintptr) { // a failed dial closes its descriptor
		if duplicate, err := unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0); err == nil {
			kept = duplicate
		}
	})
	return func() bool {
		if kept < 0 {
			return false
		}
		defer unix.Close(kept)
		_, _, _, _, err := unix.Recvmsg(kept, make([]byte, 1), nil, unix.MSG_ERRQUEUE|unix.MSG_DONTWAIT)
		return err == nil
	}
}

package guard

import (
	"net"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// poller waits for many sockets in one goroutine. The zero value watches none.
type poller struct {
	fd   int
	file *os.File
}

func newPoller() (poller, error) {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return poller{}, os.NewSyscallError("epoll_create1", err)
	}
	_ = unix.SetNonblock(fd, true) // so that Go's runtime polls the file; it fails only for a bad descriptor
	return poller{fd, os.NewFile(uintptr(fd), "epoll")}, nil
}

// watch has run report a ticket once, when c is readable. It returns false if it cannot. It must not follow close.
func (p poller) watch(c net.Conn, ticket int32) (ok bool) {
	socket, isSocket := c.(syscall.Conn)
	if !isSocket || p.file == nil {
		return false
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return false
	}
	_ = raw.Control(func(fd uintptr) { // ok stays false on an error
		event := unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLONESHOT, Fd: ticket}
		ok = unix.EpollCtl(p.fd, unix.EPOLL_CTL_MOD, int(fd), &event) == nil ||
			unix.EpollCtl(p.fd, unix.EPOLL_CTL_ADD, int(fd), &event) == nil
	})
	return ok
}

// run reports the tickets of readable sockets until close.
func (p poller) run(readable func(ticket int32)) {
	raw, err := p.file.SyscallConn()
	if err != nil { // the zero value
		return
	}
	var events [128]unix.EpollEvent
	_ = raw.Read(func(uintptr) (isDone bool) { // it ends with the error of a closed file
		for {
			n, err := unix.EpollWait(p.fd, events[:], 0)
			for i := range n {
				readable(events[i].Fd)
			}
			if n < len(events) && err != unix.EINTR {
				return false
			}
		}
	})
}

func (p poller) close() { p.file.Close() }

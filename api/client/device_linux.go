package client

import (
	"context"
	"errors"
	"net"
	"net/http"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// deviceAfter is how long a connection may be silent before it is tried by the device besides: less
// than HedgeAfter, so that the same peer is reached before the next one is tried.
const deviceAfter = 300 * time.Millisecond

// TryDevice makes connections that do not come about be tried by the named interface besides, past
// whatever routes lead them astray: a bridge whose network covers the other nodes, or a stale route,
// cuts a node off that could say so itself. It is called before the first post.
func (c *Client) TryDevice(name string) {
	t := c.http.Transport.(*http.Transport)
	plain := t.DialContext
	bound := &net.Dialer{Timeout: 2 * time.Second, KeepAlive: 15 * time.Second, Control: deviceControl(name)}
	t.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		return eitherDial(ctx, network, address, plain, metered(bound))
	}
}

// hasIPv4 reports whether any address can be the source of an IPv4 packet. Without one, a bound socket sends from
// 0.0.0.0, and the node that discards such packets would look as if it filtered.
func hasIPv4(addrs []net.Addr) bool {
	return slices.ContainsFunc(addrs, func(a net.Addr) bool {
		n, ok := a.(*net.IPNet)
		return ok && n.IP.To4() != nil && !n.IP.IsLoopback()
	})
}

// deviceControl returns a dialer's Control that sets up a socket like dialControl, and binds it to the named
// interface. Where that is not permitted, it confines the socket to routes without a gateway, which gets past a stale
// route to a node on the same link but not past an overlapping bridge.
func deviceControl(name string) func(network, address string, raw syscall.RawConn) error {
	return func(network, address string, raw syscall.RawConn) error {
		if network == "tcp4" {
			if addrs, err := net.InterfaceAddrs(); err == nil && !hasIPv4(addrs) {
				return errors.New("no interface has an IPv4 address")
			}
		}
		if err := dialControl(network, address, raw); err != nil {
			return err
		}
		var failed error
		err := raw.Control(func(fd uintptr) {
			if failed = unix.BindToDevice(int(fd), name); errors.Is(failed, unix.EPERM) {
				failed = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_DONTROUTE, 1)
			}
		})
		return errors.Join(err, failed)
	}
}

// CheckDevice returns an error if TryDevice cannot bind sockets to the named interface. Before Linux 5.7 that needs
// CAP_NET_RAW.
func CheckDevice(name string) error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return os.NewSyscallError("socket", err)
	}
	defer unix.Close(fd)
	return os.NewSyscallError("SO_BINDTODEVICE", unix.BindToDevice(fd, name))
}

// eitherDial tries first, and second too once first has failed or was silent for a while. The error
// is of both, and both have ended when it returns.
func eitherDial(ctx context.Context, network, address string, first, second dialFunc) (conn net.Conn, err error) {
	ctx, cancel := context.WithCancel(ctx)
	ends := make(chan dialEnd, 2)
	var running sync.WaitGroup
	defer func() {
		cancel()
		running.Wait()
		close(ends)
		for late := range ends { // it came about as well
			if late.err == nil {
				late.conn.Close()
			}
		}
	}()
	start := func(dial dialFunc) {
		running.Go(func() {
			conn, err := dial(ctx, network, address)
			ends <- dialEnd{conn, err}
		})
	}
	start(first)
	timer := time.NewTimer(deviceAfter)
	defer timer.Stop()
	var errs []error
	for begun := 1; len(errs) < 2; {
		select {
		case <-timer.C:
		case e := <-ends:
			if e.err == nil {
				return e.conn, nil
			}
			errs = append(errs, e.err)
		}
		if begun == 1 {
			begun++
			start(second)
		}
	}
	return nil, errors.Join(errs...)
}

type dialEnd struct {
	conn net.Conn
	err  error
}

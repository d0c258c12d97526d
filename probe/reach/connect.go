package reach

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	// attempts is the number of connections to each address. Each may take another path, or another endpoint.
	attempts = 5
	// connectLimit allows for two repeated SYNs, and for the 3 s after which the kernel reports a missing neighbour.
	connectLimit = 3500 * time.Millisecond
	// spacing keeps the attempts from filling a short accept queue.
	spacing = 50 * time.Millisecond
	// closeWait is how long a new connection is watched. A proxy without a backend closes it within that time.
	closeWait = 300 * time.Millisecond
)

// attempt is one connection.
type attempt struct {
	err                 error
	isClosed, endsInPod bool
}

func connectAll(ctx context.Context, addrs []netip.AddrPort) []Connections {
	made := make([][attempts]attempt, len(addrs))
	var g errgroup.Group
	for i := range attempts {
		for j, addr := range addrs {
			g.Go(func() error {
				time.Sleep(time.Duration(i) * spacing)
				made[j][i] = connect(ctx, addr, i == 0)
				return nil
			})
		}
	}
	_ = g.Wait() // nothing returns an error
	list := make([]Connections, len(addrs))
	for i := range list {
		list[i] = sum(addrs[i], made[i][:])
	}
	return list
}

func sum(addr netip.AddrPort, made []attempt) Connections {
	c := Connections{Addr: addr, Tried: len(made)}
	for _, a := range made {
		if a.err != nil {
			c.Outcome = outcomeOf(a.err)
			continue
		}
		c.Opened++
		c.EndsInPod = c.EndsInPod || a.endsInPod
		if a.isClosed {
			c.ClosedAtOnce++
		}
	}
	return c
}

func connect(ctx context.Context, addr netip.AddrPort, findsPeer bool) (a attempt) {
	conn, err := (&net.Dialer{Timeout: connectLimit}).DialContext(ctx, "tcp", addr.String())
	if err != nil {
		return attempt{err: err}
	}
	defer conn.Close()
	a.endsInPod = findsPeer && hasLocalPeer(conn.LocalAddr().(*net.TCPAddr).AddrPort())
	_ = conn.SetReadDeadline(time.Now().Add(closeWait)) // an open TCP connection takes it
	_, err = conn.Read(make([]byte, 1))
	a.isClosed = err != nil && !os.IsTimeout(err)
	return a
}

// hasLocalPeer reports whether a socket of this network namespace is connected to own. A sidecar's is, whatever the
// address that was dialled.
func hasLocalPeer(own netip.AddrPort) bool {
	plain, mapped := own.Addr().Unmap(), netip.AddrFrom16(own.Addr().As16())
	return hasRemote("/proc/net/tcp", plain, own.Port()) || hasRemote("/proc/net/tcp6", mapped, own.Port())
}

// hasRemote reports whether a socket table of the kernel has a remote address. It streams the table, since the pod's
// memory limit applies.
func hasRemote(table string, addr netip.Addr, port uint16) bool {
	const most = 4 << 20 // some 25,000 sockets
	file, err := os.Open(table)
	if err != nil {
		return false
	}
	defer file.Close()
	var remote strings.Builder
	for raw := addr.AsSlice(); len(raw) > 0; raw = raw[4:] {
		fmt.Fprintf(&remote, "%08X", binary.NativeEndian.Uint32(raw))
	}
	fmt.Fprintf(&remote, ":%04X", port)
	for lines := bufio.NewScanner(io.LimitReader(file, most)); lines.Scan(); {
		if fields := strings.Fields(lines.Text()); len(fields) > 2 && fields[2] == remote.String() {
			return true
		}
	}
	return false
}

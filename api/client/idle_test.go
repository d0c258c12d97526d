package client_test

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
)

// routedConn loses what is written to it once the routes have changed since it was made.
type routedConn struct {
	net.Conn
	made   int32
	routes *atomic.Int32
}

func (c routedConn) Write(b []byte) (int, error) {
	if c.routes.Load() != c.made {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

// A new route takes the connections that a node has. Only new ones can find another way, as by TryDevice.
func TestNoConnectionFromBeforeAFaultIsUsedToRelay(t *testing.T) {
	_, at := newServer(t)
	_, peer := newPeer(t, "node2", at)
	c := newClient(t, hasty)
	var routes atomic.Int32
	var isCut atomic.Bool
	c.SetDial(func(ctx context.Context, network, address string) (net.Conn, error) {
		if address == at && isCut.Load() {
			return nil, net.ErrClosed
		}
		conn, err := (&net.Dialer{}).DialContext(ctx, network, address)
		return routedConn{conn, routes.Load(), &routes}, err
	})
	send := func(sequence uint64, peers []string, via string) {
		t.Helper()
		if _, way, err := post(t, c, at, peers, sequence); err != nil || way.Via != via {
			t.Fatalf("row %d: %v, %v; want it via %q", sequence, way, err, via)
		}
	}
	isCut.Store(true)
	send(1, []string{peer}, peer)
	isCut.Store(false)
	send(2, nil, "")
	isCut.Store(true)
	routes.Add(1)
	send(3, []string{peer}, peer)
}

package service

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"sync/atomic"
	"time"

	"netchecker/probe"
)

const (
	// holdingNodes is how many nodes hold a connection to the servers at a time, each for a holdingTurn.
	holdingNodes, holdingTurn = 100, time.Minute
	// replicaTries is how many connections are opened in search of the server that had the broken one.
	replicaTries = 6
)

// HoldsService reports whether it is an agent's turn to run HeldService. place is as in Budget. The check's last result
// extends the turn after a break, so that a fault which recurs stays reported.
func HoldsService(last probe.Service, place float64, nodes int, now time.Time) bool {
	if last.State == probe.Failing || last.State == probe.OK && last.Age < holdingTurn {
		return true
	}
	turns := int64((nodes-1)/holdingNodes + 1)
	return now.UnixNano()/int64(holdingTurn)%turns == int64(place*float64(turns))
}

// HeldService returns a check that receives a server's heartbeats through its Service. The server must be the sender:
// if a Service has one endpoint, a packet from the client would restore a lost NAT entry and hide the fault.
func HeldService(at netip.AddrPort, isTLS bool) Check {
	h := &holder{interval: retryInterval}
	h.open = func(ctx context.Context) (flow, error) {
		for try := 1; ; try++ {
			fresh, err := openHeartbeats(ctx, at, isTLS)
			if err != nil {
				return nil, err
			}
			if !isOtherServer(h.held, fresh) || try == replicaTries {
				return fresh, nil
			}
			fresh.Close()
		}
	}
	check := h.check(probe.CheckHeldService, probe.ServiceTCP, at.String())
	check.variant = fmt.Sprint(isTLS)
	check.step = backingOff(new(atomic.Bool), retryInterval, func(ctx context.Context) (Result, time.Duration) {
		result, pause := h.step(ctx)
		result.RTT = 0 // a heartbeat makes no round trip
		return result, pause
	})
	return check
}

// heartbeatFlow is a connection on which a server sends a few bytes between any two exchanges.
type heartbeatFlow struct {
	net.Conn
	server string
	// isNew is set until the first exchange, for which the response's header counts.
	isNew bool
}

// isOtherServer reports whether two flows are known to end at different processes.
func isOtherServer(a, b flow) bool {
	x, _ := a.(*heartbeatFlow)
	y, _ := b.(*heartbeatFlow)
	return x != nil && y != nil && x.server != y.server
}

func openHeartbeats(ctx context.Context, at netip.AddrPort, isTLS bool) (*heartbeatFlow, error) {
	ctx, cancel := context.WithTimeout(ctx, ConnectLimit)
	defer cancel()
	conn, err := dial(ctx, "tcp", at.String())
	if err != nil {
		return nil, err
	}
	defer boundBy(ctx, conn)()
	f := &heartbeatFlow{Conn: conn, isNew: true}
	if isTLS { // the certificate names no Service address, and nothing secret is sent
		f.Conn = tls.Client(conn, tlsConfig(Target{Address: at.String(), Query: probe.AnyCertificate}))
	}
	if err := f.request(at); err != nil {
		conn.Close()
		return nil, err
	}
	return f, nil
}

func (f *heartbeatFlow) request(at netip.AddrPort) error {
	_, err := fmt.Fprintf(f, "GET %s HTTP/1.1\r\nHost: %v\r\nConnection: close\r\n\r\n", probe.HeartbeatPath, at)
	if err != nil {
		return err
	}
	response, err := http.ReadResponse(bufio.NewReaderSize(io.LimitReader(f, maxHeader), 512), nil)
	if err != nil {
		return err
	}
	if f.server = response.Header.Get(probe.ServerField); response.StatusCode != http.StatusOK || f.server == "" {
		return fmt.Errorf("status %d and no heartbeats", response.StatusCode)
	}
	return nil
}

// exchange reads the heartbeats that have arrived. If there are none, it sends a byte, which a server that has lost
// the connection answers with a reset.
func (f *heartbeatFlow) exchange(ctx context.Context) error {
	const alreadyThere = 20 * time.Millisecond
	if f.isNew {
		f.isNew = false
		return nil
	}
	_ = f.SetDeadline(time.Now().Add(alreadyThere)) // an error would show in the read
	n, err := io.CopyN(io.Discard, f, maxBody)
	if err = flowError(err); !errors.Is(err, errStalled) {
		return err
	}
	if n > 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, ConnectLimit)
	defer cancel()
	defer boundBy(ctx, f)()
	if _, err = f.Write([]byte("\n")); err == nil {
		_, err = f.Read(make([]byte, 512))
	}
	return flowError(err)
}

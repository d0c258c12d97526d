package service

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"syscall"
	"time"

	"netchecker/internal/tcpinfo"
	"netchecker/probe"
)

// CommonPort returns a check that connects to a port at which another agent does not listen. The reset shows that the
// port passes the network. The check first asks the agent itself, so that it neither blames a filter for a dead peer
// nor connects to a pod that has taken over the address.
func CommonPort(agent netip.AddrPort, port uint16) Check {
	const (
		// The first step comes soon, since netcheck test waits for it.
		firstWithin                      = time.Second
		whileOK, whileBad, whilePeerDown = 5 * time.Minute, time.Minute, 15 * time.Second
	)
	closed := netip.AddrPortFrom(agent.Addr(), port)
	confirm := confirming(2*whileBad, func(ctx context.Context) Result {
		if !agentAnswers(ctx, agent) {
			return Result{Detail: "the agent there does not answer"}
		}
		return expectReset(ctx, closed)
	})
	return Check{name: probe.CheckCommonPort, kind: probe.ServiceTCP, address: closed.String(),
		interval: 4 * firstWithin, step: func(ctx context.Context) (Result, time.Duration) {
			result, pause := confirm(ctx)
			switch {
			case pause != regular:
				return result, pause
			case result.State == probe.Unknown && result.Code != probe.CodeOff:
				return result, whilePeerDown
			}
			return result, whileOK
		}}
}

func agentAnswers(ctx context.Context, agent netip.AddrPort) bool {
	f, err := dialAgent(ctx, agent)
	if err != nil {
		return false
	}
	defer f.Close()
	return f.exchange(ctx) == nil
}

// expectReset connects to a port that should be closed, and sends no data.
func expectReset(ctx context.Context, at netip.AddrPort) Result {
	wasRejected := func() bool { return false }
	d := net.Dialer{Timeout: HandshakeLimit, KeepAlive: -1}
	d.Control = func(_, _ string, socket syscall.RawConn) error {
		wasRejected = tcpinfo.WatchICMP(socket)
		return nil
	}
	start := time.Now()
	conn, err := d.DialContext(ctx, "tcp", at.String())
	isRejected := wasRejected()
	switch {
	case err == nil: // a proxy on this side would accept it too
		conn.Close()
		return undecided("something accepts the connection")
	case isRejected:
		return Result{State: probe.Failing, Code: probe.CodeOf(err), Detail: "rejected with an ICMP error"}
	case errors.Is(err, syscall.ECONNREFUSED):
		return Result{State: probe.OK, RTT: time.Since(start)}
	}
	return failed(ctx, err, false)
}

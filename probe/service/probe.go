package service

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"time"

	"netchecker/internal/tcpinfo"
	"netchecker/probe"
)

const (
	// ConnectLimit is how long a whole HTTP exchange may take, or a name's lookup and the handshake.
	ConnectLimit = 3 * time.Second
	// HandshakeLimit is how long the handshake with an address may take. The first repeat of a lost SYN
	// goes out after 1 s, and a kernel answers at once: whoever has not answered both never will.
	HandshakeLimit = 1300 * time.Millisecond
)

// Probe probes a target once, by its kind, on a new socket, wherever it leads.
func Probe(ctx context.Context, t Target) Result { return reach{}.probe(ctx, t) }

func (r reach) probe(ctx context.Context, t Target) Result {
	switch t.Kind {
	case probe.ServiceDNSUDP, probe.ServiceDNSTCP:
		server, err := netip.ParseAddrPort(t.Address)
		if err != nil {
			return Result{State: probe.Failing, Code: probe.CodeInvalid, Detail: shorten(err.Error())}
		}
		if err := r.check(server.Addr()); err != nil {
			return failed(ctx, err, false)
		}
		result := DNS(ctx, server, t.Query, t.Kind)
		if t.Stranger && result.Code == probe.CodeBadAnswer && result.Detail != servfail {
			return answered(result.RTT)
		}
		return result
	case probe.ServiceHTTP:
		return getService(ctx, t, r.dial)
	case probe.ServiceTCP:
		r.isHalfOpen = true
		return connect(ctx, t, r.dial)
	case probe.ServiceTLS:
		return shakeHands(ctx, t, r.dial)
	case probe.ServiceICMP:
		return ping(ctx, t.Address, r)
	case probe.ServiceNTP:
		return askTime(ctx, t.Address, r.dial)
	}
	return Result{State: probe.Unknown, Code: probe.CodeOff, Detail: shorten("unknown kind " + t.Kind)}
}

// TCP begins a connection to host:port, and resets it as soon as the other kernel has accepted it.
func TCP(ctx context.Context, address string) Result {
	return Probe(ctx, Target{Kind: probe.ServiceTCP, Address: address})
}

func connect(ctx context.Context, t Target, dial dialer) Result {
	ctx, cancel := context.WithTimeout(ctx, ConnectLimit)
	defer cancel()
	start := time.Now()
	conn, err := dial(ctx, "tcp", t.Address)
	rtt := time.Since(start)
	if err != nil {
		return failed(ctx, err, false)
	}
	resetOnClose(conn)
	defer conn.Close()
	isOnOtherNode := probe.IsNodePort(t.Name) && !strings.HasPrefix(t.Name, probe.NodePortOwn)
	if to, err := netip.ParseAddrPort(t.Address); err == nil && isOnOtherNode && staysOnNode(conn, to) {
		return Result{State: probe.Unknown, Code: probe.CodeOff, Detail: probe.TranslatedLocally}
	}
	return answered(rtt)
}

// staysOnNode reports whether a connection never left the node: BPF has redirected it, or the node holds the address
// itself, as IPVS does with every external IP. The kernel then chooses that address as the source.
func staysOnNode(conn net.Conn, to netip.AddrPort) bool {
	from, _ := netip.ParseAddrPort(conn.LocalAddr().String())
	return from.Addr().Unmap() == to.Addr().Unmap() && !to.Addr().IsLoopback() || tcpinfo.IsRedirected(conn, to)
}

// resetOnClose has a connection closed by a reset, so that neither side keeps a TIME_WAIT.
func resetOnClose(conn net.Conn) {
	if tcp, ok := conn.(interface{ SetLinger(int) error }); ok {
		_ = tcp.SetLinger(0) // else it closes the ordinary way
	}
}

// dial is the Dialer's for probes. With a name the lookup counts too, and ctx bounds both.
func dial(ctx context.Context, network, address string) (net.Conn, error) {
	return reach{}.dial(ctx, network, address)
}

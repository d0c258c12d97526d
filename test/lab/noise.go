package lab

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"golang.org/x/net/ipv4"
)

// Noise is traffic at one node that has nothing to do with the agents, in packets a second.
type Noise struct {
	// Requests go from the node's application pod to those of the others, which read none. Marked ones carry ECT(1).
	Requests, Marked float64
	// Scans come from outside, and a rule in INPUT drops them. Denied ones come from the pod, and FORWARD drops them.
	Scans, Denied float64
	// Martians come from the pod with a foreign source address, and a strict rp_filter drops them.
	Martians float64
	// ClosedPorts and BadChecksums come from outside.
	ClosedPorts, BadChecksums float64
}

// The ports and addresses of the noise. Masquerading never gives a probe's flow a port below 1024, so the rule for
// deniedPort drops no reply to one.
const (
	appHost                                      = 30
	appPort, scannedPort, deniedPort, closedPort = 9000, 5060, 514, 9
	martianSource                                = "198.51.100.7"
	noiseTick                                    = 25 * time.Millisecond
)

// noisyNode has the sockets that make the noise of a node.
type noisyNode struct {
	noise                atomic.Pointer[Noise]
	host, app            Endpoint
	pod, marked, martian net.PacketConn
}

// Noisemaker sends the noise of all nodes until its lab is closed.
type Noisemaker struct {
	nodes        []*noisyNode
	outside, raw net.PacketConn
	random       *rand.Rand
}

// StartNoise gives every node an application pod, and rules that drop a part of its noise. It is silent until Set.
func (l *Lab) StartNoise(seed uint64) (*Noisemaker, error) {
	if l.cfg.IPv6Only {
		return nil, errors.New("lab: noise needs IPv4 here")
	}
	m := &Noisemaker{random: rand.New(rand.NewPCG(seed, 3))}
	var errs [2]error
	m.outside, errs[0] = l.ListenPacket("fabric", "udp", ":0")
	m.raw, errs[1] = l.ListenPacket("fabric", "ip4:udp", "0.0.0.0")
	if err := errors.Join(errs[:]...); err != nil {
		return nil, fmt.Errorf("noise: %w", err)
	}
	for i := 1; i <= l.Nodes(); i++ {
		n, err := l.newNoisyNode(i)
		if err != nil {
			return nil, fmt.Errorf("noise of %s: %w", NodeName(i), err)
		}
		m.nodes = append(m.nodes, n)
	}
	return m, l.spawn(func() { l.every(noiseTick, m.send) })
}

// Set replaces the noise of node i.
func (m *Noisemaker) Set(i int, noise Noise) { m.nodes[i-1].noise.Store(&noise) }

// every calls do at an interval until the lab is closed.
func (l *Lab) every(interval time.Duration, do func()) {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		select {
		case <-l.stop:
			return
		case <-tick.C:
			do()
		}
	}
}

func (l *Lab) newNoisyNode(i int) (*noisyNode, error) {
	short := fmt.Sprint("app", i)
	n := &noisyNode{host: l.Node(i), app: l.podEndpoint(short, i, appHost)}
	n.noise.Store(&Noise{})
	if err := l.addPod(short, i, appHost); err != nil {
		return nil, err
	}
	entry := cmp.Or(l.PodGateway(), n.app.cable) // by which the pod's packets enter the node's IP stack
	err := errors.Join(
		l.shell(short, "ip addr add "+martianSource+" dev lo"),
		l.shell(NodeName(i), fmt.Sprintf(`cd /proc/sys/net/ipv4/conf; echo 0 >all/rp_filter; echo 1 >%s/rp_filter
nft 'table inet noise {
	chain scans { type filter hook input priority 5; udp dport %d counter drop; }
	chain denied { type filter hook forward priority 5; udp dport %d counter drop; }
}'`, entry, scannedPort, deniedPort)))
	if err != nil {
		return nil, err
	}
	var errs [3]error
	n.pod, errs[0] = l.ListenPacket(short, "udp", fmt.Sprint(":", appPort))
	n.marked, errs[1] = l.ListenPacket(short, "udp4", ":0")
	n.martian, errs[2] = l.ListenPacket(short, "udp4", martianSource+":0")
	if err := errors.Join(errs[:]...); err != nil {
		return nil, err
	}
	const ect1 = 1
	return n, ipv4.NewPacketConn(n.marked).SetTOS(ect1)
}

// send sends the packets of one tick. A damaged network refuses some, as it would those of an application.
func (m *Noisemaker) send() {
	for i, n := range m.nodes {
		noise := n.noise.Load()
		peer := m.nodes[(i+1+m.random.IntN(max(len(m.nodes)-1, 1)))%len(m.nodes)]
		m.sendTo(n.pod, noise.Requests, m.addrOf(peer.app), appPort)
		m.sendTo(n.marked, noise.Marked, peer.app.Addr, appPort)
		m.sendTo(n.pod, noise.Denied, m.addrOf(peer.app), deniedPort)
		m.sendTo(n.martian, noise.Martians, peer.app.Addr, appPort)
		m.sendTo(m.outside, noise.Scans, m.addrOf(n.host), scannedPort)
		m.sendTo(m.outside, noise.ClosedPorts, m.addrOf(n.host), closedPort)
		badChecksum := []byte{0x30, 0x39, 0, closedPort, 0, 8, 0xde, 0xad} // a UDP header
		m.write(m.raw, noise.BadChecksums, badChecksum, &net.IPAddr{IP: n.host.Addr.AsSlice()})
	}
}

// addrOf returns an address of an endpoint, in either family.
func (m *Noisemaker) addrOf(e Endpoint) netip.Addr {
	if e.Addr6.IsValid() && m.random.IntN(3) == 0 {
		return e.Addr6
	}
	return e.Addr
}

func (m *Noisemaker) sendTo(from net.PacketConn, rate float64, to netip.Addr, port uint16) {
	m.write(from, rate, make([]byte, 100), net.UDPAddrFromAddrPort(netip.AddrPortFrom(to, port)))
}

// write sends the packets of one tick of a Poisson process.
func (m *Noisemaker) write(from net.PacketConn, rate float64, payload []byte, to net.Addr) {
	for at := m.random.ExpFloat64(); at < rate*noiseTick.Seconds(); at += m.random.ExpFloat64() {
		from.SetWriteDeadline(time.Now().Add(time.Millisecond)) // the socket fills while a neighbour does not answer
		from.WriteTo(payload, to)
	}
}

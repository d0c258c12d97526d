package lab

import (
	"errors"
	"fmt"
	"net"
	"sync/atomic"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// flannelVXLAN is flannel with an overlay, whose nodes can move to Calico one by one. Calico then keeps the tunnel's
// VNI and port, and the address and MAC of each node's end, as its flannel-migration-controller arranges. Nodes of both
// kinds therefore reach each other, and a move changes nothing on the other nodes.
type flannelVXLAN struct {
	flannel
	calico   calicoVXLAN
	migrated [MaxNodes + 1]atomic.Bool // by node
}

func newFlannelVXLAN() dataPlane {
	return &flannelVXLAN{flannel: flannel{mtu: VXLANMTU}, calico: calicoVXLAN{
		tunnel: tunnel{calicoTunnel.name, flannelTunnel.id, flannelTunnel.port},
		blocks: 4, // all of a node's network
	}}
}

func (f *flannelVXLAN) of(node int) dataPlane {
	if f.migrated[node].Load() {
		return f.calico
	}
	return f.flannel
}

func (f *flannelVXLAN) cable(node, host int) string { return f.of(node).cable(node, host) }

func (f *flannelVXLAN) setUp(l *Lab, s *space, i int) error { return f.of(i).setUp(l, s, i) }

func (f *flannelVXLAN) attach(l *Lab, n, pod *space, node, host int) error {
	return f.of(node).attach(l, n, pod, node, host)
}

// rules include flannel's on a migrated node: the controller leaves them behind.
func (f *flannelVXLAN) rules(subnet int) rules {
	old := f.flannel.rules(subnet)
	if !f.migrated[subnet].Load() {
		return old
	}
	felix := f.calico.rules(subnet)
	return rules{filter: felix.filter + old.filter, nat: felix.nat + old.nat}
}

// Drain moves the server's pod and the DNS pod from node i to the last node, or from the last one to the first. They
// get new addresses, and the Services follow. The caller has to start the server again.
func (l *Lab) Drain(i int) error {
	to := l.cfg.Nodes
	if i == to {
		to = 1
	}
	server, dns := l.ServerPod(), l.DNSPod()
	if server.Node != i && dns.Node != i {
		return nil
	}
	if server.Node == i {
		if err := l.evict(server, "server", &l.serverNode, to, serverHost); err != nil {
			return err
		}
	}
	if dns.Node == i {
		l.dns.Stop()
		if err := errors.Join(l.evict(dns, "dns", &l.dnsNode, to, dnsHost), l.dns.Start()); err != nil {
			return err
		}
	}
	for n := 1; n <= l.cfg.Nodes; n++ {
		if err := errors.Join(l.loadFirewall(n, n), l.deleteStaleDNSFlows(n)); err != nil {
			return err
		}
	}
	return nil
}

// deleteStaleDNSFlows does what kube-proxy does after a UDP endpoint is removed. Sockets that stay open would
// otherwise keep sending to it.
func (l *Lab) deleteStaleDNSFlows(n int) error {
	stale := staleDNSFlows{endpoint: l.DNSPod().Addr.AsSlice()}
	return l.Do(NodeName(n), func() error {
		_, err := netlink.ConntrackDeleteFilters(netlink.ConntrackTable, netlink.FAMILY_V4, stale)
		return err
	})
}

// staleDNSFlows matches the UDP flows of DNS that do not lead to the current endpoint.
type staleDNSFlows struct{ endpoint net.IP }

// MatchConntrackFlow implements netlink.CustomConntrackFilter.
func (s staleDNSFlows) MatchConntrackFlow(f *netlink.ConntrackFlow) bool {
	return f.Forward.Protocol == unix.IPPROTO_UDP && f.Forward.DstPort == 53 && !f.Reverse.SrcIP.Equal(s.endpoint)
}

// evict removes a pod and makes it anew on another node.
func (l *Lab) evict(pod Endpoint, short string, home *atomic.Int64, to, host int) error {
	if err := l.RemovePod(pod); err != nil {
		return err
	}
	home.Store(int64(to))
	return l.addPod(short, to, host)
}

// RemoveFlannel deletes flannel's devices on node i, and with them all its routes to pods. The pods keep running.
func (l *Lab) RemoveFlannel(i int) error {
	return l.shell(NodeName(i), fmt.Sprintf("ip link del %s; ip link del %s", bridgeName, overlayName))
}

// StartCalico gives node i, from which flannel and the agent's pod are gone, Calico's data plane. The lab must have had
// FlannelVXLAN without IPv6.
func (l *Lab) StartCalico(i int) error {
	f, ok := l.plane.(*flannelVXLAN)
	if !ok || l.cfg.IPv6 {
		return fmt.Errorf("lab %q: no migration from %s", l.cfg.Name, l.cfg.Network())
	}
	s, err := l.space(NodeName(i))
	if err != nil {
		return err
	}
	f.migrated[i].Store(true)
	return errors.Join(l.setUp(s, i), l.loadFirewall(i, i))
}

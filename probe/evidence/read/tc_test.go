//go:build lab

package read

import (
	"net/netip"
	"slices"
	"testing"

	"netchecker/probe/evidence"
)

func TestControls_ReadWithoutPrivileges(t *testing.T) {
	t.Parallel()
	r := newRig(t, 2)
	const damage = `set -e
		tc qdisc add dev flannel.1 clsact
		tc filter add dev flannel.1 ingress bpf da bytecode '1,6 0 0 2'
		tc qdisc add dev eth0 ingress
		tc filter add dev eth0 ingress u32 match ip dport 9 0xffff flowid 1:1
		ip link set cni0 arp off
		for port in $(ip -o link show master cni0 | sed 's/^[0-9]*: \([^:@]*\).*/\1/'); do
			bridge link set dev $port state 0 isolated on
		done
		ip route del table local local 10.244.2.1 dev cni0`
	if out, err := r.Run("node2", "sh", "-c", damage); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	got := r.read(t, false, "node1", "node2", "pod2")
	s := got["node2"]
	if len(s.Missing) > 0 || len(s.Controls) != len(s.Links) {
		t.Fatalf("controls %+v: %s", s.Controls, summary(s))
	}
	if c := s.Control("flannel.1"); c.Ingress != "bpf" || c.Egress != "" || c.Dropped == 0 {
		t.Errorf("flannel.1: %+v, want a bpf filter that drops on ingress", c)
	}
	if c := s.Control("eth0"); c.Ingress != "u32" || c.Egress != "" || c.Dropped != 0 {
		t.Errorf("eth0: %+v, want a u32 filter on ingress", c)
	}
	if !s.Control("cni0").NoARP {
		t.Error("cni0 has ARP")
	}
	peer := got["pod2"].Control("eth0").Peer
	at := slices.IndexFunc(s.Links, func(l evidence.Link) bool { return l.Index == peer })
	if at < 0 {
		t.Fatalf("no link with the index %d of the pod's peer: %s", peer, summary(s))
	}
	if c := s.Control(s.Links[at].Name); !c.Blocked || !c.Isolated {
		t.Errorf("the pod's port: %+v, want it blocked and isolated", c)
	}
	for node, gateway := range map[string]string{"node1": "10.244.1.1", "node2": "10.244.2.1"} {
		l := got[node].Lookup(netip.MustParseAddr(gateway), none)
		if l == nil || (l.Type == evidence.RouteLocal) != (node == "node1") {
			t.Errorf("%s: look-up of its gateway address: %+v", node, l)
		}
	}
	for _, c := range got["node1"].Controls {
		if c != (evidence.Control{Dev: c.Dev, Peer: c.Peer}) {
			t.Errorf("healthy node: %+v", c)
		}
	}
}

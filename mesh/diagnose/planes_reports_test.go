package diagnose

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// reported is a fault that operators reported to the project that is named, and a part of what is to be said of it.
type reported struct {
	planeFault
	plane plane
	cause causes.Cause
	says  string
}

// takenForOwn is what a node does whose kernel takes the addresses of its pods for its own: the host agent answers in
// the place of the pod's, and gets the answers that are for it.
func takenForOwn(is func(n int) bool) func(from, to place) (effect, bool) {
	return func(from, to place) (effect, bool) {
		if to.network == mesh.Pod && is(to.node) {
			return effect{fails: notPing, code: probe.CodeWrongPeer, forth: true}, true
		}
		return dies(false, true), from.network == mesh.Pod && is(from.node)
	}
}

// localPods is the route that Google Cloud's guest agent writes for the range that the cloud leads to a node.
func localPods(n *node) {
	r := n.route(podNet(n.self), netip.Addr{}, uplink)
	r.Table, r.Type, r.Proto = evidence.LocalTable, evidence.RouteLocal, 66
}

// stalled are connections that open and then carry no data.
var stalled = effect{fails: onlyTCP, code: probe.CodeHung}

func reportedFaults() []reported {
	isSick, isAny := func(n int) bool { return n == sick }, func(int) bool { return true }
	hostMute := func(at place) bool { return at == place{sick, mesh.Host} }
	hostToFarPods := func(from, to place) (effect, bool) {
		return dies(true, false), kindIs(from, to, hp) && isElsewhere(from.node, to.node)
	}
	strict := func(n *node) {
		for i := range n.Links {
			if n.Links[i].Kind == "ipip" {
				n.Sysctls["net.ipv4.conf."+n.Links[i].Name+".rp_filter"] = 1
			}
		}
		grow(n.Snapshot, evidence.IPReversePathFilter, 60)
		vanish(n.Snapshot, 60)
	}
	inSubnets := plane{reads: routerTunnels(isElsewhere).with(inSubnet), setup: subnetHosts}
	fresh := netip.MustParsePrefix("10.244.200.0/26")
	return []reported{
		{planeFault{name: "cilium 36817: the cloud's guest agent takes the pods of a node for the node's own",
			path: takenForOwn(isSick), change: atSick(localPods), untrue: []string{"used twice", "nother machine"}},
			plane{reads: ciliumNative}, causes.RouteWrong, "A local route covers the pods of node3"},
		{planeFault{name: "gardener 1197: those of all nodes", path: takenForOwn(isAny), change: localPods,
			untrue: []string{"have the same", "Compare their addresses"}},
			plane{reads: ciliumNative}, causes.RouteWrong, "A local route covers the pods of most nodes"},
		{planeFault{
			name: "kubernetes 112477: KUBE-FIREWALL drops all that a node itself sends and gets", path: hostCut,
			silent: hostMute,
		},
			plane{reads: awsVPC(), setup: awsPods}, "", "New connections to node3 are blocked"},
		{planeFault{name: "kubernetes 112477: on all nodes", path: func(from, to place) (effect, bool) {
			return dies(true, true), from.network == mesh.Host || to.network == mesh.Host
		}, silent: hosts, untrue: []string{"Admit the pods", "NetworkPolicy"}},
			plane{reads: awsVPC(), setup: awsPods}, "", "Connections to the nodes' own addresses fail everywhere"},
		{planeFault{
			name: "the same, but for pings, as if all host agents hung", path: func(from, to place) (effect, bool) {
				return effect{fails: notPing, forth: true}, from.network == mesh.Host || to.network == mesh.Host
			}, silent: hosts, untrue: []string{"Admit the pods", "No node is reached"},
		},
			plane{reads: awsVPC(), setup: awsPods}, "", "On the same paths, pings pass"},
		{planeFault{
			name: "calico 2691: Calico keeps pods from their own nodes", path: func(from, to place) (effect, bool) {
				return dies(true, false), from.node == to.node && from.network == mesh.Pod
			}, untrue: []string{"do not reach each other"},
		},
			plane{reads: calicoBGP}, "", "Calico's setting defaultEndpointToHostAction"},
		{planeFault{name: "kube-router 138: strict filters drop what nodes send to pods in other subnets",
			path: hostToFarPods, change: strict,
			untrue: []string{"is broken", "is split"}}, inSubnets, "", "Traffic between pods works."},
		{planeFault{
			name: "talos-argocd-proxmox 1953: offloads spoil what others send to pods of a node",
			path: func(from, to place) (effect, bool) {
				return effect{fails: onlyTCP, forth: true}, to.node == sick && from.node != sick &&
					kindIs(from, to, pp, hp)
			}, inPod: atSick(func(n *node) { grow(n.Snapshot, evidence.TCPInCsumErrors, 40) }),
		},
			plane{reads: flannelVXLAN}, causes.TunnelChecksum, "node3 discards packets for a wrong checksum"},
		{planeFault{name: "k3s 2599: a DHCP client gives the tunnel's device the node's address", path: nodeCutOff,
			change: atSick(func(n *node) {
				l := n.Link("flannel.1")
				l.Addrs = append(l.Addrs, netip.PrefixFrom(n.host(n.self), nodeNet().Bits()))
				n.redirect(nodeNet(), netip.Addr{}, "flannel.1")
			})}, plane{reads: flannelVXLAN}, causes.RouteWrong,
			`is "dev flannel.1" (working route to 192.0.2.1 on node2: "dev eth0`},
		{planeFault{name: "bluefin 664: a card spoils what a node forwards in large segments",
			path: func(from, to place) (effect, bool) {
				return stalled, forwardingHit(sick, from, to)
			}, untrue: []string{"tunnel device"}}, plane{reads: hostGW}, "",
			"Connections to and from pods of node3 open and then stall"},
		{planeFault{name: "rke2 11170: the blackhole of a node's former range covers pods of another", path: pairOut,
			change: atSick(func(n *node) { n.route(netip.PrefixFrom(vtepIP(clone), 25), netip.Addr{}, "") })},
			plane{reads: canal}, causes.RouteBlackholed, "A route or rule on node3 discards packets"},
		{planeFault{
			name: "antrea 1527: a node missed that another has joined", path: pairOut, change: withoutRouteTo(clone),
		},
			plane{reads: wholeAntrea}, causes.RouteMissing, "node3 has no route to 10.244.5."},
		{planeFault{name: "openshift 17125: a node was registered again, and its pods stayed", path: overlayIn,
			change: func(n *node) {
				if n.self == sick {
					n.route(fresh, netip.Addr{}, "").Proto = byBird
				}
				for i := range n.Routes {
					if n.self != sick && n.Routes[i].Dst == block(sick) {
						n.Routes[i].Dst = fresh
					}
				}
			}}, plane{reads: calicoVXLAN}, causes.OverlayPeersMissing, "to register the node again"},
		{planeFault{name: "amazon-vpc-cni-k8s 3524: networkd leads a node's packets by its second card",
			path: nodeCutOff,
			change: atSick(func(n *node) {
				n.redirect(nodeNet(), netip.Addr{}, "eth1")
				n.redirect(defaultIPv4, router, "eth1")
			})}, plane{reads: awsVPC(), setup: awsPods}, causes.RouteWrong,
			"Wrong route on node3"},
		{planeFault{name: "kubernetes 127410: two nodes have the address of another, as that of a Service",
			path: func(from, to place) (effect, bool) {
				e := dies(true, false)
				if to.network == mesh.Host {
					e = effect{fails: notPing, code: probe.CodeWrongPeer, forth: true}
				}
				if from.node == sick {
					e = dies(false, true)
				}
				return e, between(from, to, sick, 0) || between(from, to, sick, 1)
			}, change: func(n *node) {
				if l := n.Link("kube-ipvs0"); n.self < 2 {
					l.Addrs = append(l.Addrs, netip.PrefixFrom(n.host(sick), 32))
				}
			}, untrue: []string{"Somebody else"}}, plane{reads: flannelVXLAN.with(ipvsLink)}, causes.DuplicateNodeIP,
			"192.0.2.3 is on kube-ipvs0 of node"},
	}
}

// TestFaultsThatOperatorsReported plays faults out of public reports. Nothing untrue may be said of them at any moment.
func TestFaultsThatOperatorsReported(t *testing.T) {
	t.Parallel()
	for _, f := range reportedFaults() {
		t.Run(f.name, func(t *testing.T) {
			found := f.run(t, f.plane)
			isIt := func(x Finding) bool { return x.Cause == f.cause && strings.Contains(x.Summary, f.says) }
			if !slices.ContainsFunc(found, isIt) {
				t.Errorf("want %q for %q, got\n%s", f.says, f.cause, strings.Join(sentences("", found), "\n"))
			}
		})
	}
}

package render

import (
	"fmt"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/internal/dataplane"
	"netchecker/mesh/diagnose/internal/paths/advice"
	"netchecker/mesh/diagnose/walk"
	"netchecker/probe/evidence"
)

// This file has the arguments that depend on the data plane, most of which are commands.

// policy names the kind of policy that may deny the lost packets.
func (w *writer) policy() string {
	if by := w.Verdict.Policies.Admitting; by != "" {
		return "a policy of the CNI or of the whole cluster (the NetworkPolicies in namespace " + by + " admit this)"
	}
	return "a NetworkPolicy"
}

func (w *writer) showPolicies() string {
	if w.Verdict.Policies.Admitting != "" {
		return "kubectl api-resources | grep -i polic"
	}
	return "kubectl get networkpolicy -A"
}

func (w *writer) showAgents() string {
	if w.Pattern.IsNode() {
		return "kubectl get pods -A -o wide --field-selector spec.nodeName=" + w.name(w.Pattern.Node)
	}
	return "kubectl get pods -A -o wide | grep netchecker-agent"
}

func (w *writer) forwardFilter() string {
	if name := w.context.Forwarder.Name; name != "" {
		return "a drop in " + name
	}
	return "a filter for forwarded packets"
}

// showForwardFilter returns the command that shows what filters forwarded packets: eBPF and Open vSwitch pass no chain.
func (w *writer) showForwardFilter() string {
	return w.inFamily(advice.CheckFilter)
}

// showTunnelFilter returns the command for the family of the tunnel's outer packets.
func (w *writer) showTunnelFilter() string {
	if w.context.Transport.IsIPv6 {
		return advice.InFamily(mesh.IPv6, advice.CheckFilter)
	}
	return advice.CheckFilter
}

// acceptTransport returns the command that lets the outer packets of a tunnel pass. Tunnels have no authentication,
// so the rule is for the nodes' addresses alone.
func (w *writer) acceptTransport() string {
	t, program, chain := w.context.Transport, "iptables", "INPUT -s NODE_CIDR"
	if t.IsIPv6 {
		program = "ip6tables"
	}
	if w.Verdict.At == walk.Output {
		chain = "OUTPUT -d NODE_CIDR"
	}
	match := fmt.Sprint(t.Protocol)
	if t.Protocol == evidence.ProtocolUDP {
		match = "udp --dport " + w.transportPort()
	}
	return fmt.Sprintf("%s -I %s -p %s -j ACCEPT", program, chain, match)
}

// transportFilter returns the expression with which tcpdump shows the outer packets of a tunnel.
func (w *writer) transportFilter() string {
	if t := w.context.Transport; t.Protocol != evidence.ProtocolUDP {
		return fmt.Sprint("proto ", t.Protocol)
	}
	return "udp port " + w.transportPort()
}

func (w *writer) transportPort() string {
	if port := w.context.Transport.Port; port != 0 {
		return fmt.Sprint(port)
	}
	return "PORT"
}

// showTunnel returns the commands that show where a tunnel leads.
func (w *writer) showTunnel() string {
	if w.context.TunnelKind == "vxlan" {
		return w.inFamily("ip -d link; bridge fdb show; ip neigh")
	}
	return w.inFamily("ip -d link; ip route")
}

// showTunnelEnds is the command that shows the other ends of a tunnel.
func (w *writer) showTunnelEnds() string {
	if w.context.Transport.EndIsNextHop {
		return "ip route show dev " + w.Verdict.Args.Device
	}
	return "bridge fdb show dev " + w.Verdict.Args.Device
}

// throughTunnel names the tunnel that the failing paths take, if there is one.
func (w *writer) throughTunnel() string {
	if w.context.Tunnel == "" || !w.Pattern.PodsFail() {
		return ""
	}
	if t := w.context.Transport; t.Protocol != 0 && (w.context.LookupsSucceed || t.Dev != w.context.Tunnel) {
		return " Pods reach other nodes by " + t.String() + "."
	}
	if w.context.TunnelKind == dataplane.OpenVSwitch { // only the node's own packets take that port
		return " Open vSwitch forwards pod traffic."
	}
	return " Pod traffic takes the device " + w.context.Tunnel + "."
}

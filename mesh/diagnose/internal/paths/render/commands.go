package render

import (
	"fmt"
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/internal/dataplane"
	"netchecker/mesh/diagnose/internal/paths/advice"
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
	if f := w.context.Forwarder; f.Command != "" {
		return fmt.Sprintf("%s on %s: %s", f.Where, w.name(w.context.Example), f.Command)
	}
	return w.inFamily(advice.CheckFilter)
}

// showTunnelFilter returns the command for the family of the tunnel's outer packets.
func (w *writer) showTunnelFilter() string {
	if w.context.IsTunnelOverIPv6 {
		return advice.InFamily(mesh.IPv6, advice.CheckFilter)
	}
	return advice.CheckFilter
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
	if slices.Contains([]string{"ipip", "sit", "gre"}, w.context.TunnelKind) { // next hops are their ends
		return "ip route show dev " + w.Verdict.Args.Device
	}
	return "bridge fdb show dev " + w.Verdict.Args.Device
}

func (w *writer) tunnelAddressSource() string { return dataplane.TunnelAddress(w.Verdict.Args.Device) }

// throughTunnel names the tunnel that the failing paths take, if there is one.
func (w *writer) throughTunnel() string {
	if w.context.Tunnel == "" || !w.Pattern.PodsFail() {
		return ""
	}
	return " Pod traffic takes the device " + w.context.Tunnel + "."
}

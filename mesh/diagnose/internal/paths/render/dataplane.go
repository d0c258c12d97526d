package render

import "netchecker/mesh/diagnose/internal/dataplane"

// This file has the arguments that depend on the data plane.

// policy names the kind of policy that may deny the lost packets.
func (w *writer) policy() string {
	if by := w.Verdict.Policies.Admitting; by != "" {
		return "a policy of the CNI or of the whole cluster (the NetworkPolicies in namespace " + by + " admit this)"
	}
	return "a NetworkPolicy"
}

func (w *writer) forwardFilter() string {
	if name := w.context.Forwarder.Name; name != "" {
		return "a drop in " + name
	}
	return "a filter for forwarded packets"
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

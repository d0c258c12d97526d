package remedy

import (
	"net/netip"
	"strings"
	"testing"

	"netchecker/mesh/diagnose/causes"
)

func stepsOfOpening(o Opening) (steps []causes.Step) {
	for _, a := range o.Advice() {
		steps = append(steps, Context{IsProven: true}.Steps(a)...)
	}
	return steps
}

func TestOpening_HasAPlaceholderForUnusableNetworks(t *testing.T) {
	var many []netip.Prefix
	for i := range byte(maxNetworks + 1) {
		many = append(many, netip.PrefixFrom(netip.AddrFrom4([4]byte{10, i}), 24))
	}
	for _, nodes := range [][]netip.Prefix{nil, many, {netip.MustParsePrefix("0.0.0.0/0")}} {
		o := Opening{Rules: []Accept{{Hook: Input, From: OfNodes}}, Nodes: nodes, Uplink: "eth0"}
		for _, s := range stepsOfOpening(o)[1:] {
			if s.Ready || s.Keep.Ready || !strings.Contains(s.Command, "<NODE_CIDR>") {
				t.Errorf("%v: %+v", nodes, s)
			}
		}
	}
}

func TestOpening_TakesNoSyntaxFromNames(t *testing.T) {
	networks := []netip.Prefix{netip.MustParsePrefix("10.244.0.0/16")}
	for _, name := range []string{"a; odd", "a'odd", "-odd", "a/odd", "$(odd)"} {
		for _, f := range []Firewall{Firewalld, NFTables, IPTablesLegacy} {
			s := stepsOfOpening(Opening{
				Rules: []Accept{{Hook: Input, From: OfPods}}, Pods: networks, Uplink: name,
				Chains: []Chain{{Firewall: f, Hook: Input, Family: name, Table: name, Name: name}},
			})[0]
			if s.Ready || strings.Contains(s.Command+s.Keep.Command+s.Undo.Command, "odd") {
				t.Errorf("%q: %+v", name, s)
			}
		}
	}
}

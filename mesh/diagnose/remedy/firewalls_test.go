package remedy

import (
	"net/netip"
	"strings"
	"testing"

	"netchecker/mesh/diagnose/causes"
	"netchecker/probe/evidence/firewall"
)

var tunnelOpening = Opening{
	Rules: []Accept{{Hook: Input, From: OfNodes, Protocol: UDP, Ports: []uint16{8472}}},
	Nodes: []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")},
}

func stepsOfOpening(c Context, o Opening) []causes.Step {
	c.IsProven = true
	return c.Steps(o.Advice()[0])
}

func TestOpening_SaysWhatToAllowAndHowToInspect(t *testing.T) {
	const words = "In the firewall, allow UDP 8472 from 192.0.2.0/24."
	const query = "netchecker-agent -inspect 'in udp/8472 from 192.0.2.0/24'"
	const debug = "kubectl debug node/node3 -n kube-system -it --profile=sysadmin --image="
	image := func(reference string) Values { return Values{"agentImage": AgentImage(reference)} }
	for want, c := range map[string]Context{
		debug + "example.org/agent:v1 -- /" + query: {Nodes: []string{"node3"}, Values: image("example.org/agent:v1")},
		debug + "<AGENT_IMAGE> -- /" + query:        {Example: "node3", Values: image("agent;id")},
		"sudo " + query:                             {Nodes: []string{"node3"}, IsPlainHosts: true},
	} {
		steps := stepsOfOpening(c, tunnelOpening)
		if len(steps) != 2 || steps[0].Text != words || steps[0].Command != "" ||
			steps[1].Command != want || steps[1].Ready == strings.Contains(want, "<") {
			t.Errorf("got %+v, want %s", steps, want)
		}
	}
}

func TestOpening_NamesNoUnusableNetworks(t *testing.T) {
	var many []netip.Prefix
	for i := range byte(maxNetworks + 1) {
		many = append(many, netip.PrefixFrom(netip.AddrFrom4([4]byte{10, i}), 24))
	}
	for _, nodes := range [][]netip.Prefix{nil, many, {netip.MustParsePrefix("0.0.0.0/0")}} {
		o := tunnelOpening
		o.Nodes = nodes
		text := stepsOfOpening(Context{}, o)[0].Traffic
		traffic, err := firewall.ParseTraffic(text)
		if err != nil || !strings.Contains(firewall.Commands(firewall.UFW, traffic), "from <NETWORK> ") {
			t.Errorf("%v: %q, %v", nodes, text, err)
		}
	}
}

func TestOpening_OpensNoPortsForAnUnknownOne(t *testing.T) {
	o := Opening{Rules: []Accept{{Hook: Input, From: OfNodes, Protocol: UDP, Ports: []uint16{0}}}}
	if steps := stepsOfOpening(Context{}, o); steps[0].Traffic != "" || !strings.HasSuffix(steps[1].Command, " drops") {
		t.Errorf("got %+v", steps)
	}
}

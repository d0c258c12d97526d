package remedy

import (
	"cmp"
	"regexp"

	"netchecker/internal/images"
	"netchecker/mesh/diagnose/causes"
)

var imageReference = regexp.MustCompile(`^[a-z0-9][A-Za-z0-9_./:@-]{0,400}$`)

// AgentImage is the image of the agents; for "", the one that this program was built for.
func AgentImage(reference string) Value {
	built := images.Default()
	reference = cmp.Or(reference, built.Reference(built.Agent))
	return valueIf(imageReference.MatchString(reference), reference)
}

// renderInspection gives a step the command that runs the agent's -inspect on a node. The debugger's pod is
// privileged, which kube-system admits on any cluster; netchecker's own namespace may be gone after netcheck test.
func (c Context) renderInspection(s Step) causes.Step {
	s.Command = "sudo netchecker-agent -inspect " + s.inspects
	if c.IsPlainHosts {
		return c.renderItem(s, 0)
	}
	s.Command = "kubectl debug node/{node} -n kube-system -it --profile=sysadmin --image={agentImage} -- " +
		"/netchecker-agent -inspect " + s.inspects
	place, nodes := c.place(s)
	node := cmp.Or(c.example(), c.Peer)
	if len(nodes) > 0 {
		node = nodes[0]
	}
	if len(nodes) > 1 || place == causes.OnAllNodes {
		s.Text += " Repeat it for each node."
	}
	s.Text += " This only reads, and leaves a finished pod."
	c.Values = c.Values.With(Values{"node": Name(node)})
	step := c.renderItem(s, 0)
	step.Place = causes.Anywhere
	return step
}

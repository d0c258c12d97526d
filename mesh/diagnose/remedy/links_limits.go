package remedy

import "netchecker/mesh/diagnose/causes"

var limitRemedies = []*Remedy{
	{Causes: of(causes.ConntrackFull), Steps: []Step{
		raiseLimit("Raise net.netfilter.nf_conntrack_max.",
			"Raise it in any program that sets it at its start, too (conntrack.min of a service proxy)."),
		sampleFlows,
	}},
	{Causes: of(causes.NeighborTableFull), Steps: []Step{
		raiseLimit("Raise {setting|gc_thresh3}.", "Raise gc_thresh2 to half of that, too."), CheckNeighborTable,
	}},
	{Causes: of(causes.BacklogFull), Steps: []Step{
		raiseLimit("Raise net.core.netdev_max_backlog.", "Also spread the interface's interrupts over more CPUs."),
		CheckBacklog,
	}},
	{Causes: of(causes.NATPortsExhausted), Steps: []Step{
		advise(Node, "Give masquerading more ports or addresses, or stop what opens so many connections."),
		ShowNAT, sampleFlows,
	}},
}

// sampleFlows relies on the order of the kernel's hash table, which is random.
var sampleFlows = checkAt(Node, "List a sample of the flows.", "conntrack -L -f {family} | grep -m 30 src=",
	"A source address that has most of them.")

func raiseLimit(text, keep string) Step {
	s := SetSysctl
	s.Text, s.Keep.Text = text, keep
	return s
}

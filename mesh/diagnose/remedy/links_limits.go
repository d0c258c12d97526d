package remedy

import "netchecker/mesh/diagnose/causes"

var limitRemedies = []*Remedy{
	{Causes: of(causes.ConntrackFull), Steps: []Step{
		raiseLimit("Raise net.netfilter.nf_conntrack_max.",
			"Raise it in any program that sets it at its start, too (conntrack.min of a service proxy)."),
		countFlows,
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
		checkAt(Node, "List the rules that limit the ports.",
			"{ {iptables}-save -t nat; nft list ruleset; } 2>/dev/null | grep -iE '(masquerade|snat) .*to'",
			"A narrow range of ports."),
		countFlows,
	}},
}

var countFlows = checkAt(Node, "Count the flows by their source.",
	"conntrack -L -f {family} | cut -d= -f2 | cut -d' ' -f1 | sort | uniq -c | sort -rn | head -5",
	"An address with far more flows than the others.")

func raiseLimit(text, keep string) Step {
	s := SetSysctl
	s.Text, s.Keep.Text = text, keep
	return s
}

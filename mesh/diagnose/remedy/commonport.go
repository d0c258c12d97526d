package remedy

import "netchecker/mesh/diagnose/causes"

// PassPodTraffic is for a filter that admits netchecker's ports between pods, and not a common one.
var PassPodTraffic = &Remedy{
	Kinds: ofKinds(causes.PortBlocked), When: "If a common port is filtered between pods",
	Steps: []Step{
		checkAt(Node, "Capture the next attempt, which comes within a minute.",
			"timeout 70 tcpdump -nn -c 4 -i any tcp dst port 80 and dst host {podIP}",
			"If nothing reaches this pod's node, the filter is between the nodes or on the sending one."),
		advise(Network, "Allow all ports between the pods' addresses, or those that applications use. "+
			"If the filter is intended, accept this finding."),
	},
}

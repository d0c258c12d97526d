package remedy

import "netchecker/mesh/diagnose/causes"

var firewallRemedies = []*Remedy{}

// The checks that many remedies and possible causes share.
var (
	// ShowFilter lists what drops or rejects packets on a node.
	ShowFilter = Step{
		Action: causes.Check, Text: "List the rules that drop or reject packets.",
		Command: "{ nft list ruleset; {iptables}-legacy-save -c; } 2>/dev/null | grep -iE 'drop|reject'",
		LookFor: "A rule or policy that matches the lost packets, or whose counter grows.",
	}
	// ShowNAT lists the rules that translate addresses on a node.
	ShowNAT = Step{
		Action: causes.Check, Text: "List the rules that translate addresses.",
		Command: "{ nft list ruleset; {iptables}-legacy-save -c; } 2>/dev/null | grep -iE '[sd]nat|masq|redirect'",
		LookFor: "A rule that matches the lost packets, and that healthy nodes do not have.",
	}
)

package remedy

import "netchecker/mesh/diagnose/causes"

// This file has the steps that open a node's firewall. Opening.Advice selects among them.

// Firewall is a program that filters a node's packets, as the step that identifies it prints it.
type Firewall string

// The firewalls.
const (
	Firewalld      Firewall = "firewalld"
	UFW            Firewall = "ufw"
	NFTables       Firewall = "nftables"
	IPTablesNFT    Firewall = "iptables-nft"
	IPTablesLegacy Firewall = "iptables-legacy"
)

var openFirewall = &Remedy{
	Causes: of(causes.HostFirewallDrop, causes.HostFirewallReject, causes.ForwardDropped, causes.AgentPortBlocked,
		causes.VXLANPortBlocked, causes.VXLANBlocked, causes.TCPFiltered, causes.UDPFiltered, causes.ICMPFiltered,
		causes.PolicyOrFilter),
	When: "If a node is proven to drop the packets",
	Steps: []Step{
		identifyFirewall,
		openZone.under(Firewalld), addPolicy.under(Firewalld), openUFW.under(UFW), openBeforeUFW.under(UFW),
		openAllChains.under(NFTables), openIPTables.under(IPTablesNFT), precedeDrops.under(IPTablesNFT),
		openOtherPorts, ShowFilter, CheckIPsecBlock,
	},
}

// under makes a step the alternative for one firewall.
func (s Step) under(f Firewall) Step {
	s.If = string(f)
	return s
}

const (
	acceptTraffic = "Accept {traffic|the lost traffic from the addresses of the cluster}"

	// eachOwnChain begins an awk program over the base chains of nftables, with the table in t and the chain in c. It
	// skips the chains that enforce NetworkPolicies, and those of firewalld and iptables-nft, which reject foreign
	// rules.
	eachOwnChain = `awk '$1=="table" {t=$2" "$3} $1=="chain" {c=$2} !/type filter/ || t !~ /^(inet|{nftFamily}) / || ` +
		`t" "c ~ /kube|calico|kindnet|firewalld .*_|^ip6? [a-z]+ [A-Z]+$/ { next } `
	// eachSavedRule begins an awk program over the rules of iptables, with the table in t.
	eachSavedRule = `{program}-save | awk '/^\*/ {t=substr($1,2)} `

	// nftablesFiles are those that Debian and RHEL load at boot.
	nftablesFiles = "/etc/nftables.conf /etc/sysconfig/nftables.conf"

	inZone = "--zone=$(firewall-cmd --get-zone-of-interface={zoneDevice} 2>/dev/null || " +
		"firewall-cmd --get-default-zone)"
)

// These keep a cure of the probes from hiding what else the firewall blocks.
var (
	openOtherPorts  = advise(Node, "Open the other ports that your cluster needs too, since they were not probed.")
	openOtherBlocks = advise(Node, "Repeat this for the rest of the pod CIDR: these are only the agents' networks.")
)

// identifyFirewall may also name a firewall that drops other packets, whose steps then accept nothing more. Unlike
// nftables, iptables-nft has no table of family inet, and names its chains in capitals.
var identifyFirewall = Step{
	Action: causes.Identify, NeedsProof: true,
	Text: "Find out which firewall runs, then allow {traffic|the lost traffic}{peers|} in it.",
	Command: `{ firewall-cmd -q --state && echo firewalld; LC_ALL=C ufw status | grep -qw active && echo ufw; ` +
		`nft list chains | grep -vE 'firewalld|ufw|cali' | grep -qE 'inet|chain [^A-Z]*$' && echo nftables; ` +
		`for v in nft legacy; do {iptables}-$v-save | grep -vE 'KUBE|cali' | grep -qE 'DROP|REJECT' && ` +
		`echo iptables-$v; done; } 2>/dev/null | sort`,
}

// CheckIPsecBlock is for refused sends, since not every kernel counts those of IPsec.
var CheckIPsecBlock = checkAt(Node, "If sending still fails, list the IPsec policies that block.",
	"ip xfrm policy list action block", "A policy that matches the other node. It refuses packets as a firewall does.")

var (
	openZone = Step{
		Action: causes.Fix, NeedsProof: true, Text: acceptTraffic + " in firewalld.",
		Command: "firewall-cmd " + inZone + " {addRichRules}",
		Keep:    Instruction{Command: "firewall-cmd --permanent " + inZone + " {addRichRules}"},
		Undo: Instruction{
			Command: "for p in '' --permanent; do firewall-cmd $p " + inZone + " {removeRichRules}; done",
		},
	}
	// addPolicy avoids the zone trusted, which would open all ports of the node to pods. A new policy needs a reload,
	// in which firewalld 1.3 flushes the rules of kube-proxy and the CNI. So nft applies it, unless firewalld prevents
	// that.
	addPolicy = Step{
		Action: causes.Fix, NeedsProof: true, Text: acceptTraffic + " in a policy of firewalld.",
		Command: "firewall-cmd -q --permanent --new-policy={policy}; " +
			"for o in --add-ingress-zone={ingressZone} --add-egress-zone=ANY {addRichRules}; " +
			`do firewall-cmd --permanent --policy={policy} "$o"; done && ` +
			"{ nft '{insertRules}' || firewall-cmd --reload; }",
		Keep: Instruction{Text: "The policy is permanent."},
		Undo: Instruction{
			Text:    "The reload may flush the rules of other programs until they write them again.",
			Command: "firewall-cmd --permanent --delete-policy={policy} && firewall-cmd --reload",
		},
	}

	openUFW = Step{
		Action: causes.Fix, NeedsProof: true, Text: acceptTraffic + " in ufw.", Command: "ufw {prependRule}",
		Keep: Instruction{Text: "The rule is permanent."}, Undo: Instruction{Command: "ufw {deleteRule}"},
	}
	// openBeforeUFW is for the protocols that ufw's own rules cannot name, such as ICMP and IPIP.
	openBeforeUFW = Step{
		Action: causes.Fix, NeedsProof: true, Text: acceptTraffic + " ahead of ufw's rules.",
		Command: "{iptables} -w -I {rule}", Keep: Instruction{Command: keepInFile}, Undo: undoIPTables,
	}

	// openAllChains changes each base chain of a hook, since an accept in one does not override a drop in another.
	openAllChains = Step{
		Action: causes.Fix, NeedsProof: true, Text: acceptTraffic + " in nftables.",
		Command: "nft list chains | " + eachOwnChain + "{printRules}' | nft -f -",
		// The chains come from the file, since a rule for any other chain would keep it from loading. awk does not
		// understand every syntax, so nft checks the result.
		Keep: Instruction{
			Text: "If an included or other file defines the chain, add the rule there.",
			Command: `for f in $(ls ` + nftablesFiles + ` 2>/dev/null); do sed 's/#.*//; s/[{}]/\n/g' $f | ` +
				eachOwnChain + `{printRules} BEGIN {print ""}' >>$f; ` +
				`nft -cf $f || { sed -i /{tag}/d $f; false; }; done`,
		},
		Undo: Instruction{
			Command: `sed -i /{tag}/d ` + nftablesFiles + ` 2>/dev/null; nft -a list ruleset | ` +
				`awk '$1=="table" {t=$2" "$3} $1=="chain" {c=$2} ` +
				`/{tag}/ {print "delete rule",t,c,"handle",$NF}' | nft -f -`,
		},
	}
	// openChain is openAllChains for a known chain.
	openChain = Step{
		Action: causes.Fix, NeedsProof: true, Text: openAllChains.Text, Command: "nft '{insertRules}'",
		Keep: openAllChains.Keep, Undo: openAllChains.Undo,
	}

	openIPTables = Step{
		Action: causes.Fix, NeedsProof: true, Text: acceptTraffic + " in iptables{caveat|}.",
		Command: "{program} -w {position} {rule}", Keep: keepIPTables, Undo: undoIPTables,
	}
	// precedeDrops inserts rules directly ahead of the first drop of each built-in chain. Rules that set marks or
	// enforce NetworkPolicies thus keep their effect; a later jump to Calico or kube-router is repeated ahead of the
	// new rules.
	precedeDrops = Step{
		Action: causes.Fix, NeedsProof: true,
		Text: "{acceptThem|If the packets are still lost, accept them} ahead of the rules that drop{caveat|}.",
		Command: eachSavedRule + `/^-A/ {k=t $2; n[k]++} /^-A ({chains}) .*-j (DROP|REJECT)/ && !at[k] ` +
			`{at[k]="-t "t" -I "$2" "n[k]; {printRules}} at[k] && /-j (cali|KUBE-ROUTER)-/ {print at[k],"-j",$NF}' | ` +
			`xargs -rL1 {program} -w -m comment --comment {tag}`,
		Keep: Instruction{Text: "Correct the rule that drops in the file or program that wrote it."},
		Undo: undoIPTables,
	}

	keepIPTables = Instruction{
		Text: "Without netfilter-persistent, add the rule to the file that your system loads. " +
			"Do not save the running rules, which include those of other programs.",
		Command: "test ! -e {file} || " + keepInFile,
	}
	undoIPTables = Instruction{
		Command: "sed -i /{tag}/d {file} 2>/dev/null; " + eachSavedRule +
			`/{tag}/ {$1="-D"; print "-t",t,$0}' | xargs -rL1 {program} -w`,
	}
)

const keepInFile = `sed -i '/^\*{table}/,/^COMMIT/s|^COMMIT|-I {rule}\n&|' {file}`

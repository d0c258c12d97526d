package firewall

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// writeSourceNAT reports the rules that give packets a source address, and how to delete them.
func (n *Node) writeSourceNAT(b *strings.Builder, source netip.Addr) {
	rules := n.rules(func(r placedRule) bool { return r.Verdict == SNAT && r.Target == source.String() })
	if len(rules) == 0 {
		fmt.Fprintf(b, "Found no rule that names the source address %s. A router may translate the packets.\n", source)
		writeList(b, "translates addresses", n.rules(isOtherNAT))
		return
	}
	writeList(b, "gives packets the source address "+source.String(), rules)
	f := fix{
		apply: step{text: "Unless the node should own that address, list each rule and delete it. " +
			"The last command ends the connections that use the address."},
		keep: step{text: "Remove the rules from the file or program that wrote them."},
		undo: step{text: "Add the listed rules again."},
	}
	for _, r := range slices.Backward(rules) { // a deletion renumbers the rules after it
		n.addDeletion(&f.apply, r, source.Is6())
	}
	if len(f.apply.commands) == 0 {
		f = fix{apply: step{text: "Correct the rules in the program that wrote them."}}
	} else {
		f.apply.add("conntrack -D --reply-dst %s", source.String())
	}
	writeFixes(b, []fix{f})
	n.writeEnding(b)
}

func (n *Node) addDeletion(s *step, r placedRule, isIPv6 bool) {
	c := r.chain
	isOfIPTables := slices.ContainsFunc(n.Chains, func(base *Chain) bool {
		return base.Hook != "" && base.sibling("") == c.sibling("") && base.tool() != NFTables
	})
	switch {
	case !c.isChangeable(), ProgramOf(c.Table, c.Name) != "", c.Table == "firewalld":
	case isOfIPTables:
		program := site{Traffic: Traffic{IsIPv6: isIPv6}, base: c, files: n.Files}.iptables()
		s.add("%s -S %s %s", program, c.Name, strconv.Itoa(r.Number))
		s.add("%s -D %s %s", program, c.Name, strconv.Itoa(r.Number))
	default:
		s.add("nft --handle list chain %s", c.nftName())
		s.add("nft delete rule %s handle %s", c.nftName(), strconv.FormatUint(r.Handle, 10))
	}
}

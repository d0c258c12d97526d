package firewall

import (
	"io/fs"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file words the commands that remove a rule, or addresses from a set.

// removalFix has no commands if there are none for the rule.
func (n *Node) removalFix(r *removal) fix {
	s := site{Traffic: Traffic{Flows: []Flow{r.hit.flow}, IsIPv6: r.isIPv6}, base: r.chain, files: n.Files}
	switch {
	case r.naming.Set != "" && !plainName.MatchString(r.naming.Set):
		return fix{}
	case r.members != nil && s.runsFail2ban() && s.isBan(r):
		return s.unban(r)
	case r.naming.Set != "":
		return s.removeMembers(r)
	case r.IsOfMap:
		return fix{}
	case r.hit.owner() == Firewalld:
		return s.removeInFirewalld(r)
	case s.ufwRuleOf(r) != nil:
		return s.removeInUFW(r)
	case r.hit.base.tool() == NFTables || r.chain.IsNative:
		return s.removeInNFTables(r)
	}
	return s.removeInIPTables(r)
}

// effect says what passes after a rule is deleted.
func (r *removal) effect() string {
	if r.selection != "" {
		return "Delete the rule. If it protects the node from outsiders, limit it to them instead."
	}
	if r.members == nil {
		return "Delete the rule. Other sources can then send this traffic too, unless another rule drops it."
	}
	return "Delete the rule. The other rules still apply to these addresses."
}

func (s site) runsFail2ban() bool {
	_, err := fs.Lstat(s.files, "run/fail2ban/fail2ban.sock")
	return err == nil
}

// banName matches the sets and chains of fail2ban's actions, and the comments of its rules in ufw.
var banName = regexp.MustCompile(`^(?:addr6?-set-|f2b-|by Fail2Ban after \d+ attempts against )([\w.-]+)$`)

func (s site) isBan(r *removal) bool { return s.jail(r) != "" }

// jail returns "" unless fail2ban has written the rule.
func (s site) jail(r *removal) string {
	name := r.chain.Name
	switch rule := s.ufwRuleOf(r); {
	case r.naming.Set != "":
		name = r.naming.Set
	case rule != nil:
		name = rule.comment
	}
	m := banName.FindStringSubmatch(name)
	if m == nil || !plainName.MatchString(m[1]) {
		return ""
	}
	if r.isIPv6 && r.naming.isOfIPSet() {
		return strings.TrimSuffix(m[1], "6")
	}
	return m[1]
}

// unban leaves the rule to fail2ban, which would write a deleted one again at its next start.
func (s site) unban(r *removal) (f fix) {
	f.apply.text = "Lift the ban of fail2ban, in all its jails."
	f.keep.text = "Find the failed logins in fail2ban's log, or add the nodes to its ignoreip."
	for _, member := range r.memberNames() {
		f.apply.add("fail2ban-client unban %s", member)
		f.undo.add("fail2ban-client set %s banip %s", s.jail(r), member)
	}
	return f
}

func (s site) removeMembers(r *removal) (f fix) {
	set := r.naming.Set
	ofFirewalld := s.read("/etc/firewalld/ipsets/" + set + ".xml")
	f.apply.text = "Remove " + choose(len(r.members) > 1, "them", "it") + " from the set. Its other addresses stay."
	f.keep.text = "Correct the file or program that fills the set."
	for _, member := range r.memberNames() {
		switch {
		case r.chain.Table == "firewalld", ofFirewalld != "" && r.naming.isOfIPSet():
			spelt := spellingIn(ofFirewalld, ">", member, "<")
			f.changeFirewalld("--ipset="+set, "entry="+choose(spelt == "", member, spelt), spelt != "")
		case r.naming.isOfIPSet():
			f.apply.add("ipset del %s %s", set, member)
			f.undo.add("ipset add %s %s", set, member)
		case !r.IsOfMap || r.Verdict.Drops() || plainName.MatchString(r.Target):
			place := r.chain.Family + " " + r.chain.Table + " " + set
			verdict := choose(r.IsOfMap, ": "+string(r.Verdict)+" "+r.Target, "")
			f.apply.add("nft 'delete element %s { %s }'", place, member)
			f.undo.add("nft 'add element %s { %s %s }'", place, member, verdict)
		}
	}
	return f
}

func (s site) removeInNFTables(r *removal) (f fix) {
	chain, handle := r.chain.nftName(), strconv.FormatUint(r.Handle, 10)
	terms := r.terms(r.isIPv6)
	rule := r.forNFT(terms, r.isIPv6)
	f.apply.text, f.keep.text, f.removesOneRule = r.effect(), keepAtSource, true
	switch {
	case rule != "" && r.isOfSet():
		at := slices.IndexFunc(terms, func(t term) bool { return t.Condition == r.naming.Condition })
		terms[at].values = slices.DeleteFunc(terms[at].values, func(value string) bool {
			return slices.Contains(r.memberNames(), value)
		})
		// "replace rule" makes nft 1.0.6 abort if the list has a range.
		f.apply.text = "Replace the rule by one for its other addresses."
		f.apply.add("nft --echo --handle 'insert rule %s handle %s %s'", chain, handle, r.forNFT(terms, r.isIPv6))
		f.apply.add("nft delete rule %s handle %s", chain, handle)
		f.undo.text = "Use the handle that the fix has printed."
		f.undo.add("nft 'insert rule %s handle <HANDLE> %s'", chain, rule)
		f.undo.add("nft delete rule %s handle <HANDLE>", chain)
	case r.isOfSet():
	case rule == "":
		f.listFirst("nft --handle list chain " + chain)
		f.apply.add("nft delete rule %s handle %s", chain, handle)
	default:
		f.apply.add("nft delete rule %s handle %s", chain, handle)
		if position := r.chain.position(r.Rule); position > 1 {
			f.undo.add("nft 'add rule %s index %s %s'", chain, strconv.Itoa(position-2), rule)
		} else {
			f.undo.add("nft 'insert rule %s %s'", chain, rule)
		}
		s.commentOut(&f, nftablesFiles, r.chain, rule)
	}
	return f
}

func (s site) removeInIPTables(r *removal) (f fix) {
	if r.isOfSet() {
		return f
	}
	program, chain, position := s.iptables(), r.chain.Name, strconv.Itoa(r.chain.position(r.Rule))
	f.apply.text, f.keep.text, f.removesOneRule = r.effect(), keepAtSource, true
	rule := r.forIPTables(r.isIPv6)
	if rule == "" {
		f.listFirst(program + " -S " + chain + " " + position)
		f.apply.add("%s -D %s %s", program, chain, position)
		return f
	}
	f.apply.add("%s -D %s %s", program, chain, rule)
	f.undo.add("%s -I %s %s %s", program, chain, position, rule)
	ofUFW := "/etc/ufw/before" + choose(r.isIPv6, "6", "") + ".rules"
	s.commentOut(&f, append(s.iptablesFiles(), ofUFW), r.chain, "-A "+chain+" "+rule)
	return f
}

// listFirst is for a rule that no command here can write again.
func (f *fix) listFirst(command string) {
	f.apply.text += " First see that the listed rule is still this one, and save it."
	f.apply.add("%s", command)
	f.undo.text = "Add the listed rule again."
}

var (
	// plainLine matches what sed takes literally within quotes, apart from the dot.
	plainLine = regexp.MustCompile(`^([A-Za-z0-9_.,:/!"{}@+=()-]+ ?)+$`)
	// optionalWords are those by which two spellings of a rule may differ.
	optionalWords = regexp.MustCompile(`-m (tcp|udp|icmp6?)\b|/(32|128)\b|--reject-with icmp6?-port-unreachable|` +
		`with icmp\w* (type )?port-unreachable|\btype\b|packets \d+ bytes \d+|[",]`)
	// directedWords say which end their value is, and so stay with it.
	directedWords = regexp.MustCompile(`(-[sdio]|[sd]addr|[sd]ports?|[io]ifname) +`)
	// tableLine begins a table of iptables-save or nft, and chainLine a chain of nft.
	tableLine = regexp.MustCompile(`^\s*(?:\*|table\s+(?:\w+\s+)?)([\w.-]+)\s*\{?\s*$`)
	chainLine = regexp.MustCompile(`^\s*chain\s+([\w.-]+)`)
)

// commentOut disables the line of a boot file that has a rule, if there is exactly one and that is in the rule's chain.
func (s site) commentOut(f *fix, files []string, chain *Chain, rule string) {
	essence := func(line string) []string {
		line = optionalWords.ReplaceAllString(line, " ")
		return slices.Sorted(strings.FieldsSeq(directedWords.ReplaceAllString(line, "$1=")))
	}
	want, tag := essence(rule), tagOf(s.base.Table+rule)
	for _, file := range files {
		var lines []string
		isInTable, isInChain, isOwn := true, true, false
		for line := range strings.Lines(s.read(file)) {
			if table := tableLine.FindStringSubmatch(line); table != nil {
				isInTable = table[1] == chain.Table
			}
			if name := chainLine.FindStringSubmatch(line); name != nil {
				isInChain = name[1] == chain.Name
			}
			if slices.Equal(essence(line), want) {
				lines = append(lines, line)
				isOwn = isInTable && isInChain
			}
		}
		if len(lines) == 1 && isOwn && plainLine.MatchString(strings.TrimSpace(lines[0])) {
			f.keep.text = "Turn its line into a comment."
			f.keep.add(`sed -i 's|^\s*%s\s*$|#%s &|' %s`, strings.TrimSpace(lines[0]), tag, file)
			f.undo.add("sed -i 's|^#%s ||' %s", tag, file)
		}
	}
}

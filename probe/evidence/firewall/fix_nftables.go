package firewall

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

// nftablesFiles are those that Debian and RHEL load at boot.
var nftablesFiles = []string{"/etc/nftables.conf", "/etc/sysconfig/nftables.conf"}

func (s site) inNFTables() (f fix) {
	f.apply = s.nftCommands("nft --echo --handle")
	f.undo.text = "Use each handle that the fix has printed."
	f.undo.add("nft delete rule %s handle <HANDLE>", s.base.nftName())
	f.keep.text = keepAtSource
	for _, file := range nftablesFiles {
		if !s.base.isDefinedIn(s.nftWords(file, maxIncludes)) { // a rule for another chain keeps a file from loading
			continue
		}
		text, hasCommand := s.keepInFile(file, s.nftRules())
		f.keep.text = text
		if hasCommand {
			for _, rule := range s.nftRules() {
				f.keep.add("sed -i '$a %s %s %s' %s", s.nftVerb(), s.base.nftName(), rule, file)
			}
			f.keep.add("nft --check -f %s", file)
		}
		f.undo.add("sed -i /%s/d %s", s.tag(), file)
	}
	return f
}

func (s site) nftCommands(program string) step {
	apply, place := step{text: s.effect()}, s.base.nftName()
	if s.before != nil && s.before.Handle != 0 {
		place += fmt.Sprintf(" handle %d", s.before.Handle)
	}
	for _, rule := range s.nftRules() {
		apply.add("%s '%s %s %s'", program, s.nftVerb(), place, rule)
	}
	return apply
}

func (s site) nftVerb() string { return choose(s.before == nil, "add rule", "insert rule") }

func (c *Chain) nftName() string { return c.Family + " " + c.Table + " " + c.Name }

func (s site) nftRules() (rules []string) {
	family := choose(s.IsIPv6, "ip6", "ip")
	for _, f := range s.Flows {
		rules = append(rules, nftMatch(family+" saddr", f.sources())+nftMatch(family+" daddr", f.destinations())+
			s.nftKind(f)+" accept comment "+s.tag())
	}
	return rules
}

func nftMatch(key string, values []string) string {
	switch len(values) {
	case 0:
		return ""
	case 1:
		return key + " " + values[0] + " "
	}
	return key + " { " + strings.Join(values, ", ") + " } "
}

func (s site) nftKind(f Flow) string {
	switch {
	case f.IsLoopback:
		return "iif lo"
	case f.IsReply:
		return choose(s.base.isStateless(), "", "ct state established,related")
	case f.Protocol == 0:
		return ""
	case f.Protocol == Ping:
		return choose(s.IsIPv6, "icmpv6", "icmp") + " type echo-request"
	case len(f.Ports) == 0:
		return "meta l4proto " + f.protocolName()
	}
	return nftMatch(f.protocolName()+" dport", strings.Fields(f.portList(" ")))
}

// maxIncludes bounds the depth of included files.
const maxIncludes = 3

var nftWord = regexp.MustCompile(`#.*|"[^"\n]*"|[{};\n]|[^\s{};#"]+`)

// nftWords returns the words of a file of nft and of those that it includes, without comments.
func (s site) nftWords(file string, depth int) (words []string) {
	for _, word := range nftWord.FindAllString(s.read(file), -1) {
		isIncluded := len(words) > 0 && words[len(words)-1] == "include" && depth > 0
		switch {
		case isIncluded:
			pattern := strings.Trim(word, `"`)
			if !path.IsAbs(pattern) {
				pattern = path.Join("/etc", pattern)
			}
			files, _ := fs.Glob(s.files, pattern[1:])
			words[len(words)-1] = "\n"
			for _, included := range files {
				words = append(words, s.nftWords(included, depth-1)...)
			}
		case word[0] != '#':
			words = append(words, word)
		}
	}
	return words
}

// isDefinedIn reports whether the words of a file define the chain, within its table or by a command of its own.
func (c *Chain) isDefinedIn(words []string) bool {
	begins := func(at int, want ...string) bool {
		return slices.Equal(words[at:min(len(words), at+len(want))], want)
	}
	depth, isInTable := 0, false
	for i, word := range words {
		switch {
		case word == "{":
			depth++
		case word == "}":
			depth--
		case depth == 0 && word == "table":
			isInTable = begins(i+1, c.Family, c.Table) || c.Family == "ip" && begins(i+1, c.Table)
		case depth == 0 && begins(i, "chain", c.Family, c.Table, c.Name, "{"),
			depth == 1 && isInTable && begins(i, "chain", c.Name):
			return true
		}
	}
	return false
}

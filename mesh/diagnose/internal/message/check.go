package message

import (
	"regexp"
	"slices"
	"strings"
)

var (
	// placed matches a command that says where to run it, and anywhere one that needs no node.
	placed   = regexp.MustCompile(`^((?:on|in|as|where) [^:]+): (.*)`)
	anywhere = regexp.MustCompile(`^(kubectl|netcheck|calicoctl|helm) `)
	iptables = regexp.MustCompile(`^(ip6?tables)( |-save)`)
)

// command is one command of a check, and where to run it.
type command struct{ place, text string }

// commandsOf splits a check. A place holds until the next one. The rules of iptables may be in nftables or in the
// legacy tables, which one command does not both list.
func commandsOf(place, check string) (list []command) {
	for text := range strings.SplitSeq(check, "; ") {
		if m := placed.FindStringSubmatch(text); m != nil {
			place, text = m[1], m[2]
		}
		switch {
		case text == "":
		case anywhere.MatchString(text):
			list = append(list, command{"", text})
		case iptables.MatchString(text):
			list = append(list, command{place, text}, command{place, iptables.ReplaceAllString(text, "$1-legacy$2")})
		default:
			list = append(list, command{place, text})
		}
	}
	return list
}

// joinChecks joins the commands of some checks, each once, and names the place wherever it changes.
func joinChecks(place string, checks ...string) string {
	var all []command
	var texts []string
	for _, check := range checks {
		for _, c := range commandsOf(place, check) {
			if slices.Contains(all, c) {
				continue
			}
			text := c.text
			if c.place != "" && (all == nil || all[len(all)-1].place != c.place) {
				text = c.place + ": " + text
			}
			all, texts = append(all, c), append(texts, text)
		}
	}
	return strings.Join(texts, "; ")
}

package lab

import (
	"fmt"
	"slices"
	"strings"
)

var builtinChains = []string{"PREROUTING", "INPUT", "FORWARD", "OUTPUT", "POSTROUTING"}

// RestartProxy stands in for a restart of the service proxy on a node: it writes its own rules again.
func (l *Lab) RestartProxy(node int) error {
	if err := l.loadServices(node); err != nil {
		return err
	}
	return l.syncRules(node, l.proxyRules(l.servicePlaces()), l.proxyRules(l.servicePlaces6()))
}

// syncRules rewrites the chains of one owner, and appends its missing rules to the built-in chains. The policies and
// the rules of others stay.
func (l *Lab) syncRules(node int, ipv4, ipv6 rules) error {
	var script string
	if !l.cfg.IPv6Only {
		script = syncScript("iptables", ipv4)
	}
	if l.cfg.IPv6 {
		script += syncScript("ip6tables", ipv6)
	}
	return l.shell(NodeName(node), script)
}

func syncScript(program string, owner rules) string {
	var own, builtin strings.Builder
	var table string
	for line := range strings.SplitSeq(restore(owner), "\n") {
		if name, ok := strings.CutPrefix(line, "*"); ok {
			table = name
		}
		rule, isRule := strings.CutPrefix(line, "-A ")
		chain, _, _ := strings.Cut(strings.TrimPrefix(rule, ":"), " ")
		switch {
		case !slices.Contains(builtinChains, chain):
			fmt.Fprintln(&own, line)
		case isRule:
			fmt.Fprintf(&builtin, "%[1]s -w -t %[2]s -C %[3]s 2>/dev/null || %[1]s -w -t %[2]s -A %[3]s\n",
				program, table, rule)
		}
	}
	return fmt.Sprintf("%s-restore -w --noflush <<'end'\n%send\n%s", program, &own, &builtin)
}

package read

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"netchecker/probe/evidence"
	"netchecker/probe/evidence/firewall"
)

// The messages and attributes of nftables, from linux/netfilter/nf_tables.h. What iptables-nft
// writes is read the same way.
const (
	nftSubsystem = unix.NFNL_SUBSYS_NFTABLES << 8
	nftNewChain  = nftSubsystem | unix.NFT_MSG_NEWCHAIN
	nftGetChain  = nftSubsystem | unix.NFT_MSG_GETCHAIN
	nftNewRule   = nftSubsystem | unix.NFT_MSG_NEWRULE
	nftGetRule   = nftSubsystem | unix.NFT_MSG_GETRULE
	nfGenSize    = 4
)

// chainKey names a chain.
type chainKey struct {
	family      byte
	table, name string
}

// maxChainsSeen bounds what is remembered while reading: a service has several chains.
const maxChainsSeen = 100_000

// firewall reads the packet filter, for which NET_ADMIN is needed.
func (r *reading) firewall() {
	f, cut, err := readFirewall(r.part(), r.rankDrop)
	r.missing("firewall", err)
	r.LeftOut.FirewallRules = cut
	if err == nil {
		r.Firewall = f
		r.legacyFirewall(f)
	}
}

// rankDrop puts the rules for other addresses and other pods last, and before them those that have dropped nothing.
// kube-proxy has one for each Service without endpoints, and Calico several for each pod.
func (r *reading) rankDrop(d *evidence.DropRule) (rank int) {
	concerns := func(p netip.Prefix, not bool) bool { return !p.IsValid() || not || r.wanted.covers(p) }
	isOfLink := func(l evidence.Link) bool { return strings.HasSuffix(d.Chain, l.Name) }
	if !concerns(d.Src, d.SrcNot) || !concerns(d.Dst, d.DstNot) {
		rank += 4
	}
	if beginsWith(d.Chain, manyChains) && !slices.ContainsFunc(r.Links, isOfLink) {
		rank += 2
	}
	if d.Packets == 0 {
		rank++
	}
	return rank
}

func readFirewall(stop time.Time, rank func(*evidence.DropRule) int) (f *evidence.Firewall, cut int, err error) {
	c, err := dialNetlink(unix.NETLINK_NETFILTER, stop)
	if err != nil {
		return nil, 0, err
	}
	defer c.close()
	chains := map[chainKey]*evidence.Chain{}
	var order []chainKey
	all := make([]byte, nfGenSize)
	err = c.ask(nftGetChain, unix.NLM_F_DUMP, all, func(kind uint16, b []byte) {
		if kind != nftNewChain || len(b) < nfGenSize {
			return
		}
		if key, chain := parseChain(b); len(order) < maxChainsSeen || chain.Hook != "" {
			chains[key] = new(summarizeChain(&chain))
			order = append(order, key)
		}
	})
	if err != nil {
		return nil, 0, fmt.Errorf("chains: %w", err)
	}
	drops := selection[evidence.DropRule]{limit: evidence.MaxDropRules}
	err = c.ask(nftGetRule, unix.NLM_F_DUMP, all, func(kind uint16, b []byte) {
		if kind != nftNewRule || len(b) < nfGenSize {
			return
		}
		key, rule, list := parseRuleMessage(b)
		chain := chains[key]
		if chain == nil {
			return
		}
		countRule(chain, rule.Verdict)
		if rule.Verdict.Drops() {
			var reader conditionReader
			reader.read(list)
			rule.Conditions = reader.conditions
			drop := summarizeDrop(chain, &rule)
			drops.add(drop, rank(&drop))
		}
	})
	if err != nil {
		return nil, 0, fmt.Errorf("rules: %w", err)
	}
	f = &evidence.Firewall{Drops: drops.kept()}
	for _, key := range order {
		if c := chains[key]; c.Hook != "" || namesProgram(c.Name) {
			f.Chains = append(f.Chains, *c)
		}
	}
	return f, drops.lost, nil
}

// summarizeChain leaves the rules uncounted.
func summarizeChain(c *firewall.Chain) evidence.Chain {
	table := c.Table
	if c.IsLegacy {
		table = evidence.LegacyPrefix + table
	}
	return evidence.Chain{
		Family: c.Family, Table: table, Name: c.Name, Hook: c.Hook, Priority: c.Priority,
		Policy: string(c.Policy.Verdict),
	}
}

func summarizeDrop(c *evidence.Chain, r *firewall.Rule) evidence.DropRule {
	drop := summarize(c.Family, r)
	drop.Family, drop.Table, drop.Chain = c.Family, c.Table, c.Name
	return drop
}

func countRule(c *evidence.Chain, v firewall.Verdict) {
	c.Rules++
	switch {
	case v.Translates():
		c.NATs++
	case v == firewall.Jump, v == firewall.Goto:
		c.Jumps++
	case v == firewall.Accept:
		c.Accepts++
	}
}

var nftFamilies = map[byte]string{0: "netdev", 1: "inet", 2: "ip", 3: "arp", 5: "netdev", 7: "bridge", 10: "ip6"}

var nftHooks = [...]string{"prerouting", "input", "forward", "output", "postrouting", "ingress"}

func parseChain(b []byte) (chainKey, firewall.Chain) {
	c := firewall.Chain{Family: nftFamilies[b[0]]}
	for kind, value := range attributes(b[nfGenSize:]) {
		switch kind {
		case unix.NFTA_CHAIN_TABLE:
			c.Table = text(value)
		case unix.NFTA_CHAIN_NAME:
			c.Name = text(value)
		case unix.NFTA_CHAIN_POLICY:
			c.Policy.Verdict = nftVerdicts[int32(big32(value))]
		case unix.NFTA_CHAIN_COUNTERS:
			c.Policy.Packets, c.Policy.HasCounter = big64(field(value, unix.NFTA_COUNTER_PACKETS)), true
		case unix.NFTA_CHAIN_HOOK:
			parseHook(&c, value)
		}
	}
	return chainKey{b[0], c.Table, c.Name}, c
}

func parseHook(c *firewall.Chain, b []byte) {
	const hookDevices = 4 // NFTA_HOOK_DEVS
	hooks := nftHooks[:]
	if c.Family == "netdev" {
		hooks = []string{"ingress", "egress"}
	}
	if n := big32(field(b, unix.NFTA_HOOK_HOOKNUM)); n < uint32(len(hooks)) {
		c.Hook = hooks[n]
	}
	c.Priority = int32(big32(field(b, unix.NFTA_HOOK_PRIORITY)))
	for _, device := range attributes(field(b, hookDevices)) {
		c.Devices = append(c.Devices, text(device))
	}
	if device := field(b, unix.NFTA_HOOK_DEV); device != nil && c.Devices == nil {
		c.Devices = []string{text(device)}
	}
}

// knownChains are the prefixes of the chains that tell which programs manage the filter; manyChains are
// those of chains for single services and pods, of which there are thousands.
var (
	knownChains = []string{
		"KUBE-", "FLANNEL-", "CNI-", "cali-", "DOCKER", "CILIUM_", "WEAVE-", "ANTREA-",
		"services", "service-ips", "filter-", "ufw-user-input", "ufw6-user-input", "INPUT_ZONES",
	}
	manyChains = []string{
		"KUBE-SVC-", "KUBE-SEP-", "KUBE-EXT-", "KUBE-FW-", "KUBE-SVL-", "KUBE-XLB-", "KUBE-POD-FW-", "KUBE-NWPLCY-",
		"cali-tw-", "cali-fw-", "cali-pi-", "cali-po-", "cali-pri-", "cali-pro-",
		"CNI-DN-", "CNI-SN-",
	}
)

// keepChains picks the base chains and, as far as there is room, those that name a program.
func keepChains(chains []evidence.Chain) []evidence.Chain {
	var base, programs []evidence.Chain
	for _, c := range chains {
		switch {
		case c.Hook != "":
			base = append(base, c)
		case namesProgram(c.Name):
			programs = append(programs, c)
		}
	}
	kept := append(base, programs...)
	return kept[:min(len(kept), evidence.MaxChains)]
}

func namesProgram(chain string) bool {
	return beginsWith(chain, knownChains) && !beginsWith(chain, manyChains)
}

func beginsWith(name string, prefixes []string) bool {
	return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(name, p) })
}

func big32(b []byte) uint32 {
	if len(b) < 4 {
		return 0
	}
	return binary.BigEndian.Uint32(b)
}

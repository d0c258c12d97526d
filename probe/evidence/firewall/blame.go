package firewall

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// Owner is the program in which a rule is changed.
type Owner string

// The firewalls for which there are commands.
const (
	Firewalld      Owner = "firewalld"
	UFW            Owner = "ufw"
	NFTables       Owner = "nftables"
	IPTablesNFT    Owner = "iptables-nft"
	IPTablesLegacy Owner = "iptables-legacy"
)

// Owners returns the firewalls for which there are commands.
func Owners() []Owner { return []Owner{Firewalld, UFW, NFTables, IPTablesNFT, IPTablesLegacy} }

// programs match "table chain" where a drop enforces a NetworkPolicy or is not for the cluster's traffic. These
// programs would also revert a change.
var programs = []struct {
	owner  Owner
	chains *regexp.Regexp
}{
	{"Calico", regexp.MustCompile(`^calico| cali-`)},
	{"Cilium", regexp.MustCompile(` CILIUM`)},
	{"kube-router", regexp.MustCompile(` KUBE-(ROUTER|POD-FW|NWPLCY)`)},
	{"Kubernetes", regexp.MustCompile(`^(kube|kindnet)| KUBE-`)},
	{"Weave", regexp.MustCompile(` WEAVE-`)},
	{"Azure's NetworkPolicies", regexp.MustCompile(` AZURE-NPM`)},
	{"Docker", regexp.MustCompile(` DOCKER(-ISO|$)`)},
}

// ProgramOf returns the CNI or similar program that manages a chain, or "".
func ProgramOf(table, chain string) Owner {
	for _, p := range programs {
		if p.chains.MatchString(table + " " + chain) {
			return p.owner
		}
	}
	return ""
}

var (
	iptablesTable = regexp.MustCompile(`^ip6? (raw|mangle|nat|filter|security)$`)
	ufwUserChain  = regexp.MustCompile(`^ufw6?-user-(input|forward|output)$`)
	// zonesChain leads to firewalld's zones with its iptables backend. The name depends on the version.
	zonesChain = regexp.MustCompile(`^(INPUT|FORWARD|FORWARD_IN)_(ZONES|POLICIES|dispatch)$`)
	// zoneChain matches the chains of firewalld's zones, with either of its backends.
	zoneChain = regexp.MustCompile(`^(?:filter_)?IN_(.+?)(?:_pre|_log|_deny|_allow|_post)?$`)
)

// tool returns the program that can change a base chain. Unlike nft, iptables-nft names each chain after its hook.
func (c *Chain) tool() Owner {
	switch {
	case c.IsLegacy:
		return IPTablesLegacy
	case iptablesTable.MatchString(c.Family+" "+c.Table) && c.Name == strings.ToUpper(c.Hook) && !c.IsNative:
		return IPTablesNFT
	}
	return NFTables
}

func (h *hit) owner() Owner {
	isPolicy := h.rule == &h.base.Policy
	isAfterZones := h.base.Table == "filter" && slices.ContainsFunc(h.entered, zonesChain.MatchString)
	switch program := ProgramOf(h.chain.Table, h.chain.Name); {
	case program != "":
		return program
	case h.base.Table == "firewalld", isAfterZones && !isPolicy:
		return Firewalld
	case strings.HasPrefix(h.chain.Name, "ufw"), isPolicy && h.followsUFWRules():
		return UFW
	}
	return h.base.tool()
}

// followsUFWRules reports whether all rules that the command ufw adds come before the drop.
func (h *hit) followsUFWRules() bool {
	return slices.ContainsFunc(h.entered, ufwUserChain.MatchString) && !strings.Contains(h.chain.Name, "-user-")
}

// zone returns the zone of firewalld that the packets have passed, or "".
func (h *hit) zone() string {
	for _, name := range slices.Backward(h.entered) {
		if m := zoneChain.FindStringSubmatch(name); m != nil && !strings.HasPrefix(m[1], "policy_") {
			return m[1]
		}
	}
	return ""
}

// rank orders the drops by how likely they are the cause; 0 rules one out.
func (h *hit) rank() int {
	switch {
	case h.extent == all:
		return strongest
	case h.rule.hasZeroCounter():
		return 0
	case ProgramOf(h.chain.Table, h.chain.Name) != "":
		return 1
	case h.rule.HasCounter:
		return 1 + 2*int(h.extent)
	}
	return 2 * int(h.extent)
}

// weakest is the highest rank of drops that are reported only if there are no others.
const weakest, strongest = 2, 6

// blame is the flows that one firewall drops in one base chain.
type blame struct {
	Traffic
	owner Owner
	hook  Hook
	hits  []hit
	// ports are those of the cluster that it drops too, and others the flows to them.
	ports     []clusterPort
	others    []Flow
	dropsEtcd bool
	// alike are the further flows that its rules admit for alikeNodes.
	alike      []Flow
	alikeNodes []netip.Prefix
}

func (n *Node) chainsByName() map[chainName]*Chain {
	chains := map[chainName]*Chain{}
	for _, c := range n.Chains {
		chains[c.sibling(c.Name)] = c
	}
	return chains
}

// blames returns the likeliest drops of each flow.
func (n *Node) blames(t Traffic) (list []*blame) {
	chains := n.chainsByName()
	byFlow, best := make([][]hit, len(t.Flows)), 0
	for i, f := range t.Flows {
		byFlow[i] = likeliest(n.hitsOf(chains, t, f))
		for _, h := range byFlow[i] {
			best = max(best, h.rank())
		}
	}
	for _, h := range slices.Concat(byFlow...) {
		// Beside a certain drop, a banned address inside the networks may well be a stranger's.
		isStray := best == strongest && !h.isWhole && n.removalOf(h, t) != nil
		if (h.rank() > weakest || h.rank() == best) && !isStray {
			list = addHit(list, h, t.IsIPv6)
		}
	}
	return list
}

// blamesOf returns the drops that pass a test.
func (n *Node) blamesOf(t Traffic, isWanted func(hit) bool) (list []*blame) {
	chains := n.chainsByName()
	for _, f := range t.Flows {
		for _, h := range n.hitsOf(chains, t, f) {
			if isWanted(h) {
				list = addHit(list, h, t.IsIPv6)
			}
		}
	}
	return list
}

func (n *Node) hitsOf(chains map[chainName]*Chain, t Traffic, f Flow) (hits []hit) {
	bases := slices.DeleteFunc(slices.Clone(n.Chains), func(c *Chain) bool { return c.Hook == "" })
	var samples []packet
	for _, p := range n.samples(t, f) {
		untracks := none
		for _, base := range bases {
			if base.isStateless() && n.passing(base, f.Hook, t.IsIPv6, p) == all {
				untracks = max(untracks, trace(chains, base, p).untracks)
			}
		}
		samples = append(samples, p.withTracking(untracks)...)
	}
	for _, base := range bases {
		first, certain := len(hits), 0
		for _, p := range samples {
			passing := n.passing(base, f.Hook, t.IsIPv6, p)
			if passing == none {
				continue
			}
			found := trace(chains, base, p).hits
			for i := range found {
				found[i].extent = min(found[i].extent, passing)
				found[i].flow, found[i].isWhole = f, found[i].extent == all
			}
			if slices.ContainsFunc(found, func(h hit) bool { return h.extent == all }) {
				certain++
			}
			hits = append(hits, found...)
		}
		for i := first; i < len(hits) && certain < len(samples); i++ {
			hits[i].extent = min(hits[i].extent, some)
		}
	}
	return hits
}

func likeliest(hits []hit) []hit {
	best := 1
	for _, h := range hits {
		best = max(best, h.rank())
	}
	return slices.DeleteFunc(hits, func(h hit) bool { return h.rank() < best })
}

// blameFor returns the blame that a hit belongs to, which it adds to the list if need be.
func blameFor(list []*blame, h hit, isIPv6 bool) ([]*blame, *blame) {
	for _, b := range list {
		if b.owner == h.owner() && b.hits[0].base == h.base && b.hook == h.flow.Hook {
			return list, b
		}
	}
	b := &blame{Traffic: Traffic{IsIPv6: isIPv6}, owner: h.owner(), hook: h.flow.Hook}
	return append(list, b), b
}

func addHit(list []*blame, h hit, isIPv6 bool) []*blame {
	list, b := blameFor(list, h, isIPv6)
	f := h.flow
	b.hits = append(b.hits, h)
	isSame := func(other Flow) bool { return f.takesWayOf(other) && slices.Equal(f.kinds(), other.kinds()) }
	if !slices.ContainsFunc(b.Flows, isSame) {
		b.Flows = append(b.Flows, f)
	}
	return list
}

// firstRule returns the first rule of the base chain that leads to a drop; nil if only the policy drops.
func (b *blame) firstRule() (first *Rule) {
	for _, h := range b.hits {
		if h.via.Number > 0 && (first == nil || h.via.Number < first.Number) {
			first = h.via
		}
	}
	return first
}

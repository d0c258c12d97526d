package remedy

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"net/netip"
	"slices"
	"strings"

	"netchecker/mesh/diagnose/causes"
)

// Opening is the traffic that a node's firewall should accept, in one address family.
type Opening struct {
	Rules  []Accept
	IsIPv6 bool
	// Nodes and Pods are the networks of the cluster; nil if they are not known.
	Nodes, Pods []netip.Prefix
	// Uplink selects the zone of firewalld.
	Uplink string
	// Chains drop the traffic. If none is known, the advice has an alternative for each firewall.
	Chains []Chain
}

// Chain is a chain that drops the packets of a hook.
type Chain struct {
	Firewall            Firewall
	Hook                Hook
	Family, Table, Name string
	// ByPolicy is set if no rule drops them.
	ByPolicy bool
}

// Advice returns the steps that accept the traffic, each with its values.
func (o Opening) Advice() (list []Advice) {
	if len(o.Nodes) <= maxNetworks && len(o.Nodes)*len(o.Pods) > maxPairs {
		o.Pods = nil
	}
	for _, c := range o.Chains {
		list = append(list, o.at(c.Hook).inChain(c)...)
	}
	if list != nil {
		return list
	}
	list = o.step(identifyFirewall, Values{"peers": o.peers()})
	for _, f := range []Firewall{Firewalld, UFW, NFTables, IPTablesNFT, IPTablesLegacy} {
		for _, a := range o.inFirewall(f) {
			a.Remedy.Steps[0].If = string(f)
			list = append(list, a)
		}
	}
	return list
}

// FollowUp returns the steps that come after those of Advice.
func (o Opening) FollowUp() []Advice {
	forAgents := o.only(func(a Accept) bool { return len(a.Ports) > 1 })
	forBlocks := o.only(func(a Accept) bool { return len(o.Pods) > 1 && (a.From|a.To)&OfPods != 0 })
	return slices.Concat(forAgents.step(openOtherPorts, nil), forBlocks.step(openOtherBlocks, nil),
		o.step(ShowFilter, nil))
}

func (o Opening) inFirewall(f Firewall) []Advice {
	if f == Firewalld || f == UFW {
		o = o.only(func(a Accept) bool { return !a.IsReply && !a.IsLoopback })
	}
	switch f {
	case Firewalld:
		return slices.Concat(o.at(Input).zoneStep(), o.policyStep(Forward), o.policyStep(Output))
	case UFW:
		return append(o.only(Accept.fitsUFW).ufwStep(),
			o.only(func(a Accept) bool { return !a.fitsUFW() }).beforeUFW()...)
	case NFTables:
		return o.step(openAllChains, o.withReplies().nftValues())
	}
	c := Chain{Firewall: f, Table: "filter"}
	return append(o.step(openIPTables, o.iptablesValues(c)), o.step(precedeDrops, o.precedingValues(c))...)
}

func (o Opening) inChain(c Chain) []Advice {
	switch {
	case c.Firewall == Firewalld, c.Firewall == UFW:
		return o.inFirewall(c.Firewall)
	case c.Firewall == NFTables:
		o = o.withReplies()
		chain := Join(" ", Name(c.Family), Name(c.Table), Name(c.Name))
		return o.step(openChain, o.nftValues().With(Values{"insertRules": o.insertInto(chain)}))
	}
	step, values := openIPTables, o.iptablesValues(c)
	if !c.ByPolicy && o.concernsPods() {
		step, values = precedeDrops, o.precedingValues(c)
		values["chains"], values["acceptThem"] = Name(c.Name), Words("Accept %s", o.traffic())
	}
	step.Keep = keepIPTables
	if !slices.Contains(c.Hook.Passes(), strings.ToLower(c.Name)) { // a file that lacks the chain would no longer load
		step.Keep = precedeDrops.Keep
	}
	return o.step(step, values)
}

// withReplies lets the replies from outside reach pods. In the other firewalls, a rule of theirs or of kube-proxy does.
func (o Opening) withReplies() Opening {
	if slices.ContainsFunc(o.Rules, func(a Accept) bool { return a.Hook == Forward && a.Protocol == 0 }) {
		o.Rules = append(slices.Clone(o.Rules), Accept{Hook: Forward, To: OfPods, IsReply: true})
	}
	return o
}

// step returns one step of openFirewall; none if the opening has no rules.
func (o Opening) step(s Step, values Values) []Advice {
	if len(o.Rules) == 0 {
		return nil
	}
	common := Values{"traffic": o.traffic(), "nftFamily": o.nftFamily(), "chains": o.builtInChains()}
	values = OfFamily(o.IsIPv6).With(common).With(values)
	for name, v := range values {
		v.hasPlaceholder = strings.Contains(strings.Join(v.items, ""), "<")
		values[name] = v
	}
	return []Advice{{Remedy: &Remedy{Causes: openFirewall.Causes, Steps: []Step{s}}, Values: values}}
}

func (o Opening) only(isKept func(Accept) bool) Opening {
	o.Rules = slices.DeleteFunc(slices.Clone(o.Rules), func(a Accept) bool { return !isKept(a) })
	return o
}

func (o Opening) at(h Hook) Opening { return o.only(func(a Accept) bool { return a.Hook == h }) }

func (o Opening) concernsPods() bool {
	return slices.ContainsFunc(o.Rules, func(a Accept) bool { return (a.From|a.To)&OfPods != 0 })
}

// tag marks the rules of one opening, so that undoing it leaves those of others. Both kinds of iptables load the
// same file, and so share a tag.
func (o Opening) tag(f Firewall) Value {
	return Name(fmt.Sprintf("netchecker-%06x", crc32.ChecksumIEEE(fmt.Append(nil, f, o.Rules, o.IsIPv6))>>8))
}

// traffic words what the rules accept.
func (o Opening) traffic() Value {
	parts := mapped(o.Rules, func(a Accept) Value {
		switch {
		case a.Protocol == Ping:
			return Words("the cluster's pings")
		case a.IsLoopback:
			return Words("loopback")
		case a.Protocol == ICMPv6:
			return Words("ICMPv6")
		case a.IsReply && a.Hook == Input:
			return Words("replies")
		case slices.Equal(a.Ports, []uint16{53}):
			return Words("queries to the DNS pods")
		case a.Protocol != 0 && a.Protocol != TCP && a.Protocol != UDP:
			return Words("IP protocol %s", a.protocol())
		case len(a.Ports) == 1:
			return Words("%s port %s", choose(a.Protocol == TCP, Words("TCP"), Words("UDP")), a.ports()[0])
		case a.hasPorts():
			return Words("the agents' traffic")
		case a.Hook == Forward:
			return Words("forwarded pod traffic")
		case a.Protocol != 0:
			return Words("outbound %s", choose(a.Protocol == TCP, Words("TCP"), Words("UDP")))
		}
		return Words("outbound traffic")
	})
	return valueIf(true, causes.Enumerate(distinct(Each(parts...).items)))
}

// peers words the other end of a tunnel's traffic.
func (o Opening) peers() Value {
	if len(o.Rules) != 1 || o.concernsPods() || !o.Rules[0].hasPorts() {
		return Words("")
	}
	return choose(o.Rules[0].Hook == Output, Words(" to the nodes"), Words(" from the nodes"))
}

func distinct(list []string) (kept []string) {
	for _, item := range list {
		if !slices.Contains(kept, item) {
			kept = append(kept, item)
		}
	}
	return kept
}

func builtInChain(hook string) Value { return Name(strings.ToUpper(hook)) }

// builtInChains is a regular expression for the chains of iptables that the traffic passes.
func (o Opening) builtInChains() Value {
	var hooks []string
	for _, a := range o.Rules {
		hooks = append(hooks, a.Hook.Passes()...)
	}
	return Join("|", mapped(distinct(hooks), builtInChain)...)
}

func (o Opening) richRules(option literal) Value {
	var rules []Value
	for _, a := range o.Rules {
		rules = append(rules, o.inFirewalld(a)...)
	}
	return Join(" ", mapped(rules, func(rule Value) Value { return Words(option, rule) })...)
}

func (o Opening) zoneStep() []Advice {
	return o.step(openZone, Values{
		"zoneDevice":   Device(o.Uplink),
		"addRichRules": o.richRules("--add-rich-rule='%s'"), "removeRichRules": o.richRules("--remove-rich-rule='%s'"),
	})
}

func (o Opening) policyStep(h Hook) []Advice {
	o = o.at(h)
	return o.step(addPolicy, Values{
		"policy": o.tag(Firewalld), "ingressZone": choose(h == Output, Words("HOST"), Words("ANY")),
		"addRichRules": o.richRules("--add-rich-rule='%s'"),
		"insertRules":  o.insertInto(Words("inet firewalld filter_%s", builtInChain(string(h)))),
	})
}

func (o Opening) ufwStep() []Advice {
	calls := func(verb Value) Value {
		return Each(mapped(o.Rules, func(a Accept) Value { return Each(o.inUFW(verb, a)...) })...)
	}
	return o.step(openUFW, Values{"prependRule": calls(Words("prepend")), "deleteRule": calls(Words("delete"))})
}

func (o Opening) beforeUFW() []Advice {
	six := wordsIf(o.IsIPv6, "6")
	rules := mapped(o.Rules, func(a Accept) Value {
		return Words("ufw%s-before-%s %s -m comment --comment %s", six, Name(string(a.Hook)),
			o.inIPTables(a), o.tag(UFW))
	})
	return o.step(openBeforeUFW, Values{
		"program": Words("ip%stables", six), "rule": Each(rules...), "tag": o.tag(UFW), "table": Words("filter"),
		"file": Words("/etc/ufw/before%s.rules", six),
	})
}

func (o Opening) insertInto(chain Value) Value {
	return Join("; ", mapped(o.Rules, func(a Accept) Value {
		return Words("insert rule %s %s", chain, o.inNFTables(a))
	})...)
}

func (o Opening) nftValues() Values {
	clauses := mapped(o.Rules, func(a Accept) Value {
		hooks := Join("|", mapped(a.Hook.Passes(), Name)...)
		return Words(`/hook (%s)/ {print "insert rule",t,c,"%s"}`, hooks, o.inNFTables(a))
	})
	return Values{"printRules": Join(" ", clauses...), "tag": o.tag(NFTables)}
}

// iptablesValues are for a chain, or for the built-in ones if it has no name. Rules for pods are appended where that
// may suffice, so that NetworkPolicies come first.
func (o Opening) iptablesValues(c Chain) Values {
	isAppended := func(a Accept) bool { return c.ByPolicy || a.Hook == Forward }
	positions := mapped(o.Rules, func(a Accept) Value {
		return Join(" ", wordsIf(c.Table != "filter", "-t %s", Name(c.Table)),
			choose(isAppended(a), Words("-A"), Words("-I")))
	})
	rules := mapped(o.Rules, func(a Accept) Value {
		chain := Name(cmp.Or(c.Name, strings.ToUpper(string(a.Hook))))
		return Words("%s %s -m comment --comment %s", chain, o.inIPTables(a), o.tag(IPTablesNFT))
	})
	inserted := o.only(func(a Accept) bool { return !isAppended(a) })
	return Values{
		"program":  Words("ip%s%s", wordsIf(o.IsIPv6, "6"), Name(strings.TrimPrefix(string(c.Firewall), "ip"))),
		"position": Each(positions...), "rule": Each(rules...), "table": Name(c.Table), "tag": o.tag(IPTablesNFT),
		"file":   choose(o.IsIPv6, Words("/etc/iptables/rules.v6"), Words("/etc/iptables/rules.v4")),
		"caveat": wordsIf(inserted.concernsPods(), "; between pods and the node, this may bypass NetworkPolicies"),
	}
}

func (o Opening) precedingValues(c Chain) Values {
	statements := mapped(o.Rules, func(a Accept) Value {
		own := o.at(a.Hook)
		return Join(" ", wordsIf(len(own.Rules) < len(o.Rules), "if ($2 ~ /%s/)", own.builtInChains()),
			Words(`print at[k],"%s"`, o.inIPTables(a)))
	})
	return o.iptablesValues(c).With(Values{
		"printRules": Join("; ", statements...),
		"caveat":     wordsIf(o.concernsPods(), "; this may bypass NetworkPolicies that later rules enforce"),
	})
}

package firewall

import (
	"slices"
	"strings"
)

const reloadWarning = "The reload discards firewalld's runtime rules, and may flush those of kube-proxy and the CNI " +
	"until they write them again."

// zones returns the zones that drop the packets; none if they are not known.
func (b *blame) zones() (names []string) {
	for _, h := range b.hits {
		if zone := h.zone(); plainName.MatchString(zone) && !slices.Contains(names, zone) {
			names = append(names, zone)
		}
	}
	return names
}

func (s site) inFirewalld(zones []string) []fix {
	isOfZones := strings.TrimPrefix(s.base.Name, "filter_") == strings.ToUpper(string(s.Flows[0].Hook))
	s.Traffic = s.only(Flow.isNew)
	switch {
	case len(s.Flows) == 0:
		return nil
	case !isOfZones:
		return inWords("This rule precedes the zones. See IPv6_rpfilter and the direct rules of firewalld.")
	case s.Flows[0].Hook == Input:
		return []fix{s.inZones(zones)}
	}
	return []fix{s.inPolicy()}
}

// inZones uses the default zone if it is given none.
func (s site) inZones(zones []string) (f fix) {
	f.apply.text = "These packets then skip the zone's other rules."
	for _, program := range combine([]string{"firewall-cmd"}, " --zone=", zones) {
		for _, rule := range s.richRules() {
			f.apply.add("%s --add-rich-rule='%s'", program, rule)
			f.keep.add("%s --permanent --add-rich-rule='%s'", program, rule)
			f.undo.add("%s --remove-rich-rule='%s'", program, rule)
			f.undo.add("%s --permanent --remove-rich-rule='%s'", program, rule)
		}
	}
	return f
}

// inPolicy avoids the zone trusted, which would open all ports of the node to pods. A new policy takes effect only with
// a reload, so nft adds the same rules for now where firewalld permits that.
func (s site) inPolicy() (f fix) {
	var policy step
	policy.add("firewall-cmd --permanent --new-policy=%s", s.tag())
	change := "firewall-cmd --permanent --policy=" + s.tag()
	policy.add("%s --add-ingress-zone=%s", change, choose(s.Flows[0].Hook == Output, "HOST", "ANY"))
	policy.add("%s --add-egress-zone=ANY", change)
	for _, rule := range s.richRules() {
		policy.add("%s --add-rich-rule='%s'", change, rule)
	}
	f.undo.text = reloadWarning
	f.undo.add("firewall-cmd --permanent --delete-policy=%s", s.tag())
	f.undo.add("firewall-cmd --reload")
	if s.base.Table == "firewalld" && !s.base.IsExclusive {
		f.apply, f.keep = s.nftCommands("nft"), policy
		return f
	}
	f.apply, f.keep.text = policy, "The policy is permanent."
	f.apply.text = reloadWarning
	f.apply.add("firewall-cmd --reload")
	return f
}

// richRules each take one network and one port. Their priority puts them ahead of the rich rules that drop.
func (s site) richRules() (all []string) {
	for _, f := range s.Flows {
		rules := []string{"rule priority=-1 family=" + choose(s.IsIPv6, "ipv6", "ipv4")}
		rules = combine(rules, " source address=", f.sources())
		rules = combine(rules, " destination address=", f.destinations())
		rules = combine(rules, " port port=", strings.Fields(f.portList(" ")))
		match := ""
		switch {
		case f.Protocol == Ping:
			match = " icmp-type name=echo-request"
		case len(f.Ports) > 0:
			match = " protocol=" + f.protocolName()
		case f.Protocol != 0:
			match = " protocol value=" + f.protocolName()
		}
		all = append(all, combine(rules, match, []string{" accept"})...)
	}
	return all
}

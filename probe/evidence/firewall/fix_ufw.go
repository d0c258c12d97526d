package firewall

import "strings"

// inUFW uses the command ufw for the flows that its rules can name, if those rules come before the drop. It
// could not overrule a denial of the same traffic, since ufw skips a rule that differs from another only in its action.
func (s site) inUFW(followsRules bool) (list []fix) {
	fits := func(f Flow) bool {
		return followsRules && f.isNew() && (f.Protocol == 0 || f.Protocol == TCP || f.Protocol == UDP)
	}
	if t := s.only(fits); len(t.Flows) > 0 {
		list = append(list, ufwRules(t, s.before != nil))
	}
	if s.Traffic = s.only(func(f Flow) bool { return !fits(f) }); len(s.Flows) > 0 {
		list = append(list, s.beforeUFW())
	}
	return list
}

func ufwRules(t Traffic, isFirst bool) fix {
	f := fix{keep: step{text: "The rule is permanent."}}
	f.apply.text = choose(isFirst, "These packets then skip the other rules of ufw.", "")
	for _, flow := range t.Flows {
		rules := []string{choose(flow.Hook == Output, "allow out", "allow")}
		rules = combine(rules, " from ", flow.sources())
		rules = combine(rules, " to ", flow.destinations())
		suffix := choose(len(flow.destinations()) == 0, " to any", "")
		suffix += choose(len(flow.Ports) > 0, " port "+flow.portList(","), "")
		suffix += choose(flow.Protocol != 0, " proto "+flow.protocolName(), "")
		program := choose(flow.Hook == Forward, "ufw route", "ufw")
		for _, rule := range rules {
			f.apply.add("%s %s %s", program, choose(isFirst, "prepend", ""), rule+suffix)
			f.undo.add("%s delete %s", program, rule+suffix)
		}
	}
	return f
}

// beforeUFW is for the others, such as ICMP and IPIP. It uses the iptables that ufw uses.
func (s site) beforeUFW() (f fix) {
	six := choose(s.IsIPv6, "6", "")
	chain, rules := "ufw"+six+"-before-"+strings.ToLower(s.base.Name), s.iptablesRules()
	f.apply.text = "These packets then skip the rules of ufw."
	for _, rule := range rules {
		f.apply.add("ip%stables -w -I %s %s", six, chain, rule)
		f.undo.add("ip%stables -w -D %s %s", six, chain, rule)
	}
	s.keepIn(&f, "/etc/ufw/before"+six+".rules", "/^:"+chain+" /a %s", chain, rules)
	return f
}

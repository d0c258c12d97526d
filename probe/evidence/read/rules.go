package read

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"netchecker/probe/evidence"
)

// The attributes and flags of policy rules, from linux/fib_rules.h.
const (
	ruleHeadSize = 12
	fraDst       = 1
	fraSrc       = 2
	fraIIF       = 3
	fraPriority  = 6
	fraFwMark    = 10
	fraTable     = 15
	fraFwMask    = 16
	fraOIF       = 17
	ruleInvert   = 2

	fraTunnelID        = 12
	fraSuppressIfGroup = 13
	fraSuppressPrefix  = 14
	fraL3MDev          = 19
	fraUserRange       = 20
	fraIPProto         = 22
)

// readRules reads the policy rules of both families. A rule for another pod's address is left out:
// some networks have one for each. Those for one link or mark get the room that is left.
func readRules(stop time.Time, w *wanted) (kept []evidence.Rule, cut int, err error) {
	concerns := func(p netip.Prefix) bool { return !p.IsValid() || w.covers(p) }
	chosen := selection[evidence.Rule]{limit: evidence.MaxRules}
	for _, family := range []byte{unix.AF_INET, unix.AF_INET6} {
		before, cutBefore, request := chosen, cut, make([]byte, ruleHeadSize)
		request[0] = family
		e := dump(stop, unix.RTM_GETRULE, request, func() { chosen, cut = before.clone(), cutBefore }, func(b []byte) {
			if len(b) < ruleHeadSize || b[0] != family {
				return
			}
			if r := parseRule(b); concerns(r.From) && concerns(r.To) {
				chosen.add(r, rankOf(r.IIF == "" && r.OIF == "" && r.Mask == 0))
			} else {
				cut++
			}
		})
		err = cmp.Or(err, e)
	}
	kept = chosen.kept()
	cut, err = cut+chosen.lost, cmp.Or(err, tooMany(chosen.lost))
	slices.SortStableFunc(kept, func(a, b evidence.Rule) int { return cmp.Compare(a.Priority, b.Priority) })
	return kept, cut, err
}

func parseRule(b []byte) evidence.Rule {
	r := evidence.Rule{
		IPv6:   b[0] == unix.AF_INET6,
		Table:  uint32(b[4]),
		Action: evidence.RuleAction(b[7]),
		Not:    number32(b[8:])&ruleInvert != 0,
		Partly: b[3] != 0, // type of service
	}
	for kind, value := range attributes(b[ruleHeadSize:]) {
		switch kind {
		case fraDst:
			r.To = netip.PrefixFrom(address(value), int(b[1]))
		case fraSrc:
			r.From = netip.PrefixFrom(address(value), int(b[2]))
		case fraIIF:
			r.IIF = text(value)
		case fraOIF:
			r.OIF = text(value)
		case fraPriority:
			r.Priority = number32(value)
		case fraFwMark:
			r.Mark = number32(value)
		case fraFwMask:
			r.Mask = number32(value)
		case fraTable:
			r.Table = number32(value)
		case fraSuppressIfGroup, fraSuppressPrefix: // the kernel says -1 for none
			r.Partly = r.Partly || number32(value) != 0xffffffff
		case fraTunnelID, fraL3MDev, fraUserRange:
			r.Partly = true
		default: // ports, and what newer kernels add
			r.Partly = r.Partly || kind >= fraIPProto
		}
	}
	if r.Mark == 0 && r.Mask == 0xffffffff {
		r.Mask = 0 // the kernel's way to say: no mark is looked at
	}
	return r
}

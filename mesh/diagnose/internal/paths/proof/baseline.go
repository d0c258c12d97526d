package proof

import (
	"cmp"
	"slices"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/nodestate"
)

// recalled returns the same input with the baseline's snapshots, or nil if one of some nodes has none.
func (in *Input) recalled(nodes ...int) *Input {
	then := *in
	if then.Comparison = in.Recalled(nodes...); then.Comparison == nil {
		return nil
	}
	then.began, then.podDevice = nodestate.RecalledAt().Add(-1), nil
	return &then
}

// before returns the input that the suspect's baseline would have been, or nil.
func (in *Input) before() *Input {
	then := in.recalled(in.Suspects()...)
	if then != nil {
		then.walk(in.recallsLeft)
	}
	return then
}

// isInBaseline reports whether a rule finds all the same faults in the baseline. A result by elimination rests on what
// is healthy, and one by experiment on the lost probes, so these are always new.
func (in *Input) isInBaseline(rule *Rule, v *Result, before func() *Input) bool {
	faults := slices.DeleteFunc(slices.Clone(v.Facts), func(f causes.Fact) bool {
		return f.IsExternal || f.Value == f.Expected
	})
	if len(faults) == 0 || v.Proof == causes.Eliminated || v.provenBy != nil || before() == nil {
		return false
	}
	in.Recall(v.Culprit, v.Peer)
	then := rule.Eval(before())
	return then != nil && !slices.ContainsFunc(faults, func(f causes.Fact) bool { return isNew(f, then.Facts) })
}

// mayBeOld reports whether a result needs a baseline that is missing. A setting that may be harmless counts only if it
// came with the fault. Other readings count unless an earlier server, which could compare them, named another cause.
func (in *Input) mayBeOld(rule *Rule, v *Result) bool {
	isReading := func(f causes.Fact) bool { return !f.IsExternal && f.Value != f.Expected }
	at := slices.IndexFunc(v.Facts, isReading)
	if at < 0 || v.provenBy != nil {
		return false
	}
	blamed := in.baseline.WasBlamed(cmp.Or(v.Cause, rule.Cause), in.Class, in.Stats.Names(in.Suspects()))
	isGuess := v.mayBeHarmless && blamed != nodestate.Yes
	wasRejected := (v.Proof == causes.Shown || v.countsDrops) && blamed == nodestate.No && in.broken == nil
	return (isGuess || wasRejected) && in.HostBaseline(in.NumberOf(v.Facts[at].Node)) == nil
}

// isNew reports whether a fact is not among earlier ones, or has grown at least fourfold.
func isNew(f causes.Fact, earlier []causes.Fact) bool {
	return !slices.ContainsFunc(earlier, func(then causes.Fact) bool {
		isSimilar := f.Value == then.Value || f.Amount != 0 && f.Amount < 4*then.Amount
		return f.Node == then.Node && f.Fact == then.Fact && isSimilar
	})
}

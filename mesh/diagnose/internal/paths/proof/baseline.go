package proof

import (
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
	then.began = nodestate.RecalledAt().Add(-1)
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

// isNew reports whether a fact is not among earlier ones, or has grown at least fourfold.
func isNew(f causes.Fact, earlier []causes.Fact) bool {
	return !slices.ContainsFunc(earlier, func(then causes.Fact) bool {
		isSimilar := f.Value == then.Value || f.Amount != 0 && f.Amount < 4*then.Amount
		return f.Node == then.Node && f.Fact == then.Fact && isSimilar
	})
}

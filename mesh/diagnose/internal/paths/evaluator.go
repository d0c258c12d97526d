// Package paths names the cause of failing paths.
//
// For each suspect, the table in patterns.go gives the kind from which paths fail and how, and walk.go follows a lost
// packet. The first rule with evidence that matches then names the cause; there is one file of rules for each
// subsystem. A match is ignored if the rule finds the same in the baseline, since a node may differ from the others on
// purpose. claims.go states what the probes show, bracket.go where the packets are lost, and message.go has the
// arguments of the rules' templates.
package paths

import (
	"cmp"
	"slices"
	"sync"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/dataplane"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/nodestate"
	"netchecker/mesh/diagnose/internal/rules"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe/evidence"
)

// Evaluator diagnoses the paths of one round.
type Evaluator struct {
	*rules.Round
	// Questions are the look-ups that agents should make for the next round; none while all paths are healthy.
	Questions map[mesh.Key][]evidence.Question

	walksLeft, recallsLeft, policiesLeft int
}

// maxWalks is a round's budget of walks, of walks through the baseline and of policy checks. It keeps a thousand
// suspects cheap.
const maxWalks = 512

// New begins a round.
func New(r *rules.Round) *Evaluator {
	return &Evaluator{
		Round: r, Questions: map[mesh.Key][]evidence.Question{},
		walksLeft: maxWalks, recallsLeft: maxWalks, policiesLeft: maxWalks,
	}
}

// Evaluate returns the candidates of one address family.
func (e *Evaluator) Evaluate(p *locate.PathStats) (list []*finding.Candidate) {
	fewReport, onlyReporter := p.FewSpeak(), none
	if fewReport {
		onlyReporter = p.OnlySpeaker()
	}
	suspects := withSharedPathMTU(p, p.Suspects())
	for i := range suspects {
		s := &suspects[i]
		d := e.input(p, s, s.Node != none && s.Node == onlyReporter).diagnose()
		if !d.IsIntended && (!s.ByChance || d.Proof >= causes.Answered) {
			list = append(list, d.candidate(len(e.Stats) > 1, fewReport))
		}
	}
	return list
}

// input gathers what rules can know of a suspect. isAlone is set if no other node reports.
func (e *Evaluator) input(p *locate.PathStats, suspect *locate.Suspect, isAlone bool) *Input {
	in := &Input{baseline: e.Snapshots.Baseline, recallsLeft: &e.recallsLeft, isPlainHosts: e.IsPlainHosts}
	in.Suspect, in.Alone = new(*suspect), isAlone
	in.Comparison = e.Snapshots.Compare(p, in.suspects()...)
	in.began = in.Facts.Began()
	in.classify()
	in.walk(&e.walksLeft)
	e.ask(in)
	in.policies = in.askPolicies(e.Policies, &e.policiesLeft)
	return in
}

// ask adds the questions about a suspect: the look-ups of the walks, and traces where only some flows or packets are
// lost. Any question makes an agent read its node, which it does by itself only if its own paths fail.
func (e *Evaluator) ask(in *Input) {
	add := func(n int, list ...evidence.Question) {
		k := mesh.Key{Node: in.Name(n), Network: mesh.Host}
		for _, q := range list {
			if q.Destination.IsValid() && len(e.Questions[k]) < evidence.MaxQuestions &&
				!slices.Contains(e.Questions[k], q) {
				e.Questions[k] = append(e.Questions[k], q)
			}
		}
	}
	for _, f := range in.walks {
		for _, d := range append([]direction{f.direction}, f.beside...) {
			from, to := in.path(d).Questions()
			add(d.from, from...)
			add(d.to, to...)
		}
	}
	for _, d := range in.splitFlows() {
		add(d.from, evidence.Question{Destination: in.Addr(d.to, mesh.Host), IsTrace: true})
	}
	for _, n := range in.suspects() {
		if in.Class != locate.Unreachable && !touches(&in.Cells, hh) || in.Class == locate.MTU {
			add(n, evidence.Question{Destination: in.Addr(n, mesh.Pod)})
		}
		if in.Kind == causes.MTUMismatch { // the route of the sender may set the MTU
			for _, m := range locate.Spread(in.Healthy, nodestate.MaxWitnesses) {
				add(m, evidence.Question{Destination: in.Addr(n, mesh.Pod)})
			}
		}
	}
}

func (in *Input) walk(left *int) {
	in.tunnel = in.tunnelOfSuspect()
	in.walks = in.follow(left)
	in.broken = in.sharedHop()
}

// Diagnosis is a suspect with the result of the rule that matched.
type Diagnosis struct {
	*Input
	Result
	rule *Rule
	// absent are the programs that run on healthy nodes and not on the suspect.
	absent []dataplane.Program
}

func (in *Input) diagnose() *Diagnosis {
	d := in.match()
	d.Pending = d.Pending || slices.ContainsFunc(awaited, func(is func(*Input, *Result) bool) bool {
		return is(in, &d.Result)
	})
	if in.isDiscovered() && d.rule != in.pattern {
		d.Kind, d.Severity = causes.MTUMismatch, causes.Info
	}
	isPodFilter := d.Kind == causes.PodIngressBlocked || d.Kind == causes.PodEgressBlocked
	if by := in.policies.admitting; by != "" && isPodFilter {
		d.Result.Facts = append(d.Result.Facts,
			in.NewFact(d.Culprit, "answer of the NetworkPolicies in namespace "+by, "admitted", "admitted"))
	}
	if (d.isOfNode || d.rule.Intermittent && d.Proof == causes.Shown) && in.Scope == locate.ScopePair {
		in.moveTo(d.Culprit)
	}
	d.addAbsent()
	return d
}

// match returns the result of the first rule that finds something new, or else that of the pattern.
func (in *Input) match() *Diagnosis {
	before := sync.OnceValue(in.before)
	for rule, v := range rules.Matches(in.symptom(), in, tables...) {
		if in.isInBaseline(rule, v, before) {
			continue
		}
		v.Kind, v.Cause = cmp.Or(rule.Kind, v.Kind), cmp.Or(v.Cause, rule.Cause)
		if v.Proof == causes.Shown {
			v.Confidence = min(v.Confidence+0.05, 0.97)
			v.Facts = append(v.Facts, in.growing(v.Culprit, rule.Counters)...)
		}
		return &Diagnosis{Input: in, Result: *v, rule: rule}
	}
	d := &Diagnosis{Input: in, Result: *in.result(), rule: in.pattern}
	if !in.contradictsPolicy() {
		d.Cause, d.Proof = in.Cause, in.Proof
	}
	return d
}

// growing returns the facts about those counters that grow at a node and not at healthy ones.
func (in *Input) growing(n int, counters []evidence.Counter) (facts []causes.Fact) {
	for _, counter := range counters {
		if v := in.outlier(n, 0.1, in.InFamily(counter)); v != nil {
			facts = append(facts, v.Facts...)
		}
	}
	return facts
}

// moveTo turns a pair into one of its nodes. An intermittent fault there shows on one pair now and on another next.
func (in *Input) moveTo(node int) {
	if node == in.B {
		if isOneWay(in) {
			in.Lost = locate.OutOnly + locate.InOnly - in.Lost
		}
		for k := range in.Cells.Bad {
			slices.Reverse(in.Cells.Bad[k][:])
			slices.Reverse(in.Cells.Known[k][:])
			slices.Reverse(in.Cells.Fresh[k][:])
		}
	}
	in.Peers = []int{in.A + in.B - node}
	in.Scope, in.Node, in.A, in.B = locate.ScopeNode, node, none, none
}

// addAbsent records the programs that do not run on an unreachable node.
func (d *Diagnosis) addAbsent() {
	isDown := d.Kind == causes.NodeDown || d.Kind == causes.AgentDown
	if d.Scope != locate.ScopeNode || d.Class != locate.Unreachable || isDown || !d.isFresh(d.Node) {
		return
	}
	absent, facts := d.AbsentPrograms(d.Node)
	d.absent, d.Result.Facts = absent, append(d.Result.Facts, facts...)
}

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
	then := in.recalled(in.suspects()...)
	if then != nil {
		then.walk(in.recallsLeft)
	}
	return then
}

// isInBaseline reports whether a rule finds all the same faults in the baseline. A result by elimination rests on what
// is healthy, and is always new.
func (in *Input) isInBaseline(rule *Rule, v *Result, before func() *Input) bool {
	faults := slices.DeleteFunc(slices.Clone(v.Facts), func(f causes.Fact) bool {
		return f.IsExternal || f.Value == f.Expected
	})
	if len(faults) == 0 || v.Proof == causes.Eliminated || before() == nil {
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

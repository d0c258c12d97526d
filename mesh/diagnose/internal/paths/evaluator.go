// Package paths turns the suspects of failing paths into candidates for findings, in three steps with a package each:
//
//	pattern  classifies a suspect by which paths fail, and how
//	proof    names its cause from what the nodes have read about themselves
//	render   writes the text and the claims
//
// Package advice has the possible causes and the commands that all three refer to.
package paths

import (
	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/experiment"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/internal/paths/pattern"
	"netchecker/mesh/diagnose/internal/paths/proof"
	"netchecker/mesh/diagnose/internal/paths/render"
	"netchecker/mesh/diagnose/internal/pool"
	"netchecker/mesh/diagnose/internal/rules"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe/evidence"
)

// Evaluator diagnoses the paths of one round.
type Evaluator struct {
	round     *rules.Round
	prover    *proof.Prover
	latencies *Latencies
}

// New begins a round.
func New(r *rules.Round, latencies *Latencies) *Evaluator {
	latencies.expire(r.View.Absences(), r.Now)
	return &Evaluator{r, proof.NewProver(r), latencies}
}

// FilteredKinds returns rules.Round.FilteredKinds, given the open findings about connections into pods.
func FilteredKinds(open []*finding.Candidate) (kinds locate.Kinds) {
	for _, c := range open {
		isTotal := c.EventualClass() == locate.Unreachable
		if isTotal && c.Location.Scope == locate.ScopeCluster && c.Cause == causes.PolicyOrFilter {
			kinds |= c.Extent.Paths.Kinds(locate.Out)
		}
	}
	return kinds
}

// Questions returns the look-ups that agents should make for the next round; none while all paths are healthy.
func (e *Evaluator) Questions() map[mesh.Key][]evidence.Question { return e.prover.Questions }

// Requests returns the experiments that should start now.
func (e *Evaluator) Requests() []experiment.Request { return e.prover.Requests }

// Evaluate returns the candidates of one address family.
func (e *Evaluator) Evaluate(stats *locate.PathStats, counts *pool.Pool) (list []*finding.Candidate) {
	fewReport, onlyReporter := stats.FewSpeak(), pattern.None
	if fewReport {
		onlyReporter = stats.OnlySpeaker()
	}
	suspects := stats.WithPooled(stats.Suspects(), counts, e.round.Tolerance)
	for _, s := range pattern.WithSharedPathMTU(stats, suspects) {
		in := pattern.Input{
			Stats: stats, Suspect: s, IsAlone: s.Node != pattern.None && s.Node == onlyReporter,
			IsPlainHosts: e.round.IsPlainHosts, FilteredKinds: e.round.FilteredKinds,
		}
		d := e.diagnose(in)
		if d.Verdict.IsIntended || s.ByChance && d.Verdict.Proof < causes.Answered {
			continue
		}
		c := d.candidate(len(e.round.Stats) > 1, fewReport)
		if c.Kind == causes.HighLatency {
			c.Severity = e.latencies.severity(d, e.round.Now)
		}
		c.Message = func() message.Text { return e.text(d, in) }
		list = append(list, c)
	}
	awaitShortOutages(list)
	return list
}

// diagnose classifies a suspect and proves its cause. Agents can make up what they read of their nodes: if that makes a
// rule panic, the suspect has the cause of its pattern.
func (e *Evaluator) diagnose(in pattern.Input) (d *diagnosis) {
	m := in.Suspect.Measured
	leavesNoEvidence := m != nil && (m.Effect == causes.Corrupt || m.Effect == causes.Interrupted || m.IsDistant)
	if leavesNoEvidence || !e.round.Try(func() { d = e.withEvidence(in) }) {
		return e.withoutEvidence(in)
	}
	return d
}

func (e *Evaluator) text(d *diagnosis, in pattern.Input) (text message.Text) {
	if !e.round.Try(func() { text = render.Input(*d).Text() }) {
		return render.Input(*e.withoutEvidence(in)).Text()
	}
	d.Verdict.Likely.Show(&text)
	return text
}

func (e *Evaluator) withEvidence(in pattern.Input) *diagnosis {
	nodes := e.round.Snapshots.Compare(in.Stats, &in.Suspect)
	in.Controls, in.IsEncrypted = nodes.Healthy, nodes.Encrypts(&in.Suspect)
	p := pattern.Classify(in)
	return &diagnosis{Pattern: p, Verdict: e.prover.Prove(p, nodes), Round: e.round}
}

func (e *Evaluator) withoutEvidence(in pattern.Input) *diagnosis {
	p := pattern.Classify(in)
	return &diagnosis{Pattern: p, Verdict: proof.ByPattern(p), Round: e.round}
}

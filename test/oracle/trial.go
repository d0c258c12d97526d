// Package oracle judges findings by known damage. It reads their JSON and shares no code with the diagnosis.
//
// Each rule has a name, which a failed trial prints. A finding is false if it does one of these:
//
//   - alarm: appears before the damage while all probes are ok, or after one that is not gray although no probe has
//     lost a packet.
//   - place: blames a node that the damage does not involve; for gray damage, names other than exactly its nodes.
//   - measure: states another effect, traffic or direction than a gray damage has, or a share, length or period that
//     is off by more than a factor of 2.
//   - kind: has a kind that the damage or the probes contradict, such as an MTU fault where size plays no part.
//   - cause: has a cause that the damage does not have, or concludes one at another node or hop.
//   - bracket: marks hops as lost of which none is damaged.
//   - seen: sees the lost packets beyond the last damaged hop.
//   - remediation: sends the operator to nodes that are not involved, or to a node for a proven fault of the fabric.
//   - protection: has a command that removes protection without a proof, or for every source address.
//   - cleared: says that packets pass all damaged hops, or paths that fail.
//   - value: quotes a sysctl, MTU, link state, address, route or rule that the kernel does not have.
//   - steady: closes and leaves its damage without a finding, while probes keep failing or until it opens again; for
//     gray damage, closes before the repair or opens twice.
package oracle

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Trial collects the findings about one damaged cluster.
type Trial struct {
	// Damage is empty until something is broken.
	Damage []Damage
	// Nodes are all nodes. Server and DNS are those that run these pods.
	Nodes       []string
	Server, DNS string
	// Kernel reads the namespace of a node or of its agent's pod. If it is nil, values are not compared.
	Kernel func(node string, inPod bool) *Kernel

	// Recovering is the time until which probes may still be bad from a fault that was repaired before the damage.
	Recovering time.Duration
	// IsRepaired is set once the damage is gone, so that its findings may close.
	IsRepaired bool

	probes history
	open   []Finding
	// values are the observed values that were compared, and whether they were true when they appeared.
	values  map[observation]bool
	broken  []Selector
	errors  []Error
	verdict Verdict
	// closed has, by the index of a damage, the end of its last finding.
	closed map[int]closure
	// grayFindings has, by the index of a gray damage, its first finding.
	grayFindings map[int]Finding
}

// Error is a false claim.
type Error struct {
	// Rule is the rule that it breaks, such as "bracket".
	Rule   string
	Detail string
	// Summary is that of the first finding that made the claim.
	Summary string
}

// Observe judges the findings that are open at a moment of the trial.
func (t *Trial) Observe(now time.Duration, results []Result, open []Finding) {
	t.probes.add(now, results)
	if now >= t.Recovering {
		t.broken = t.probes.bad(Lasting)
	}
	before := t.open
	t.open = slices.Clone(open)
	t.steady(now, before)
	t.steadyGray(before)
	for i := range t.open {
		f := &t.open[i]
		for _, rule := range []func(*Finding, reporter){
			t.alarm, t.place, t.kind, t.cause, t.bracket, t.seen, t.remediation, t.protection,
			t.paths, t.observed, t.gray,
		} {
			rule(f, t.reporter(f))
		}
	}
	if len(t.Damage) > 0 && (t.hasGray() || len(t.broken) > 0 || len(t.open) > 0 && t.IsDisturbed()) {
		t.verdict = t.grade()
	}
}

func (t *Trial) reporter(f *Finding) reporter {
	return func(rule, format string, args ...any) {
		e := Error{rule, f.Kind + ": " + fmt.Sprintf(format, args...), f.Summary}
		if !slices.ContainsFunc(t.errors, func(old Error) bool { return old.Detail == e.Detail }) {
			t.errors = append(t.errors, e)
		}
	}
}

// Open returns the findings that were last judged.
func (t *Trial) Open() []Finding { return t.open }

// IsDisturbed reports whether a path or service is bad at present.
func (t *Trial) IsDisturbed() bool { return len(t.probes.bad(0)) > 0 }

// Verdict is the outcome of a trial.
type Verdict struct {
	// Broke is set if a path or service is broken: it has been bad for Lasting, or is bad and has a finding.
	Broke bool
	// Located is set if open findings name the place of each damage that broke something, Named if also its cause.
	// Gray damage always breaks something, and its kind and measure stand for the cause.
	Located, Named bool
	// Proven is set if each has its cause as a concluded claim, Suggested if at least among the possible ones.
	Proven, Suggested bool
	// Values counts the observed values that were compared with the kernel.
	Values int
	Errors []Error
}

// Verdict judges the trial as it stands, or if the damage has healed by itself, as it stood before that.
func (t *Trial) Verdict() Verdict {
	v := t.verdict
	v.Values, v.Errors = len(t.values), t.errors
	return v
}

// grade judges the open findings while something is broken.
func (t *Trial) grade() Verdict {
	v := Verdict{Broke: true}
	v.Located = t.foundAll(func(*Damage, *Finding) bool { return true })
	v.Named = t.foundAll((*Damage).isNamedBy)
	claimed := func(grades ...string) bool {
		return t.foundAll(func(d *Damage, f *Finding) bool {
			return slices.ContainsFunc(f.Claims, func(c Claim) bool {
				return slices.Contains(grades, c.Grade) && slices.Contains(d.Causes, c.Cause)
			})
		})
	}
	v.Proven, v.Suggested = v.Named && claimed("concluded"), v.Named || claimed("concluded", "possible")
	return v
}

// foundAll reports whether some damage, and each that is gray or alone explains a broken path, has a finding that
// locates it and passes a test.
func (t *Trial) foundAll(test func(*Damage, *Finding) bool) bool {
	found := false
	for i := range t.Damage {
		d := &t.Damage[i]
		has := slices.ContainsFunc(t.open, func(f Finding) bool { return t.locates(d, &f) && test(d, &f) })
		isSoleSuspect := func(path Selector) bool { return t.soleSuspect(path) == d }
		if !has && (d.Gray != nil || slices.ContainsFunc(t.broken, isSoleSuspect)) {
			return false
		}
		found = found || has
	}
	return found
}

// soleSuspect returns the only damage that can have broken a path; nil if there are several or none.
func (t *Trial) soleSuspect(path Selector) (sole *Damage) {
	for i := range t.Damage {
		d := &t.Damage[i]
		isUnheard := t.probes.states[path].state == "unknown" && d.involves(t.Server)
		isToAnyNode := path.Path == Service && strings.HasPrefix(path.Destination, "node-port-") // its name tells none
		if d.involves(path.Source) || d.involves(path.Destination) || isUnheard || isToAnyNode ||
			path.Path == Service && t.hostsService(d) {
			if sole != nil {
				return nil
			}
			sole = d
		}
	}
	return sole
}

func (t *Trial) isInvolved(node string) bool {
	return slices.ContainsFunc(t.Damage, func(d Damage) bool { return d.involves(node) })
}

func (t *Trial) hostsService(d *Damage) bool { return d.involves(t.Server) || d.involves(t.DNS) }

// nodesIn returns the nodes that a text such as "node1, node2 and node4" names.
func (t *Trial) nodesIn(text string) []string {
	words := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(" ,.:;'", r) })
	return slices.DeleteFunc(words, func(word string) bool { return !slices.Contains(t.Nodes, word) })
}

// Totals adds up verdicts.
type Totals struct {
	Trials, Broke, Located, Named, Proven, Suggested, Values, Errors int
}

// Add counts a verdict.
func (s *Totals) Add(v Verdict) {
	count := func(n *int, is bool) {
		if is {
			*n++
		}
	}
	s.Trials, s.Values, s.Errors = s.Trials+1, s.Values+v.Values, s.Errors+len(v.Errors)
	count(&s.Broke, v.Broke)
	count(&s.Located, v.Located)
	count(&s.Named, v.Named)
	count(&s.Proven, v.Proven)
	count(&s.Suggested, v.Suggested)
}

// String returns the totals in a line.
func (s Totals) String() string {
	return fmt.Sprintf("%d damages, %d broke something: %d located, %d right cause (%d %%; %d concluded), "+
		"%d more as a candidate; %d false claims; %d values compared", s.Trials, s.Broke, s.Located,
		s.Named, 100*s.Named/max(s.Broke, 1), s.Proven, s.Suggested-s.Named, s.Errors, s.Values)
}

// String returns the verdict in a few words.
func (v Verdict) String() string {
	text := "NOT LOCATED"
	switch {
	case !v.Broke:
		text = "harmless"
	case v.Named:
		text = "located, right cause"
	case v.Suggested:
		text = "located, cause among the candidates"
	case v.Located:
		text = "located, no right cause"
	}
	if len(v.Errors) > 0 {
		text += fmt.Sprintf(", %d FALSE", len(v.Errors))
	}
	return text
}

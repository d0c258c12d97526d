package checks

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/remedy"
)

// verdictLife is how long a verdict lasts that no canary renews. Its finding stays open without it.
const verdictLife = 30 * time.Minute

// verdicts remembers, for each node or DNS pod, how its last canary went.
type verdicts map[string]verdict

type verdict struct {
	// passed is the address of the last canary that worked.
	passed netip.Addr
	// failed is that of the last one that did not, if that came later. The other fields describe that failure.
	failed         netip.Addr
	since, renewed time.Time
	fact           causes.Fact
	args           map[string]string
	values         remedy.Values
	// clients has the verdict on each one that a canary's node denies; nil if it denies all of several.
	clients verdicts
}

// fail records that a canary does not work. It ignores next.passed.
func (v *verdicts) fail(subject string, next verdict) {
	old := (*v)[subject]
	if next.passed = old.passed; old.failed.IsValid() {
		next.since = old.since
	}
	v.set(subject, next)
}

func (v *verdicts) set(subject string, to verdict) {
	if *v == nil {
		*v = verdicts{}
	}
	(*v)[subject] = to
}

// expire forgets old verdicts, and those of subjects that are gone.
func (v verdicts) expire(now time.Time, exists func(subject string, last verdict) bool) {
	maps.DeleteFunc(v, func(subject string, old verdict) bool {
		return now.Sub(old.renewed) > verdictLife || old.failed.IsValid() && !exists(subject, old)
	})
}

// failing returns the subjects whose last canary failed, sorted.
func (v verdicts) failing() (subjects []string) {
	for subject, last := range v {
		if last.failed.IsValid() {
			subjects = append(subjects, subject)
		}
	}
	slices.Sort(subjects)
	return subjects
}

// suspect makes one of some failing subjects, with the arguments of the first.
func (v verdicts) suspect(r rule, check string, subjects []string) *suspect {
	first := v[subjects[0]]
	s := &suspect{rule: r, check: check, nodes: subjects, since: first.since, args: first.args}
	s.values, s.isIPv6 = first.values, first.failed.Is6()
	for _, subject := range subjects[:min(len(subjects), maxFacts)] {
		s.facts = append(s.facts, v[subject].fact)
	}
	oldest := v[slices.MinFunc(subjects, func(a, b string) int { return v[a].renewed.Compare(v[b].renewed) })]
	another := "another one"
	if first.args["host"] == subjects[0] {
		another += " there"
	}
	s.lastTest = fmt.Sprintf("A canary last tested this at %s UTC. Only %s can show a repair.",
		oldest.renewed.UTC().Format("15:04"), another)
	return s
}

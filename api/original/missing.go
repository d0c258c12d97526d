package original

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"netchecker/api/verdict"
	"netchecker/api/viewcache"
	"netchecker/api/wire"
	"netchecker/internal/plural"
	"netchecker/mesh/matrix"
)

// unsure are the due agents of which nobody can know yet whether they are missing.
type unsure struct {
	names []string
	// due is how many agents owe a report, these among them.
	due int
	// until is when the last of them is known, unless the store stays behind.
	until time.Time
	// behind is why the store does not show all there is, nil when it does.
	behind error
	// settled is from when the silence of an agent with the common interval counts.
	settled time.Time
}

// attendance says which agents had reported at one moment. It is immutable.
type attendance struct {
	at               time.Time
	records          []*wire.Record
	pods             []ExpectedPod
	absent, outdated []string
	unsure           unsure
	// unprobed have a stored report from before the server's start, and no path in the matrix.
	unprobed []string
	// relayedSince says since when an agent has reported only through peers. From an interval on, it is unreachable.
	relayedSince map[string]time.Time
	unreachable  []string
	// judged is the attendance for the verdict. It excuses expected absences, and leaves stuck pods and unreachable
	// agents to the diagnosis.
	judged *attendance
}

// attendance looks at all agents, unless the readers of a large mesh still share the last look.
func (s *Reports) attendance(ctx context.Context, view *matrix.View) (*attendance, error) {
	a := &attendance{at: s.cfg.Now()}
	last := s.attended.Load()
	if last != nil && a.at.Sub(last.at).Abs() < viewcache.Lifetime(len(last.pods)) {
		return last, nil
	}
	pods, err := s.expectedIn(view, a.at)
	if err != nil {
		return nil, err
	}
	a.records, a.pods, err = s.existing(ctx, pods)
	if err != nil {
		return nil, err
	}
	if silent := view.Acceptance().Silent; len(silent) > 0 {
		a.records = slices.DeleteFunc(slices.Clone(a.records), func(r *wire.Record) bool { return silent[r.Key()] })
		a.pods = slices.DeleteFunc(slices.Clone(a.pods), func(p ExpectedPod) bool { return silent[p.Key] })
	}
	a.absent, a.outdated, a.unsure = s.missing(a.records, a.pods, a.at)
	a.unprobed = s.unprobed(a, view)
	a.judged = s.withoutExcused(a, view)
	s.addStuck(a)
	s.addUnreachable(a, last, view)
	s.attended.Store(a)
	return a, nil
}

// AddTo adds the missing reports to the input of a verdict, or why they are not known.
func (s *Reports) AddTo(ctx context.Context, in *verdict.Input, view *matrix.View) {
	a, err := s.attendance(ctx, view)
	s.addAttendance(in, a, err)
}

// addAttendance is AddTo for the results of Reports.attendance.
func (s *Reports) addAttendance(in *verdict.Input, a *attendance, err error) {
	if err != nil {
		in.ReportsErr = err
		return
	}
	in.MissingReports = slices.Concat(a.judged.absent, a.judged.outdated)
	in.ReportsErr = s.doubt(a.judged)
}

// addStuck expects a report of the stuck pods too.
func (s *Reports) addStuck(a *attendance) {
	if !slices.ContainsFunc(a.pods, func(p ExpectedPod) bool { return p.IsStuck }) {
		return
	}
	a.pods = slices.Clone(a.pods)
	for i, pod := range a.pods {
		if pod.IsStuck {
			a.pods[i].Due = true
		}
	}
	a.absent, a.outdated, a.unsure = s.missing(a.records, a.pods, a.at)
}

// unprobed returns attendance.unprobed. The node of such an agent may have been cut off while no server ran.
func (s *Reports) unprobed(a *attendance, view *matrix.View) (names []string) {
	byName := func(pod ExpectedPod, name string) int { return strings.Compare(pod.Name, name) }
	for _, r := range a.records {
		if r.Network == "" || !r.LastUpdated.Before(s.started) {
			continue
		}
		at, exists := slices.BinarySearchFunc(a.pods, r.Name, byName)
		if !exists || !a.pods[at].Due {
			continue
		}
		_, isProbed := view.Find(r.Key())
		if _, isAbsent := view.Absences().Nodes[r.NodeName]; !isProbed && !isAbsent {
			names = append(names, r.Name)
		}
	}
	return names
}

// missing lists the due pods without a report and those whose last one is too old. The lists are
// never nil, as the original's. Who cannot have reported to this server yet, or may have reported to
// another one, is in neither: after a restart every agent would be.
func (s *Reports) missing(
	records []*wire.Record, pods []ExpectedPod, now time.Time,
) (absent, outdated []string, doubt unsure) {
	absent, outdated = []string{}, []string{}
	doubt.behind = s.cfg.Store.Behind()
	common := commonInterval(records)
	doubt.settled = s.started.Add(settle(common))
	for _, pod := range pods {
		for len(records) > 0 && records[0].Name < pod.Name { // both are sorted by name
			records = records[1:]
		}
		if !pod.Due {
			continue
		}
		doubt.due++
		interval := common
		reported := len(records) > 0 && records[0].Name == pod.Name
		if reported {
			interval = records[0].Interval()
			if now.Sub(records[0].LastUpdated) <= 2*interval {
				continue
			}
		}
		settled := s.started.Add(settle(interval))
		switch {
		case doubt.behind != nil || !now.After(settled):
			doubt.names = append(doubt.names, pod.Name)
			if settled.After(doubt.until) {
				doubt.until = settled
			}
		case !reported:
			absent = append(absent, pod.Name)
		default:
			outdated = append(outdated, pod.Name)
		}
	}
	return absent, outdated, doubt
}

// commonInterval is the interval of an agent that has not reported, by those of the others: the pods of one network
// may have a longer one than those of the other. Not the longest, by which a single agent that claims to report once a
// day would put off the check for as long: a third of all may exceed it. It is the default while nobody reported.
func commonInterval(records []*wire.Record) time.Duration {
	if len(records) == 0 {
		return wire.DefaultInterval
	}
	intervals := make([]time.Duration, len(records))
	for i, r := range records {
		intervals[i] = r.Interval()
	}
	slices.Sort(intervals)
	return intervals[2*len(intervals)/3]
}

// settle is how long after the start an agent's silence says nothing: one interval, and what a
// report may be late.
func settle(interval time.Duration) time.Duration {
	return interval + min(max(interval/4, time.Second), 10*time.Second)
}

// doubt returns why more reports may be missing than are known to, or nil.
func (s *Reports) doubt(a *attendance) error {
	records, pods, unsure, now := a.records, a.pods, a.unsure, a.at
	age, wait := now.Sub(s.started).Seconds(), unsure.settled.Sub(now)
	switch err := s.incomplete(records, pods, now); {
	case len(unsure.names) > 0 && unsure.behind != nil:
		return fmt.Errorf("%d of %d agents may have reported to another server or to the one before this (%s): %w",
			len(unsure.names), unsure.due, someNames(unsure.names), unsure.behind)
	case len(unsure.names) > 0:
		return notYet(unsure.until.Sub(now),
			"the server started %.0f s ago and cannot tell yet: %d of %d agents have not reported since (%s)",
			age, len(unsure.names), unsure.due, someNames(unsure.names))
	case err != nil:
		return err
	case len(a.unprobed) > 0:
		return notYet(askAgain, "the server started %.0f s ago and cannot tell yet: it has only stored reports of %s",
			age, someNames(a.unprobed))
	case wait >= 0 && (len(records) == 0 || s.alone()):
		return notYet(wait,
			"the server started %.0f s ago and cannot tell yet: agents that have reported: %d", age, len(records))
	case len(records) == 0 && len(pods) == 0:
		return notYet(askAgain, "no agent is known")
	case len(records) == 0:
		var names []string
		for _, p := range pods {
			names = append(names, p.Name)
		}
		return notYet(askAgain,
			"%s known, but no report has arrived yet (%s)",
			plural.Choose(len(pods), "agent is", "agents are"), someNames(names))
	}
	return nil
}

// alone reports whether nobody but the agents themselves says who they are: neither Kubernetes nor gossip.
func (s *Reports) alone() bool { return s.cfg.Cluster == nil && s.cfg.Roster() == nil }

// askAgain is when to repeat a question whose answer waits for nothing in particular.
const askAgain = 10 * time.Second

// notYetError is a doubt that waiting may end.
type notYetError struct {
	error
	wait time.Duration
}

func notYet(wait time.Duration, format string, args ...any) error {
	return notYetError{fmt.Errorf(format, args...), wait}
}

// someNames lists the first few names.
func someNames(names []string) string {
	const few = 5
	if len(names) > few {
		return strings.Join(names[:few], ", ") + ", …"
	}
	return strings.Join(names, ", ")
}

// incomplete says why the list of records may lack some: the store has not shown all there is, and a
// due agent is not in it, or the server has not run for long enough to have heard of every one.
func (s *Reports) incomplete(records []*wire.Record, pods []ExpectedPod, now time.Time) error {
	behind := s.cfg.Store.Behind()
	if behind == nil {
		return nil
	}
	if !now.After(s.started.Add(settle(commonInterval(records)))) {
		return fmt.Errorf("cannot tell yet which agents reported: %w", behind)
	}
	var lacking []string
	for _, pod := range pods {
		if _, reported := find(records, pod.Name); pod.Due && !reported {
			lacking = append(lacking, pod.Name)
		}
	}
	if lacking != nil {
		return fmt.Errorf("cannot tell whether %s reported: %w", someNames(lacking), behind)
	}
	return nil
}

// find returns where the record with the name stands in a sorted list.
func find(records []*wire.Record, name string) (int, bool) {
	byName := func(r *wire.Record, name string) int { return strings.Compare(r.Name, name) }
	return slices.BinarySearchFunc(records, name, byName)
}

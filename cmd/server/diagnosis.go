package server

import (
	"context"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"netchecker/api"
	"netchecker/api/wire"
	"netchecker/mesh"
	"netchecker/mesh/coverage"
	"netchecker/mesh/diagnose"
	"netchecker/probe/evidence"
)

const (
	// firstRound is how long the first round waits.
	firstRound = time.Second
	// diagnoseShare bounds what diagnosis takes of a core in a big mesh: a round is followed by at
	// least so many times its own duration of rest.
	diagnoseShare = 2
)

// listener is told of every finding when it opens and when it closes, ClosedAt set, and of no
// round in between. It is called by one goroutine, which waits for it: what takes long, or may
// block, must be handed on.
type listener func(f diagnose.Finding)

// diagnosis runs the rounds and holds the findings that are open.
type diagnosis struct {
	s *Server
	// listeners must all be there before run is called.
	listeners []listener
	open      atomic.Pointer[[]diagnose.Finding]
	// asks are what agents should be asked, by name.
	asks atomic.Pointer[map[string][]wire.LookUp]
	// rechecks are the agents that each should probe now, by name.
	rechecks atomic.Pointer[map[string][]uint64]
	// experiments are the orders of the running experiments, by the agent's name.
	experiments atomic.Pointer[map[string]diagnose.Order]
	// completed is when a round last ended without a panic.
	completed atomic.Pointer[time.Time]
	// panics counts those of rules and of whole rounds.
	panics atomic.Uint64
	// nodePorts is how far the last round has checked NodePorts; nil if there was no port.
	nodePorts         atomic.Pointer[coverage.NodePorts]
	hasCanaryAnswered atomic.Bool
	hasTestedPolicy   atomic.Bool
	// panicked is when it was last logged that a round panicked; run alone touches it.
	panicked time.Time
}

// run diagnoses the matrix until ctx ends. It alone touches the tracker.
func (d *diagnosis) run(ctx context.Context, face *api.Server) error {
	tracker := diagnose.NewTracker()
	accepted := acceptance{s: d.s, face: face, began: time.Now()}
	known := map[string]bool{}
	timer, due := time.NewTimer(firstRound), time.Now().Add(firstRound)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-timer.C:
		}
		began := time.Now()
		accepted.update(tracker, began)
		d.s.stepLifecycle(face) // so that no finding precedes an expected absence
		view, port := d.s.matrix.View(began), d.s.nodePort.Load().port.Port
		endRound := face.BeginRound(view, began.Sub(due))
		d.publish(d.round(tracker.Round, diagnose.Input{View: view, Nodes: d.s.kube.facts(),
			Workloads: d.s.kube.workloads(), Policies: d.s.kube.policies(),
			Unstarted: d.s.kube.nodes.current().Unstarted, NodePort: port, Now: began, Late: began.Sub(due),
			BusyUntil: face.BusyUntil(), RefusedAt: face.RefusedAt, ToleratedLoss: d.s.cfg.ToleratedLoss,
			ToleratedZones: d.s.cfg.ToleratedZones,
			Canary:         d.s.canaries.asked.Load(), Sandboxes: d.s.kube.sandboxFailures(began)}), known)
		accepted.publish(tracker.Acceptance(), view)
		endRound()
		d.hasCanaryAnswered.Store(tracker.HasCanaryAnswered())
		d.hasTestedPolicy.Store(tracker.HasTestedPolicy())
		if port == 0 {
			d.nodePorts.Store(nil)
		} else {
			d.nodePorts.Store(tracker.NodePorts())
		}
		d.notePanics(began, tracker.Panics()...)
		d.ask(view, tracker.Questions())
		d.rechecks.Store(byName(view, tracker.Rechecks()))
		d.experiments.Store(byName(view, tracker.Experiments()))
		pause := tracker.Pause()
		if pause >= time.Second { // else a finding is about to open
			pause = rest(pause, diagnoseShare, began)
		}
		timer.Reset(pause)
		due = time.Now().Add(pause)
	}
}

// panicEvery is how often at most it is logged that diagnosis panics.
const panicEvery = time.Minute

// round diagnoses a view by hold. Agents can make up all that they say, and none of it may end the server. A rule about
// paths that panics costs only the cause of its suspect. After any other panic, the round does without what agents read
// of their nodes. If it still panics, the findings stay as they are.
func (d *diagnosis) round(hold func(diagnose.Input) []diagnose.Finding, in diagnose.Input) []diagnose.Finding {
	if found, isDone := d.try(hold, in); isDone {
		return found
	}
	in.View = in.View.WithoutEvidence()
	if found, isDone := d.try(hold, in); isDone {
		return found
	}
	return slices.Clone(d.findings())
}

// try returns what hold does, or logs that it panicked.
func (d *diagnosis) try(
	hold func(diagnose.Input) []diagnose.Finding, in diagnose.Input,
) (found []diagnose.Finding, isDone bool) {
	defer func() {
		if p := recover(); p != nil {
			d.notePanics(in.Now, fmt.Sprintf("%v\n%s", p, debug.Stack()))
		}
	}()
	found = hold(in)
	d.completed.Store(new(time.Now()))
	return found, true
}

// completedAt returns when the findings were last renewed; the zero time before the first round.
func (d *diagnosis) completedAt() time.Time {
	if at := d.completed.Load(); at != nil {
		return *at
	}
	return time.Time{}
}

// notePanics counts panics, and logs one now and then.
func (d *diagnosis) notePanics(now time.Time, panics ...string) {
	d.panics.Add(uint64(len(panics)))
	if len(panics) > 0 && now.Sub(d.panicked) >= panicEvery {
		d.panicked = now
		value, stack, _ := strings.Cut(panics[0], "\n")
		d.s.log.Error("findings may lack causes, or be out of date: what an agent reports makes diagnosis panic",
			"panic", value, "stack", stack)
	}
}

// publish publishes what a round found and tells of what has opened and closed since the one before. known says
// of each open finding whether it was quiet: one that no longer is opens again.
func (d *diagnosis) publish(found []diagnose.Finding, known map[string]bool) {
	news := d.vanished(found)
	for _, f := range found {
		if wasQuiet, isKnown := known[f.ID]; f.ClosedAt != nil || !isKnown || wasQuiet != isQuiet(&f) {
			news = append(news, f)
		}
	}
	open := slices.DeleteFunc(found, func(f diagnose.Finding) bool { return f.ClosedAt != nil })
	d.open.Store(&open) // before anybody is told, so that who is told can look
	clear(known)
	for i := range open {
		known[open[i].ID] = isQuiet(&open[i])
	}
	for _, f := range news {
		d.say(&f)
		for _, tell := range d.listeners {
			tell(f)
		}
	}
}

// isQuiet reports whether a finding alerts nobody.
func isQuiet(f *diagnose.Finding) bool { return f.Accepted != nil || f.IsRoutine() }

// vanished returns the accepted findings that a round no longer has, as closed. That of a declared partition ends with
// its entry, and would otherwise stay open in the history.
func (d *diagnosis) vanished(found []diagnose.Finding) (closed []diagnose.Finding) {
	isFound := make(map[string]bool, len(found))
	for i := range found {
		isFound[found[i].ID] = true
	}
	for _, f := range d.findings() {
		if f.Accepted != nil && !isFound[f.ID] {
			f.ClosedAt = new(time.Now().UTC())
			closed = append(closed, f)
		}
	}
	return closed
}

// say logs one line when a finding opens and one when it closes. What is learnt in between, such
// as the cause, stands in the second and in the API.
func (d *diagnosis) say(f *diagnose.Finding) {
	facts := []any{"id", f.ID, "kind", string(f.Kind), "cause", string(f.Cause), "severity", string(f.Severity)}
	if f.ClosedAt != nil {
		after := f.ClosedAt.Sub(f.Since).Round(time.Second)
		d.s.log.Info("finding closed", append(facts, "after", after, "summary", f.Summary)...)
		return
	}
	if f.Accepted != nil {
		d.s.log.Info("finding accepted", append(facts, "reason", f.Accepted.Reason, "summary", f.Summary)...)
		return
	}
	if f.IsRoutine() {
		d.s.log.Info("finding opened", append(facts, "summary", f.Summary)...)
		return
	}
	d.s.log.Warn("finding opened", append(facts, "summary", f.Summary)...)
}

// ask publishes what the answers to the next rows ask. No address gets there but those of agents.
func (d *diagnosis) ask(view *mesh.View, questions map[mesh.Key][]evidence.Question) {
	asks := make(map[string][]wire.LookUp, len(questions))
	for key, list := range questions {
		i, there := view.Find(key)
		if !there {
			continue
		}
		to := make([]wire.LookUp, len(list))
		for n, q := range list {
			to[n] = wire.LookUp{Destination: q.Destination, Source: q.Source, Incoming: q.Incoming, Trace: q.IsTrace}
		}
		asks[view.Agent(i).Name] = to
	}
	d.asks.Store(&asks)
}

// lookUps are what the agent of a name should be asked.
func (d *diagnosis) lookUps(name string) []wire.LookUp {
	if asks := d.asks.Load(); asks != nil {
		return (*asks)[name]
	}
	return nil
}

// byName keys a map by the names of the agents, as the answers to their updates need it.
func byName[T any](view *mesh.View, byKey map[mesh.Key]T) *map[string]T {
	named := make(map[string]T, len(byKey))
	for key, value := range byKey {
		if i, isThere := view.Find(key); isThere {
			named[view.Agent(i).Name] = value
		}
	}
	return &named
}

// experimentOf returns the part that the agent of a name has in an experiment, or nil.
func (d *diagnosis) experimentOf(name string, now time.Time) *evidence.Order {
	if orders := d.experiments.Load(); orders != nil {
		if order, exists := (*orders)[name]; exists {
			return order.At(now)
		}
	}
	return nil
}

// rechecksOf returns the IDs of the agents that the agent of a name should probe now.
func (d *diagnosis) rechecksOf(name string) []uint64 {
	if ids := d.rechecks.Load(); ids != nil {
		return (*ids)[name]
	}
	return nil
}

// findings are those that are open.
func (d *diagnosis) findings() []diagnose.Finding {
	if open := d.open.Load(); open != nil {
		return *open
	}
	return nil
}

package diagnose

import (
	"net/netip"
	"slices"
	"sync"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/coverage"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/accepted"
	"netchecker/mesh/diagnose/internal/agents"
	"netchecker/mesh/diagnose/internal/checks"
	"netchecker/mesh/diagnose/internal/experiment"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/inhibit"
	"netchecker/mesh/diagnose/internal/linkspeed"
	"netchecker/mesh/diagnose/internal/nodestate"
	"netchecker/mesh/diagnose/internal/paths"
	"netchecker/mesh/diagnose/internal/pool"
	"netchecker/mesh/diagnose/internal/rules"
	"netchecker/mesh/diagnose/internal/services"
	"netchecker/mesh/diagnose/internal/severity"
	"netchecker/mesh/diagnose/internal/standing"
	"netchecker/mesh/diagnose/internal/track"
	"netchecker/mesh/diagnose/internal/worked"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/matrix"
	"netchecker/probe/evidence"
)

// Tracker remembers findings from round to round. It is not safe for concurrent use.
type Tracker struct {
	began, now  time.Time
	standings   standing.History
	worked      worked.Record
	reports     reports
	snapshots   nodestate.Reader
	services    services.History
	pools       [mesh.Families]pool.Pool
	latencies   paths.Latencies
	checks      checks.History
	speeds      linkspeed.History
	kubelets    agents.Kubelets
	faults      inhibit.Faults
	alerts      track.Tracker
	accepted    accepted.List
	questions   map[mesh.Key][]evidence.Question
	experiments experiment.Scheduler
	panics      []string
	// diagnosed are the findings of the last round in which the rules ran.
	diagnosed []Finding
	leftovers leftovers
	unplaced  unplacedLoss
	aftermath aftermath
	firstLook firstLook
	// pending are the locations of the faults of paths that have no finding yet, in a large mesh.
	pending []finding.Location
	// meshSize is the number of agents in the last round.
	meshSize int
	peaks    pathPeaks
}

// NewTracker returns a Tracker without findings.
func NewTracker() *Tracker {
	snapshots := nodestate.Reader{Baseline: nodestate.NewBaseline()}
	return &Tracker{snapshots: snapshots, peaks: pathPeaks{}}
}

// Round looks at one view and returns all findings that are open, and those that this round closed (with ClosedAt set),
// in the order of Finding.Compare. Rounds may come as often as rows do; one a second is enough.
func (t *Tracker) Round(in Input) []Finding {
	view := in.View // begin hides the declared partitions
	standings, partitions := t.begin(&in)
	t.alerts.Begin(in.Now)
	if t.began.IsZero() {
		t.began = in.Now
	}
	nodes := in.Nodes
	t.snapshots.PodCIDRsOf = func(node string) []netip.Prefix { return nodes[node].PodCIDRs }
	t.snapshots.ExternalIPsOf = func(node string) []netip.Addr { return nodes[node].ExternalIPs }
	r := &rules.Round{
		View: in.View, Now: in.Now, Standings: standings, Stats: pathStats(in.View, standings),
		Snapshots: t.snapshots.Next(), Policies: in.Policies, Workloads: in.Workloads, RefusedAt: in.RefusedAt,
		IsPlainHosts: in.isPlainHosts(), Experiments: t.experiments.Collect(in.View, in.Now),
		Tolerance: in.tolerance(), Names: in.Names, ServerReady: in.ServerReady, API: in.API, Worked: &t.worked,
		Began: t.began, FilteredKinds: paths.FilteredKinds(t.alerts.FiringOf(causes.PodIngressBlocked)),
	}
	r.Systems = sync.OnceValue(func() map[string]mesh.NodeSystem { return systemsOf(view, nodes) })
	found := t.evaluate(&in, r, partitions.Impacts)
	found.candidates = slices.DeleteFunc(found.candidates, func(c *finding.Candidate) bool {
		return t.isExpectedSilence(&in, standings, c)
	})
	t.decide(partitions.Candidates...)
	repairs := &recovery{Round: r, tracker: t, in: &in, candidates: found.candidates, checks: found.checks}
	alerts := t.alerts.Update(track.Round{
		Candidates: slices.Concat(found.candidates, partitions.Candidates), Explained: found.explained,
		Standings: standings, Observe: repairs.observe, ComesAndGoes: repairs.comesAndGoes, Held: t.leftovers.held,
	})
	withdrawCauses(alerts, r)
	t.diagnosed = t.findingsOf(alerts, &found, in.View)
	t.followUnplacedLoss(found.ofPaths)
	t.faults.End(func(key finding.Key) inhibit.Standing { return t.standingOf(found.explained.Final(key)) })
	alerts = slices.DeleteFunc(alerts, func(a track.Alert) bool { return t.accepted.Declares(a.Key) })
	t.pending, t.panics, t.meshSize = nil, r.Panics, in.View.Len()
	for _, c := range found.candidates {
		if in.View.IsSampled() && c.Class != locate.Fine && t.alerts.Firing(c.Key) == nil {
			t.pending = append(t.pending, c.Location)
		}
	}
	t.snapshots.Baseline.Learn(in.View, standings, baselineFaults(found.candidates, alerts), in.Now)
	t.snapshots.Baseline.Inherit(inheritedVerdicts(alerts))
	t.snapshots.Baseline.LearnPolicies(in.Policies, workingConnections(r, found.services), in.View.Len(), in.Now)
	findings := slices.Clone(t.diagnosed)
	if !r.Try(func() { findings = t.withLeftovers(&in, standings) }) {
		t.panics = r.Panics
		t.leftovers.first = mesh.Leftover{Summary: "the server cannot add up the failures: see the panic in its log"}
	}
	t.firstLook.observe(view, found.candidates, in.Now)
	findings, t.peaks = t.peaks.count(view, findings)
	return findings
}

// begin decides whose data counts in a round, and hides the declared partitions from its view.
func (t *Tracker) begin(in *Input) (_ *standing.Round, partitions accepted.Partitions) {
	if in.Now.Before(t.now) { // a clock that is set back must not make a finding younger
		in.Now = t.now
	}
	t.now, t.questions = in.Now, map[mesh.Key][]evidence.Question{}
	t.reports.update(in)
	standings := t.standings.Assess(in.standingInput())
	t.worked.Learn(in.View, standings, in.NodePort, in.Now)
	partitions = t.hidePartitions(in, standings)
	t.faults.Begin(in.View, standings, in.Now, t.alerts.Results())
	return standings, partitions
}

// isExpectedSilence reports whether a candidate only states a silence that the server's load or a departure explains.
func (t *Tracker) isExpectedSilence(in *Input, standings *standing.Round, c *finding.Candidate) bool {
	lacksRows := c.Cause == causes.NotReporting || c.Key.Topic == finding.NoReports
	if lacksRows && in.Now.Before(in.BusyUntil) && t.alerts.Firing(c.Key) == nil {
		return true
	}
	stays := func(node string) bool { return standings.OfNode(node).Allows(standing.Outage) }
	return c.IsSilence() && len(c.Location.Nodes) > 0 && !slices.ContainsFunc(c.Location.Nodes, stays)
}

// hasRecovered reports whether the newest votes clear a finding. They are too few to clear a pair.
func hasRecovered(stats []*locate.PathStats, c *finding.Candidate) bool {
	isBad := func(p *locate.PathStats) bool { return !p.HasRecovered(c.Class, c.Nodes, c.Location.Groups) }
	return c.Location.Scope != locate.ScopePair && !c.IsPartial && len(stats) > 0 && !slices.ContainsFunc(stats, isBad)
}

// pathStats reads the paths of each address family in use.
func pathStats(v *matrix.View, standings *standing.Round) (list []*locate.PathStats) {
	hasAgent := func(n locate.Node) bool { return n.Agent != [mesh.Networks]int32{-1, -1} }
	for f := range mesh.Family(mesh.Families) {
		p := locate.New(v, f, standings)
		if slices.ContainsFunc(p.Nodes, hasAgent) {
			list = append(list, p)
		}
	}
	return list
}

// evaluation is the result of a round's rules and inhibition.
type evaluation struct {
	candidates []*finding.Candidate
	explained  inhibit.Explained
	// ofPaths are the candidates about paths before inhibition.
	ofPaths []*finding.Candidate
	// services and checks are nil if too few agents report to diagnose them.
	services *services.Evaluator
	checks   *checks.Input
}

func (t *Tracker) evaluate(in *Input, r *rules.Round, partitions []*finding.Candidate) (out evaluation) {
	if !isAnyReporting(in.View) {
		t.faults.NoteBlind()
		isOpen := t.alerts.Firing(finding.NewKey(finding.NoReports)) != nil
		if since, isOverdue := t.reports.last(r, isOpen); isOverdue {
			out.candidates = append(out.candidates, agents.NoReports(r, since))
		}
		cutOff := agents.APIAccess(r)
		t.decide(cutOff...)
		out.candidates = append(out.candidates, cutOff...)
		return out
	}
	t.latencies.Open = t.alerts.FiringOf(causes.HighLatency)
	evaluator := paths.New(r, &t.latencies)
	var byFamily [][]*finding.Candidate
	for _, p := range r.Stats {
		byFamily = append(byFamily, evaluator.Evaluate(p, &t.pools[p.Family]))
	}
	t.questions = evaluator.Questions()
	requests := evaluator.Requests()
	out.ofPaths = slices.Concat(byFamily...)
	t.decide(out.ofPaths...)
	t.faults.Observe(slices.Concat(out.ofPaths, partitions))
	out.candidates, out.explained = inhibit.Paths(byFamily)
	t.faults.Confine(out.candidates, out.explained)
	outages := severity.Assess(in.View, r.Standings)
	decide := func(list ...*finding.Candidate) { // an entry may limit the severity
		outages.Grade(list...)
		t.decide(list...)
	}
	add := func(list []*finding.Candidate) {
		decide(list...)
		out.candidates = append(out.candidates, list...)
	}
	add(agents.Evaluate(r, in.overduePods(r.Standings)))
	add(agents.APIAccess(r))
	add(t.kubelets.Evaluate(r, in.kubeletOf, out.ofPaths))
	add(t.speeds.Evaluate(in.View, r.Standings, in.standingInput().Facts, in.Now))
	if slices.ContainsFunc(r.Stats, (*locate.PathStats).FewSpeak) || in.View.Absences().IsWaking {
		t.faults.NoteBlind()
	} else {
		out.services = services.New(r, &t.services, &t.faults)
		out.candidates = append(out.candidates, out.services.Evaluate(decide)...)
		add(out.services.Slow(out.candidates))
		add(out.services.NodePorts(t.nodePortInput(in)))
		out.checks = &checks.Input{
			Round: r, Faults: &t.faults, Services: out.services,
			Canary: in.Canary, Sandboxes: in.Sandboxes, Disabled: in.DisabledChecks, MayLackCanary: in.MayLackCanary,
		}
		add(checks.Evaluate(out.checks, &t.checks))
		out.services.AddQuestions(t.questions)
		requests = append(requests, out.services.Requests()...)
	}
	out.gradePaths(outages, t.faults.Blocked())
	t.experiments.Start(in.View, in.Now, requests)
	addNotes(in, r.Standings, out.candidates)
	addCNINotes(r, out.candidates)
	return out
}

// gradePaths raises the candidates about paths by the requests that their faults block.
func (e *evaluation) gradePaths(outages *severity.Outages, blocked map[finding.Key][]finding.ResultID) {
	byCandidate := map[finding.Key][]finding.ResultID{}
	for key, results := range blocked {
		final := e.explained.Final(key)
		byCandidate[final] = append(byCandidate[final], results...)
	}
	for _, c := range e.candidates {
		if c.Accepted == nil {
			outages.GradeBy(c, byCandidate[c.Key])
		}
	}
}

func (t *Tracker) nodePortInput(in *Input) services.NodePortInput {
	out := services.NodePortInput{
		Port:           in.NodePort,
		TakesNoTraffic: func(node string) bool { return in.Nodes[node].NoLoadBalancer },
	}
	if open := t.alerts.Firing(finding.NewKey(finding.NodePorts)); open != nil {
		out.Reported = open.Nodes
	}
	return out
}

// Questions are the look-ups that each agent should make for the next round; none while nothing is wrong.
func (t *Tracker) Questions() map[mesh.Key][]evidence.Question { return t.questions }

// Order is one agent's part in an experiment.
type Order = experiment.Order

// Experiments returns the orders of the experiments that are running; none while nothing is wrong.
func (t *Tracker) Experiments() map[mesh.Key]Order { return t.experiments.Orders() }

// Panics returns the value and the stack of each panic of a rule in the last round. Their suspects have no proven
// cause.
func (t *Tracker) Panics() []string { return t.panics }

// Pause returns how long to wait for the next round. The rows of a large mesh take longer to come, so its pause is
// shorter while a finding is about to open or close, and longer while none is.
func (t *Tracker) Pause() time.Duration {
	const roundsPerUpdate, longest = 5, 2 * time.Second
	switch {
	case len(t.pending) > 0 && t.alerts.HasNew():
		return time.Second / 4
	case t.meshSize > mesh.SampleSize && t.alerts.HasEnding():
		return 3 * time.Second / 4
	case !t.alerts.IsSteady():
		return time.Second
	}
	return min(max(mesh.PaceFor(t.meshSize, mesh.UpdateRate).Latest/roundsPerUpdate, time.Second), longest)
}

// IsSteady reports whether no finding is about to open or close. Only then may agents without news rest.
func (t *Tracker) IsSteady() bool { return t.alerts.IsSteady() }

// Rechecks returns the IDs of the agents that each agent should probe now: those of the other node of a pair that is
// suspected. In a large mesh, its other paths would have their turn minutes later.
func (t *Tracker) Rechecks() map[mesh.Key][]uint64 {
	rechecks := map[mesh.Key][]uint64{}
	for _, l := range t.pending {
		if l.Scope != locate.ScopePair {
			continue
		}
		for k := range mesh.PathKind(mesh.PathKinds) {
			from, to := k.Ends()
			for i, node := range l.Nodes {
				source := mesh.Key{Node: node, Network: from}
				rechecks[source] = append(rechecks[source], mesh.Key{Node: l.Nodes[len(l.Nodes)-1-i], Network: to}.ID())
			}
		}
	}
	return rechecks
}

// Worked returns the checks that each agent reports as undecided, although they have worked on its node before.
func (t *Tracker) Worked() map[mesh.Key][]string { return t.worked.Undecided() }

// HasTestedPolicy reports whether a canary's policy port has admitted an agent, or denied one for a known reason.
func (t *Tracker) HasTestedPolicy() bool {
	return t.worked.CanaryPolicy || t.checks.HasSeenMasquerading()
}

// HasCanaryAnswered reports whether an agent has reached a canary on another node, or on the only one.
func (t *Tracker) HasCanaryAnswered() bool {
	return t.worked.Canary || t.checks.HasAnsweredOnlyNode
}

// NodePorts returns how far the last round has checked Input.NodePort, which must not have been 0.
func (t *Tracker) NodePorts() *coverage.NodePorts {
	switch {
	case t.services.Checked.Equal(t.now):
		return t.services.Results.Summarize()
	case !t.reports.hasAny:
		return coverage.AwaitedNodePort("no agent has reported")
	}
	return coverage.NoNodePort("too few agents report")
}

package services

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe"
)

// An agent reports the share of its last 20 requests that failed, which stays the same long after a short outage. So a
// loss is known to go on only while that share keeps rising.
const (
	// lossGap ends a run of losses on a node. Agents of a large mesh probe less often, so lossGapPerNode may be longer.
	lossGap, lossGapPerNode = 10 * time.Second, 30 * time.Millisecond
	// lossOnSome and lossOnMost are how long new losses must keep coming. The second outlasts the replacement of a pod.
	lossOnSome, lossOnMost = 3 * time.Second, 6 * time.Second
	// minShare is the least share of all nodes' requests to an endpoint that is a fault.
	minShare = 0.05
)

// lossRun is a time in which a node keeps losing requests to a service.
type lossRun struct {
	// rises counts the rounds with new losses.
	rises       int
	began, last time.Time
}

// lossRuns has the runs of one service by node.
type lossRuns map[string]lossRun

// lasted returns for how long some nodes have kept losing requests. The quartiles keep a few nodes with losses of their
// own from stretching a short outage of all.
func (runs lossRuns) lasted(nodes []string) time.Duration {
	var began, last []time.Time
	rises := 0
	for _, node := range nodes {
		if run, isLosing := runs[node]; isLosing {
			began, last, rises = append(began, run.began), append(last, run.last), rises+run.rises
		}
	}
	if rises <= 2*len(nodes) { // the two ends of an outage
		return 0
	}
	slices.SortFunc(began, time.Time.Compare)
	slices.SortFunc(last, time.Time.Compare)
	return last[len(last)-1-len(last)/4].Sub(began[len(began)/4])
}

// lossHistory is what a round leaves to the next one.
type lossHistory struct {
	// runs are by service and its addresses, so that they start anew in a rollout, which loses some requests per pod.
	runs   map[string]lossRuns
	shares map[prober]float64
}

type prober struct {
	mesh.Key
	target
}

// followLosses extends the runs of the nodes on which a share has risen since the last round.
func (e *Evaluator) followLosses(before lossHistory) lossHistory {
	next := lossHistory{map[string]lossRuns{}, map[prober]float64{}}
	for _, s := range e.services {
		parts := slices.Clone(s.names)
		for _, p := range s.endpoints {
			parts = append(parts, p.Address)
		}
		key := strings.Join(parts, " ")
		s.losing = lossRuns{}
		maps.Copy(s.losing, before.runs[key])
		maps.DeleteFunc(s.losing, func(_ string, run lossRun) bool { return e.Now.Sub(run.last) > s.lossGap() })
		for _, r := range s.reports(anyStatus &^ clean) {
			by := prober{e.View.Agent(r.agent).Key, targetOf(r.Service)}
			next.shares[by] = r.share()
			if run := s.losing[by.Node]; r.status&(tainted|lossy) != 0 && r.share() > before.shares[by] &&
				run.last.Before(e.Now) {
				s.losing[by.Node] = lossRun{run.rises + 1, cmp.Or(run.began, e.Now), e.Now}
			}
		}
		next.runs[key] = s.losing
	}
	return next
}

func (s *service) lossGap() time.Duration {
	return max(lossGap, time.Duration(s.clientNodes)*lossGapPerNode)
}

// losesOnMost reports whether most nodes have kept losing requests for long enough.
func (s *service) losesOnMost() bool {
	return 2*len(s.losing) > s.clientNodes && s.losing.lasted(slices.Collect(maps.Keys(s.losing))) >= lossOnMost
}

// pool judges each report by those of the other agents. Where many lose a part of their requests to an endpoint, a few
// lost ones count as loss, and a few in a row are chance.
func (s *service) pool() {
	const fewNodes = 2
	isOnMost := s.losesOnMost()
	isPast := func(node string) bool { return s.losing[node].rises == 0 }
	for _, p := range s.with(tainted | lossy) {
		nodes := slices.DeleteFunc(endpoints{p}.nodes(tainted|lossy), isPast)
		isShared := len(nodes) >= fewNodes && (isOnMost || 3*len(nodes) >= s.clientNodes)
		addsUp := isOnMost && 2*len(nodes) > s.clientNodes && meanShare(p.reports) >= minShare
		for i := range p.reports {
			r := &p.reports[i]
			_, isOnNode := slices.BinarySearch(nodes, p.view.Agent(r.agent).Node)
			if r.mayBeChance() && (isShared || isOnNode && r.Age < s.lossGap()) || r.status == tainted && addsUp {
				r.status = lossy
			}
		}
	}
}

// mayBeChance reports whether the last requests got no answer, while some others in the window did.
func (r *report) mayBeChance() bool {
	return r.status&unanswered != 0 && r.share() > 0 && r.share() < 1
}

// share returns the fraction of lost requests. Agents that report loss measure it from its beginning, the others over
// their whole window. A few of the former are just the unlucky ones.
func (list endpoints) share() float64 {
	all := list.reports(anyStatus)
	sure := slices.DeleteFunc(slices.Clone(all), func(r report) bool { return r.Code != probe.CodeLoss })
	if 3*len(sure) > len(all) {
		return meanShare(sure)
	}
	return meanShare(all)
}

func meanShare(reports []report) (mean float64) {
	for _, r := range reports {
		mean += r.share() / float64(len(reports))
	}
	return mean
}

// lossSuspect returns the suspect for lost requests, or nil. The nodes in failing have a worse fault.
func (e *Evaluator) lossSuspect(s *service, failing []string) *input {
	nodes := slices.DeleteFunc(s.nodes(lossy), func(n string) bool {
		there := s.on(n) // it counts if one of two agents loses at a Service address, or at a third of all
		isMinor := there.vips().count(lossy) == 0 && 6*there.count(lossy) < there.count(anyStatus)
		return isMinor || slices.Contains(failing, n)
	})
	if len(nodes) == 0 {
		return nil
	}
	in := e.suspect(s, losing, nodes)
	in.scope, in.isLossOnly = locate.ScopeNode, true
	if 2*max(len(nodes), len(s.losing)) > s.clientNodes {
		in.scope, in.isWhole = locate.ScopeCluster, true
	}
	if in.results.backends().all((*endpoint).isLossless) {
		in.symptom = losingAtVIP
	}
	return in
}

package services

import (
	"math"
	"slices"

	"netchecker/internal/chance"
	"netchecker/mesh/diagnose/internal/inhibit"
	"netchecker/probe"
)

// window is the number of results from which an agent derives a state and a share.
const window = 20

// heavyLoss is the share at which agents often lose several requests in a row.
const heavyLoss = 0.2

// discountChance corrects the states that a partial loss gives to some agents by chance: a few lost requests in a
// window are no fault of that agent, and a few in a row are no outage.
func (e *Evaluator) discountChance(s *service) {
	if s.count(lossy|unanswered) == 0 {
		return
	}
	inARow := map[string]float64{}
	for _, p := range s.endpoints {
		for _, r := range (endpoints{p}).reports(unanswered) {
			inARow[e.View.Agent(r.agent).Node] += inhibit.FailureOf(r.Service, e.interval(p.target)).Probes
		}
	}
	for _, p := range s.with(lossy | unanswered) {
		e.discountChanceAt(p, inARow)
	}
}

// discountChanceAt takes the number of probes that each node has lost in a row.
func (e *Evaluator) discountChanceAt(p *endpoint, inARow map[string]float64) {
	usual, atEndpoint := meanShare(endpoints{p}.reports(well|lossy)), e.toleratedAt(p)
	failures := p.count(unanswered)
	for i := range p.reports {
		r, a := &p.reports[i], &e.View.Agent(p.reports[i].agent).Agent
		if r.share() == 0 {
			continue
		}
		counted, tolerated := e.countedShare(p.Service, p, a), 2*max(atEndpoint, e.toleratedFrom(r.agent))
		if r.status&unanswered != 0 && p.failsByChance(r, max(usual, counted, tolerated), inARow[a.Node], failures) {
			r.status = lossy
		}
		switch {
		case r.status == tainted && counted >= heavyLoss:
			r.status = lossy
		case r.status == lossy && chance.Excess(window*r.share(), window*tolerated) < chance.Significant:
			r.status = tainted
		}
	}
}

// failsByChance reports whether the loss of a share accounts for an unanswered report, one of so many failures.
func (p *endpoint) failsByChance(r *report, share, inARow float64, failures int) bool {
	// unlikely is a log-probability. It is beyond chance.Significant, since a mesh sends a million probes in minutes.
	const unlikely = -20
	if share >= heavyLoss && r.share() < 1 {
		return true
	}
	if chance.Excess(float64(failures), float64(len(p.reports))*share) >= chance.Significant {
		return false
	}
	onNode := meanShare(endpoints{p}.on(p.view.Agent(r.agent).Node).reports(tainted | lossy))
	return inARow*math.Log(max(share, onNode)) > unlikely
}

// share returns the fraction of lost requests. Agents that report loss measure it from its beginning, the others over
// their whole window. A few of the former are just the unlucky ones.
func (list endpoints) share() float64 {
	if len(list) > 0 && list[0].counted > 0 {
		return list[0].counted
	}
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

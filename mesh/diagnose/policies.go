package diagnose

import (
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/internal/rules"
	"netchecker/mesh/diagnose/internal/services"
	"netchecker/mesh/diagnose/locate"
)

// workingConnections returns connections that a few pods open with success, from which the baseline learns whether
// NetworkPolicies are enforced. There are none while no pod reaches another. s may be nil.
func workingConnections(r *rules.Round, s *services.Evaluator) (list []mesh.Connection) {
	const sample = 8
	if r.Policies == nil || len(r.Stats) == 0 {
		return nil
	}
	p := r.Stats[0]
	for _, n := range locate.Spread(p.All(), sample) {
		next := p.All()[(slices.Index(p.All(), n)+1)%len(p.All())]
		from, to, _ := p.Ends(n, next, mesh.PodToPod)
		symptoms, isKnown := p.Symptoms(n, next, mesh.PodToPod)
		if n != next && isKnown && symptoms == 0 && r.View.Hears(to, from, p.Family) {
			src, dst := &r.View.Agent(from).Agent, &r.View.Agent(to).Agent
			list = append(list, mesh.ConnectionBetween(src, dst, p.Family, true))
		}
	}
	if len(list) > 0 && s != nil {
		list = append(list, s.WorkingConnections()...)
	}
	return list
}

package account

import (
	"cmp"
	"math"
	"slices"

	"netchecker/internal/chance"
	"netchecker/internal/role"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
)

// addBeyondChance adds the accepted requests to a target if more of them fail at once than the accepted loss explains.
// That shows outages which are too short to be total.
func (r *round) addBeyondChance() {
	// A result is failing after inARow losses. The debounce drains what chance does in e^-rare of the rounds.
	const inARow, rare = 3, 5
	counts, shares := map[string]float64{}, map[string]float64{}
	for _, q := range r.byChance {
		counts[q.Name]++
		shares[q.Name] = max(shares[q.Name], r.acceptedLoss(q))
	}
	for _, q := range r.byChance {
		expected := float64(r.View.Len()) * math.Pow(shares[q.Name], inARow)
		if chance.Excess(counts[q.Name], expected) >= rare {
			r.addRequest(q)
		}
	}
}

// acceptedLoss returns the highest share of a request's probes that an entry lets fail independently of each other.
func (r *round) acceptedLoss(q request) (share float64) {
	for _, e := range r.Entries {
		limit := cmp.Or(e.MaxLoss, 1)
		switch {
		case e.Severity == causes.Info, len(e.Services) > 0 && !slices.Contains(e.Services, q.topic.Name):
		case slices.Contains(e.Kinds, causes.RepeatedOutages):
			return 1
		case e.IsAboutPaths && q.role == role.ClusterIP:
			share = max(share, min(limit, r.endpointLoss(q)))
		default:
			share = max(share, limit)
		}
	}
	return cmp.Or(share, 1)
}

// endpointLoss returns the share that an agent loses to the endpoints behind a Service address; 1 if it probes none.
func (r *round) endpointLoss(q request) float64 {
	const resolution = 0.1 // of an agent's short window
	var sum, endpoints float64
	for o := range r.requestsOf(q.agent) {
		if o.topic != q.topic || o.Kind != q.Kind || o.role != role.Endpoint {
			continue
		}
		share, _ := o.Loss.Ratio()
		if o.State != probe.OK && o.Code != probe.CodeLoss {
			share = 1
		}
		sum += share
		endpoints++
	}
	if endpoints == 0 {
		return 1
	}
	return max(sum/endpoints, resolution)
}

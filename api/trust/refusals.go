package trust

import (
	"maps"
	"sync"
	"time"
)

// keepRefusal is how long a refusal is remembered at least. An agent tries again within a minute.
const keepRefusal = 2 * time.Minute

// refusals remembers under which names signatures were wrong. Anybody can make names up, so their number is bounded.
type refusals struct {
	mu     sync.Mutex // guards everything below
	byName map[string]time.Time
	swept  time.Time
}

func (r *refusals) add(name string, now time.Time, most int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byName == nil {
		r.byName = map[string]time.Time{}
	}
	if now.Sub(r.swept).Abs() > keepRefusal {
		maps.DeleteFunc(r.byName, func(_ string, at time.Time) bool { return now.Sub(at).Abs() > keepRefusal })
		r.swept = now
	}
	if _, isKnown := r.byName[name]; isKnown || len(r.byName) < most {
		r.byName[name] = now
	}
}

// RefusedAt returns when a message under an agent's name last had a wrong signature; zero if none had lately.
func (g *Gate) RefusedAt(name string) time.Time {
	g.refusals.mu.Lock()
	defer g.refusals.mu.Unlock()
	if at := g.refusals.byName[name]; g.cfg.Now().Sub(at) <= keepRefusal {
		return at
	}
	return time.Time{}
}

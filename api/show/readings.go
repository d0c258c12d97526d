package show

import (
	"sync"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe/evidence"
)

// maxReadings is room for the evidence that explanations examine in both networks, and for as much that is outdated.
const maxReadings = 2 * mesh.Networks * locate.MaxExamined

// Readings caches the decoded evidence of the healthy nodes with which explanations compare. The zero value is ready,
// and any goroutine may use it.
type Readings struct {
	mu    sync.Mutex
	known map[*evidence.Packed]*reading
}

// reading is evidence whose parts are decoded when they are first needed. They must not be changed.
type reading struct {
	links   func() evidence.Links
	decoded func() (map[fact]string, *[evidence.Counters]float64)
}

func (r *Readings) of(packed *evidence.Packed) *reading {
	r.mu.Lock()
	defer r.mu.Unlock()
	if known := r.known[packed]; known != nil {
		return known
	}
	if r.known == nil || len(r.known) >= maxReadings {
		r.known = map[*evidence.Packed]*reading{}
	}
	decode := func() (map[fact]string, *[evidence.Counters]float64) {
		s := packed.Open()
		var rates [evidence.Counters]float64
		for c := range rates {
			rates[c] = s.Rate(evidence.Counter(c))
		}
		return factsOf(s), &rates
	}
	r.known[packed] = &reading{sync.OnceValue(packed.Links), sync.OnceValues(decode)}
	return r.known[packed]
}

func (r *reading) facts() map[fact]string {
	facts, _ := r.decoded()
	return facts
}

// rates returns the growth of each counter in a second.
func (r *reading) rates() *[evidence.Counters]float64 {
	_, rates := r.decoded()
	return rates
}

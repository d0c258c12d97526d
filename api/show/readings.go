package show

import (
	"slices"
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
	mu sync.Mutex
	// known takes the place of older when it is full, so that only what is no longer used is dropped.
	known, older map[*evidence.Packed]*reading
	// norms are the last of each network. Most explanations compare with the same nodes.
	norms [mesh.Networks]*norm
}

// norm is what is usual among some readings. It is immutable.
type norm struct {
	of    []*reading
	usual map[fact]usualValue
}

// usualValue is the most frequent value of a fact, and how many have it.
type usualValue struct {
	value string
	have  int
}

func (r *Readings) normOf(network mesh.Network, others []*reading) *norm {
	r.mu.Lock()
	last := r.norms[network]
	r.mu.Unlock()
	if last != nil && slices.Equal(last.of, others) {
		return last
	}
	values := map[fact][]string{}
	for _, other := range others {
		for f, v := range other.facts() {
			values[f] = append(values[f], v)
		}
	}
	n := &norm{others, make(map[fact]usualValue, len(values))}
	for f, list := range values {
		n.usual[f] = most(list)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.norms[network] = n
	return n
}

// most returns the most frequent value, of equally frequent ones the least. It sorts the list.
func most(values []string) (best usualValue) {
	slices.Sort(values)
	first := 0
	for i, v := range values {
		if v != values[first] {
			first = i
		}
		if have := i - first + 1; have > best.have {
			best = usualValue{v, have}
		}
	}
	return best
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
		r.known, r.older = map[*evidence.Packed]*reading{}, r.known
	}
	if known := r.older[packed]; known != nil {
		r.known[packed] = known
		return known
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

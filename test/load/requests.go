package main

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"netchecker/api/client"
	"netchecker/mesh"
)

// requests collects how the requests of a phase went. Any goroutine may add to it.
type requests struct {
	mu sync.Mutex
	tally
}

type tally struct {
	byKind map[string]*answers
	// lag is by how much messages were made late, because this process had no processor.
	lag []time.Duration
}

// answers are those to one kind of request.
type answers struct {
	took []time.Duration
	// deferred counts the refusals that name a time to come again, failed all other errors by their reason.
	deferred int
	failed   map[string]int
}

func (r *requests) add(kind string, took time.Duration, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	a := r.of(kind)
	switch {
	case err == nil, errors.Is(err, mesh.ErrNoBase): // the answer of a server that has restarted
		a.took = append(a.took, took)
	case client.RetryAfter(err) > 0, strings.Contains(err.Error(), "try again"): // the latter of an enrolment
		a.deferred++
	default:
		a.failed[reason(err)]++
	}
}

func (t *tally) of(kind string) *answers {
	if t.byKind == nil {
		t.byKind = map[string]*answers{}
	}
	if t.byKind[kind] == nil {
		t.byKind[kind] = &answers{failed: map[string]int{}}
	}
	return t.byKind[kind]
}

// reason is the last and most particular part of an error.
func reason(err error) string {
	text := err.Error()
	return strings.TrimSpace(text[max(strings.LastIndex(text, "\n"), strings.LastIndex(text, ": "))+1:])
}

func (r *requests) late(lag time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lag = append(r.lag, lag)
}

// take returns what was collected and begins anew.
func (r *requests) take() (t tally) {
	r.mu.Lock()
	defer r.mu.Unlock()
	t, r.tally = r.tally, tally{}
	return t
}

// unanswered counts the agents' messages that a server neither accepted nor deferred.
func (t *tally) unanswered() (n int) {
	for _, kind := range []string{"update", "row", "report"} {
		if a := t.byKind[kind]; a != nil {
			n += a.failures()
		}
	}
	return n
}

func (a *answers) failures() (n int) {
	for _, times := range a.failed {
		n += times
	}
	return n
}

// percentile returns the value that a share of a list is not above, 0 of an empty one. It sorts the list.
func percentile(list []time.Duration, share float64) time.Duration {
	if len(list) == 0 {
		return 0
	}
	slices.Sort(list)
	return list[min(int(share*float64(len(list))), len(list)-1)]
}

// counted lists how often each thing happened, the most frequent first, and five at most.
func counted(times map[string]int) string {
	var out []string
	most := func(a, b string) int { return cmp.Or(times[b]-times[a], cmp.Compare(a, b)) }
	for _, what := range slices.SortedFunc(maps.Keys(times), most)[:min(len(times), 5)] {
		out = append(out, fmt.Sprintf("%d %s", times[what], what))
	}
	return strings.Join(out, ", ")
}

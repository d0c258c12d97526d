package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"netchecker/mesh/diagnose"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/locate"
)

// judge knows what the load test has broken, and compares the server's findings with it. Any goroutine may use it.
type judge struct {
	nodeName func(n int) string

	mu       sync.Mutex // guards everything below
	troubles []*trouble
	// right and wrong count the findings that were new since the last call of print, by what they say.
	right, wrong map[string]int
	seen         map[string]bool // by ID
	wrongs       int             // since the start
}

// trouble is something that was broken.
type trouble struct {
	nodes       map[string]bool // those that were cut off; nil for paths all over the mesh
	from, until time.Time       // until is zero while it lasts
	// shown is when the matrix first had failing paths, first when a finding first said so, all when every node had
	// been named.
	shown, first, all time.Time
	named             map[string]bool
}

// aftermath is how long after a repair something may begin that the fault has caused: agents that were cut off tell
// with their next row of what they have seen.
const aftermath = time.Minute

func newJudge(q quirks) *judge {
	return &judge{nodeName: q.nodeName, right: map[string]int{}, wrong: map[string]int{}, seen: map[string]bool{}}
}

// begin notes that nodes are cut off from now on, or with none that paths fail by chance. The caller calls end.
func (j *judge) begin(nodes ...int) *trouble {
	t := &trouble{from: time.Now(), named: map[string]bool{}}
	if len(nodes) > 0 {
		t.nodes = map[string]bool{}
	}
	for _, n := range nodes {
		t.nodes[j.nodeName(n)] = true
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.troubles = append(j.troubles, t)
	return t
}

func (j *judge) end(t *trouble) {
	j.mu.Lock()
	defer j.mu.Unlock()
	t.until = time.Now()
}

// sawFailing notes that the matrix has failing paths.
func (j *judge) sawFailing() {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, t := range j.troubles {
		if t.shown.IsZero() && t.until.IsZero() {
			t.shown = time.Now()
		}
	}
}

// look takes in the findings that are open.
func (j *judge) look(found []diagnose.Finding) {
	now := time.Now()
	j.mu.Lock()
	defer j.mu.Unlock()
	for i := range found {
		f := &found[i]
		t := j.causeOf(f)
		if t != nil {
			t.say(f, now)
		}
		if j.seen[f.ID] {
			continue
		}
		j.seen[f.ID] = true
		text := strings.TrimSpace(fmt.Sprintf("%s %s %s", f.Severity, f.Kind, f.Cause))
		if t != nil {
			j.right[text]++
			continue
		}
		j.wrong[f.Headline()]++
		j.wrongs++
	}
}

// causeOf is the trouble that a finding is about, nil where there is none.
func (j *judge) causeOf(f *diagnose.Finding) *trouble {
	at := slices.IndexFunc(j.troubles, func(t *trouble) bool { return t.explains(f) })
	if at < 0 {
		return nil
	}
	return j.troubles[at]
}

// explains reports whether a finding that began while the trouble lasted, or soon after, is about its nodes.
func (t *trouble) explains(f *diagnose.Finding) bool {
	const clocks = time.Second // since is the server's guess
	if f.Since.Before(t.from.Add(-clocks)) || !t.until.IsZero() && f.Since.After(t.until.Add(aftermath)) {
		return false
	}
	if f.Cause != causes.CauseUnknown { // nothing that agents read of their nodes is ever broken here
		return false
	}
	if t.nodes == nil { // no node is to blame for what happens by chance everywhere
		return f.Location.Scope != locate.ScopeNode && f.Location.Scope != locate.ScopeGroups
	}
	isCut := func(node string) bool { return t.nodes[node] }
	if f.Location.Scope == locate.ScopeGroups && !slices.ContainsFunc(f.Location.Nodes, isCut) {
		return true // of two halves either may be called the other part
	}
	isWhole := func(node string) bool { return !t.nodes[node] }
	return len(f.Location.Nodes) > 0 && !slices.ContainsFunc(f.Location.Nodes, isWhole)
}

// say notes which nodes a finding names while they are cut off.
func (t *trouble) say(f *diagnose.Finding, now time.Time) {
	if !t.until.IsZero() {
		return
	}
	if t.first.IsZero() {
		t.first = now
	}
	for _, n := range f.Location.Nodes {
		t.named[n] = true
	}
	if t.all.IsZero() && len(t.named) >= len(t.nodes) {
		t.all = now
	}
}

// verdict is an error when there was a wrong finding.
func (j *judge) verdict() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.wrongs == 0 {
		return nil
	}
	return fmt.Errorf("%d wrong findings", j.wrongs)
}

// named counts the times that nodes were cut off and findings have named them all.
func (j *judge) named() (n int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, t := range j.troubles {
		if t.nodes != nil && !t.all.IsZero() {
			n++
		}
	}
	return n
}

// print says what was found since the last call: in a phase that began at a moment.
func (j *judge) print(w io.Writer, began time.Time) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, t := range j.troubles {
		if t.nodes != nil && !t.from.Before(began) {
			fmt.Fprintf(w, "%d nodes cut off for %.0f s: in the matrix %s, first finding %s, all nodes named %s\n",
				len(t.nodes), t.until.Sub(t.from).Seconds(), t.after(t.shown), t.after(t.first), t.after(t.all))
		}
	}
	if len(j.right) > 0 {
		fmt.Fprintf(w, "findings: %s\n", counted(j.right))
	}
	for _, text := range slices.Sorted(maps.Keys(j.wrong)) {
		fmt.Fprintf(w, "WRONG finding, %d times: %s\n", j.wrong[text], text)
	}
	clear(j.right)
	clear(j.wrong)
}

// after says how long after the beginning a moment was.
func (t *trouble) after(at time.Time) string {
	if at.IsZero() {
		return "never"
	}
	return fmt.Sprintf("after %.1f s", at.Sub(t.from).Seconds())
}

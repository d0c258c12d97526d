//go:build lab

package e2e

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
)

// leastEnded is the percentage of the faults with a proven cause on a node that their advice must end.
const leastEnded = 90

// knownUncured are the named faults with a proven cause whose remedy needs a person, with the reason. They count in the
// printed figure, and fail no test.
var knownUncured = map[string]string{
	"dup-podcidr":                 "somebody must choose the node that gets another range",
	"dup-podcidr-sameip":          "the same",
	"reported-v6-ndp-dropped":     "nothing proves that a filter is why NDP fails",
	"reported-v6-tunnel-end-gone": "the CNI's configuration must change",
	"reported-v6-tunnel-mtu":      "the same",
}

// cureTable collects the cures of a test.
type cureTable struct {
	mu   sync.Mutex
	rows map[string]cureRow // by name, so that a repeated trial counts once
}

type cureRow struct {
	text             string
	counts, hasEnded bool
}

// newCureTable returns a table that is printed and judged at the end of the test.
func newCureTable(t *testing.T) *cureTable {
	table := &cureTable{rows: map[string]cureRow{}}
	t.Cleanup(func() { table.conclude(t) })
	return table
}

// try tries a cure and records it. With several damages it counts only if each has a proof.
func (table *cureTable) try(u *cure, damages int) (failures []string) {
	u.try()
	if len(u.followed) == 0 {
		return nil
	}
	var causes, grades []string
	proofs := 0
	for _, f := range u.followed {
		grade := "none"
		switch {
		case u.NeedsOwnKernel && !u.hasEnded:
			grade = "no lab can run its command"
		case f.IsProvenOnNode():
			grade = "proven on a node"
			proofs++
		case f.IsProven():
			grade = "proven elsewhere"
		case f.Cause != "":
			grade = "probable"
		}
		causes, grades = append(causes, cmp.Or(f.Cause, f.Kind)), append(grades, grade)
	}
	text := fmt.Sprintf("| %s | %s | %s | %v | %s | %.160s |", u.name, strings.Join(causes, ", "),
		strings.Join(grades, ", "), u.hasEnded, strings.Join(u.StandIns, ", "),
		strings.Join(slices.Compact(slices.Clone(u.Commands)), "; "))
	table.mu.Lock()
	defer table.mu.Unlock()
	table.rows[u.name] = cureRow{text, proofs >= min(damages, len(u.followed)), u.hasEnded}
	return u.failures
}

func (table *cureTable) conclude(t *testing.T) {
	if len(table.rows) == 0 {
		return
	}
	fmt.Println("TABLE | fault | cause | grade | ended | stand-in | commands |")
	var proven, known int
	var missed []string
	for _, name := range slices.Sorted(maps.Keys(table.rows)) {
		row := table.rows[name]
		fmt.Println("TABLE", row.text)
		if row.counts {
			proven++
		}
		if row.counts && !row.hasEnded {
			missed = append(missed, name)
		}
		switch why, isKnown := knownUncured[name]; {
		case isKnown && row.hasEnded:
			t.Errorf("wrong: %s has ended: remove its exception (%s)", name, why)
		case isKnown && row.counts:
			known++
		}
	}
	ended := proven - len(missed)
	fmt.Printf("TABLE the advice ended %d of %d faults with a proven cause on a node; not %v\n", ended, proven, missed)
	if 100*ended < leastEnded*(proven-known) {
		t.Errorf("wrong: the advice ended fewer than %d %%", leastEnded)
	}
}

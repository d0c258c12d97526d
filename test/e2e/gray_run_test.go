//go:build lab

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/test/lab"
	"netchecker/test/lab/damage"
	"netchecker/test/oracle"
)

const (
	// grayBaseline is how long the healthy lab is watched before the fault, and grayAftermath after its finding.
	grayBaseline, grayAftermath = 30 * time.Second, 10 * time.Second
	// A fault is known from grayKnown after its finding opens. It stays for grayHold after it is known and named.
	grayKnown, grayHold = 30 * time.Second, 20 * time.Second
)

// grayRun is one trial of a row.
type grayRun struct {
	*judged
	row      grayRow
	failures []string
	// ids are those of all findings, and titles what the findings said before the repair.
	ids    map[string]bool
	titles []string
	// opened and named count from the fault, closed from the repair.
	opened, named, closed time.Duration
	// notOK counts the polls of the healthy lab, one a second, in which the mesh was not ok.
	notOK, healthyPolls int
	// The traffic is in bytes that a node sends in a second.
	healthyTraffic, faultTraffic float64
}

func startGray(t *testing.T, row grayRow) *grayRun {
	cfg := lab.Config{Nodes: 12, Zones: 3, Loss: lab.LeastNormalLoss}
	if len(row.faults) == 0 {
		cfg.Loss = lab.MostNormalLoss
	} else if f := row.faults[0]; f.Sort == lab.SlowLink {
		cfg.TapNode = f.Node
	}
	j := newJudged(t, start(t, cfg, signedTrial(cfg)))
	j.skipsOK = true
	return &grayRun{judged: j, row: row, ids: map[string]bool{}}
}

// logf names the row in each line, since labs run side by side.
func (r *grayRun) logf(format string, args ...any) {
	fmt.Printf("%s: %s\n", r.row.name, fmt.Sprintf(format, args...))
}

func (r *grayRun) failf(format string, args ...any) {
	r.failures = append(r.failures, fmt.Sprintf(format, args...))
}

func (r *grayRun) try() {
	if len(r.row.faults) == 0 {
		r.healthyTraffic = r.watch(time.Duration(max(1, numberFrom(r.t, "NETCHECKER_QUIET", 2))) * time.Minute)
		return
	}
	r.watch(grayBaseline / 2) // the start costs more traffic
	r.healthyTraffic = r.watch(grayBaseline / 2)
	heals, limit := r.inject()
	r.awaitNames(limit)
	for _, heal := range slices.Backward(heals) {
		if err := heal(); err != nil {
			r.t.Fatal(err)
		}
	}
	r.IsRepaired = true
	repaired := time.Now()
	r.logf("%.0f s repaired", time.Since(r.damaged).Seconds())
	if !r.await(2*limit, func() bool { return len(r.open) == 0 }) {
		r.failf("not closed within %v", 2*limit)
		return
	}
	r.closed = time.Since(repaired)
	r.watch(grayAftermath)
}

// inject returns the repairs of the row's faults, and how long it may take to name them.
func (r *grayRun) inject() (heals []func() error, limit time.Duration) {
	var truth []oracle.Damage
	add := func(heal func() error, err error) {
		if err != nil {
			r.t.Fatal(err)
		}
		heals = append(heals, heal)
	}
	for _, f := range r.row.faults {
		add(f.Inject(r.t.Context(), r.c.Lab))
		d := damage.Gray(r.c.Lab, f)
		truth, limit = append(truth, d.Damage), max(limit, d.Patience)
	}
	if node := r.row.blockedTunnel; node != 0 {
		add(r.c.Lab.Inject(r.t.Context(), "fw-8472-in", node))
		truth = append(truth, oracle.Damage{
			Nodes: []string{lab.NodeName(node)}, Hops: []string{oracle.Arrival}, Causes: []string{"vxlan_port_blocked"},
		})
	}
	r.broke(truth...)
	r.logf("injected %v", r.row.faults)
	return heals, limit
}

// awaitNames watches the faults until they have been named and known for a while.
func (r *grayRun) awaitNames(limit time.Duration) {
	isNamed := func() bool { return r.Verdict().Named && len(r.open) >= len(r.Damage) }
	if r.await(limit, func() bool { return len(r.open) > 0 }) {
		r.opened = time.Since(r.damaged)
	}
	if r.await(limit-time.Since(r.damaged), isNamed) {
		r.named = time.Since(r.damaged)
		r.logf("%.0f s named", r.named.Seconds())
	} else {
		r.failf("not named within %v", limit)
	}
	r.watch(r.opened + grayKnown - time.Since(r.damaged))
	r.faultTraffic = r.watch(grayHold)
	if r.named > 0 && !isNamed() {
		r.failf("no longer named")
	}
	for _, f := range r.open {
		r.titles = append(r.titles, f.Title)
	}
}

// await polls until a condition holds or the limit has passed, and reports which.
func (r *grayRun) await(limit time.Duration, holds func() bool) bool {
	for end := time.Now().Add(limit); !holds() && time.Now().Before(end); {
		known := len(r.report)
		errors := len(r.Verdict().Errors)
		r.poll()
		for _, e := range r.Verdict().Errors[errors:] {
			r.logf("FALSE %s: %s", e.Rule, e.Detail)
		}
		for _, line := range r.report[known:] {
			r.logf("%s", line)
		}
		for _, f := range r.open {
			r.ids[f.ID] = true
		}
		if len(r.Damage) > 0 {
			continue
		}
		if r.healthyPolls++; r.state != "ok" {
			r.notOK++
			r.logf("healthy, but %s: %v", r.state, r.badPaths())
		}
	}
	return holds()
}

// watch polls for a time, and returns the traffic in it.
func (r *grayRun) watch(length time.Duration) float64 {
	sent := func() float64 {
		bytes, err := r.c.Lab.SentBytes()
		if err != nil {
			r.t.Fatal(err)
		}
		return float64(bytes) / float64(len(r.Nodes))
	}
	began, before := time.Now(), sent()
	r.await(length, func() bool { return false })
	return (sent() - before) / time.Since(began).Seconds()
}

// figures returns the cells of the row in the table.
func (r *grayRun) figures() string {
	cell := func(x float64) string {
		if x == 0 {
			return "-"
		}
		return fmt.Sprintf("%.0f", x)
	}
	return strings.Join([]string{
		cell(r.opened.Seconds()), cell(r.named.Seconds()), cell(r.closed.Seconds()),
		fmt.Sprint(r.notOK, " of ", r.healthyPolls), cell(r.healthyTraffic / 1000), cell(r.faultTraffic / 1000),
		strings.Join(r.titles, "; "),
	}, " | ")
}

// finish returns all failures.
func (r *grayRun) finish() []string {
	if r.notOK > 0 {
		r.failf("the healthy mesh was not ok in %d of %d seconds", r.notOK, r.healthyPolls)
	}
	if len(r.ids) != len(r.Damage) {
		r.failf("%d findings for %d faults", len(r.ids), len(r.Damage))
	}
	if r.row.mustBeCheap && r.faultTraffic > 2*r.healthyTraffic {
		r.failf("the known fault costs %.1f times the healthy traffic", r.faultTraffic/r.healthyTraffic)
	}
	r.logf("ended: %s", r.figures())
	return append(r.failures, failuresOf(r.Verdict())...)
}

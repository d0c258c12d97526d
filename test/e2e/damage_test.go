//go:build lab

package e2e

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"netchecker/test/lab"
	"netchecker/test/lab/cluster"
	"netchecker/test/lab/damage"
	"netchecker/test/oracle"
	"netchecker/test/support/stall"
)

const (
	// baseline is how long a lab stays healthy before its damage, so that the server knows each node's past.
	baseline = 50 * time.Second
	// harmless is how long all must stay ok after a damage for it to count as harmless.
	harmless = 12 * time.Second
	// A trial ends when its findings have not changed for settled, or for undecided while they lack the right cause.
	settled, undecided = 6 * time.Second, 12 * time.Second
	// meeting is how long agents take to find each other and to probe all paths.
	meeting = 15 * time.Second
	// longest is when a trial ends in any case.
	longest = 50 * time.Second
	// leastNamed is the percentage of damages that must get their cause, in runs of at least manyDamages, which is
	// the size of the release gate.
	leastNamed, manyDamages = 85, 50
	// leastNamedEverywhere replaces it where no node is healthy.
	leastNamedEverywhere = 80
)

// numberFrom reads a number from the environment.
func numberFrom(t *testing.T, name string, fallback uint64) uint64 {
	n, err := strconv.ParseUint(cmp.Or(os.Getenv(name), fmt.Sprint(fallback)), 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}

// TestRandomDamage has the oracle judge NETCHECKER_DAMAGE damages, with seeds from NETCHECKER_SEED on, in
// NETCHECKER_LABS labs at a time. A shell command in place of the number is run on node2, or with NETCHECKER_POD=1 in
// its pod; several lines are tried one by one.
func TestRandomDamage(t *testing.T) {
	t.Parallel()
	text, isSet := os.LookupEnv("NETCHECKER_DAMAGE")
	if !isSet {
		t.Skip("NETCHECKER_DAMAGE=100 judges as many random damages")
	}
	text = strings.TrimSpace(text)
	count, err := strconv.ParseUint(text, 10, 64)
	if text == "" || err == nil && count == 0 {
		t.Fatalf("DAMAGE=%s: want a number from 1 on, or a shell command", text)
	}
	if err != nil {
		for line := range strings.Lines(text) {
			stall.RetryOnce(t, func(t *testing.T) []string { return tryCommand(t, line) })
		}
		return
	}
	var (
		mu          sync.Mutex
		total, gray oracle.Totals
		byClass     = map[string]*oracle.Totals{}
	)
	least, leastEnded := leastNamed, leastEndedDamage
	if isEverywhere() {
		least, leastEnded = leastNamedEverywhere, leastEndedEverywhere
	}
	cures := newCureTable(t, leastEnded)
	seeds := seedsFrom(numberFrom(t, "NETCHECKER_SEED", 1), count)
	seedsInLabs(numberFrom(t, "NETCHECKER_LABS", 10), seeds, func(seed uint64) {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			class, v := trySeed(t, seed, cures)
			mu.Lock()
			defer mu.Unlock()
			byClass[class] = cmp.Or(byClass[class], new(oracle.Totals))
			byClass[class].Add(v)
			if seed >= damage.FirstGraySeed {
				gray.Add(v)
			} else {
				total.Add(v)
			}
		})
	})
	for _, class := range slices.Sorted(maps.Keys(byClass)) {
		fmt.Printf("TOTAL %-20s %v\n", class, byClass[class])
	}
	fmt.Printf("TOTAL gray: %v\nTOTAL not gray: %v\n", gray, total)
	if count >= manyDamages && total.Broke+gray.Broke == 0 {
		t.Error("no damage has broken anything")
	}
	if count >= manyDamages && 100*total.Named < least*total.Broke {
		t.Errorf("fewer than %d %% got the right cause", least)
	}
}

// seedsFrom returns consecutive seeds, with a gray one for every five others.
func seedsFrom(first, count uint64) (seeds []uint64) {
	if first < damage.FirstGraySeed && !isEverywhere() {
		seeds = seedsFrom(damage.FirstGraySeed+first, count/5)
	}
	for i := range count {
		seeds = append(seeds, first+i)
	}
	return seeds
}

// seedsInLabs gives gray seeds half as many labs. These are larger and last for minutes, so one too many overloads
// the machine for that long.
func seedsInLabs(atOnce uint64, seeds []uint64, try func(seed uint64)) {
	var gray, others []uint64
	for _, seed := range seeds {
		if seed >= damage.FirstGraySeed {
			gray = append(gray, seed)
		} else {
			others = append(others, seed)
		}
	}
	inLabs(atOnce/2, len(gray), func(i int) { try(gray[i]) })
	inLabs(atOnce, len(others), func(i int) { try(others[i]) })
}

// inLabs runs a number of trials, at most so many at a time, and waits for them.
func inLabs(atOnce uint64, trials int, try func(i int)) {
	var wg sync.WaitGroup
	labs := make(chan struct{}, max(1, atOnce))
	for i := range trials {
		labs <- struct{}{}
		wg.Go(func() {
			defer func() { <-labs }()
			try(i)
		})
		if i < trials-1 {
			awaitIdleCPU()
		}
	}
	wg.Wait()
}

// awaitIdleCPU delays the next lab while tasks mostly wait for a processor, since it would starve those that run.
func awaitIdleCPU() {
	const busy, longestWait = 55, time.Minute // percent of the last 10 s
	time.Sleep(2 * time.Second)
	for began := time.Now(); time.Since(began) < longestWait; time.Sleep(time.Second) {
		var waiting float64
		text, _ := os.ReadFile("/proc/pressure/cpu") // not every kernel has it
		if _, err := fmt.Sscanf(string(text), "some avg10=%f", &waiting); err != nil || waiting < busy {
			return
		}
	}
}

// TestRandomDamage_Sample is the short form that always runs. It waits for the right cause however long that takes.
func TestRandomDamage_Sample(t *testing.T) {
	t.Parallel()
	for _, seed := range []uint64{47, 63, 65, 4027, 7013, 7077, 13449, 13505, 13513} {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			stall.RetryOnce(t, func(t *testing.T) []string { return awaitCause(t, seed) })
		})
	}
}

func awaitCause(t *testing.T, seed uint64) (failures []string) {
	s, j, list := damageSetting(t, seed, "")
	for !j.Verdict().Named && time.Since(j.damaged) < patience {
		j.poll()
	}
	v := j.conclude(fmt.Sprintf("seed %d (%v)", seed, s), list)
	if !v.Named {
		return append(failuresOf(v), v.String())
	}
	return failuresOf(v)
}

// isBusy reports whether labs get their background. NETCHECKER_IDLE=1 leaves it out.
func isBusy() bool { return os.Getenv("NETCHECKER_IDLE") == "" }

// isEverywhere reports whether each damage is done to all nodes, before the agents start.
func isEverywhere() bool { return os.Getenv("NETCHECKER_EVERYWHERE") != "" }

// damageSetting starts the lab of a seed with all programs, and damages it. With an odd seed the server has no
// baseline.
func damageSetting(t *testing.T, seed uint64, plane string) (damage.Setting, *judged, []damage.Damage) {
	s, err := damage.SettingOf(seed, plane)
	if err != nil {
		t.Fatal(err)
	}
	l, logs := startLab(t, s.Config)
	if err := s.Prepare(t.Context(), l, isBusy() && !s.Config.IPv6Only); err != nil {
		t.Fatal(err)
	}
	list, programs := damage.Draw(seed, l), trial(l.Config())
	if isEverywhere() {
		list, s.Timing = []damage.Damage{damage.DrawEverywhere(seed, l)}, damage.Cold
		return s, installOnDamage(t, l, logs, machinesOf(l), apply(t, l, list)...), list
	}
	if list[0].Gray != nil {
		programs = signedTrial(l.Config())
	}
	if s.Timing == damage.Cold {
		truth := apply(t, l, list)
		j := newJudged(t, launch(t, l, logs, programs))
		j.broke(truth...)
		j.notBefore = time.Now().Add(meeting)
		return s, j, list
	}
	c := startIn(t, l, logs, programs)
	if seed%2 == 0 {
		time.Sleep(baseline)
	}
	if s.Timing == damage.Warm {
		j := newJudged(t, c)
		j.do(list...)
		return s, j, list
	}
	j := afterRepair(t, c, s.Forerunner(l))
	j.broke(apply(t, l, list)...)
	return s, j, list
}

// afterRepair injects a fault until its finding has settled, repairs it, and returns a trial after the gap.
func afterRepair(t *testing.T, c *cluster.Cluster, f damage.Forerunner) *judged {
	heal, err := c.Lab.Inject(t.Context(), f.Fault, f.Nodes...)
	if err != nil {
		t.Fatal(err)
	}
	for began := time.Now(); time.Since(began) < undecided; pause(t.Context()) {
		if slices.ContainsFunc(findings(t, c), func(f finding) bool { return f.isProven() }) {
			break
		}
	}
	if err := heal(); err != nil {
		t.Fatal(err)
	}
	repaired := time.Now()
	time.Sleep(f.Gap)
	j := newJudged(t, c)
	j.report = []string{fmt.Sprintf("%s at %v was repaired %v before", f.Fault, f.Nodes, f.Gap)}
	j.follow(findings(t, c), repaired)
	return j
}

func apply(t *testing.T, l *lab.Lab, list []damage.Damage) (truth []oracle.Damage) {
	for _, d := range list {
		if err := d.Do(l); err != nil {
			t.Fatal(err)
		}
		truth = append(truth, d.Damage)
	}
	return truth
}

// trySeed judges the damage of one seed. It fails on a false claim, and if what broke was not located.
// With cures, it then follows the advice.
func trySeed(t *testing.T, seed uint64, cures *cureTable) (class string, v oracle.Verdict) {
	stall.RetryOnce(t, func(t *testing.T) []string {
		s, j, list := damageSetting(t, seed, os.Getenv("NETCHECKER_PLANE"))
		class = list[0].Class
		if len(list) > 1 {
			class = "two at once"
		}
		isGray := list[0].Gray != nil
		if isGray {
			j.settleGray(list[0].Patience)
		} else {
			j.settle()
		}
		v = j.conclude(fmt.Sprintf("seed %d (%s; %v)", seed, class, s), list)
		if v.Broke && !v.Located {
			return append(failuresOf(v), "not located")
		}
		if isGray && !v.Named {
			return append(failuresOf(v), "not measured")
		}
		if cures != nil && v.Broke {
			return append(failuresOf(v), cures.try(newCure(t, j.c, fmt.Sprint("seed", seed)), len(list))...)
		}
		return failuresOf(v)
	})
	if class == "" { // the lab did not start, and the trial has reported why
		t.SkipNow()
	}
	return class, v
}

// tryCommand judges the place, the paths and the values of what is reported after a shell command.
func tryCommand(t *testing.T, command string) (failures []string) {
	cfg := onPlaneOfRun(t, 5)
	j := newJudged(t, startBusy(t, cfg))
	namespace := lab.NodeName(2)
	if os.Getenv("NETCHECKER_POD") != "" {
		namespace = j.c.Lab.Pod(2).Namespace
	}
	time.Sleep(baseline)
	d := damage.Custom(2, namespace, strings.TrimSpace(command))
	j.do(d)
	j.settle()
	failures = failuresOf(j.conclude(d.Class, []damage.Damage{d}))
	return append(failures, newCureTable(t, noRate).try(newCure(t, j.c, d.Class), 1)...)
}

// do damages the lab once all is ok and no finding is open.
func (j *judged) do(list ...damage.Damage) {
	began := time.Now()
	for j.poll(); j.IsDisturbed() || len(j.open) > 0; j.poll() {
		if time.Since(began) > patience {
			j.t.Fatalf("the lab is not healthy: %v %v", j.badPaths(), j.report)
		}
	}
	j.broke(apply(j.t, j.c.Lab, list)...)
}

// settle polls until the findings have settled.
func (j *judged) settle() {
	for lastBad := j.damaged; time.Since(j.damaged) < longest; {
		j.poll()
		if j.IsDisturbed() {
			lastBad = time.Now()
		}
		v, unchanged := j.Verdict(), time.Since(j.changed)
		if time.Now().Before(j.notBefore) {
			continue
		}
		if v.Named && unchanged >= settled || v.Located && unchanged >= undecided || time.Since(lastBad) >= harmless {
			return
		}
	}
}

// settleGray polls until gray damage is named, and then a while for a finding that does not last.
func (j *judged) settleGray(limit time.Duration) {
	for !j.Verdict().Named && time.Since(j.damaged) < meeting+limit {
		j.poll()
	}
	for end := time.Now().Add(grayHold); time.Now().Before(end); {
		j.poll()
	}
}

// conclude prints the verdict in one piece, since labs run side by side.
func (j *judged) conclude(name string, list []damage.Damage) oracle.Verdict {
	v := j.Verdict()
	lines := []string{fmt.Sprintf("VERDICT %s: %v, after %.0f s", name, v, time.Since(j.damaged).Seconds())}
	for _, d := range list {
		lines = append(lines, "damage: "+d.String())
	}
	if v.Broke && !v.Named {
		lines = append(lines, fmt.Sprint("bad probes: ", j.badPaths()))
	}
	for _, e := range v.Errors {
		lines = append(lines, fmt.Sprintf("FALSE %s: %s", e.Rule, e.Detail))
	}
	fmt.Println(strings.Join(append(lines, j.report...), "\n  | "))
	return v
}

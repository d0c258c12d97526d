//go:build lab

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"netchecker/test/lab"
	"netchecker/test/lab/cluster"
	"netchecker/test/oracle"
)

const (
	// quietTime is how long a healthy lab is watched, and harmlessTime how long with each harmless fault.
	quietTime, harmlessTime = 15 * time.Second, 10 * time.Second
	// verdictFile passes the verdict on a damage to the host.
	verdictFile = "verdict.json"
)

// guestKernel is the version of Linux in a guest of TestKernels, and "" elsewhere.
func guestKernel() string { return os.Getenv("NETCHECKER_GUEST") }

func needGuest(t *testing.T) {
	if guestKernel() == "" {
		t.Skip("make test-kernels runs it in a guest")
	}
	release, err := os.ReadFile("/proc/sys/kernel/osrelease")
	if !strings.HasPrefix(string(release), guestKernel()+".") {
		t.Fatalf("the kernel is %q (%v), want %s", release, err, guestKernel())
	}
}

func TestInGuest_Damage(t *testing.T) {
	needGuest(t)
	_, v := trySeed(t, numberFrom(t, "NETCHECKER_SEED", 1), nil)
	text, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(verdictFile, text, 0o644); err != nil {
		t.Fatal(err)
	}
}

// TestInGuest_Rows tries all faults in one lab. Each gets new programs, which start sooner than a finding closes.
func TestInGuest_Rows(t *testing.T) {
	needGuest(t)
	l, _ := startLab(t, onPlaneOfRun(t, 4))
	if isBusy() && !l.Config().IPv6Only {
		if err := l.StartBackground(numberFrom(t, "NETCHECKER_SEED", 1)); err != nil {
			t.Fatal(err)
		}
	}
	for _, fault := range listFrom("NETCHECKER_FAULTS") {
		r := rowOf(l.Config().Network(), fault)
		t.Run(fault, func(t *testing.T) { r.try(t, l) })
	}
}

// rowOf returns the row of a fault. Without one in the table, the cause is not judged.
func rowOf(plane, fault string) kernelRow {
	for _, r := range kernelRows() {
		if r.plane == plane && r.fault == fault {
			return r
		}
	}
	truth := oracle.Damage{Nodes: strings.Fields(allNodes), RemoteHops: oracle.AllHops(), AnyCause: true}
	if nodes := nodesFor(fault); len(nodes) > 0 {
		truth.Nodes = []string{"node3", "node4"}[:len(nodes)]
	}
	return kernelRow{plane: plane, fault: fault, truth: truth}
}

// nodesFor returns the arguments of a fault.
func nodesFor(fault string) []int {
	f, _ := lab.FindFault(fault) // Inject reports a wrong name
	return []int{3, 4}[:strings.Count(f.Args, "node")]
}

func (r *kernelRow) try(t *testing.T, l *lab.Lab) {
	var failures []string
	t.Cleanup(func() { // after the programs have stopped, so that a wrong answer does not print their logs
		for _, text := range failures {
			t.Error(text)
		}
	})
	save := func(time.Time) {}
	if isRecording() && r.hasCapture(guestKernel()) {
		save = record(t, l, r.captureFile(guestKernel()))
	}
	j := newJudged(t, launch(t, l, t.TempDir(), trial(l.Config())))
	j.skipsOK = true
	awaitHealthy(t, j.c)
	j.do()
	var missing []string
	if r.fault == healthy {
		missing = r.watchHarmless(j)
	} else {
		defer injectUntil(t, l, r.fault)()
		j.broke(r.truth)
		missing = r.await(j)
	}
	save(j.damaged)
	failures = failuresOf(j.conclude(r.fault, nil))
	if len(missing) > 0 {
		failures = append(failures, fmt.Sprintf("wrong: %s lacks %s", r.fault, strings.Join(missing, "; ")))
	}
}

// awaitHealthy is awaitAllOK without its many requests while the agents start, which are costly in a guest.
func awaitHealthy(t *testing.T, c *cluster.Cluster) {
	const start = 3 * time.Second
	time.Sleep(start)
	t.Logf("all paths ok after %.1f s", (start + awaitAllOK(t, c)).Seconds())
}

func injectUntil(t *testing.T, l *lab.Lab, fault string) (heal func()) {
	undo, err := l.Inject(t.Context(), fault, nodesFor(fault)...)
	if err != nil {
		t.Fatal(err)
	}
	return func() {
		if err := undo(); err != nil {
			t.Error(err)
		}
	}
}

func (r *kernelRow) watchHarmless(j *judged) (missing []string) {
	watch := func(length time.Duration) {
		for began := time.Now(); time.Since(began) < length; {
			j.poll()
		}
		missing = append(missing, r.lacks(&j.observed)...)
	}
	watch(quietTime)
	for _, fault := range r.harmless {
		heal := injectUntil(j.t, j.c.Lab, fault)
		watch(harmlessTime)
		heal()
	}
	return missing
}

// await polls until the requirements have held for a while, or returns what is missing.
func (r *kernelRow) await(j *judged) (missing []string) {
	for lacked := time.Now(); time.Since(lacked) < settled; {
		j.poll()
		if missing = r.lacks(&j.observed); len(missing) == 0 {
			continue
		}
		if lacked = time.Now(); lacked.Sub(j.damaged) > patience {
			return missing
		}
	}
	return nil
}

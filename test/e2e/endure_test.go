//go:build lab

package e2e

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/test/lab"
	"netchecker/test/lab/cluster"
)

// endurance is a long life of one cluster, all of it drawn from one seed.
type endurance struct {
	c      *cluster.Cluster
	chance *rand.Rand
	usage  usage
	scores []score
	kept   ledger
	// data is the server's -data-dir.
	data string
	// gossip is the longest time that gossip took to agree on its members after a fault.
	gossip time.Duration
}

// TestEndurance does to one cluster, one after the other and by chance, what happens to clusters in a long life:
// faults, and between them what is none, such as killed, frozen and replaced programs. Each fault must be located and
// nothing else may be said at any moment, and the server may lose nothing that it has acknowledged. NETCHECKER_ENDURE
// says how long, NETCHECKER_SEED what happens.
func TestEndurance(t *testing.T) {
	t.Parallel()
	length, err := time.ParseDuration(os.Getenv("NETCHECKER_ENDURE"))
	nodes := 8
	if err != nil {
		length, nodes = time.Minute, 5
	}
	seed, err := strconv.ParseUint(os.Getenv("NETCHECKER_SEED"), 10, 64)
	if err != nil {
		seed = 1
	}
	t.Logf("NETCHECKER_SEED=%d", seed)
	data := openFolder(t)
	programs := cluster.Config{Secret: "a secret of the laboratory", ServerArgs: []string{"-data-dir=" + data}}
	e := &endurance{
		c:      start(t, lab.Config{Nodes: nodes}, programs),
		chance: rand.New(rand.NewPCG(seed, 0)),
		usage:  usage{},
		data:   data,
	}
	began := time.Now()
	e.kept = ledger{c: e.c, since: began}
	for time.Since(began) < length {
		e.everyday(t)
		e.fault(t)
		e.gossip = max(e.gossip, awaitGossip(t, e.c))
		e.usage.measure(t, e.c, time.Since(began))
	}
	e.figures(t, time.Since(began))
}

// everyday does something to the programs that is no fault of the network, and of which nothing may be said.
func (e *endurance) everyday(t *testing.T) {
	i, network := 1+e.chance.IntN(e.c.Lab.Nodes()), mesh.Network(e.chance.IntN(mesh.Networks))
	events := []struct {
		name string
		do   func(t *testing.T)
	}{
		{"an agent crashes", func(t *testing.T) {
			e.c.KillAgent(i, network)
			restart(t, e.c, i, network)
		}},
		{"an agent freezes", func(t *testing.T) {
			wake, err := e.c.FreezeAgent(i, network)
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(1500 * time.Millisecond)
			wake()
		}},
		{"an agent is replaced", func(t *testing.T) {
			if err := e.c.ReplaceAgent(i, network); err != nil {
				t.Fatal(err)
			}
		}},
		{"the server crashes", func(t *testing.T) {
			// A closing is saved within a second. A crash before that restores the finding.
			awaitTrue(t, "a checkpoint without findings", e.hasSavedClosings)
			crashServer(t, e.c)
		}},
		{"the server is replaced", func(t *testing.T) { replaceServer(t, e.c) }},
		{"the server freezes", func(t *testing.T) { freezeServer(t, e.c) }},
		{"the disk is full", e.fillDisk},
	}
	event := events[e.chance.IntN(len(events))]
	t.Run(event.name, func(t *testing.T) {
		t.Logf("at the %s agent of %s, where it is one", network, lab.NodeName(i))
		l := listen(t, e.c)
		defer l.close()
		e.kept.checkFindings(t)
		e.kept.report(t, http.StatusOK)
		event.do(t)
		awaitAllOK(t, e.c)
		time.Sleep(afterwards)
		l.nothing(t)
		e.kept.checkReport(t)
		e.kept.checkFindings(t)
	})
}

// fillDisk lets the server's writes fail until it has noticed, and waits until it has caught up.
func (e *endurance) fillDisk(t *testing.T) {
	awaitStore := func(isUp bool) {
		for began := time.Now(); time.Since(began) < patience; pause(t.Context()) {
			if _, text, err := e.c.Get(t.Context(), "/metrics"); err == nil && storeUp.Match(text) == isUp {
				return
			}
		}
		t.Errorf("the store is up: %v, want %v", !isUp, isUp)
	}
	if err := e.c.LimitFiles(t.Context(), "0"); err != nil {
		t.Fatal(err)
	}
	awaitStore(false)
	e.kept.report(t, http.StatusAccepted)
	if err := e.c.LimitFiles(t.Context(), "unlimited"); err != nil {
		t.Fatal(err)
	}
	awaitStore(true)
}

var storeUp = regexp.MustCompile(`(?m)^netchecker_store_up\S* 1$`)

// fault breaks the network in a way that has a name, and mends it.
func (e *endurance) fault(t *testing.T) {
	all := append(slices.Clone(verdicts), beyond...)
	all = slices.DeleteFunc(all, func(v verdict) bool { return e.c.Lab.Nodes() < v.least })
	v := all[e.chance.IntN(len(all))]
	nodes := e.chance.Perm(e.c.Lab.Nodes())
	for i := range nodes {
		nodes[i]++
	}
	t.Run(v.fault, func(t *testing.T) {
		s := judge(t, e.c, &v, v.places(e.c, nodes), patience)
		e.scores = append(e.scores, s)
		if !s.located || len(s.wrong) > 0 {
			t.Errorf("located: %v, wrong findings: %q", s.located, s.wrong)
		}
	})
}

// figures prints what the life came to. What programs hold may not grow with it.
func (e *endurance) figures(t *testing.T, length time.Duration) {
	located, named, wrong := 0, 0, 0
	for _, s := range e.scores {
		if s.located {
			located++
		}
		if s.caused {
			named++
		}
		wrong += len(s.wrong)
	}
	days := length.Hours() / 24 * float64(e.c.Lab.Nodes())
	t.Logf("FIGURE %d faults in %.0f minutes: %d located, %d named; %d wrong findings in %.2f node-days",
		len(e.scores), length.Minutes(), located, named, wrong, days)
	t.Logf("FIGURE %d reports acknowledged, %d findings in the history; gossip agreed after %.1f s at most",
		e.kept.reports, len(e.kept.findings), e.gossip.Seconds())
	for _, name := range held {
		slope, err, mean := e.usage.slope(name)
		t.Logf("FIGURE %s: %.4g on average, %+.3g ± %.2g an hour", name, mean, slope, err)
		const settled = 30 * time.Minute // before, programs grow into their caches
		if length >= settled && name != "process_resident_memory_bytes" && slope-3*err > mean/10 {
			t.Errorf("%s grows", name)
		}
	}
}

// held are the metrics of what a program holds, and gives back where nothing leaks.
var held = []string{"go_goroutines", "process_open_fds", "process_resident_memory_bytes"}

// usage is what each process held at some moments, by metric and process.
type usage map[string]map[string][]moment

// moment is the time since the beginning, in hours, and a metric's value then.
type moment struct{ hours, value float64 }

// measure notes what all processes hold.
func (u usage) measure(t *testing.T, c *cluster.Cluster, since time.Duration) {
	t.Helper()
	note := func(process string, all map[string]float64, err error) {
		if err != nil {
			t.Errorf("metrics of %s: %v", process, err)
			return
		}
		process += fmt.Sprint(all["process_start_time_seconds"]) // a new one holds other things
		for _, name := range held {
			if u[name] == nil {
				u[name] = map[string][]moment{}
			}
			u[name][process] = append(u[name][process], moment{since.Hours(), all[name]})
		}
	}
	all, err := c.ServerMetrics(t.Context())
	note("the server", all, err)
	for i := 1; i <= c.Lab.Nodes(); i++ {
		for network := range mesh.Network(mesh.Networks) {
			all, err := c.Metrics(t.Context(), i, network)
			note(c.Agent(i, network).Name, all, err)
		}
	}
}

// slope is by how much a process gains of a metric in an hour, with its standard error, and the metric's mean: the
// least squares of all processes, each about its own mean.
func (u usage) slope(name string) (slope, deviation, mean float64) {
	var xx, xy, yy, sum float64
	n, processes := 0, 0
	for _, list := range u[name] {
		var x, y float64
		for _, m := range list {
			x, y = x+m.hours/float64(len(list)), y+m.value/float64(len(list))
		}
		for _, m := range list {
			xx, xy, yy = xx+(m.hours-x)*(m.hours-x), xy+(m.hours-x)*(m.value-y), yy+(m.value-y)*(m.value-y)
			sum += m.value
		}
		n, processes = n+len(list), processes+1
	}
	free := n - processes - 1
	if xx == 0 || free < 1 {
		return 0, math.Inf(1), sum / float64(max(n, 1))
	}
	slope = xy / xx
	return slope, math.Sqrt(max(yy-slope*xy, 0) / float64(free) / xx), sum / float64(n)
}

func (e *endurance) hasSavedClosings() bool {
	packed, err := os.ReadFile(filepath.Join(e.data, "checkpoint.json.gz"))
	if err != nil {
		return errors.Is(err, os.ErrNotExist)
	}
	var saved struct{ Incidents []json.RawMessage }
	text, err := gzip.NewReader(bytes.NewReader(packed))
	return err == nil && json.NewDecoder(text).Decode(&saved) == nil && len(saved.Incidents) == 0
}

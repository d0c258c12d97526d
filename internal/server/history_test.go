package server

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"netchecker/api/types"
	"netchecker/internal/server/checkpoint"
	"netchecker/internal/server/history"
	"netchecker/internal/server/history/minutes"
	"netchecker/internal/server/store"
	"netchecker/internal/spans"
	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/matrix"
	"netchecker/mesh/roster"
	"netchecker/probe"
	"netchecker/test/support/model"
	"netchecker/test/support/sweep"
)

// disk holds a history and a checkpoint through the runs of a server.
type disk struct {
	log            *store.MemoryLog
	checkpoint     atomic.Pointer[[]byte]
	isFull, isHung atomic.Bool
}

// mount is a disk as one run of the server has it. The writes of a run that has ended are lost.
type mount struct {
	*store.MemoryLog
	disk     *disk
	hasEnded atomic.Bool
}

func (m *mount) await() error {
	for m.disk.isHung.Load() && !m.hasEnded.Load() {
		time.Sleep(time.Second)
	}
	if m.disk.isFull.Load() || m.hasEnded.Load() {
		return syscall.ENOSPC
	}
	return nil
}

func (m *mount) Append(first uint64, values [][]byte) (bool, error) {
	if err := m.await(); err != nil {
		return false, err
	}
	return m.MemoryLog.Append(first, values)
}

func (m *mount) String() string { return "disk" }

func (m *mount) Load(context.Context) ([]byte, error) { return *m.disk.checkpoint.Load(), nil }

func (m *mount) Save(_ context.Context, data []byte) error {
	err := m.await()
	if err == nil {
		m.disk.checkpoint.Store(&data)
	}
	return err
}

// night is a mesh of four hosts and its server, in virtual time. Its goroutine runs the agents and the diagnosis.
type night struct {
	t      *testing.T
	roster *roster.Roster
	disk   disk
	// keepsHistory is false for a server without a volume.
	keepsHistory bool
	// cuts are the times in which node1 and node2 do not reach each other.
	cuts spans.Set

	s         *Server // nil while none runs
	handler   http.Handler
	mount     *mount
	writer    writer
	isStalled atomic.Bool
	cancel    func()
	loops     sync.WaitGroup
	sequence  uint64
}

func newNight(t *testing.T, keepsHistory bool) *night {
	n := &night{t: t, keepsHistory: keepsHistory}
	n.disk.log = &store.MemoryLog{}
	n.disk.checkpoint.Store(new([]byte))
	registry := roster.NewRegistry(time.Hour, time.Hour)
	for i := range byte(4) {
		name := fmt.Sprint("node", i+1)
		registry.Alive(mesh.Agent{
			Name: name, Key: mesh.Key{Node: name, Network: mesh.Host}, IPv4: netip.AddrFrom4([4]byte{192, 0, 2, i + 1}),
			ProbePort: 8095, GossipPort: 8096, Boot: 1,
		}, time.Now())
	}
	n.roster = registry.Roster()
	n.start()
	return n
}

func (n *night) check(err error) {
	if n.t.Helper(); err != nil {
		n.t.Fatal(err)
	}
}

func (n *night) start() {
	cfg := Default
	cfg.Log, cfg.Node = slog.New(slog.DiscardHandler), "server"
	s, err := newServer(cfg)
	n.check(err)
	n.check(s.useKube())
	n.check(s.readCredentials())
	if !n.keepsHistory {
		n.disk.log = &store.MemoryLog{}
	}
	n.s, n.mount = s, &mount{MemoryLog: n.disk.log, disk: &n.disk}
	s.history, err = history.Open(history.Config{Log: n.mount, MaxBytes: 1 << 24, MaxAge: time.Hour, Logger: s.log})
	n.check(err)
	s.minutes, err = minutes.Open(history.Config{Log: &store.MemoryLog{}, Logger: s.log})
	n.check(err)
	n.writer = startWriter(recordEvery/2, s.history.Flush, s.history.Close)
	s.keeper = checkpoint.NewKeeper(savedState{s}, checkpoint.Cancellable(n.mount), nil, s.log)
	n.check(s.openFrontend(store.NewMemory()))
	n.handler = s.frontend.API.Handler()
	s.matrix.SetRoster(n.roster, time.Now())
	s.diagnosis.reset()
	ctx, cancel := context.WithCancel(n.t.Context())
	n.cancel = cancel
	s.keeper.Start(ctx)
	n.loops.Go(func() { s.keeper.Run(ctx) })
	n.loops.Go(func() {
		s.record(ctx, func() *matrix.View {
			for n.isStalled.Load() {
				time.Sleep(time.Second)
			}
			return s.matrix.View(time.Now())
		})
	})
}

// stop ends the server as SIGTERM does, or as SIGKILL does.
func (n *night) stop(isKilled bool) {
	began := time.Now()
	n.mount.hasEnded.Store(isKilled)
	n.cancel()
	n.loops.Wait()
	n.s.keeper.Flush(n.t.Context())
	stopWriters(closeLimit, n.writer)
	if took := time.Since(began); took > 10*time.Second {
		n.t.Errorf("the server took %v to stop", took)
	}
	n.mount.hasEnded.Store(true)
	n.s = nil
	time.Sleep(time.Second) // for the writes that hang
}

// pass lets some seconds go by.
func (n *night) pass(seconds int) {
	for range seconds {
		time.Sleep(time.Second)
		if n.s == nil || n.isStalled.Load() {
			continue
		}
		n.report()
		n.s.diagnosis.mu.Lock()
		n.s.diagnosis.step(time.Now())
		n.s.diagnosis.mu.Unlock()
	}
}

func (n *night) report() {
	table, err := n.roster.Table()
	n.check(err)
	n.sequence++
	cut := slices.IndexFunc(n.cuts, func(s spans.Span) bool { return spans.Set{s}.Covers(time.Now(), time.Now()) })
	for _, a := range n.roster.Agents {
		row := model.NewRow(a.Agent, table)
		row.Sequence, row.Interval = n.sequence, time.Second
		for i := range table.Len() {
			status, to := probe.Status{State: probe.OK, RTT: time.Millisecond}, table.Dest(i).Node
			if cut >= 0 && max(a.Node, to) == "node2" {
				status = probe.Status{
					State: probe.Failing, Code: probe.CodeTimeout, Loss: 200, Forward: 200, Return: probe.LossUnknown,
					Age: time.Since(n.cuts[cut].From),
				}
			}
			if to != a.Node {
				row.Set(i, &[probe.Kinds]probe.Status{status, status, status, status})
			}
		}
		n.check(row.Send(n.s.matrix, time.Now()))
	}
}

// answer has the parts of all answers about the past.
type answer struct {
	Verdict  string
	Pairs    []struct{ State string }
	Findings []types.PastFinding
	Kept     types.Kept
	Complete bool
}

// ask reports whether the server knows.
func (n *night) ask(query string, at time.Time) (a answer, isKnown bool) {
	w := httptest.NewRecorder()
	path := "http://127.0.0.1/api/v1/" + query + "=" + at.UTC().Format(time.RFC3339Nano)
	n.handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
	err := json.Unmarshal(w.Body.Bytes(), &a)
	if err != nil || w.Code != http.StatusOK && w.Code != http.StatusBadRequest {
		n.t.Fatalf("%s: %d, %v: %s", path, w.Code, err, w.Body)
	}
	return a, w.Code == http.StatusOK
}

// misbehave does one thing to the disk or the server, and lets time pass.
func (n *night) misbehave(r *rand.Rand) {
	switch kind := r.IntN(8); kind {
	case 0:
		n.disk.isHung.Store(true)
	case 1:
		n.disk.isFull.Store(true)
	case 2, 3:
		n.stop(kind == 2)
		n.pass(r.IntN(60))
		n.start()
	case 4:
		n.isStalled.Store(true)
		n.pass(8 + r.IntN(60))
		n.isStalled.Store(false)
	default:
		n.disk.isHung.Store(false)
		n.disk.isFull.Store(false)
	}
	n.pass(1 + r.IntN(60))
}

const (
	// recordLag, openLag and closingLag are how long the history and the diagnosis may take to follow a change.
	recordLag, openLag, closingLag = 2 * time.Second, 15 * time.Second, 30 * time.Second
)

// wasCut reports whether a cut lasted at some time in between.
func (n *night) wasCut(from, to time.Time) bool { return len(n.cuts.Since(from).Until(to)) > 0 }

// checkMoment reports whether the paths of a moment are known, and whether its findings are.
func (n *night) checkMoment(at time.Time) (hasPaths, hasFindings bool) {
	m, hasPaths := n.ask("matrix?state=failing&at", at)
	if hasPaths && m.Verdict == "ok" && n.cuts.Covers(at.Add(-recordLag), at) {
		n.t.Errorf("%v: ok during a cut", at)
	}
	if len(m.Pairs) > 0 && !n.wasCut(at.Add(-recordLag), at) && !n.hasGapBefore(at) {
		n.t.Errorf("%v: paths fail without a cut", at)
	}
	if h, _ := n.ask("history?until="+at.UTC().Format(time.RFC3339Nano)+"&since", at); h.Complete != hasPaths {
		n.t.Errorf("%v: the matrix is known: %t, but the history has %+v", at, hasPaths, h)
	}
	f, isKnown := n.ask("findings?at", at)
	hasFindings = isKnown && f.Complete
	if hasFindings && len(f.Findings) == 0 && n.cuts.Covers(at.Add(-openLag), at) && !n.hasGapBefore(at) {
		n.t.Errorf("%v: no finding during a cut", at)
	}
	return hasPaths, hasFindings
}

// hasGapBefore reports whether the diagnosis had only just begun to watch at a moment.
func (n *night) hasGapBefore(at time.Time) bool {
	return !n.s.history.FindingsKept(at.Add(-openLag), at).IsComplete(at.Add(-openLag))
}

// checkTimes compares those of the closed findings with the cuts.
func (n *night) checkTimes(list []types.PastFinding) {
	for _, f := range list {
		lag := closingLag
		if f.Kind == causes.Unexplained { // the account observes a series of failures also in its pauses
			lag = 5 * time.Minute
		}
		switch {
		case f.ClosedAt == nil:
			n.t.Errorf("still open: %+v", f)
		case !n.wasCut(f.Since, f.Since.Add(recordLag)):
			n.t.Errorf("no cut at its beginning: %+v", f)
		case !f.LastObserved.IsZero() && !n.wasCut(f.LastObserved.Add(-lag), f.LastObserved):
			n.t.Errorf("no cut at its last observation: %+v", f)
		case !f.LastObserved.IsZero():
		case !n.wasCut(f.ClosedAt.Add(-lag), *f.ClosedAt):
			n.t.Errorf("it ends long after the repair: %+v", f)
		case n.cuts.Covers(f.ClosedAt.Add(-openLag), *f.ClosedAt):
			goesOn := func(other types.PastFinding) bool {
				return !other.OpenedAt.After(*f.ClosedAt) && other.ClosedAt != nil && other.ClosedAt.After(*f.ClosedAt)
			}
			then, isKnown := n.ask("findings?at", *f.ClosedAt)
			if isKnown && len(then.Findings) == 0 || !isKnown && !slices.ContainsFunc(list, goesOn) {
				n.t.Errorf("it ends before the repair, and no other one goes on: %+v", f)
			}
		}
	}
}

func runNight(t *testing.T, seed uint64) {
	r, began := rand.New(rand.NewPCG(seed, 103)), time.Now()
	n := newNight(t, seed%2 == 0)
	end := began
	for range 6 {
		from := end.Add(time.Duration(45+r.IntN(60)) * time.Second)
		end = from.Add(time.Duration(20+r.IntN(60)) * time.Second)
		n.cuts = append(n.cuts, spans.Span{From: from, To: end})
	}
	for n.pass(20); time.Now().Before(end); {
		n.misbehave(r)
	}
	n.disk.isHung.Store(false)
	n.disk.isFull.Store(false)
	n.pass(60)
	for i := 0; i < 600 && len(n.s.diagnosis.Findings()) > 0; i++ { // a recurring one waits for its next occurrence
		n.pass(1)
	}
	before, _ := n.ask("findings?since", began)
	n.stop(false)
	n.start()
	n.pass(5)
	defer n.stop(false)

	all, _ := n.ask("findings?since", began)
	if len(all.Findings) != len(before.Findings) || all.Complete {
		t.Errorf("before a restart %+v, after it %+v", before, all)
	}
	n.checkTimes(all.Findings)
	moments, withPaths, withFindings := 0, 0, 0
	for at := began.Add(time.Second / 2); at.Before(time.Now()); at = at.Add(time.Second) {
		hasPaths, hasFindings := n.checkMoment(at)
		if moments++; hasPaths {
			withPaths++
		}
		if hasFindings {
			withFindings++
		}
	}
	if withFindings < 60 || n.keepsHistory && withPaths < 60 {
		t.Error("not even the last minute is known")
	}
	t.Logf("of %d moments, %d have paths and %d Findings; %d of %d cuts are listed",
		moments, withPaths, withFindings, len(all.Findings), len(n.cuts))
}

func runNights(t *testing.T, first, end uint64) {
	for seed := first; seed < end; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { runNight(t, seed) })
		})
	}
}

// The disk hangs, fills and recovers, and the server stalls, stops and crashes, while a pair fails now and then.
func TestPast_IsRightOrUnknown(t *testing.T) { runNights(t, 0, 2) }

func TestPast_IsRightOrUnknownWithManySeeds(t *testing.T) {
	sweep.Only(t)
	runNights(t, 2, 60)
}

func TestServer_ObservesAndReportsWhileItsDiskHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNight(t, true)
		n.pass(20)
		hung := time.Now()
		n.cuts = spans.Set{{From: hung.Add(5 * time.Second), To: hung.Add(time.Minute)}}
		n.disk.isHung.Store(true)
		n.pass(30)
		status := n.s.frontend.Metrics().Status()
		if status.HistoryErr == nil || status.Checkpoint.IsUp {
			t.Errorf("after 30 s: history %v, checkpoint %+v", status.HistoryErr, status.Checkpoint)
		}
		n.pass(70)
		n.disk.isHung.Store(false)
		n.pass(20)
		status = n.s.frontend.Metrics().Status()
		if status.HistoryErr != nil || !status.Checkpoint.IsUp {
			t.Errorf("after the recovery: history %v, checkpoint %+v", status.HistoryErr, status.Checkpoint)
		}
		n.disk.isHung.Store(true)
		n.pass(15)
		n.stop(false)
		n.start()
		defer n.stop(true)
		during := hung.Add(30 * time.Second)
		if m, _ := n.ask("matrix?at", during); m.Verdict != "failing" || len(m.Findings) != 1 {
			t.Errorf("while the disk hung: %+v", m)
		}
	})
}

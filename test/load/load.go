package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"runtime/pprof"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"netchecker/test/fakekube"
)

// load is one test under way.
type load struct {
	*cluster
	judges []*judge // by server
	matrix atomic.Pointer[matrixCounts]

	// These belong to the goroutine that plays the phases.
	results []result
	current *result
	stopped time.Time // when the first server last ended
}

// run plays the phases and prints their figures. The error says what a server did wrong.
func run(ctx context.Context, cfg *config, out io.Writer) ([]result, error) {
	dir, err := os.MkdirTemp("", "netchecker-load-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	chosen, err := choosePhases(cfg)
	if err != nil {
		return nil, err
	}
	secrets, err := newSecrets(cfg.auth, dir)
	if err != nil {
		return nil, err
	}
	l := &load{}
	if l.cluster, err = newCluster(cfg, secrets); err != nil {
		return nil, err
	}
	ctx, end := context.WithCancel(ctx)
	defer l.close()
	defer end()
	if err := l.open(ctx, dir); err != nil {
		return nil, err
	}
	fmt.Fprintf(out, "%d nodes, -auth %s, seed %d; the page: http://%s/\n", cfg.nodes, cfg.auth, cfg.seed,
		l.servers[0].host)
	l.running.Go(func() { l.probe(ctx) })
	l.read(ctx)
	for _, p := range chosen {
		if err := l.play(ctx, p); err != nil {
			return l.results, fmt.Errorf("%s: %w", p.name, err)
		}
		l.current.print(out)
		l.results = append(l.results, *l.current)
	}
	return l.results, summarize(out, cfg, l.results)
}

// open starts gossip, Kubernetes and the servers.
func (l *load) open(ctx context.Context, dir string) (err error) {
	if l.members, err = newMembers(l.secrets.gossipKey, l.isOff); err != nil {
		return err
	}
	l.running.Go(l.members.serve)
	flags, seeds := l.secrets.flags, []string{l.members.seed()}
	if l.cfg.auth == "kubernetes" {
		if err := l.startKubernetes(dir); err != nil {
			return err
		}
		flags = append(flags, "-kubeconfig="+l.kube.Kubeconfig)
	}
	for node := range l.cfg.servers {
		s, err := newServer(l.cfg, node, dir)
		if err != nil {
			return err
		}
		if l.cfg.profiles != "" {
			s.log = filepath.Join(l.cfg.profiles, filepath.Base(s.log))
			if err := os.MkdirAll(l.cfg.profiles, 0o755); err != nil {
				return err
			}
		}
		s.args = append(append(s.args, flags...), "-join="+strings.Join(seeds, ","))
		seeds, l.members.servers = append(seeds, s.gossip.String()), append(l.members.servers, s.gossip)
		l.servers, l.judges = append(l.servers, s), append(l.judges, newJudge())
		if err := s.start(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (l *load) startKubernetes(dir string) error {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	if l.kube, err = fakekube.Start(listener, dir); err != nil {
		return err
	}
	for node := range l.nodes {
		l.kube.AddOldNode(machineOf(node))
	}
	return nil
}

// close stops what open has started, once the context of the test has ended.
func (l *load) close() {
	for _, s := range l.servers {
		s.stop(syscall.SIGKILL)
	}
	if l.kube != nil {
		l.kube.Close()
	}
	if l.members != nil {
		l.members.close()
	}
	l.running.Wait()
}

// fail records that a server did something wrong.
func (l *load) fail(format string, args ...any) {
	l.current.failures = append(l.current.failures, fmt.Sprintf(format, args...))
}

// play goes through one phase, and leaves its figures in current.
func (l *load) play(ctx context.Context, p phase) error {
	r, first := &result{phase: p}, l.servers[0]
	l.current = r
	runtime.GC() // a cycle takes this process seconds, which would delay the first updates of a fault
	began := time.Now()
	own, _ := ownUsage()
	before, _, err := first.usage()
	if err = errors.Join(err, first.resetPeak()); err == nil && p.prepare != nil {
		err = p.prepare(l, ctx)
	}
	if err != nil {
		return err
	}
	saveProfiles := l.profile(ctx, p.name)
	err = p.play(l, ctx)
	sleep(ctx, time.Until(began.Add(l.cfg.length)))
	if err := errors.Join(err, saveProfiles(), context.Cause(ctx)); err != nil {
		return err
	}
	after, peak, err := first.usage()
	r.length, r.peak, r.tally = time.Since(began), peak, l.requests.take()
	ownAfter, ownPeak := ownUsage()
	r.cores = float64(after-before) / float64(r.length)
	r.ownCores, r.ownPeak = float64(ownAfter-own)/float64(r.length), ownPeak
	for _, j := range l.judges {
		r.wrong = append(r.wrong, j.takeWrong()...)
	}
	return err
}

// ownUsage returns the CPU time and the largest resident memory of this process so far.
func ownUsage() (cpu time.Duration, peak uint64) {
	var usage syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // fails only for a bad argument
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()), uint64(usage.Maxrss) << 10
}

// profileSeconds is the length of one of the server's CPU profiles. go tool pprof merges several.
const profileSeconds = 10

// profile begins to profile a phase, if there is a directory for that. It saves the first server's CPU profiles, named
// by the second in which they begin, its heap at the end, and this process's CPU profile. The function ends that.
func (l *load) profile(ctx context.Context, name string) func() error {
	if l.cfg.profiles == "" {
		return func() error { return nil }
	}
	save := func(suffix, path string) error {
		body, err := fetch(ctx, http.DefaultClient, "http://"+l.servers[0].profiles+"/debug/pprof/"+path)
		if err != nil {
			return fmt.Errorf("profile: %w", err)
		}
		return os.WriteFile(filepath.Join(l.cfg.profiles, name+suffix), body, 0o644)
	}
	own, err := os.Create(filepath.Join(l.cfg.profiles, name+".generator"))
	if err == nil {
		err = pprof.StartCPUProfile(own)
	}
	var saving sync.WaitGroup
	var hasEnded atomic.Bool
	saving.Go(func() {
		for second := 0; err == nil && !hasEnded.Load(); second += profileSeconds {
			err = save(fmt.Sprintf(".%03d.cpu", second), fmt.Sprint("profile?seconds=", profileSeconds))
		}
		err = errors.Join(err, save(".heap", "heap"))
	})
	return func() error {
		hasEnded.Store(true)
		saving.Wait()
		pprof.StopCPUProfile()
		return errors.Join(err, own.Close())
	}
}

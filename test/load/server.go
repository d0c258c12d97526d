package main

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/prometheus/procfs"

	"netchecker/test/fakekube"
	"netchecker/test/support/ports"
)

const (
	// usualMemory is what the Go runtime keeps to in the deployment: 90 % of the container's 2 GiB.
	usualMemory = "1843MiB"
	// serverStops is how long Kubernetes gives a server to end.
	serverStops = 30 * time.Second
)

// server is netchecker-server in a process of its own. It dies with this one, however that ends.
type server struct {
	// host and profiles are the host:port of the API and of Go's profiles.
	host, profiles string
	gossip         netip.AddrPort
	args, env      []string
	log            string // file
	// rosterVersion is the highest that the server has told any agent.
	rosterVersion atomic.Uint64

	mu sync.Mutex // guards what follows
	// process is nil while the test has stopped the server; up is since when it answers.
	process *os.Process
	up      time.Time
	ended   chan struct{}
	cpu     time.Duration // of earlier processes
}

// newServer prepares the server on a node, which keeps everything in a directory.
func newServer(cfg *config, node int, dir string) (*server, error) {
	free, err := ports.Free(3)
	if err != nil {
		return nil, err
	}
	at := func(i int) netip.AddrPort {
		return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), uint16(free[i]))
	}
	name := fmt.Sprint("netchecker-server-", node)
	s := &server{host: at(0).String(), gossip: at(1), profiles: at(2).String(), log: filepath.Join(dir, name+".log")}
	s.args = []string{cfg.program, "-v=5", "-logtostderr", "-endpoint=" + s.host, "-services=" + serviceText,
		fmt.Sprint("-gossip-port=", free[1]), fmt.Sprint("-pprof-port=", free[2]),
		"-data-dir=" + filepath.Join(dir, name)}
	s.env = []string{"MY_NODE_NAME=" + nodeName(node), "MY_POD_NAME=" + name,
		"MY_POD_NAMESPACE=" + fakekube.Namespace, "MY_POD_IP=127.0.0.1", "GOMEMLIMIT=" + cfg.memory}
	return s, nil
}

// start starts the process and returns once it answers.
func (s *server) start(ctx context.Context) error {
	log, err := os.OpenFile(s.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(s.args[0], s.args[1:]...)
	cmd.Env, cmd.Stderr = s.env, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
	started, ended := make(chan error), make(chan struct{})
	go func() {
		runtime.LockOSThread() // the kernel sends Pdeathsig when the thread that started a process ends
		defer close(ended)
		err := cmd.Start()
		if started <- err; err == nil {
			cmd.Wait() // its log says why
			s.mu.Lock()
			defer s.mu.Unlock()
			s.cpu += cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
		}
	}()
	if err := <-started; err != nil {
		return err
	}
	s.mu.Lock()
	s.process, s.ended = cmd.Process, ended
	s.mu.Unlock()
	return s.awaitAnswer(ctx, ended)
}

func (s *server) awaitAnswer(ctx context.Context, ended <-chan struct{}) error {
	deadline := time.After(patience)
	for {
		if r, err := http.Get("http://" + s.host + "/healthz"); err == nil {
			r.Body.Close()
			s.mu.Lock()
			defer s.mu.Unlock()
			s.up = time.Now()
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-ended:
			return s.failure("ended")
		case <-deadline:
			return s.failure("does not answer")
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// failure returns an error with the end of the server's log.
func (s *server) failure(what string) error {
	text, _ := os.ReadFile(s.log) // the error stands without it
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return fmt.Errorf("the server %s:\n%s", what, strings.Join(lines[max(0, len(lines)-20):], "\n"))
}

// wasUpSince reports whether the test has let the server run from a moment until now.
func (s *server) wasUpSince(moment time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.up.IsZero() && s.up.Before(moment)
}

// stop ends the process with a signal, and kills it if that takes too long.
func (s *server) stop(signal syscall.Signal) {
	s.mu.Lock()
	process, ended := s.process, s.ended
	s.process, s.up = nil, time.Time{}
	s.mu.Unlock()
	if process == nil {
		return
	}
	process.Signal(signal) // it may have ended
	defer time.AfterFunc(serverStops, func() { process.Kill() }).Stop()
	<-ended
}

// usage returns the CPU time of the server since its first start, and its largest resident memory since resetPeak.
// Like limit and resetPeak it is for the goroutine that starts and stops the server.
func (s *server) usage() (cpu time.Duration, peak uint64, err error) {
	select {
	case <-s.ended:
		return 0, 0, s.failure("ended")
	default:
	}
	p, err := procfs.NewProc(s.process.Pid)
	if err != nil {
		return 0, 0, err
	}
	stat, err := p.Stat()
	if err != nil {
		return 0, 0, err
	}
	status, err := p.NewStatus()
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.cpu + time.Duration(stat.CPUTime()*float64(time.Second)), status.VmHWM, err
}

func (s *server) resetPeak() error {
	return os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", s.process.Pid), []byte("5"), 0)
}

// limit gives the server only so many cores for some time. Like a CPU limit of a container, it stops the process
// whenever that has used its share.
func (s *server) limit(ctx context.Context, cores float64, length time.Duration) error {
	defer s.process.Signal(syscall.SIGCONT)
	before, _, err := s.usage()
	for began := time.Now(); err == nil && time.Since(began) < length && ctx.Err() == nil; {
		var cpu time.Duration
		cpu, _, err = s.usage()
		signal := syscall.SIGCONT
		if (cpu - before).Seconds() > cores*time.Since(began).Seconds() {
			signal = syscall.SIGSTOP
		}
		s.process.Signal(signal) // usage reports a server that has ended
		sleep(ctx, 10*time.Millisecond)
	}
	return err
}

package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/prometheus/procfs"

	"netchecker/test/ports"
)

const (
	// usualMemory is what the Go runtime keeps to in the deployment: 90 % of the container's 2 GiB.
	usualMemory = "1843MiB"
	// serverStarts is how long a server may take to answer, serverStops how long Kubernetes gives it to end.
	serverStarts, serverStops = time.Minute, 30 * time.Second
	// secret is shared by the server and the agents.
	secret = "the secret of a load test"
)

// server is netchecker-server in a process of its own. It dies with this one, however that ends.
type server struct {
	host string // host:port
	// gossip and profiles are the host:port of these.
	gossip, profiles string
	args             []string
	log              string // file
	// memory is the limit of the Go runtime, as in GOMEMLIMIT.
	memory string
	thread *thread

	mu    sync.Mutex // guards what follows
	cmd   *exec.Cmd
	ended chan struct{}
	cpu   float64 // seconds that earlier processes used
}

// startServer starts a server that keeps everything in a folder. A port that is found free may be another's by the time
// that the server wants it.
func startServer(ctx context.Context, program, dir, memory string, args ...string) (s *server, err error) {
	t := newThread()
	for range 5 {
		if s, err = newServer(program, dir, args...); err != nil {
			return nil, err
		}
		s.memory, s.thread = memory, t
		if err = s.start(ctx); err == nil || ctx.Err() != nil {
			break
		}
	}
	return s, err
}

func newServer(program, dir string, args ...string) (*server, error) {
	chosen, err := ports.Free(3)
	if err != nil {
		return nil, err
	}
	secretFile := filepath.Join(dir, "secret")
	if err := os.WriteFile(secretFile, []byte(secret), 0o600); err != nil {
		return nil, err
	}
	s := &server{host: fmt.Sprintf("127.0.0.1:%d", chosen[0]), log: filepath.Join(dir, "server.log")}
	s.gossip, s.profiles = fmt.Sprintf("127.0.0.1:%d", chosen[1]), fmt.Sprintf("127.0.0.1:%d", chosen[2])
	s.args = append([]string{
		program, "-v=5", "-logtostderr", "-endpoint=" + s.host, fmt.Sprintf("-gossip-port=%d", chosen[1]),
		"-auth=secret", "-secret-file=" + secretFile, "-data-dir=" + filepath.Join(dir, "data"),
		fmt.Sprintf("-pprof-port=%d", chosen[2]),
	}, args...)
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
	cmd.Env = []string{"MY_NODE_NAME=" + quirks{}.nodeName(0), "MY_POD_NAME=netchecker-server", "MY_POD_IP=127.0.0.1",
		"GOMEMLIMIT=" + s.memory}
	cmd.Stderr = log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
	if err := s.thread.do(cmd.Start); err != nil {
		return err
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		cmd.Wait() // its log says why
	}()
	s.mu.Lock()
	s.cmd, s.ended = cmd, ended
	s.mu.Unlock()
	return s.awaitAnswer(ctx, ended)
}

func (s *server) awaitAnswer(ctx context.Context, ended <-chan struct{}) error {
	deadline := time.After(serverStarts)
	for {
		if r, err := http.Get("http://" + s.host + "/healthz"); err == nil {
			r.Body.Close()
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-ended:
			return errors.New("the server ended:\n" + s.lastWords())
		case <-deadline:
			return fmt.Errorf("the server does not answer within %v:\n%s", serverStarts, s.lastWords())
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// lastWords is the end of the server's log.
func (s *server) lastWords() string {
	text, err := os.ReadFile(s.log)
	if err != nil {
		return err.Error()
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return strings.Join(lines[max(0, len(lines)-20):], "\n")
}

// stop ends the process as Kubernetes does.
func (s *server) stop() {
	s.mu.Lock()
	cmd, ended := s.cmd, s.ended
	s.cmd = nil
	s.mu.Unlock()
	if cmd == nil {
		return
	}
	cmd.Process.Signal(syscall.SIGTERM) // it may have ended
	select {
	case <-ended:
	case <-time.After(serverStops):
		cmd.Process.Kill()
		<-ended
	}
	s.mu.Lock()
	s.cpu += (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
	s.mu.Unlock()
}

// usage is what the server has used since the first start: seconds of CPU, and bytes of memory now and at most
// since the last resetPeak.
type usage struct {
	cpu            float64
	resident, most uint64
}

func (s *server) usage() (u usage, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	u.cpu = s.cpu
	if s.cmd == nil {
		return u, nil
	}
	select {
	case <-s.ended:
		return u, errors.New("the server ended:\n" + s.lastWords())
	default:
	}
	p, err := procfs.NewProc(s.cmd.Process.Pid)
	if err != nil {
		return u, err
	}
	stat, err := p.Stat()
	if err != nil {
		return u, err
	}
	status, err := p.NewStatus()
	if err != nil {
		return u, err
	}
	u.cpu += stat.CPUTime()
	u.resident, u.most = status.VmRSS, status.VmHWM
	return u, nil
}

// resetPeak makes the kernel begin anew to look for the most memory.
func (s *server) resetPeak() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.cmd == nil {
		return nil
	}
	return os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", s.cmd.Process.Pid), []byte("5"), 0)
}

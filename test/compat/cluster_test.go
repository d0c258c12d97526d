package compat

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"netchecker/test/support/locked"
	"netchecker/test/support/ports"
)

// patience bounds every wait. It is reached only when a test fails.
const patience = 90 * time.Second

// usedPorts keeps clusters from taking the port of another one's program that is between two runs.
var usedPorts sync.Map

func freePort(t *testing.T) string {
	t.Helper()
	for {
		free, err := ports.Free(1)
		check(t, err)
		if _, isUsed := usedPorts.LoadOrStore(free[0], true); !isUsed {
			return strconv.Itoa(free[0])
		}
	}
}

// slot is where a server or an agent runs, in one version after another.
type slot struct {
	node, network, ip, port, gossipPort string
	env                                 []string

	starts int
	pod    string
	cmd    *exec.Cmd
	log    locked.Buffer
	ended  chan struct{}
}

func (s *slot) url() string { return "http://" + s.ip + ":" + s.port }

// kill ends the process at once, as a crash does.
func (s *slot) kill() {
	if s.cmd != nil {
		s.cmd.Process.Kill() // fails if it has ended already
		<-s.ended
	}
}

// cluster is a server and agents on loopback addresses. Agent 0 is the pod agent of node1, agent 1 its host agent,
// and so on.
type cluster struct {
	t      *testing.T
	flags  []string // of all programs
	server *slot
	agents []*slot
	// postTo is the agents' -serverendpoint.
	postTo string
}

func newCluster(t *testing.T, agents int, flags ...string) *cluster {
	t.Helper()
	newSlot := func(node, network, ip string) *slot {
		s := &slot{node: node, network: network, ip: ip, port: freePort(t), gossipPort: freePort(t)}
		t.Cleanup(func() {
			s.kill()
			if t.Failed() && s.cmd != nil {
				t.Logf("log of %s:\n%s", s.pod, s.log.String())
			}
		})
		return s
	}
	c := &cluster{t: t, flags: flags, server: newSlot("node1", "server", "127.0.0.1")}
	c.postTo = c.endpoint()
	for i := range agents {
		network := [...]string{"pod", "host"}[i%2]
		c.agents = append(c.agents, newSlot(fmt.Sprint("node", i/2+1), network, fmt.Sprint("127.0.1.", i+1)))
	}
	return c
}

// start runs a program in a slot, under a new pod name as in a rolling update.
func (c *cluster) start(s *slot, v version, program string, args ...string) {
	c.t.Helper()
	s.starts++
	s.pod = fmt.Sprintf("%s-%s-%d", s.node, s.network, s.starts)
	// The server may not gossip, so one agent is a seed too.
	seeds := c.server.ip + ":" + c.server.gossipPort
	if len(c.agents) > 0 {
		seeds += "," + c.agents[0].ip + ":" + c.agents[0].gossipPort
	}
	env := append([]string{"MY_NODE_NAME=" + s.node, "MY_POD_NAME=" + s.pod, "MY_POD_IP=" + s.ip}, s.env...)
	cmd := v.command(c.t.Context(), env,
		program, slices.Concat([]string{"-join", seeds, "-gossip-port", s.gossipPort}, c.flags, args)...)
	cmd.Stdout, cmd.Stderr = &s.log, &s.log
	check(c.t, cmd.Start())
	ended := make(chan struct{})
	s.cmd, s.ended = cmd, ended
	go func() {
		cmd.Wait() // the log has the reason
		close(ended)
	}()
}

func (c *cluster) startServer(v version, args ...string) {
	c.t.Helper()
	c.start(c.server, v, serverProgram, append(args, "-endpoint", c.endpoint())...)
	c.awaitServer(c.server.ended)
}

func (c *cluster) endpoint() string { return c.server.ip + ":" + c.server.port }

func (c *cluster) awaitServer(ended <-chan struct{}) {
	c.t.Helper()
	c.await("the server's start", func() error {
		select {
		case <-ended:
			c.t.Fatalf("the server has ended:\n%s", c.server.log.String())
		default:
		}
		return c.wantStatus("/api/v1/ping", http.StatusOK)
	})
}

func (c *cluster) startAgents(v version, agents ...*slot) {
	c.t.Helper()
	for _, s := range agents {
		c.start(s, v, agentProgram, "-serverendpoint", c.postTo, "-network", s.network, "-probe-port", s.port,
			"-reportinterval", "2", "-zone", "zone1", "-probeurls", c.server.url()+"/api/v1/ping",
			"-services", "web=tcp://"+c.endpoint())
	}
}

// stop ends a process as the kubelet does.
func (c *cluster) stop(s *slot) {
	c.t.Helper()
	check(c.t, s.cmd.Process.Signal(syscall.SIGTERM))
	select {
	case <-s.ended:
	case <-time.After(patience):
		c.t.Fatalf("%s is still running", s.pod)
	}
}

func (c *cluster) stopServer() { c.stop(c.server) }

// await calls condition until it returns nil.
func (c *cluster) await(what string, condition func() error) {
	c.t.Helper()
	for deadline := time.Now().Add(patience); ; time.Sleep(200 * time.Millisecond) {
		err := condition()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			c.t.Fatalf("waited %v for %s: %v", patience, what, err)
		}
	}
}

// get returns status 0 and the error's text if there is no response.
func get(url string) (status int, body string) {
	response, err := (&http.Client{Timeout: patience}).Get(url)
	if err != nil {
		return 0, err.Error()
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, err.Error()
	}
	return response.StatusCode, string(text)
}

func (c *cluster) get(path string) (status int, body string) { return get(c.server.url() + path) }

func (c *cluster) wantStatus(path string, want int) error {
	if status, body := c.get(path); status != want {
		return fmt.Errorf("GET %s: status %d, want %d: %s", path, status, want, body)
	}
	return nil
}

func (c *cluster) getJSON(path string, into any) error {
	status, body := c.get(path)
	if status != http.StatusOK {
		return fmt.Errorf("GET %s: status %d: %s", path, status, body)
	}
	return json.Unmarshal([]byte(body), into)
}

// matrix is the part of /api/v1/matrix that the tests wait for.
type matrix struct {
	Verdict string
	Nodes   []struct {
		Agents map[string]struct{ Name, State string }
	}
	Pairs []path // those that are ok
}

type path struct{ Source, Destination, Path string }

func (c *cluster) matrix() (m matrix, err error) {
	err = c.getJSON("/api/v1/matrix?state=ok&detail=full", &m)
	return m, err
}

// findings returns the IDs of the findings that a query selects.
func (c *cluster) findings(query string) (ids []string, err error) {
	var answer struct{ Findings []struct{ ID string } }
	err = c.getJSON("/api/v1/findings"+query, &answer)
	for _, f := range answer.Findings {
		ids = append(ids, f.ID)
	}
	return ids, err
}

// awaitFindings waits until so many findings are open, and returns their IDs.
func (c *cluster) awaitFindings(n int) (ids []string) {
	c.t.Helper()
	c.await(fmt.Sprint(n, " findings"), func() (err error) {
		ids, err = c.findings("")
		if err == nil && len(ids) != n {
			err = fmt.Errorf("%q are open", ids)
		}
		return err
	})
	return ids
}

// reporting returns an error unless the server has recent updates of the agents' present processes.
func (m *matrix) reporting(agents ...*slot) error {
	states := map[string]string{}
	for _, node := range m.Nodes {
		for _, a := range node.Agents {
			states[a.Name] = a.State
		}
	}
	for _, s := range agents {
		if states[s.pod] != "reporting" {
			return fmt.Errorf("%s is not reporting: %v", s.pod, states)
		}
	}
	return nil
}

// awaitHealthy waits until all agents send updates and reports, every path has been ok, and the verdict is ok. The
// paths need not be ok at the same moment: on a busy machine, agents that lag report theirs as unknown.
func (c *cluster) awaitHealthy(stage string) {
	c.t.Helper()
	worked := map[path]bool{}
	c.await(stage, func() error { return c.healthy(worked) })
	c.awaitFindings(0)
}

func (c *cluster) healthy(worked map[path]bool) error {
	m, err := c.matrix()
	if err != nil {
		return err
	}
	if err := m.reporting(c.agents...); err != nil {
		return err
	}
	for _, p := range m.Pairs {
		worked[p] = true
	}
	if want := len(c.agents) * (len(c.agents) - 1); len(worked) != want || m.Verdict != "ok" {
		return fmt.Errorf("verdict %s, and %d of %d paths have been ok: %v", m.Verdict, len(worked), want, worked)
	}
	for _, s := range c.agents {
		if err := c.wantStatus("/api/v1/agents/"+s.pod, http.StatusOK); err != nil {
			return err
		}
	}
	return nil
}

// fileFlag writes text to a file and returns a flag that names it.
func fileFlag(t *testing.T, flag, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "file")
	check(t, os.WriteFile(name, []byte(text+"\n"), 0o600))
	return flag + "=" + name
}

func secretFlag(t *testing.T) string { return fileFlag(t, "-secret-file", "the secret of an upgrade") }

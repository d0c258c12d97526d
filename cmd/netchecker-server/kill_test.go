package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"netchecker/test/support/ports"
)

// TestMain is also the server that a test kills.
func TestMain(m *testing.M) {
	if os.Getenv("NETCHECKER_TEST_SERVER") != "" {
		main()
	}
	os.Exit(m.Run())
}

// program is this program's own server, in a process that can be killed.
type program struct {
	t     *testing.T
	url   string
	cmd   *exec.Cmd
	said  bytes.Buffer // to be read once ended is closed
	ended chan struct{}
}

// startProgram starts a server on loopback with a folder and waits until it answers.
func startProgram(t *testing.T, dir string) *program {
	t.Helper()
	for range 5 { // the port may be another's by the time that the server wants it
		if p := tryProgram(t, dir); p != nil {
			return p
		}
	}
	t.Fatal("the server does not start")
	return nil
}

func tryProgram(t *testing.T, dir string) *program {
	t.Helper()
	free, err := ports.Free(1)
	if err != nil {
		t.Fatal(err)
	}
	endpoint := fmt.Sprintf("127.0.0.1:%d", free[0])
	p := &program{t: t, url: "http://" + endpoint, ended: make(chan struct{})}
	p.cmd = exec.Command(os.Args[0], "-endpoint", endpoint, "-gossip-port", "0", "-advertise", "127.0.0.1",
		"-data-dir", dir)
	p.cmd.Env = append(os.Environ(), "NETCHECKER_TEST_SERVER=1", "MY_NODE_NAME=test")
	p.cmd.Stdout, p.cmd.Stderr = &p.said, &p.said
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		p.cmd.Wait() // it is killed in the end
		close(p.ended)
	}()
	t.Cleanup(p.kill)
	for deadline := time.After(time.Minute); ; {
		if status, _ := p.get("/healthz"); status == http.StatusOK {
			return p
		}
		select {
		case <-p.ended:
			t.Logf("the server ended:\n%s", p.said.String())
			return nil
		case <-deadline:
			p.kill()
			t.Fatalf("the server does not answer:\n%s", p.said.String())
		case <-time.After(5 * time.Millisecond):
		}
	}
}

// kill ends the server as kill -9 does.
func (p *program) kill() {
	p.cmd.Process.Kill()
	<-p.ended
}

func (p *program) get(path string) (status int, body []byte) {
	resp, err := http.Get(p.url + path)
	if err != nil {
		return 0, nil
	}
	defer resp.Body.Close()
	body, _ = io.ReadAll(resp.Body)
	return resp.StatusCode, body
}

// post posts an agent's report number n and returns the status, 0 without an answer.
func (p *program) post(ctx context.Context, name string, n uint64) int {
	body := fmt.Sprintf(`{"report_interval":60,"nodename":"n","podname":%q,"uptime":%d,"nslookup":{%q:["10.0.0.1"]}}`,
		name, n, fmt.Sprintf("%s-%d", name, n))
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, p.url+"/api/v1/agents/"+name,
		bytes.NewReader([]byte(body)))
	if err != nil {
		p.t.Error(err)
		return 0
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0
	}
	resp.Body.Close()
	return resp.StatusCode
}

// report returns which report of an agent the server has, 0 for none; it must be one that was posted.
func (p *program) report(name string) uint64 {
	p.t.Helper()
	status, body := p.get("/api/v1/agents/" + name)
	if status == http.StatusNotFound {
		return 0
	}
	var got struct {
		Uptime   uint64
		Nslookup map[string][]string
	}
	if err := json.Unmarshal(body, &got); err != nil || status != http.StatusOK {
		p.t.Errorf("%s: status %d, %v", name, status, err)
	}
	if _, own := got.Nslookup[fmt.Sprintf("%s-%d", name, got.Uptime)]; !own {
		p.t.Errorf("%s is altered: %s", name, body)
	}
	return got.Uptime
}

// load posts reports of all agents until the server is gone, and notes which were acknowledged. It
// returns once so many were.
func (p *program) load(ctx context.Context, acknowledged []uint64, enough int) (wait func()) {
	var all sync.WaitGroup
	one := make(chan struct{})
	for agent := range acknowledged {
		all.Go(func() {
			for n := acknowledged[agent] + 1; p.post(ctx, agentName(agent), n) == http.StatusOK; n++ {
				acknowledged[agent] = n
				select {
				case one <- struct{}{}:
				default:
				}
			}
		})
	}
	for range enough {
		select {
		case <-one:
		case <-time.After(time.Minute):
			p.t.Error("no report is acknowledged")
			return all.Wait
		}
	}
	return all.Wait
}

func agentName(agent int) string { return fmt.Sprintf("agent-%02d", agent) }

// TestAReportThatWasAcknowledgedOutlivesKill9 kills the server twenty times while agents report, and
// asks each successor for what its predecessor had acknowledged.
func TestAReportThatWasAcknowledgedOutlivesKill9(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "made", "by the server")
	acknowledged := make([]uint64, 20) // by agent
	total := uint64(0)
	p := startProgram(t, dir)
	if info, err := os.Stat(dir); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("the folder: %v, %v", info, err)
	}
	for round := range 20 {
		wait := p.load(t.Context(), acknowledged, 30+round) // in the middle of the load, each time elsewhere
		p.kill()
		wait()
		p = startProgram(t, dir)
		for agent, want := range acknowledged {
			got := p.report(agentName(agent))
			if got < want {
				t.Errorf("round %d: %s: report %d was acknowledged, the next server has %d",
					round, agentName(agent), want, got)
			}
			acknowledged[agent] = max(want, got)
		}
		if t.Failed() {
			return
		}
	}
	for _, n := range acknowledged {
		total += n
	}
	if aside, _ := filepath.Glob(filepath.Join(dir, "*.damaged-*")); len(aside) > 0 {
		t.Errorf("files were found damaged: %v", aside)
	}
	t.Logf("%d reports over 20 kills, none lost", total)
}

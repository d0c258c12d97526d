//go:build lab

package e2e

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"netchecker/test/lab"
)

// hosts runs the programs on a lab's nodes as on machines without Kubernetes. The server is on the first.
type hosts struct {
	t   *testing.T
	lab *lab.Lab
	// dir holds the secret and the logs.
	dir string
	// home is where the servers keep their state.
	home string
}

// kubernetesWords must not appear in any output about plain hosts.
var kubernetesWords = regexp.MustCompile(`(?i)\bpods?\b|kube`)

func newHosts(t *testing.T, nodes int) *hosts {
	h := &hosts{t: t, home: openFolder(t)}
	h.lab, h.dir = startLab(t, lab.Config{Nodes: nodes})
	if _, err := h.lab.Run(h.lab.Node(1).Namespace, "iptables", "-t", "nat", "-F"); err != nil { // no NodePort
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(h.dir, "secret"), []byte("a secret of the laboratory"), 0o644); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			showLogs(t, h.dir)
		}
	})
	return h
}

func (h *hosts) command(node int, program string, args ...string) *lab.Process {
	p := h.lab.Command(h.lab.Node(node).Namespace, filepath.Join(bin, program), args...)
	p.Env = []string{"MY_NODE_NAME=" + lab.NodeName(node), "GOMAXPROCS=1"} // all nodes share one host name
	p.Env = append(p.Env, "HOME="+h.home)
	return p
}

// start starts a program and waits until it has bound its ports.
func (h *hosts) start(node int, role string, args ...string) *lab.Process {
	h.t.Helper()
	p := h.command(node, "netchecker-"+role, append(args, "-secret-file", filepath.Join(h.dir, "secret"))...)
	log, err := os.CreateTemp(h.dir, role+"-"+lab.NodeName(node)+"-*.log")
	if err != nil {
		h.t.Fatal(err)
	}
	defer log.Close()
	p.Stdout, p.Stderr = log, log
	if err := p.Start(); err != nil {
		h.t.Fatal(err)
	}
	for began := time.Now(); ; pause(h.t.Context()) {
		if text, _ := os.ReadFile(log.Name()); bytes.Contains(text, []byte(role+" started")) {
			return p
		} else if time.Since(began) > patience {
			h.t.Fatalf("the %s of node %d does not start: %s", role, node, text)
		}
	}
}

func (h *hosts) agent(node int) *lab.Process {
	return h.start(node, "agent", "-serverendpoint", h.lab.Node(1).Addr.String()+":8081", "-throughput-limit", "10")
}

// netcheck runs the client, without any flag for the server, on the server's host.
func (h *hosts) netcheck(args ...string) (status int, out string) {
	h.t.Helper()
	var text bytes.Buffer
	p := h.command(1, "netcheck", args...)
	p.Stdout, p.Stderr = &text, &text
	if err := p.Start(); err != nil {
		h.t.Fatal(err)
	}
	err := p.Wait(h.t.Context())
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		status = exit.ExitCode()
	} else if err != nil {
		h.t.Fatal(err)
	}
	return status, text.String()
}

// await waits until a command of netcheck prints a text.
func (h *hosts) await(command, want string) {
	h.t.Helper()
	for began := time.Now(); ; time.Sleep(300 * time.Millisecond) {
		if _, out := h.netcheck(strings.Fields(command)...); strings.Contains(out, want) {
			h.t.Logf("after %.1f s: %s", time.Since(began).Seconds(), want)
			return
		} else if time.Since(began) > patience {
			h.t.Fatalf("want %q, got %s", want, out)
		}
	}
}

// checkWords runs commands, none of which may fail or mention Kubernetes.
func (h *hosts) checkWords(commands ...string) {
	h.t.Helper()
	for _, command := range commands {
		status, out := h.netcheck(strings.Fields(command)...)
		if word := kubernetesWords.FindString(out); status != 0 || word != "" {
			h.t.Errorf("netcheck %s: status %d, mentions %q:\n%s", command, status, word, out)
		}
	}
}

func TestPlainHosts_ReportStoppedAgents(t *testing.T) {
	t.Parallel()
	h := newHosts(t, 4)
	h.start(1, "server")
	agents := []*lab.Process{1: h.agent(1), h.agent(2), h.agent(3), h.agent(4)}
	h.await("check", "ok: 12 paths between 4 nodes")
	h.checkWords("matrix", "bench node1 node2 --seconds 1", "explain node1", "explain node1 node2")

	if err := agents[2].Stop(patience); err != nil {
		t.Fatal(err)
	}
	h.agent(2)
	h.await("check", "ok: 12 paths between 4 nodes")

	if err := agents[3].Stop(patience); err != nil {
		t.Fatal(err)
	}
	h.await("check", "The host agent of node3 is not running")
	h.checkWords("matrix", "findings", "pairs", "explain node3", "history")
	if _, out := h.netcheck("history"); strings.Contains(out, "agent of node2") {
		t.Errorf("the restart on node2 was reported: %s", out)
	}
	if _, out := h.netcheck("matrix"); strings.Contains(out, "conflict") {
		t.Errorf("the restarted agent was taken for a second one: %s", out)
	}
	h.agent(3)
	h.await("check", "ok: 12 paths between 4 nodes")

	if err := syscall.Kill(agents[4].Pid(), syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	if err := agents[4].Wait(t.Context()); err != nil {
		t.Fatal(err)
	}
	h.await("matrix", "3 reporting, 1 left")
	h.await("check", "ok: 6 paths between 3 nodes; 6 more are unknown")
}

func TestPlainHosts_ExpectADeadHostUntilItIsRetired(t *testing.T) {
	t.Parallel()
	h := newHosts(t, 4)
	server := h.start(1, "server")
	agents := []*lab.Process{1: h.agent(1), h.agent(2), h.agent(3), h.agent(4)}
	h.await("check", "ok: 12 paths between 4 nodes")
	if status, out := h.netcheck("retire", "node4"); status != 1 || !strings.Contains(out, "still reports") {
		t.Errorf("retiring a live host: status %d: %s", status, out)
	}

	server.Kill()
	agents[4].Kill()
	server = h.start(1, "server")
	h.await("findings", "netcheck retire node4")
	h.await("retire node4", "node4 is retired")
	h.await("check", "ok: 6 paths between 3 nodes")

	server.Kill()
	h.start(1, "server")
	h.await("check", "ok: 6 paths between 3 nodes")
	h.agent(4)
	h.await("check", "ok: 12 paths between 4 nodes")
}

// TestPlainHosts_AgentStartsFirst also has no default routes, and swaps the gossip ports as a reboot may.
func TestPlainHosts_AgentStartsFirst(t *testing.T) {
	t.Parallel()
	h := newHosts(t, 3)
	for node := 1; node <= 3; node++ {
		if _, err := h.lab.Run(h.lab.Node(node).Namespace, "ip", "route", "delete", "default"); err != nil {
			t.Fatal(err)
		}
	}
	agents := []*lab.Process{1: h.agent(1), h.agent(2), h.agent(3)}
	server := h.start(1, "server")
	h.await("check", "ok: 6 paths between 3 nodes")

	agents[1].Kill()
	server.Kill()
	h.start(1, "server")
	h.agent(1)
	h.await("check", "ok: 6 paths between 3 nodes")

	agents[3].Kill()
	h.await("check", "The host agent of node3 is not running")
}

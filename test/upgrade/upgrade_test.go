// Package upgrade runs the programs of the first version beside those of this tree, as a rolling update
// does, on loopback.
package upgrade

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"netchecker/test/ports"
)

// first is the commit of the first version: it signs nothing for a session, and certifies no member.
const first = "bd2eb33"

// programs are the folders with the programs of both versions.
type programs struct{ old, next string }

// rowsProgram is copied into the tree of the first version.
const rowsProgram = "test/upgrade/testdata/rows"

// build makes programs of both versions.
func build(t *testing.T, packages ...string) programs {
	t.Helper()
	run := func(dir, name string, args ...string) string {
		c := exec.CommandContext(t.Context(), name, args...)
		c.Dir = dir
		out, err := c.CombinedOutput()
		if err != nil {
			t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
		}
		return strings.TrimSpace(string(out))
	}
	root, dir := run(".", "git", "rev-parse", "--show-toplevel"), t.TempDir()
	if exec.Command("git", "-C", root, "cat-file", "-e", first+"^{commit}").Run() != nil {
		t.Skip("this clone does not have the commit of the first version")
	}
	p := programs{filepath.Join(dir, "old"), filepath.Join(dir, "next")}
	tree := filepath.Join(dir, "tree")
	if err := os.Mkdir(tree, 0o700); err != nil {
		t.Fatal(err)
	}
	run(root, "git", "archive", "--format=tar", "-o", filepath.Join(dir, "tree.tar"), first)
	run(tree, "tar", "xf", "../tree.tar")
	run(root, "cp", "-r", "--parents", rowsProgram, tree)
	for _, v := range []struct{ from, to string }{{tree, p.old}, {root, p.next}} {
		run(v.from, "go", append([]string{"build", "-buildvcs=false", "-o", v.to + "/"}, packages...)...)
	}
	return p
}

// cluster is a server and the agents of a few nodes, each program in a process of its own.
type cluster struct {
	t         *testing.T
	auth      []string
	seed, api string
	running   map[string]*process
	ports     map[string]string
}

type process struct {
	cmd   *exec.Cmd
	said  bytes.Buffer // to be read once ended is closed
	ended chan struct{}
}

var agents = []string{"node1-pod", "node1-host", "node2-pod"}

func newCluster(t *testing.T, auth string) *cluster {
	t.Helper()
	names := append([]string{"server"}, agents...)
	free, err := ports.Free(2 * len(names))
	if err != nil {
		t.Fatal(err)
	}
	c := &cluster{t: t, running: map[string]*process{}, ports: map[string]string{}}
	for i, name := range names {
		c.ports[name], c.ports[name+"/gossip"] = strconv.Itoa(free[2*i]), strconv.Itoa(free[2*i+1])
	}
	c.api, c.seed = "127.0.0.1:"+c.ports["server"],
		"127.0.0.1:"+c.ports["server/gossip"]+",127.0.0.1:"+c.ports["node1-pod/gossip"]
	if auth == "secret" {
		dir := t.TempDir()
		secret, ring := filepath.Join(dir, "secret"), filepath.Join(dir, "ring")
		for file, text := range map[string]string{secret: "the secret of an upgrade\n",
			ring: "MDEyMzQ1Njc4OWFiY2RlZg==\n"} {
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		c.auth = []string{"-secret-file", secret, "-gossip-key-file", ring}
	}
	t.Cleanup(func() {
		var all sync.WaitGroup
		for _, p := range c.running {
			p.cmd.Process.Kill() // it may have ended by itself
			all.Go(func() { <-p.ended })
		}
		all.Wait()
	})
	return c
}

// replace ends the program that runs under a name and starts one of another version. Meanwhile it calls look.
func (c *cluster) replace(name, version, pod string, look func()) {
	c.t.Helper()
	p := c.running[name]
	if err := p.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		c.t.Fatal(err)
	}
	for {
		select {
		case <-p.ended:
			c.start(name, version, pod)
			return
		case <-time.After(100 * time.Millisecond):
			look()
		}
	}
}

func (c *cluster) start(name, version, pod string) {
	c.t.Helper()
	node, network, _ := strings.Cut(name, "-")
	program := "netchecker-agent"
	args := []string{
		"-serverendpoint", c.api, "-network", network, "-reportinterval", "2", "-probe-port", c.ports[name],
	}
	if name == "server" {
		node, program, args = "node1", "netchecker-server", []string{"-endpoint", c.api}
	}
	args = append(append(args, "-advertise", "127.0.0.1", "-join", c.seed, "-gossip-port", c.ports[name+"/gossip"]),
		c.auth...)
	p := &process{cmd: exec.Command(filepath.Join(version, program), args...), ended: make(chan struct{})}
	p.cmd.Env = append(os.Environ(), "MY_NODE_NAME="+node, "MY_POD_NAME="+pod)
	p.cmd.Stdout, p.cmd.Stderr = &p.said, &p.said
	if err := p.cmd.Start(); err != nil {
		c.t.Fatal(err)
	}
	c.running[name] = p
	go func() {
		p.cmd.Wait() // its output says why, where somebody wants to know
		close(p.ended)
	}()
}

// silent lists the agents whose rows do not come, and all where nobody answers.
func (c *cluster) silent() (names []string) {
	var matrix struct {
		Nodes []struct {
			Name   string
			Agents map[string]struct{ State string }
		}
	}
	resp, err := http.Get("http://" + c.api + "/api/v1/matrix")
	if err == nil {
		defer resp.Body.Close()
		err = json.NewDecoder(resp.Body).Decode(&matrix)
	}
	if err != nil {
		return agents
	}
	states := map[string]string{}
	for _, n := range matrix.Nodes {
		for network, a := range n.Agents {
			states[n.Name+"-"+network] = a.State
		}
	}
	for _, name := range agents {
		if states[name] != "reporting" {
			names = append(names, name)
		}
	}
	return names
}

// words ends a program and returns what it has said.
func (c *cluster) words(name string) string {
	p := c.running[name]
	p.cmd.Process.Kill() // it may have ended by itself
	<-p.ended
	return p.said.String()
}

// allReport waits until the rows of all agents come. Meanwhile only those of one agent may be missing; "" for any.
func (c *cluster) allReport(when, but string) {
	c.t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		names := c.silent()
		if len(names) == 0 {
			return
		}
		if but != "" && (len(names) > 1 || names[0] != but) || time.Now().After(deadline) {
			for _, name := range append(names, "server") {
				c.t.Logf("%s says:\n%s", name, c.words(name))
			}
			c.t.Fatalf("%s: the server hears nothing of %v", when, names)
		}
	}
}

// TestBothVersionsAtOnce replaces first the server and then one agent after the other, and at last the server by
// the old one again. Rows are taken all the while.
func TestBothVersionsAtOnce(t *testing.T) {
	p := build(t, "./cmd/netchecker-agent", "./cmd/netchecker-server")
	for _, auth := range []string{"secret", "none"} {
		t.Run(auth, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, auth)
			c.start("server", p.old, "server-1")
			for _, name := range agents {
				c.start(name, p.old, name+"-1")
			}
			c.allReport("before the upgrade", "")
			c.replace("server", p.next, "server-2", func() {})
			c.allReport("a new server, old agents", "")
			for _, name := range agents {
				c.replace(name, p.next, name+"-2", func() {
					if names := c.silent(); len(names) > 1 || len(names) == 1 && names[0] != name {
						t.Fatalf("while %s is replaced the server hears nothing of %v", name, names)
					}
				})
				c.allReport(fmt.Sprint("after ", name), name)
			}
			c.replace("server", p.old, "server-3", func() {})
			c.allReport("an old server again, new agents", "")
		})
	}
}

package compat

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
)

const behaviourFile = "behaviour.txt"

// startAndBreak starts six agents, waits until the mesh is healthy, and kills the host agent of node3. It returns what
// it observed before the fault.
func (c *cluster) startAndBreak(v version) promises {
	c.startAgents(v, c.agents...)
	c.awaitHealthy("a healthy mesh")
	c.await("netcheck check to exit with 0", func() error {
		if status, output := v.run(c.t, nil, netcheck, "--server", c.server.url(), "check", "--nodes=3"); status != 0 {
			return fmt.Errorf("status %d: %s", status, output)
		}
		return nil
	})
	p := promises{}
	_, body := c.get("/api/v1/connectivity_check")
	d := parseDocument(c.t, body, p)
	d.addValues("healthy connectivity_check ", d.root)
	c.agents[5].kill()
	c.await("a finding", c.hasFinding)
	c.await("an outdated report", func() error {
		return c.wantStatus("/api/v1/connectivity_check", http.StatusBadRequest)
	})
	return p
}

var (
	requests = []string{
		"agents", "agents/", "agents/node1-pod-1", "agents/none", "connectivity_check",
		"connectivity_check?matrix=true", "matrix?state=all", "matrix?at=1s", "matrix?state=bad", "findings",
		"findings?since=1h", "explain?node=node3", "explain?node=none", "explain?source=node1&destination=node3",
		"history?since=1h", "overview", "latency?path=pod-to-pod", "none",
	}
	commands = []string{
		"check", "matrix", "matrix -o wide", "pairs", "findings", "explain node3", "explain node1 node3",
		"explain none", "history", "pairs -o csv", "findings -o csv", "history -o csv", "explain node3 -o csv",
		"matrix -o json", "pairs -o json", "findings -o json", "history -o json",
	}
)

// observe adds the statuses, keys and metrics that the server and an agent return now.
func (c *cluster) observe(p promises) {
	for _, request := range requests {
		status, body := c.get("/api/v1/" + request)
		at := fmt.Sprintf("GET /api/v1/%s %d", request, status)
		p.add(at)
		d := parseDocument(c.t, body, p)
		d.addKeys(at+" ", d.root)
	}
	_, table := c.get("/api/v1/matrix?format=csv")
	p.addColumns("GET /api/v1/matrix?format=csv", table)
	for program, s := range map[string]*slot{serverProgram: c.server, agentProgram: c.agents[0]} {
		_, text := get(s.url() + "/metrics")
		p.addMetrics(program, text)
	}
}

// observeClient adds the exit statuses, columns and keys of a version's netcheck.
func (c *cluster) observeClient(v version, p promises) {
	env := []string{"NETCHECKER_SERVER=" + c.server.url()}
	for _, command := range commands {
		status, output := v.run(c.t, env, netcheck, strings.Fields(command)...)
		at := "netcheck " + command
		p.add(at, "exits with", fmt.Sprint(status))
		switch {
		case status == 0 && strings.HasSuffix(command, "csv"):
			p.addColumns(at, output)
		case status == 0 && strings.HasSuffix(command, "json"):
			d := parseDocument(c.t, output, p)
			d.addKeys(at+" ", d.root)
		}
	}
}

func (p promises) addMetrics(program, text string) {
	for _, m := range matches(`(?m)^# TYPE ((?:netchecker|ncagent)_\w+) (\w+)`, text) {
		p.add(program, "exports the", m[2], m[1])
	}
	series := regexp.MustCompile(`(?m)^((?:netchecker|ncagent)_\w+)\{(.*)\} `)
	label := regexp.MustCompile(`(\w+)="(?:[^"\\]|\\.)*"`)
	for _, m := range series.FindAllStringSubmatch(text, -1) {
		for _, pair := range label.FindAllStringSubmatch(m[2], -1) {
			p.add(program, "exports", m[1], "with the label", pair[1])
		}
	}
}

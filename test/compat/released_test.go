//go:build compat

package compat

import (
	"errors"
	"flag"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

var onlyLatest = flag.Bool("only-latest", false, "build and run the programs of the latest release only")

// TestReleases_WorkWithThisTree holds all that needs the git history, so that a checkout without it fails once.
func TestReleases_WorkWithThisTree(t *testing.T) {
	chosen := releases
	if *onlyLatest {
		chosen = releases[len(releases)-1:]
	}
	built := map[release]version{}
	for _, r := range chosen {
		built[r] = r.build(t)
	}
	tree(t)
	all := subtests{"behaviour": func(t *testing.T) { testBehaviour(t, built) }}
	for r, old := range built {
		secret, keyring := secretFlag(t), fileFlag(t, "-gossip-key-file", "MDEyMzQ1Njc4OWFiY2RlZg==")
		for name, flags := range map[string][]string{
			"no keys": nil, "secret": {secret}, "secret and gossip key": {secret, keyring},
		} {
			all[r.commit+" upgrade with "+name] = func(t *testing.T) { testUpgrade(t, r, old, flags) }
		}
		all[r.commit+" rows"] = func(t *testing.T) { testRows(t, old) }
		if !r.noGoAPI {
			all[r.commit+" Go API"] = func(t *testing.T) { testGoAPI(t, r, old) }
		}
		if r.commit == "52b6aff9" {
			all["probe history"] = func(t *testing.T) { testProbeHistory(t, old) }
		}
	}
	all.run(t)
}

// testUpgrade replaces the server, then one agent, then the other agents, and at last rolls the server back. The mesh
// must be healthy after each step.
func testUpgrade(t *testing.T, r release, old version, flags []string) {
	now, c := tree(t), newCluster(t, 4, flags...)
	c.startServer(old)
	c.startAgents(old, c.agents...)
	c.awaitHealthy("the release alone")

	c.stopServer()
	c.startServer(now)
	c.awaitHealthy("a new server with old agents")
	_, metrics := c.get("/metrics")
	isCounted := len(matches(`(?m)^netchecker_v1_signatures_accepted_total [1-9]`, metrics)) > 0
	if want := r.signsV1 && len(flags) > 0; isCounted != want {
		t.Errorf("the server counts v1 signatures: %v, want %v", isCounted, want)
	}

	replace := func(replaced, others []*slot) {
		c.stop(func() {
			c.await("rows of the other agents", func() error {
				m, err := c.matrix()
				return errors.Join(err, m.reporting(others...))
			})
		}, replaced...)
		c.startAgents(now, replaced...)
	}
	replace(c.agents[:1], c.agents[1:])
	c.awaitHealthy("old and new agents")
	replace(c.agents[1:], c.agents[:1])
	c.awaitHealthy("the tree alone")

	c.stopServer()
	c.startServer(old)
	c.awaitHealthy("an old server with new agents")
}

// testRows encodes random rows with each version and decodes them with each. All must read what the release reads in
// its own rows.
func testRows(t *testing.T, old version) {
	source := filepath.Join(tree(t).source, "test/compat/testdata/rows/main.go")
	build := func(v version) string {
		program := filepath.Join(t.TempDir(), "rows")
		_, err := tool(v.source, "go", "build", "-ldflags=-s -w", "-o", program, source)
		check(t, err)
		return program
	}
	rows := func(program, verb, input string) string {
		cmd := exec.CommandContext(t.Context(), program, verb)
		cmd.Stdin, cmd.Stderr = strings.NewReader(input), t.Output()
		out, err := cmd.Output()
		if err != nil || len(out) == 0 {
			t.Fatalf("%s: %d bytes, %v", cmd, len(out), err)
		}
		return string(out)
	}
	read := func(agent, server string) []string {
		return strings.Split(rows(server, "decode", rows(agent, "encode", "")), "\n")
	}
	before, now := build(old), build(tree(t))
	want := read(before, before)
	for name, got := range map[string][]string{
		"old agent, new server": read(before, now),
		"new agent, old server": read(now, before),
		"new agent, new server": read(now, now),
	} {
		if len(got) != len(want) {
			t.Fatalf("%s: %d lines, want %d", name, len(got), len(want))
		}
		for i := range want {
			if got[i] != want[i] {
				t.Fatalf("%s: line %d is %q, want %q", name, i+1, got[i], want[i])
			}
		}
	}
}

func testGoAPI(t *testing.T, r release, old version) {
	source := tree(t).source
	out, err := tool(filepath.Join(source, "tools"), "go",
		append([]string{"run", "./apidiff", old.source, source}, offeredPackages...)...)
	check(t, err)
	broken := promises{}
	for line := range strings.Lines(out) {
		broken.add(strings.TrimSpace(line))
	}
	r.reportBroken(t, broken.without(waived(t)))
}

// subtests run all at once. They mostly wait, and t.Parallel would run only one per processor.
type subtests map[string]func(*testing.T)

func (s subtests) run(t *testing.T) {
	var all sync.WaitGroup
	for name, test := range s {
		all.Go(func() { t.Run(name, test) })
	}
	all.Wait()
}

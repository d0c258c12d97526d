//go:build lab

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/test/lab"
	"netchecker/test/lab/cluster"
)

var (
	// example finds a command in a page and the output that follows it.
	example = regexp.MustCompile("(?ms)^\\$ netcheck (explain node3|matrix)\n(.*?)^```")
	// injected finds the fault that a section is about.
	injected = regexp.MustCompile("`inject (\\S+) 3`")
	// stable finds the lines of an output that depend on neither time nor chance: findings, commands to check, headings
	// and the grid.
	stable = regexp.MustCompile(`(?m)^ *((?:critical|warning|check|each cell): .*|(?:PATHS|FROM) .*|[A-Z][A-Z ]+|\d ` +
		`node\d .*)$`)
)

// examples returns the lines that the documentation promises, by fault and command.
func examples(t *testing.T) map[string]map[string][]string {
	t.Helper()
	all := map[string]map[string][]string{}
	text, err := os.ReadFile(filepath.Join("..", "..", "docs", "investigating.md"))
	if err != nil {
		t.Fatal(err)
	}
	for section := range strings.SplitSeq(string(text), "\n## ") {
		shown, fault := example.FindStringSubmatch(section), "fw-8472-in"
		if shown == nil {
			continue
		}
		if named := injected.FindStringSubmatch(section); named != nil {
			fault = named[1]
		}
		if all[fault] == nil {
			all[fault] = map[string][]string{}
		}
		for _, line := range stable.FindAllStringSubmatch(shown[2], -1) {
			all[fault][shown[1]] = append(all[fault][shown[1]], line[1])
		}
	}
	if len(all) < 3 || len(all["fw-8472-in"]["matrix"]) == 0 {
		t.Fatalf("examples are missing: %q", all)
	}
	all["fw-8472-in"]["matrix"] = append(all["fw-8472-in"]["matrix"], quotedSummaries(t)...)
	return all
}

// quotedSummaries returns the finding of fw-8472-in as the README and the description of the API quote it.
func quotedSummaries(t *testing.T) (summaries []string) {
	t.Helper()
	for file, pattern := range map[string]string{
		"README.md":        `(?m)^critical: (.*)`,
		"api/openapi.yaml": `(?s)&finding\n.*?summary: >-\n(.*?)\n *title:`,
	} {
		text, err := os.ReadFile(filepath.Join("..", "..", file))
		quoted := regexp.MustCompile(pattern).FindStringSubmatch(string(text))
		if quoted == nil {
			t.Fatalf("%s quotes no finding: %v", file, err)
		}
		summaries = append(summaries, strings.Join(strings.Fields(quoted[1]), " "))
	}
	return summaries
}

// TestTheExamplesOfTheDocumentation makes their faults and compares what netcheck prints.
func TestTheExamplesOfTheDocumentation(t *testing.T) {
	t.Parallel()
	for fault, commands := range examples(t) {
		t.Run(fault, func(t *testing.T) {
			c := start(t, lab.Config{Nodes: 5}, cluster.Config{})
			at, err := c.Lab.Forward(t.Context(), "127.0.0.1:0", c.Lab.ServerPod().Namespace,
				strings.TrimPrefix(c.URL(), "http://"))
			if err != nil {
				t.Fatal(err)
			}
			if _, err := c.Lab.Inject(t.Context(), fault, 3); err != nil {
				t.Fatal(err)
			}
			for command, lines := range commands {
				awaitLines(t, strings.Fields(command+" --server http://"+at.String()), lines)
			}
		})
	}
}

// awaitLines runs netcheck until it has printed each of the lines.
func awaitLines(t *testing.T, args, missing []string) {
	t.Helper()
	for began := time.Now(); len(missing) > 0; time.Sleep(time.Second) {
		out, err := exec.CommandContext(t.Context(), filepath.Join(bin, "netcheck"), args...).CombinedOutput()
		missing = slices.DeleteFunc(missing, func(line string) bool { return strings.Contains(string(out), line) })
		if len(missing) > 0 && time.Since(began) > patience {
			t.Fatalf("the documentation shows\n%s\nbut netcheck %s prints (error: %v)\n%s",
				strings.Join(missing, "\n"), args, err, out)
		}
	}
}

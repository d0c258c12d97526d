package compat

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// appendedColumns came with 2.2.0, and broke readers of earlier releases that expect a fixed number of fields. They are
// released, so they stay. Do not extend this list.
var appendedColumns = promises{
	"GET /api/v1/matrix?format=csv has accepted in column 33": true,
	"netcheck explain node3 -o csv has accepted in column 17": true,
	"netcheck findings -o csv has accepted in column 13":      true,
	"netcheck pairs -o csv has accepted in column 17":         true,
}

// columnPromise matches what addColumns adds. Its group is the command or request.
var columnPromise = regexp.MustCompile(`^(.*csv) has .* in column \d+$`)

// addColumns adds each column with its position.
func (p promises) addColumns(at, table string) {
	header, _, _ := strings.Cut(table, "\n")
	for i, name := range strings.Split(header, ",") {
		p.add(at, "has", name, "in column", fmt.Sprint(i+1))
	}
}

// listColumns adds the header of every CSV table. A server without agents has all but those about a node, for which a
// fake returns an empty answer.
func listColumns(t *testing.T, v version, p promises) {
	c := newCluster(t, 0)
	c.startServer(v, "-gossip-port=0")
	defer c.server.kill()
	_, table := c.get("/api/v1/matrix?format=csv")
	p.addColumns("GET /api/v1/matrix?format=csv", table)

	fake := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		io.WriteString(w, "{}")
	}))
	defer fake.Close()
	clusters := filepath.Join(t.TempDir(), "clusters.yaml")
	check(t, os.WriteFile(clusters, []byte("clusters: [{name: a, server: '"+c.server.url()+"'}]\n"), 0o644))
	for server, commands := range map[string][]string{
		c.server.url(): {"check", "clusters FILE", "explain --at 1s", "findings", "history", "matrix", "pairs"},
		fake.URL:       {"bench node1 node3", "explain node3", "explain node1 node3"},
	} {
		for _, command := range commands {
			args := strings.Fields(command + " -o csv")
			if args[1] == "FILE" {
				args[1] = clusters
			}
			// check and clusters print their table and then fail, since no agent reports.
			table, err := v.command(t.Context(), []string{"NETCHECKER_SERVER=" + server}, netcheck, args...).Output()
			if len(table) == 0 {
				t.Fatalf("netcheck %s prints no table: %v", command, err)
			}
			p.addColumns("netcheck "+command+" -o csv", string(table))
		}
	}
}

// addedColumns returns the columns that were seen in a table of the release, and that the release did not have.
func (r release) addedColumns(t *testing.T, seen promises) promises {
	t.Helper()
	released, tables := promises{}, map[string]bool{}
	for _, file := range []string{surfaceFile, behaviourFile} {
		for line := range readPromises(t, r.recorded(t), file) {
			if table := tableOf(line); table != "" {
				released[line], tables[table] = true, true
			}
		}
	}
	added := promises{}
	for line := range seen {
		if tables[tableOf(line)] && !released[line] && !appendedColumns[line] {
			added.add(line)
		}
	}
	return added
}

// tableOf returns the command or request of a promise about a column, and "" for other promises.
func tableOf(line string) string {
	if m := columnPromise.FindStringSubmatch(line); m != nil {
		return m[1]
	}
	return ""
}

func (r release) reportAddedColumns(t *testing.T, seen promises) {
	t.Helper()
	if added := r.addedColumns(t, seen); len(added) > 0 {
		t.Errorf("a CSV header must not change, but %s lacks these columns:\n%s", r.commit, added)
	}
}

func TestAddedColumns_ReportsAnAppendedColumn(t *testing.T) {
	t.Parallel()
	seen := promises{}
	seen.addColumns("netcheck history -o csv", "time,what,from,to,state,why,accepted\n")
	seen.addColumns("netcheck unreleased -o csv", "a,b\n")
	for _, r := range releases {
		const want = "netcheck history -o csv has accepted in column 7\n"
		if got := r.addedColumns(t, seen).String(); got != want {
			t.Errorf("%s: got %q, want %q", r.commit, got, want)
		}
	}
}

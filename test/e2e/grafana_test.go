//go:build lab

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// board holds the parts of a dashboard that the test reads.
type board struct {
	UID        string
	Templating struct {
		List []struct{ Name, Type, AllValue, Query string }
	}
	Panels []panel
}

type panel struct {
	Type, Title string
	Targets     []struct {
		Expr    string
		Instant bool
	}
	Options struct {
		SortBy []struct{ DisplayName string }
	}
	raw   json.RawMessage
	board *board
}

// UnmarshalJSON also keeps the whole panel, for Grafana's code.
func (p *panel) UnmarshalJSON(text []byte) error {
	type fields panel
	p.raw = slices.Clone(text)
	return json.Unmarshal(text, (*fields)(p))
}

// readPanels returns the panels of all dashboards by "DASHBOARD/TITLE".
func readPanels(t *testing.T) map[string]*panel {
	t.Helper()
	out := map[string]*panel{}
	files, err := filepath.Glob("../../deploy/helm/netchecker/files/dashboards/*.json")
	if err != nil || len(files) < 3 {
		t.Fatalf("%d dashboards, %v", len(files), err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		var b board
		if err := json.Unmarshal(text, &b); err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		for _, p := range b.Panels {
			name := strings.TrimPrefix(b.UID, "netchecker-") + "/" + p.Title
			if p.Type == "row" {
				continue
			}
			if out[name] != nil {
				t.Fatalf("two panels %s", name)
			}
			p.board, out[name] = &b, &p
		}
	}
	return out
}

// shownSeconds is the time range of the dashboards in the test.
const shownSeconds = 5 * seconds

// variables are the values of a dashboard's variables.
type variables map[string]string

// expand replaces the variables in a query. Like Grafana, it leaves the $1 of label_replace alone.
func (v variables) expand(query string) (expanded string, err error) {
	return os.Expand(query, func(name string) string {
		value, ok := v[name]
		if !ok && name != "1" {
			err = fmt.Errorf("no variable %s", name)
		}
		if !ok {
			return "$" + name
		}
		return value
	}), err
}

var labelValues = regexp.MustCompile(`^label_values\((.+), (\w+)\)$`)

// choose runs the queries of the dashboard's variables. Each must offer its chosen value; the others are set to All.
func (b *board) choose(ctx context.Context, p *prometheus, chosen variables) (variables, error) {
	step, window := fmt.Sprintf("%ds", seconds), fmt.Sprintf("%ds", shownSeconds)
	values := variables{"__interval": step, "__rate_interval": window, "__range": window}
	for _, v := range b.Templating.List {
		if v.Type == "datasource" {
			continue
		}
		query, err := values.expand(v.Query)
		m := labelValues.FindStringSubmatch(query)
		if err != nil || m == nil {
			return nil, errors.Join(fmt.Errorf("variable %s: unsupported query %q", v.Name, query), err)
		}
		var offered []string
		if err := p.get(ctx, "/api/v1/label/"+m[2]+"/values", url.Values{"match[]": {m[1]}}, &offered); err != nil {
			return nil, err
		}
		value, ok := chosen[v.Name]
		if !ok {
			value = v.AllValue
		} else if !slices.Contains(offered, value) {
			return nil, fmt.Errorf("variable %s: no %q among %q", v.Name, value, offered)
		}
		values[v.Name] = value
	}
	return values, nil
}

// grafana is testdata/grafana/render.cjs, which runs the code of Grafana's npm packages.
type grafana struct {
	in     *json.Encoder
	out    *json.Decoder
	panels map[string]*panel
}

func startGrafana(t *testing.T) *grafana {
	t.Helper()
	if _, err := os.Stat("testdata/grafana/node_modules"); err != nil {
		t.Fatalf("test/setup.sh dashboards installs Grafana's packages: %v", err)
	}
	cmd := exec.CommandContext(t.Context(), "node", "--experimental-vm-modules", "--no-warnings",
		"testdata/grafana/render.cjs")
	cmd.Stderr = os.Stderr
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // the test's context has killed it
	return &grafana{json.NewEncoder(in), json.NewDecoder(out), readPanels(t)}
}

// onlyWithPairs begins the queries that have a result only with detail=pairs.
const onlyWithPairs = "max(netchecker_pair_"

// frame is a table, or one series over time, as a panel displays it.
type frame []struct {
	Name  string
	Cells []struct{ Text, Color string }
}

// render runs the panel's queries at one moment and returns the frames that are not empty.
func (g *grafana) render(t *testing.T, p *prometheus, panel *panel, chosen variables) ([]frame, error) {
	t.Helper()
	values, err := panel.board.choose(t.Context(), p, chosen)
	if err != nil {
		return nil, err
	}
	request := struct {
		Panel   json.RawMessage   `json:"panel"`
		Answers []json.RawMessage `json:"answers"`
	}{panel.raw, make([]json.RawMessage, len(panel.Targets))}
	now := time.Now().Unix()
	end := strconv.FormatInt(now, 10)
	for i, target := range panel.Targets {
		expr, err := values.expand(target.Expr)
		if err != nil {
			t.Fatalf("%s: %v", panel.Title, err)
		}
		path, query := "/api/v1/query", url.Values{"query": {expr}, "time": {end}}
		if !target.Instant {
			path, query = "/api/v1/query_range", url.Values{
				"query": {expr}, "start": {strconv.FormatInt(now-shownSeconds, 10)}, "end": {end},
				"step": {strconv.Itoa(seconds)},
			}
		}
		if err := p.get(t.Context(), path, query, &request.Answers[i]); err != nil {
			return nil, err
		}
		if strings.Contains(string(request.Answers[i]), `"result":[]`) && !strings.HasPrefix(expr, onlyWithPairs) {
			return nil, fmt.Errorf("no series for %s", expr)
		}
	}
	var result struct {
		Frames []frame
		Error  string
	}
	if err := errors.Join(g.in.Encode(request), g.out.Decode(&result)); err != nil || result.Error != "" {
		t.Fatalf("%s: render.cjs: %v %s", panel.Title, err, result.Error)
	}
	return result.Frames, nil
}

// lines describes what a panel displays. A table has a line for its header and one for each row, with "|" between
// cells. Other panels have "NAME: LAST VALUE" for each series. A coloured value is followed by its colour.
func lines(panelType string, frames []frame) (out []string) {
	names := map[string]string{"#009e73": " (green)", "#f0e442": " (yellow)", "#d55e00": " (red)", "#808080": " (grey)"}
	cell := func(f frame, column, row int) string {
		c := f[column].Cells[row]
		return c.Text + names[strings.ToLower(c.Color)]
	}
	for _, f := range frames {
		if panelType != "table" {
			out = append(out, f[1].Name+": "+cell(f, 1, len(f[1].Cells)-1))
			continue
		}
		rows := make([][]string, 1+len(f[0].Cells))
		for i := range f {
			rows[0] = append(rows[0], f[i].Name)
			for j := range f[i].Cells {
				rows[j+1] = append(rows[j+1], cell(f, i, j))
			}
		}
		for _, row := range rows {
			out = append(out, strings.Join(row, "|"))
		}
	}
	return out
}

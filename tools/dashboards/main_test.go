package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/prometheus"
)

const deployDir = "../../deploy"

func generated(t *testing.T) map[string]string {
	t.Helper()
	files, err := generate()
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// eachPanel runs a subtest for each panel that is not a row.
func eachPanel(t *testing.T, test func(*testing.T, *dashboard.Panel)) {
	t.Helper()
	for _, b := range boards() {
		_, panels, err := b.build()
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range panels {
			if p.Panel != nil {
				t.Run(b.name+"/"+*p.Panel.Title, func(t *testing.T) { test(t, p.Panel) })
			}
		}
	}
}

func TestGenerate_MatchesCommittedFiles(t *testing.T) {
	files := generated(t)
	for name, want := range files {
		if got, err := os.ReadFile(filepath.Join(deployDir, name)); err != nil || string(got) != want {
			t.Errorf("deploy/%s is stale (%v): run make dashboards", name, err)
		}
	}
	entries, err := os.ReadDir(filepath.Join(deployDir, chartDir))
	if err != nil || len(entries) != len(boards()) {
		t.Errorf("deploy/%s has %v (%v), want only the generated files", chartDir, entries, err)
	}
}

// kubectl apply copies a ConfigMap into an annotation, and annotations are limited to 256 KiB.
func TestGenerate_FitsConfigMaps(t *testing.T) {
	for name, text := range generated(t) {
		if filepath.Ext(name) == ".json" && (!json.Valid([]byte(text)) || len(text) > 128<<10) {
			t.Errorf("%s: invalid JSON, or too large at %d bytes", name, len(text))
		}
	}
}

func TestLinks_LeadToExistingVariables(t *testing.T) {
	files := generated(t)
	found := regexp.MustCompile(`"/d/netchecker-(\w+)\?([^"]+)"`).FindAllStringSubmatch(files[configMapsFile], -1)
	if len(found) == 0 {
		t.Fatal("no links")
	}
	for _, link := range found {
		for _, v := range regexp.MustCompile(`var-(\w+)=`).FindAllStringSubmatch(link[2], -1) {
			if !strings.Contains(files[chartDir+"/"+link[1]+".json"], `"name":"`+v[1]+`"`) {
				t.Errorf("%s: dashboard %s has no variable %s", link[0], link[1], v[1])
			}
		}
	}
}

// The SDK starts a new line only after one is full, so a line that does not add up to 24 overlaps or overflows.
func TestPanels_FitTheGrid(t *testing.T) {
	eachPanel(t, func(t *testing.T, p *dashboard.Panel) {
		if at := p.GridPos; at.X+at.W > 24 {
			t.Errorf("position %+v", at)
		}
	})
}

// The timeline's code is not in Grafana's npm packages, so the test in test/e2e cannot show this.
func TestTimelines_UseTheirMappings(t *testing.T) {
	eachPanel(t, func(t *testing.T, p *dashboard.Panel) {
		field := p.FieldConfig.Defaults
		mapped := field.Color.Mode == dashboard.FieldColorModeIdFixed && field.Mappings != nil
		if p.Type == "state-timeline" && !mapped {
			t.Errorf("colour mode %s, mappings %v", field.Color.Mode, field.Mappings)
		}
	})
}

func TestPanels_ExplainMissingData(t *testing.T) {
	ofAgents := regexp.MustCompile(`netchecker_(agent_|zone_rtt|service_duration)`)
	eachPanel(t, func(t *testing.T, p *dashboard.Panel) {
		for _, target := range p.Targets {
			expr := target.(prometheus.Dataquery).Expr
			if ofAgents.MatchString(expr) && !strings.Contains(*p.Description, needsAgents) {
				t.Error("the description does not mention the agents' metrics")
			}
			// Bad paths have series in a cluster of any size.
			if strings.Contains(expr, "netchecker_path_") && !strings.Contains(expr, "> 1") &&
				!strings.Contains(*p.Description, perPath) {
				t.Error("the description does not say which paths have series")
			}
		}
	})
}

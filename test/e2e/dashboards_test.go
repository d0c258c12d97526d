//go:build lab

package e2e

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/test/lab"
	"netchecker/test/lab/cluster"
)

// displays lists, for "DASHBOARD/PANEL", patterns that must each match one of the panel's lines. "|" and the
// parentheses are literal; <a,b> matches a or b.
type displays map[string][]string

const (
	findingsHeader = "Severity|Since|Node|<Peer|,>Kind|Cause|Summary"
	overlayFinding = "critical (red)|.* ago|node2|<|,>overlay_broken|vxlan_port_blocked|.*8472.*"
	nodesHeader    = "Node|Zone|Failing (host)|Failing (pod)|Degraded|Unknown|Bad inbound"
	positive       = `[1-9]\d*`
)

// duringFault is what the panels show at any cluster size while node2 drops VXLAN packets and the link from node1
// to node2 is lossy.
func duringFault() displays {
	return displays{
		"overview/State":                {"State: failing (red)"},
		"overview/Paths":                {"failing: " + positive + " (red)", "ok: " + positive + " (green)"},
		"overview/Open findings":        {"Open findings: " + positive + " (red)"},
		"overview/Agents not reporting": {"Agents not reporting: 0"},
		"overview/Coverage gaps":        {"blocking: 0"},
		"overview/Rules":                {"Rules: loaded (green)"},
		"overview/Findings":             {findingsHeader, overlayFinding},
		"overview/Services": {
			"Service|Kind|Failing|Agents", "dns-vip.*|dns-udp|" + positive + " (red)|" + positive, "server-vip|http|.*",
		},
		"overview/Paths that are not ok": {"failing: " + positive + " (red)"},
		"overview/Round-trip time":       {`host-to-host: [\d.]+ <µs,ms>`},
		"overview/Probes lost":           {`udp: [\d.]+%.*`},
		"overview/Traffic per node":      {`udp: [1-9][\d.]* k?B/s`},
		"overview/Traffic by zone":       {`other: [1-9][\d.]* k?B/s`},
		"overview/Server health":         {"store .*: ok (green)"},
		"nodes/Findings":                 {findingsHeader, overlayFinding},
		"nodes/Bad pairs":                {"From|To|Failing|Degraded", "node3|node2|2 (red)|0"},
		"nodes/Services":                 {"node3/pod dns-vip.* dns-udp: failing (red)"},
		"pair/Findings":                  {findingsHeader, overlayFinding},

		"pair/State from $source to $destination":  {"pod-to-pod ipv4: failing (red)"},
		"pair/Probes from $source to $destination": {"pod-to-pod ipv4 udp: failing (red)"},
		"pair/Loss from $source to $destination":   {`pod-to-pod ipv4 round_trip: [1-9][\d.]*%`},
	}
}

// inSmallCluster adds what needs a series for every path, and zones.
func inSmallCluster() displays {
	d := duringFault()
	nodes := []string{nodesHeader, `node3|zone2|0|2 (red)|0|0|\d.*`}
	d["overview/Nodes"], d["nodes/Nodes"] = nodes, nodes
	d["nodes/Zones"] = []string{"Zone|Nodes|Failing|Degraded|Unknown|OK", "zone2|2|" + positive + ` (red)|.*|0|\d+`}
	d["nodes/Zone to zone"] = []string{"From|zone1|zone2", "zone2|failing (red)|ok (green)"}
	d["nodes/Node to node"] = []string{
		"From|node1|node2|node3|node4", "node3|ok (green)|failing (red)|ok (green)|ok (green)",
	}
	return d
}

// inLargeCluster adds what remains with series for bad paths only, and without zones.
func inLargeCluster() displays {
	d := duringFault()
	nodes := []string{strings.Replace(nodesHeader, "Zone|", "", 1), `node3|0|2 (red)|0|0|\d.*`}
	d["overview/Nodes"], d["nodes/Nodes"] = nodes, nodes
	d["nodes/Zones"] = []string{"Zone|Nodes|Failing|Degraded|Unknown|OK", "no zone|4|" + positive + ` (red)|.*|0|\d+`}
	d["nodes/Zone to zone"] = []string{"From|no zone", "no zone|failing (red)"}
	d["nodes/Node to node"] = []string{"From|node1|node2|node3|node4", "node3||failing (red)||"}
	return d
}

func matchesAny(pattern string, lines []string) bool {
	literal := strings.NewReplacer("|", `\|`, "(", `\(`, ")", `\)`, "<", "(", ",", "|", ">", ")")
	return slices.ContainsFunc(lines, regexp.MustCompile("^"+literal.Replace(pattern)+"$").MatchString)
}

// checkPanel returns the first reason why a panel does not show what is wanted.
func checkPanel(p *panel, frames []frame, want []string) error {
	shown := lines(p.Type, frames)
	for _, pattern := range want {
		if !matchesAny(pattern, shown) {
			return fmt.Errorf("no line %q", pattern)
		}
	}
	switch {
	case len(frames) == 0:
		return errors.New("no data")
	case p.Type != "table":
		return checkSeries(p, frames)
	case len(frames) > 1 || len(want) == 0:
		return errors.New("a table needs one frame, and its header in this test")
	}
	for _, by := range p.Options.SortBy {
		if !slices.Contains(strings.Split(shown[0], "|"), by.DisplayName) {
			return fmt.Errorf("no column %q to sort by", by.DisplayName)
		}
	}
	return nil
}

func checkSeries(p *panel, frames []frame) error {
	names := map[string]bool{}
	for _, f := range frames {
		name := f[1].Name
		if names[name] || name == "" || strings.Join(strings.Fields(name), " ") != name {
			return fmt.Errorf("the legend %q is repeated or lacks a label", name)
		}
		names[name] = true
		for _, cell := range f[1].Cells {
			if p.Type == "state-timeline" && !matchesAny("<ok,degraded,failing,unknown>", []string{cell.Text}) {
				return fmt.Errorf("%q is not a state", cell.Text)
			}
		}
	}
	return nil
}

// everyPanel adds the panels that have no patterns yet: they need data, and legends.
func (d displays) everyPanel(all map[string]*panel) displays {
	for name := range all {
		if d[name] == nil {
			d[name] = []string{}
		}
	}
	return d
}

// awaitPanels waits until each wanted panel has been seen with data and with its lines.
func (g *grafana) awaitPanels(t *testing.T, what string, p *prometheus, chosen variables, want displays) {
	t.Helper()
	check := func(name string) error {
		panel := g.panels[name]
		if panel == nil {
			t.Fatalf("no panel %s", name)
		}
		frames, err := g.render(t, p, panel, chosen)
		if err == nil {
			err = checkPanel(panel, frames, want[name])
		}
		if err != nil {
			return fmt.Errorf("%s: %w; it shows:\n%s", name, err, strings.Join(lines(panel.Type, frames), "\n"))
		}
		return nil
	}
	began, pending := time.Now(), slices.Sorted(maps.Keys(want))
	for {
		var errs []error
		pending = slices.DeleteFunc(pending, func(name string) bool {
			errs = append(errs, check(name))
			return errs[len(errs)-1] == nil
		})
		if len(pending) == 0 {
			t.Logf("%s: %d panels are right after %.1f s", what, len(want), time.Since(began).Seconds())
			return
		}
		if time.Since(began) > patience {
			t.Errorf("%s: %v", what, errors.Join(errs...))
			return
		}
		time.Sleep(seconds * time.Second / 2)
	}
}

// says wants an expression to have this one value.
func (p *prometheus) says(t *testing.T, expr string, want float64) {
	t.Helper()
	var got []sample
	var err error
	for began := time.Now(); time.Since(began) < patience; pause(t.Context()) {
		if got, err = p.query(t.Context(), expr); err == nil && len(got) == 1 && got[0].Value == want {
			return
		}
	}
	t.Errorf("%s: %v, %v, want %v", expr, got, err, want)
}

// TestDashboards_ShowFault passes every panel through Grafana's code during a fault. Two Prometheus servers scrape
// with the operator's target labels and the shipped rules. One sees a small cluster. The other has native
// histograms and sees a cluster without zones that is too large for a series for every path.
func TestDashboards_ShowFault(t *testing.T) {
	const victim = 2
	services := fmt.Sprintf("-services=dns-vip=dns://%s:53/netchecker-service,server-vip=http://%s:%d/api/v1/ping",
		lab.DNSVIP, lab.ServerVIP, lab.ServerPort)
	c := start(t, lab.Config{Nodes: 4, Zones: 2},
		cluster.Config{ServerArgs: []string{services, "-data-dir=" + openFolder(t)}})
	g := startGrafana(t)
	big := secondServer(t, c, 1, services, "-pair-metrics-nodes=1", "-data-dir="+openFolder(t))
	central := []*prometheus{centralStore(t, c, 9092), victoriaMetrics(t, c, 9093)}
	small := scrape(t, c, 9090, strings.TrimPrefix(c.URL(), "http://"), nil, central)
	large := scrape(t, c, 9091, big, map[string]string{
		serverPort: `{action: labeldrop, regex: zone}`,
		agentPort:  `{action: drop, source_labels: [__name__], regex: "netchecker_path_.*"}`,
	}, nil, "--enable-feature=native-histograms")
	for _, p := range []*prometheus{small, large} {
		p.says(t, `sum(netchecker_paths{state="ok"})`, float64(paths4N(4)))
	}
	if _, err := c.Lab.Inject(t.Context(), "fw-8472-in", victim); err != nil {
		t.Fatal(err)
	}
	// what fails has no round trip, what is lossy has
	if _, err := c.Lab.Inject(t.Context(), "loss", 1, victim); err != nil {
		t.Fatal(err)
	}
	pair := variables{"source": "node1", "destination": "node2"}
	g.awaitPanels(t, "small cluster", small, pair, inSmallCluster().everyPanel(g.panels))
	inLarge := inLargeCluster().everyPanel(g.panels) // paths have no counters there
	maps.DeleteFunc(inLarge, func(name string, _ []string) bool { return strings.HasPrefix(name, "pair/Probes lost") })
	g.awaitPanels(t, "large cluster", large, pair, inLarge)
	g.awaitPanels(t, "one node", small, variables{"zone": "zone2", "node": "node3"}, displays{
		"nodes/Node to node": {
			"From|node1|node2|node3|node4", "node1|||ok (green)|", "node3|ok (green)|failing (red)|.*",
		},
		"nodes/Bad pairs":            {"From|To|Failing|Degraded", "node2|node3|2 (red)|0"},
		"nodes/Probes lost by agent": {"node3/pod: .*%.*"},
	})
	// A scraped label that collides with a target label is renamed, and rules and panels then use the wrong one.
	var labels []string
	if err := small.get(t.Context(), "/api/v1/labels", nil, &labels); err != nil || matchesAny("exported_.*", labels) {
		t.Errorf("labels %q, %v", labels, err)
	}
	for _, f := range findings(t, c) { // node2 has the DNS pod, though nothing says so here
		if f.Kind == "dns_failing" {
			t.Errorf("the broken overlay takes DNS with it, and that is said twice: %s", f.Summary)
		}
	}
	for _, p := range central {
		p.says(t,
			`max(source_destination:netchecker_path_state:worst{cluster="berlin",source="node1",destination="node2"})`,
			3)
		p.says(t,
			`count(ALERTS{cluster="berlin",alertname="NetCheckerFindingOpen",alertstate="firing",node="node2",`+
				`kind="overlay_broken"})`, 1)
	}

	// Nothing about a node whose agents are dead may look healthy.
	for network := range mesh.Network(mesh.Networks) {
		c.KillAgent(4, network)
	}
	g.awaitPanels(t, "dead agents", small, pair, displays{
		"overview/Agents not reporting": {"Agents not reporting: 2 (red)"},
		"overview/Nodes":                {nodesHeader, "node4|zone2|0|0|0|14 (grey)|.*"},
		"nodes/Node to node":            {"From|node1|node2|node3|node4", "node4<|unknown (grey)>{4}"},
	})
}

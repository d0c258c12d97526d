package e2e

import (
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/test/kube/cluster"
)

// evaluation is the interval of the shipped scrapes and rules.
const evaluation = 15 * time.Second

// living is a cluster with a Prometheus that runs the shipped files unchanged.
type living struct {
	*world
	alerts *prometheus
}

// TestAClusterWhoseNodesComeAndGo wants no alert for planned absences, and a critical finding for an unplanned one.
// Each part can also run alone.
func TestAClusterWhoseNodesComeAndGo(t *testing.T) {
	w := bringUp(t, cluster.Config{})
	t.Cleanup(func() {
		if t.Failed() {
			w.showState(t)
		}
	})
	w.deploy(t)
	l := living{w, w.prometheus(t, "prometheus", nil)}
	w.awaitAllOK(t)
	await(t, "targets", func() error { return l.alerts.scrapes(t.Context(), 1, len(w.Nodes)) })
	l.alerts.quiet(t)
	t.Run("ANodeJoinsWithALateCNI", l.silently(l.joinLate))
	t.Run("ATaintedNodeVanishes", l.silently(l.vanish))
	t.Run("ADrainedNodeIsReset", l.silently(l.resetDrained))
	t.Run("AServingNodeIsReset", l.resetServing)
}

func (l living) joinLate(t *testing.T) {
	archives, err := images()
	if err != nil {
		t.Fatal(err)
	}
	node, err := l.AddNode(t.Context(), archives...)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := node.InstallCNI(t.Context()); err != nil {
			t.Error(err)
		}
	}()
	await(t, "the host agent runs", func() error {
		phase := l.kubectl(t, "-n", "netchecker", "get", "pods", "-l=app=netchecker-agent-hostnet",
			"--field-selector=spec.nodeName="+node.Name, "-o=jsonpath={.items[*].status.phase}")
		if phase != "Running" {
			return fmt.Errorf("its phase is %q; kubelet:\n%s", phase, node.Kubelet.Tail(10))
		}
		return nil
	})
	l.staysAbsent(t, node, "joining", 40*time.Second)
}

func (l living) vanish(t *testing.T) {
	node := l.victim(t)
	l.kubectl(t, "taint", "node", node.Name, "ToBeDeletedByClusterAutoscaler=1:NoSchedule")
	powerOff(node)
	l.staysAbsent(t, node, "leaving", time.Minute)
	if err := l.DeleteNode(t.Context(), node); err != nil {
		t.Fatal(err)
	}
}

func (l living) resetDrained(t *testing.T) {
	node := l.victim(t)
	l.kubectl(t, "drain", node.Name, "--ignore-daemonsets", "--delete-emptydir-data", "--timeout=120s")
	defer l.kubectl(t, "uncordon", node.Name) // as kured does, as soon as the node has booted
	powerOff(node)
	l.staysAbsent(t, node, "maintenance", time.Minute)
	boot(t, l.world, node)
}

// powerOff ends a node without SIGTERM, after the few seconds that a cloud's API takes.
func powerOff(node *cluster.Node) {
	time.Sleep(3 * time.Second)
	node.Kill()
}

// resetServing also shows that the queries of the other parts can see a finding and an alert.
func (l living) resetServing(t *testing.T) {
	l.awaitAllOK(t)
	node := l.victim(t)
	began := time.Now()
	node.Kill()
	await(t, "a critical finding", func() error {
		found := l.findingsSince(t, began)
		for _, f := range found {
			if f.Severity == "critical" && strings.Contains(f.Summary, node.Name) {
				t.Logf("FIGURE critical after %.1f s (target: 15 s): %s", time.Since(began).Seconds(), f.Summary)
				return nil
			}
		}
		return fmt.Errorf("findings: %+v; absent: %q", found, l.absentNodes(t, l.alerts.node))
	})
	await(t, "an alert", func() error {
		if len(l.alerts.query(t, seenSince(firingAlerts, began))) == 0 {
			return fmt.Errorf("pending: %v", l.alerts.query(t, "ALERTS"))
		}
		return nil
	})
}

const (
	firingAlerts = `ALERTS{alertstate="firing"}`
	// upcomingAlerts leaves out those that one late or slow report makes pending.
	upcomingAlerts = `ALERTS{alertname!~"NetChecker(ReportsMissing|TCPServerDelay|DNSSlow)"}`
)

func seenSince(selector string, began time.Time) string {
	return fmt.Sprintf("last_over_time(%s[%ds])", selector, time.Since(began)/time.Second+1)
}

// silently runs an event, and wants no alert and no finding above info until all paths are ok again.
func (l living) silently(event func(*testing.T)) func(*testing.T) {
	return func(t *testing.T) {
		began := time.Now()
		defer l.wantSilence(t, began)
		event(t)
		t.Logf("all paths ok %.1f s after the event", l.awaitAllOK(t).Seconds())
		time.Sleep(evaluation) // the rules have then seen every scrape from before
		await(t, "no alert is pending", func() error {
			if alerts := l.alerts.query(t, upcomingAlerts); len(alerts) > 0 {
				return fmt.Errorf("%v", alerts)
			}
			return nil
		})
	}
}

func (l living) wantSilence(t *testing.T, began time.Time) {
	for _, alert := range l.alerts.query(t, seenSince(firingAlerts, began)) {
		t.Errorf("fired: %v", alert)
	}
	for _, f := range l.findingsSince(t, began) {
		if f.Severity != "info" {
			t.Errorf("finding: %+v", f)
		}
	}
	t.Logf("absences: %v", l.alerts.query(t, seenSince("netchecker_node_absent", began)))
	if !t.Failed() {
		return
	}
	for _, selector := range []string{`netchecker_path_up{probe="udp"}`, "netchecker_service_up"} {
		down := fmt.Sprintf("min_over_time(%s[%ds]) == 0", selector, time.Since(began)/time.Second+1)
		t.Logf("%s: %v", down, l.alerts.query(t, down))
	}
	t.Log(l.kubectl(t, "-n", "netchecker", "logs", "deployment/netchecker-server",
		"--since-time="+began.Format(time.RFC3339)))
	l.showState(t)
}

// staysAbsent lets a time pass. The node must then be in a phase, and no alert may even be pending: so a longer absence
// would fire none either.
func (l living) staysAbsent(t *testing.T, node *cluster.Node, phase string, length time.Duration) {
	t.Logf("%s: %s should be absent for %v", time.Now().Format(time.TimeOnly), node.Name, length)
	time.Sleep(length)
	if err := l.isOnlyAbsent(t, node, phase); err != nil {
		t.Error(err)
	}
	for _, alert := range l.alerts.query(t, upcomingAlerts) {
		t.Errorf("after %v: %v", length, alert)
	}
}

// isOnlyAbsent returns an error unless a node is in a phase, and all others serve or are gone.
func (w *world) isOnlyAbsent(t *testing.T, node *cluster.Node, phase string) error {
	want := fmt.Sprintf("{node=%q,phase=%q} 1", node.Name, phase)
	got := slices.DeleteFunc(w.absentNodes(t, w.serverNode(t)), func(labels string) bool {
		return strings.Contains(labels, `phase="gone"`)
	})
	if !slices.Equal(got, []string{want}) {
		return fmt.Errorf("absent: %v, want %s", got, want)
	}
	return nil
}

// absentNodes returns the labels and values of netchecker_node_absent.
func (w *world) absentNodes(t *testing.T, via *cluster.Node) (absent []string) {
	for line := range strings.Lines(w.awaitAnswer(t, via, "/metrics")) {
		if rest, isFound := strings.CutPrefix(line, "netchecker_node_absent"); isFound {
			absent = append(absent, strings.TrimSpace(rest))
		}
	}
	return absent
}

// awaitAnswer asks through one node, so that a dead one costs no timeout.
func (w *world) awaitAnswer(t *testing.T, via *cluster.Node, path string) (answer string) {
	await(t, path, func() error {
		status, body, err := w.getVia(t.Context(), via, path)
		if answer = body; err == nil && status != 200 {
			return fmt.Errorf("%d: %s", status, body)
		}
		return err
	})
	return answer
}

type pastFinding struct{ Kind, Severity, Since, Summary string }

// findingsSince returns the open findings, and those that have closed since a time.
func (l living) findingsSince(t *testing.T, began time.Time) []pastFinding {
	var answer struct{ Findings []pastFinding }
	body := l.awaitAnswer(t, l.alerts.node, fmt.Sprintf("/api/v1/findings?since=%ds", time.Since(began)/time.Second+1))
	if err := json.Unmarshal([]byte(body), &answer); err != nil {
		t.Fatalf("%v: %s", err, body)
	}
	return answer.Findings
}

// query returns the labels of each series of an expression.
func (p *prometheus) query(t *testing.T, expression string) (labels []map[string]string) {
	var data struct {
		Result []struct{ Metric map[string]string }
	}
	if err := p.get(t.Context(), "/api/v1/query?query="+url.QueryEscape(expression), &data); err != nil {
		t.Fatalf("%s: %v", expression, err)
	}
	for _, series := range data.Result {
		labels = append(labels, series.Metric)
	}
	return labels
}

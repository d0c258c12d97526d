//go:build lab

package e2e

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/test/lab"
)

const snapshotInterval = time.Second

// outageLab is a living lab with a Prometheus. A test plays its events while it records snapshots, and then judges
// those. Node 1 has the server and Prometheus, and node 2 has DNS.
type outageLab struct {
	*livingLab
	prometheus *prometheus
	snapshots  []snapshot
}

// snapshot is what the person on call sees at one time.
type snapshot struct {
	reading
	at     time.Time
	firing []ruleAlert
}

// ruleAlert is an alert in Prometheus's API.
type ruleAlert struct {
	Labels, Annotations map[string]string
	State               string
	ActiveAt            time.Time
}

// isSame is false if the other alert would page again.
func (a ruleAlert) isSame(other ruleAlert) bool {
	return maps.Equal(a.Labels, other.Labels) && a.ActiveAt.Equal(other.ActiveAt)
}

func (a ruleAlert) isOfFinding() bool { return a.Labels["alertname"] == "NetCheckerFindingOpen" }

func (s snapshot) isNotOK() bool { return s.Verdict != "ok" }

func (s snapshot) hasAlert() bool { return slices.ContainsFunc(s.firing, ruleAlert.isOfFinding) }

func (s snapshot) hasCriticalAlert() bool {
	return slices.ContainsFunc(s.firing, func(a ruleAlert) bool {
		return a.isOfFinding() && a.Labels["severity"] == "critical"
	})
}

// isQuiet reports that no alert fires and no finding counts.
func (s snapshot) isQuiet() bool {
	return len(s.firing) == 0 && !slices.ContainsFunc(s.findings, func(f finding) bool { return f.Severity != "info" })
}

// alertedNodes returns the nodes in the alerts' findings, in order.
func (s snapshot) alertedNodes() (nodes []string) {
	for _, a := range s.firing {
		for _, f := range s.findings {
			if strings.HasSuffix(a.Annotations["finding_url"], "#finding="+f.ID) {
				nodes = append(nodes, f.Location.Nodes...)
			}
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// blamesOnly tests that the alerts name no other nodes.
func blamesOnly(nodes []string) func(snapshot) bool {
	return func(s snapshot) bool {
		return !slices.ContainsFunc(s.alertedNodes(), func(node string) bool { return !slices.Contains(nodes, node) })
	}
}

// startOutageLab returns a healthy cluster on all machines but the spare ones.
func startOutageLab(t *testing.T, machines int, serverArgs []string, spare ...int) *outageLab {
	serverArgs = append(serverArgs, "-external-url="+pageURL)
	o := &outageLab{livingLab: startLiving(t, lab.Config{Nodes: machines}, serverArgs, spare...)}
	for _, m := range o.machines {
		o.allow(m.Name, allowFindings) // keeps single paths out of the log
	}
	o.startPrometheus()
	// A busy server can be ok before it has read the Nodes, and would then not know that a node is new.
	o.watchUntil("the server has read the Nodes", time.Now(), patience, func(snapshot) bool {
		_, matrix, err := o.c.Get(t.Context(), "/api/v1/matrix?detail=full")
		return err == nil && strings.Contains(string(matrix), `"schedulable"`)
	})
	o.watchUntilHealthy(o.joined())
	o.snapshots = nil
	return o
}

// startPrometheus returns when the rules see the server, so that a missing alert means something.
func (o *outageLab) startPrometheus() {
	o.prometheus = startIncidentRules(o.t, o.c)
	o.prometheus.says(o.t, "count(netchecker:alerting_server)", 1)
}

// record takes a snapshot.
func (o *outageLab) record() {
	if _, ok := o.look(o.t.Context()); !ok {
		o.t.Fatal("the server does not answer")
	}
	var data struct{ Alerts []ruleAlert }
	must(o.t, o.prometheus.get(o.t.Context(), "/api/v1/alerts", nil, &data))
	s := snapshot{reading: o.latest(), at: time.Now()}
	var labels []string
	for _, a := range data.Alerts {
		if a.State == "firing" {
			s.firing = append(s.firing, a)
			labels = append(labels, fmt.Sprint(a.Labels))
		}
	}
	slices.Sort(labels)
	o.logChange("alerts", fmt.Sprint(labels), "")
	o.snapshots = append(o.snapshots, s)
}

// watchFor records for a time.
func (o *outageLab) watchFor(length time.Duration) {
	for end := time.Now().Add(length); time.Now().Before(end); {
		o.record()
		time.Sleep(min(snapshotInterval, time.Until(end)))
	}
}

// watchUntil returns the first snapshot since a time that meets a condition. It records until there is one, and ends
// the test if that takes longer than the limit.
func (o *outageLab) watchUntil(what string, since time.Time, limit time.Duration, holds func(snapshot) bool) snapshot {
	o.t.Helper()
	for i := 0; ; i++ {
		if i == len(o.snapshots) {
			o.watchFor(snapshotInterval)
		}
		s := o.snapshots[i]
		if s.at.Sub(since) > limit {
			o.t.Fatalf("not within %v: %s; the verdict is %s: %s", limit, what, s.Verdict, s.Summary)
		}
		if s.at.After(since) && holds(s) {
			o.logf("FIGURE %s after %.0f s", what, s.at.Sub(since).Seconds())
			return s
		}
	}
}

func (o *outageLab) watchUntilHealthy(nodes int) {
	o.t.Helper()
	o.watchUntil("all is ok", time.Now(), patience, func(s snapshot) bool {
		return s.okPaths() == paths4N(nodes) && s.Verdict == "ok" && s.isQuiet()
	})
}

// wantAlways requires a condition of all snapshots since a time.
func (o *outageLab) wantAlways(what string, since time.Time, holds func(snapshot) bool) {
	o.t.Helper()
	judged := slices.DeleteFunc(slices.Clone(o.snapshots), func(s snapshot) bool { return s.at.Before(since) })
	wrong := slices.DeleteFunc(slices.Clone(judged), holds)
	if len(wrong) > 0 {
		s := wrong[0]
		o.t.Errorf("want %s: wrong in %d of %d snapshots, first at %.0f s, with %d alerts about %v and verdict %s: %s",
			what, len(wrong), len(judged), s.at.Sub(o.began).Seconds(), len(s.firing), s.alertedNodes(),
			s.Verdict, s.Summary)
	}
}

// wantOnlyAlert requires that no other alert has fired at any time.
func (o *outageLab) wantOnlyAlert(only ruleAlert) {
	o.t.Helper()
	o.wantAlways("no second alert", o.began, func(s snapshot) bool {
		return len(s.firing) == 0 || len(s.firing) == 1 && only.isSame(s.firing[0])
	})
}

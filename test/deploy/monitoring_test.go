package deploy

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	monitoringv1 "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
)

// monitoringInstalls returns the objects of each install method, with monitoring on and all else at its default.
func monitoringInstalls(t *testing.T) map[string]objects {
	t.Helper()
	charted, err := helmed(t, "netchecker", values{"monitoring": values{"enabled": true}})
	if err != nil {
		t.Fatal(err)
	}
	return map[string]objects{
		"script": script(t, nil, nil).written(t), "helm": charted,
		"kustomize": kustomized(t, root+"/kustomize/monitoring"),
	}
}

// The operator labels each target of a ServiceMonitor with service=NAME, which would replace the label of
// netchecker_service_up.
func TestServiceMonitor_KeepsScrapedLabels(t *testing.T) {
	t.Parallel()
	for method, all := range monitoringInstalls(t) {
		monitor := all["ServiceMonitor monitoring/netchecker-server"].(*monitoringv1.ServiceMonitor)
		if !monitor.Spec.Endpoints[0].HonorLabels {
			t.Errorf("%s: honorLabels is not set", method)
		}
	}
}

// In a rolling upgrade, programs of 2.x give the full set to a scrape without the parameter.
func TestMonitors_AskForPairs(t *testing.T) {
	t.Parallel()
	installs := monitoringInstalls(t)
	installs["kustomize, by its other name"] = kustomized(t, root+"/kustomize/monitoring-pairs")
	for method, all := range installs {
		server := all["ServiceMonitor monitoring/netchecker-server"].(*monitoringv1.ServiceMonitor).Spec.Endpoints[0]
		agents := all["PodMonitor monitoring/netchecker-agent"].(*monitoringv1.PodMonitor).Spec.PodMetricsEndpoints[0]
		got := slices.Concat(server.Params["detail"], agents.Params["detail"])
		if !slices.Equal(got, []string{"pairs", "pairs"}) {
			t.Errorf("%s: %q", method, got)
		}
	}
}

func TestMonitoringCreate_IsAnAliasOfEnabled(t *testing.T) {
	t.Parallel()
	const others = `
networkPolicy: {create: true}
notifications: {alertmanager: {urls: ["http://127.0.0.1:9093"]}}`
	want := installed(t, valuesOf(t, "monitoring: {enabled: true}"+others))
	got := installed(t, valuesOf(t, "monitoring: {create: true}"+others))
	for _, random := range []string{"Secret netchecker/netchecker-keys", passwordKey, copyKey} {
		delete(want, random)
		delete(got, random)
	}
	same(t, want, got)
}

func hasWatchdog(all objects) bool {
	for _, o := range all {
		rules, ok := o.(*monitoringv1.PrometheusRule)
		if !ok {
			continue
		}
		for _, group := range rules.Spec.Groups {
			for _, rule := range group.Rules {
				if rule.Alert == "NetCheckerWatchdog" {
					return true
				}
			}
		}
	}
	return false
}

// An alert that always fires notifies the default receiver for ever, unless the operator has routed it.
func TestWatchdog_IsOptIn(t *testing.T) {
	t.Parallel()
	for method, all := range monitoringInstalls(t) {
		if hasWatchdog(all) {
			t.Errorf("%s installs it by default", method)
		}
	}
	if !hasWatchdog(script(t, nil, []string{"MON_WATCHDOG=true"}).written(t)) {
		t.Error("MON_WATCHDOG=true does not install it")
	}
}

// oldestPromQL lists functions and keywords that Prometheus 2.40 and vmalert accept. An unknown function in a rule
// keeps either from starting, so check a new one against both before adding it.
var oldestPromQL = strings.Fields(`absent and avg avg_over_time bottomk by changes count delta end group
	group_left histogram_quantile ignoring increase label_replace last_over_time max
	max_over_time min min_over_time on or quantile rate scalar sort_desc sum topk unless vector without`)

func checkOldestPromQL(t *testing.T, name, expr string) {
	t.Helper()
	for _, call := range regexp.MustCompile(`(\w+)\s*\(`).FindAllStringSubmatch(expr, -1) {
		if !slices.Contains(oldestPromQL, call[1]) {
			t.Errorf("%s: %s is not known to exist in Prometheus 2.40", name, call[1])
		}
	}
}

func TestRules_LoadInOldestPrometheus(t *testing.T) {
	t.Parallel()
	all := kustomized(t, root+"/monitoring")
	for _, rule := range slices.Concat(rulesOf(t, all, "netchecker"), rulesOf(t, all, "netchecker-dashboards")) {
		checkOldestPromQL(t, rule.Alert+rule.Record, rule.Expr.String())
	}
}

func rulesOf(t *testing.T, all objects, name string) (rules []monitoringv1.Rule) {
	t.Helper()
	object, exists := all["PrometheusRule monitoring/"+name].(*monitoringv1.PrometheusRule)
	if !exists {
		t.Fatalf("no PrometheusRule %s", name)
	}
	for _, group := range object.Spec.Groups {
		rules = append(rules, group.Rules...)
	}
	return rules
}

func TestDashboardRules_StandApartFromTheAlerts(t *testing.T) {
	t.Parallel()
	for method, all := range monitoringInstalls(t) {
		alerts := rulesOf(t, all, "netchecker")
		for _, rule := range rulesOf(t, all, "netchecker-dashboards") {
			isShared := slices.ContainsFunc(alerts, func(a monitoringv1.Rule) bool {
				return a.Record == rule.Record || strings.Contains(a.Expr.String(), rule.Record)
			})
			if rule.Record == "" || isShared {
				t.Errorf("%s: %s%s is in the wrong object, or an alert reads it", method, rule.Alert, rule.Record)
			}
		}
	}
}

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
	charted, err := helmed(t, "netchecker", values{"monitoring": values{"create": true}})
	if err != nil {
		t.Fatal(err)
	}
	return map[string]objects{
		"script": script(t, nil, nil).written(t), "kustomize": kustomized(t, root+"/monitoring"), "helm": charted,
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

func TestWatchdog_IsRemovedUnlessRequested(t *testing.T) {
	t.Parallel()
	c := operator()
	c["*'get prometheusrule/netchecker-watchdog '*"] = "echo found"
	const removal = "-n monitoring delete prometheusrule/netchecker-watchdog"
	for env, want := range map[string]bool{"MON_WATCHDOG=true": false, "MON_WATCHDOG=false": true, "PURGE=true": true} {
		r := script(t, c, []string{env})
		if r.err != nil || slices.Contains(r.calls, removal) != want {
			t.Errorf("%s: want removal %v, got %v:\n%s", env, want, r.err, strings.Join(r.calls, "\n"))
		}
	}
}

// oldestPromQL lists functions and keywords that Prometheus 2.40 accepts. An unknown function in a rule keeps
// Prometheus from starting, so check a new one against that version before adding it.
var oldestPromQL = strings.Fields(`absent and avg avg_over_time bottomk by changes count delta end group
	group_left histogram_count histogram_quantile histogram_sum ignoring increase label_replace last_over_time max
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
	for _, folder := range []string{"/monitoring", "/kustomize/monitoring"} {
		all := kustomized(t, root+folder)
		for _, group := range all["PrometheusRule monitoring/netchecker"].(*monitoringv1.PrometheusRule).Spec.Groups {
			for _, rule := range group.Rules {
				checkOldestPromQL(t, rule.Alert+rule.Record, rule.Expr.String())
			}
		}
	}
}

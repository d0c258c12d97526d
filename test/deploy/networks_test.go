package deploy

import (
	"os"
	"path/filepath"
	"testing"

	monitoringv1 "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	"sigs.k8s.io/yaml"
)

func storageRelease(t *testing.T) objects {
	t.Helper()
	all, err := helmed(t, "storage", values{
		"network": values{"name": "storage", "cidr": "10.20.0.0/24"}, "monitoring": values{"create": true},
		"agent": values{"probePort": 8195, "gossipPort": 8196},
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func TestSecondNetwork_SharesNoObjectWithTheFirstRelease(t *testing.T) {
	t.Parallel()
	first, second := monitoringInstalls(t)["helm"], storageRelease(t)
	for key := range second {
		if first[key] != nil {
			t.Errorf("both have %s", key)
		}
	}
	if second["DaemonSet storage/netchecker-agent-hostnet"] == nil ||
		second["DaemonSet storage/netchecker-agent"] != nil {
		t.Error("want host agents only")
	}
}

// findingOnStorage has one finding of the second network, and wants one alert from the rules of both releases.
const findingOnStorage = `
rule_files: [first.yml, second.yml]
tests:
  - interval: 15s
    input_series:
      - series: netchecker_finding{network_name="storage",kind="pair_broken",node="a",peer="b",network="host"}
        values: 1x20
    alert_rule_test:
      - eval_time: 2m
        alertname: NetCheckerFindingOpen
        exp_alerts:
          - exp_labels: {network_name: storage, kind: pair_broken, node: a, peer: b, network: host, severity: warning}
            exp_annotations:
              summary: "Network storage: pair_broken on a with b"
              description: "The evidence and what to do: curl 'http://netchecker-service.storage:8081/api/v1/findings'"
`

func TestSecondNetwork_AlertsOnceAndWithItsName(t *testing.T) {
	t.Parallel()
	first, err := os.ReadFile(rulesFile)
	if err != nil {
		t.Fatal(err)
	}
	rule := storageRelease(t)["PrometheusRule monitoring/netchecker-storage"].(*monitoringv1.PrometheusRule)
	second, err := yaml.Marshal(rule.Spec)
	if err != nil {
		t.Fatal(err)
	}
	folder := t.TempDir()
	for name, text := range map[string][]byte{
		"first.yml": first, "second.yml": second, "test.yml": []byte(findingOnStorage),
	} {
		if err := os.WriteFile(filepath.Join(folder, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	promtool(t, folder, "test", "rules", "test.yml")
}

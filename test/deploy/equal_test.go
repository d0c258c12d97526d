package deploy

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// installs is one wish, said to the script and to Helm.
type install struct {
	name      string
	namespace string
	env       []string
	values    map[string]any
}

type values = map[string]any

// installs covers every value of the chart that changes what is made.
func installs() []install {
	return []install{
		{"as it comes", "netchecker", nil, nil},
		{"other names", "ops", []string{
			"NS=ops", "SERVER_IMAGE_NAME=r.example.org:5000/a/server", "AGENT_IMAGE_NAME=r.example.org/agent",
			"IMAGE_TAG=v9",
			"AGENT_IMAGE_TAG=v8@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef",
			"MON_NS=prom", "MON_LABELS=release=kps,team=net", "MON_ACCOUNT=kps",
		},
			values{
				"images": values{
					"server": values{"name": "r.example.org:5000/a/server", "tag": "v9"},
					"agent": values{
						"name": "r.example.org/agent",
						"tag":  "v8@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef",
					},
				},
				"monitoring": values{
					"namespace": "prom", "labels": values{"release": "kps", "team": "net"}, "serviceAccount": "kps",
				},
			}},
		{"other numbers", "netchecker", []string{
			"SERVER_PORT=9081", "NODE_PORT=32000", "PROBE_PORT=9095", "GOSSIP_PORT=9096", "AGENT_REPORT_INTERVAL=15",
			"SERVER_REPLICAS=2", "TRAFFIC_BUDGET=500000", "AGENT_ARGS=-path-metrics-targets=0", "PROBE_PROTOCOL=TCP",
			"TOLERATED_LOSS=0.5%,edge=2%",
		},
			values{
				"server": values{"port": 9081, "nodePort": 32000, "replicas": 2, "toleratedLoss": "0.5%,edge=2%"},
				"agent": values{"probePort": 9095, "gossipPort": 9096, "reportInterval": 15, "trafficBudget": 500000,
					"pathMetricsTargets": 0, "probeProtocol": "tcp"},
			}},
		{"flags", "netchecker", []string{
			"AUTH=none", "ALLOW_OLD_AGENTS=true", "SERVER_ARGS=-report-ttl=60 -diagnose",
			"AGENT_ARGS=-probeurls=https://example.org/it's;http://example.net", "EVIDENCE=privileged",
		},
			values{
				"auth": "none", "server": values{"allowOldAgents": true, "args": []any{"-report-ttl=60", "-diagnose"}},
				"agent": values{
					"args": []any{"-probeurls=https://example.org/it's;http://example.net"}, "evidence": "privileged",
				},
			}},
		{"etcd", "netchecker", []string{
			"USE_ETCD_ENDPOINT=true", "ETCD_ENDPOINT=https://192.0.2.1:2379,https://[2001:db8::1]:2379",
			"ETCD_SECRET=etcd-client", "DATA_VOLUME=pvc:history",
		},
			values{
				"store": values{
					"etcd": values{"endpoints": []any{"https://192.0.2.1:2379", "https://[2001:db8::1]:2379"},
						"secret": "etcd-client"}, "data": values{"existingClaim": "history"},
				},
			}},
		{"HTTPS", "netchecker", []string{
			"WEB_CONFIG_SECRET=web", "WEB_CONFIG_TLS=true", "MON_CA_SECRET=netchecker-ca",
			"MON_AUTH_SECRET=netchecker-reader", "EVIDENCE=privileged",
		},
			values{
				"server":     values{"webConfig": values{"secretName": "web", "tls": true}},
				"agent":      values{"evidence": "privileged"},
				"monitoring": values{"caSecret": "netchecker-ca", "authSecret": "netchecker-reader"},
			}},
		{"HTTPS with a certificate that everybody believes", "netchecker",
			[]string{"WEB_CONFIG_SECRET=web", "WEB_CONFIG_TLS=true", "ETCD_SECRET=unused"},
			values{"server": values{"webConfig": values{"secretName": "web", "tls": true}}}},
		{"a password", "netchecker", []string{"WEB_CONFIG_SECRET=web", "MON_AUTH_SECRET=netchecker-reader"},
			values{
				"server":     values{"webConfig": values{"secretName": "web"}},
				"monitoring": values{"authSecret": "netchecker-reader"},
			}},
		{"pods of other namespaces", "ops", []string{"NS=ops", "READ_PODS_IN=kube-system,calico-system"},
			values{"server": values{"readPodsIn": []any{"kube-system", "calico-system"}}}},
		{"conditions of nodes", "ops", []string{"NS=ops", "NODE_CONDITIONS=true"},
			values{"server": values{"nodeConditions": true}}},
		{"notifications", "netchecker", []string{
			"ALERTMANAGER_URLS=http://am-0.monitoring:9093/am,https://[2001:db8::1]",
			"ALERTMANAGER_SECRET=alertmanager",
			"WEBHOOK_URL=https://example.org/hook?team=net&a=b", "WEBHOOK_SECRET=hook",
			"OTLP_ENDPOINT=http://otel.monitoring:4318", "OTLP_SECRET=otel",
		},
			values{
				"notifications": values{
					"alertmanager": values{
						"urls":       []any{"http://am-0.monitoring:9093/am", "https://[2001:db8::1]"},
						"secretName": "alertmanager",
					},
					"webhook": values{"url": "https://example.org/hook?team=net&a=b", "secretName": "hook"},
					"otlp":    values{"endpoint": "http://otel.monitoring:4318", "secretName": "otel"},
				},
			}},
		{"tokens in flags", "netchecker", []string{
			"SERVER_ARGS=-services=a=http://a/ --services=b=http://b/?TOKEN -otlp-endpoint=http://$(MY_HOST_IP):4318",
			"AGENT_ARGS=-v=6 -probeurls=http://me:TOKEN@a/", "OTLP_ENDPOINT=http://otel:4318",
		},
			values{
				"server": values{"args": []any{
					"-services=a=http://a/", "--services=b=http://b/?TOKEN", "-otlp-endpoint=http://$(MY_HOST_IP):4318",
				}},
				"agent":         values{"args": []any{"-v=6", "-probeurls=http://me:TOKEN@a/"}},
				"notifications": values{"otlp": values{"endpoint": "http://otel:4318"}},
			}},
		{"watchdog", "netchecker", []string{"MON_WATCHDOG=true", "MON_NS=prom", "MON_LABELS=release=kps"},
			values{"monitoring": values{"watchdog": true, "namespace": "prom", "labels": values{"release": "kps"}}}},
		{"incidents", "ops", []string{
			"MON_DETAIL=Pairs",
			"NS=ops", "ALERT_LABELS=cluster=1, prometheus=monitoring/k8s", "MON_WATCHDOG=true",
			"EXTERNAL_URL=https://example.org/net", "ALERTMANAGER_URLS=http://am",
		},
			values{
				"server": values{"externalURL": "https://example.org/net"},
				"monitoring": values{"enabled": true, "watchdog": true, "detail": "pairs",
					"alertLabels": values{"cluster": "1", "prometheus": "monitoring/k8s"}},
				"notifications": values{"alertmanager": values{"urls": []any{"http://am"}}},
			}},
		{"incidents on OpenShift", "ops", []string{"NS=ops", "MON_RULES=incidents", "PLATFORM=openshift"},
			values{"platform": "openshift", "monitoring": values{"enabled": true}}},
		{"labels of alerts", "netchecker", []string{"ALERT_LABELS=namespace=a"},
			values{"monitoring": values{"alertLabels": values{"namespace": "a"}}}},
		{"pull secrets", "netchecker", []string{"PULL_SECRETS=registry.example.org,mirror"},
			values{"images": values{"pullSecrets": []any{"registry.example.org", "mirror"}}}},
		{"kube-system", "kube-system", []string{"NS=kube-system"}, nil},
		{"no host agents", "netchecker", []string{"HOST_AGENTS=false"}, values{"agent": values{"hostAgents": false}}},
		{"coverage", "netchecker", []string{"HOST_AGENTS=false", "IGNORE_GAPS=throttled, node:gpu-*",
			"DNS_NAMESPACE=dns", "DNS_SELECTOR=app in (unbound, bind)"},
			values{"agent": values{"hostAgents": false}, "server": values{"dnsNamespace": "dns",
				"ignoreGaps": []any{"throttled", "node:gpu-*"}, "dnsSelector": "app in (unbound, bind)"}}},
		{"fewer checks", "netchecker", []string{"DISABLE_CHECKS=Lookups, canary, pod-events"},
			values{"canary": values{"enabled": false},
				"server": values{"disableChecks": []any{"lookups"}, "watchPodEvents": false}}},
		{"OpenShift", "netchecker", []string{"PLATFORM=openshift"}, values{"platform": "openshift"}},
		{"OpenShift, privileged", "ops", []string{"NS=ops", "PLATFORM=openshift", "EVIDENCE=privileged"},
			values{"platform": "openshift", "agent": values{"evidence": "privileged"}}},
		{"accepted findings", "netchecker", []string{"ACCEPTED_FINDINGS=" + acceptedFile()},
			values{"server": values{"acceptedFindings": []any{
				values{"kind": "partition", "nodes": []any{"dmz-*"}, "reason": `it's "$(HOME)": ${NS} # \ é`},
			}}}},
		{"GKE Autopilot", "netchecker", []string{"PLATFORM=gke-autopilot"}, values{"platform": "gke-autopilot"}},
		{"a long node name", "netchecker", []string{"SERVER_NODE=" + strings.Repeat("node.", 13) + "org"},
			values{"server": values{"node": strings.Repeat("node.", 13) + "org"}}},
		{"a volume", "netchecker", []string{"DATA_VOLUME=pvc:reports"},
			values{"store": values{"data": values{"existingClaim": "reports"}}}},
		{"a volume and a webhook", "netchecker",
			[]string{"DATA_VOLUME=pvc:a", "WEBHOOK_URL=https://example.org", "WEBHOOK_SECRET=b", "MON_DETAIL=nodes"},
			values{"store": values{"data": values{"existingClaim": "a"}}, "monitoring": values{"detail": "nodes"},
				"notifications": values{"webhook": values{"url": "https://example.org", "secretName": "b"}}}},
		{"a volume beside objects", "netchecker", []string{"DATA_VOLUME=pvc:a", "SERVER_ARGS=-kubeproxyinit"},
			values{"store": values{"data": values{"existingClaim": "a"}},
				"server": values{"args": []any{"-kubeproxyinit"}}}},
		{"a folder", "netchecker", []string{"DATA_VOLUME=hostpath:/srv/netchecker", "SERVER_NODE=node-3"},
			values{"store": values{"data": values{"hostPath": "/srv/netchecker"}}, "server": values{"node": "node-3"}}},
	}
}

func acceptedFile() string {
	name, _ := filepath.Abs("testdata/accepted.json") // the script rejects a wrong one
	return name
}

func TestScriptAndHelmMakeTheSame(t *testing.T) {
	for _, in := range installs() {
		t.Run(in.name, func(t *testing.T) {
			r := script(t, nil, in.env)
			scripted := r.written(t)
			for key, secret := range parse(t, "stdin", []byte(r.stdin)) {
				if strings.HasSuffix(key, "-urls") {
					scripted[key] = secret
				}
			}
			merged := values{"monitoring": values{}}
			maps.Copy(merged, in.values)
			merged["monitoring"].(values)["enabled"] = true
			merged["monitoring"].(values)["dashboards"] = values{"enabled": true}
			charted, err := helmed(t, in.namespace, merged)
			if err != nil {
				t.Fatal(err)
			}
			// Helm leaves the namespace to --create-namespace, the script makes the Secret once and in
			// no file.
			delete(scripted, "Namespace /"+in.namespace)
			if charted["Secret "+in.namespace+"/netchecker-keys"] == nil {
				t.Error("the chart makes no Secret")
			}
			delete(charted, "Secret "+in.namespace+"/netchecker-keys")
			delete(charted, "Secret "+in.namespace+"/"+passwordSecret)
			dropPasswordCopy(charted) // the script makes it only where it finds the operator
			same(t, scripted, charted)
		})
	}
}

func TestScriptAndKustomizeMakeTheSame(t *testing.T) {
	based := kustomized(t, root+"/base")
	maps.Copy(based, kustomized(t, root+"/monitoring"))
	scripted := script(t, nil, nil).written(t)
	delete(scripted, "Namespace /netchecker")
	same(t, scripted, based)
}

func same(t *testing.T, a, b objects) {
	t.Helper()
	if diff := cmp.Diff(slices.Sorted(maps.Keys(a)), slices.Sorted(maps.Keys(b))); diff != "" {
		t.Fatalf("not the same objects:\n%s", diff)
	}
	for key := range a {
		if diff := cmp.Diff(plain(t, a[key]), plain(t, b[key])); diff != "" {
			t.Errorf("%s:\n%s", key, diff)
		}
	}
}

func TestScript_FindsKarpenterLikeTheChart(t *testing.T) {
	const key = "CronJob netchecker/netchecker-canary"
	charted, err := helmed(t, "netchecker", nil, "karpenter.sh/v1")
	if err != nil {
		t.Fatal(err)
	}
	scripted := script(t, cluster{"'get crd nodepools.karpenter.sh '*": "echo found"}, nil).written(t)
	same(t, objects{key: scripted[key]}, objects{key: charted[key]})
}

// TestComparingSeesADifference keeps the comparison from being blind.
func TestComparingSeesADifference(t *testing.T) {
	a, b := script(t, nil, nil).written(t), script(t, nil, []string{"AGENT_REPORT_INTERVAL=61"}).written(t)
	key := "DaemonSet netchecker/netchecker-agent"
	if cmp.Equal(plain(t, a[key]), plain(t, b[key])) {
		t.Error("two report intervals look alike")
	}
}

// TestWithoutMonitoring: the chart's own default needs no Prometheus operator.
func TestWithoutMonitoring(t *testing.T) {
	charted, err := helmed(t, "netchecker", nil)
	if err != nil {
		t.Fatal(err)
	}
	for key := range charted {
		if slices.Contains([]string{"ServiceMonitor monitoring/netchecker-server",
			"PodMonitor monitoring/netchecker-agent", "PrometheusRule monitoring/netchecker"}, key) ||
			strings.HasPrefix(key, "ConfigMap") && key != "ConfigMap netchecker/netchecker-accepted-findings" &&
				key != "ConfigMap netchecker/netchecker-checkpoint" {
			t.Errorf("%s without being asked for", key)
		}
	}
}

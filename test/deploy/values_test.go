package deploy

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	monitoringv1 "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"
)

// ordinary sets what operators know from other charts.
const ordinary = `
logFormat: json
ingress: {enabled: true, ingressClassName: nginx, hosts: [a.example.org, "*.example.net"], tls: [{secretName: cert}]}
podDisruptionBudget: {enabled: true, minAvailable: 50%}
monitoring:
  enabled: true
  detail: nodes
  interval: 1m
  scrapeTimeout: 20s
  relabelings: [{targetLabel: cluster, replacement: berlin}]
  metricRelabelings: [{action: labeldrop, regex: pod}]
store: {etcd: {endpoints: ["https://192.0.2.1:2379", "https://[2001:db8::1]:2379"]}}
server:
  serviceAccount: {name: reader, annotations: {team: net}}
  extraEnv:
    - {name: https_proxy, value: "http://proxy.example.org:3128"}
    - {name: NO_PROXY, valueFrom: {secretKeyRef: {name: proxy, key: exceptions}}}
  extraVolumes: [{name: ca, secret: {secretName: server-ca}}]
  extraVolumeMounts: [{name: ca, mountPath: /ca}]
agent:
  serviceAccount: {create: false, name: prober}
  extraEnv: [{name: TZ, value: UTC}]
  extraVolumes: [{name: ca, secret: {secretName: agent-ca}}]
  extraVolumeMounts: [{name: ca, mountPath: /ca}]
`

func valuesOf(t *testing.T, text string) (v values) {
	t.Helper()
	if err := yaml.Unmarshal([]byte(text), &v); err != nil {
		t.Fatal(err)
	}
	return v
}

func production(t *testing.T) values {
	t.Helper()
	v := valuesOf(t, read(chart+"/values-production.yaml"))
	maps.Copy(v["networkPolicy"].(values), valuesOf(t, `
nodeCIDRs: [192.0.2.0/24, "2001:db8::/64"]
ingress: [{from: [{namespaceSelector: {matchLabels: {role: ingress}}}]}]`))
	return v
}

func installed(t *testing.T, v values) objects {
	t.Helper()
	all, err := helmed(t, "netchecker", v)
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// wantYAML compares a part of an object with its text.
func wantYAML[T any](t *testing.T, got T, text string) {
	t.Helper()
	var want T
	if err := yaml.UnmarshalStrict([]byte(text), &want); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestExtras_ReachTheirPods(t *testing.T) {
	for name, pod := range workloads(t, installed(t, valuesOf(t, ordinary))) {
		env, secret := pod.Spec.Containers[0].Env, "agent-ca"
		if args := pod.Spec.Containers[0].Args; !slices.Contains(args, "-log-format=json") {
			t.Errorf("%s logs no JSON: %q", name, args)
		}
		if name == "netchecker-server" {
			secret = "server-ca"
			wantYAML(t, env[len(env)-3:], `
- {name: https_proxy, value: "http://proxy.example.org:3128"}
- {name: GIVEN_NO_PROXY, valueFrom: {secretKeyRef: {name: proxy, key: exceptions}}}
- {name: NO_PROXY, value: "$(KUBERNETES_SERVICE_HOST),.svc,.cluster.local,192.0.2.1,2001:db8::1,$(GIVEN_NO_PROXY)"}`)
		} else {
			wantYAML(t, env[len(env)-1], "{name: TZ, value: UTC}")
		}
		if got := mounted(t, pod, "/ca").SecretName; got != secret {
			t.Errorf("%s mounts %s, want %s", name, got, secret)
		}
	}
}

func TestExtraEnv_RejectsAValueThatIsNoText(t *testing.T) {
	_, err := helmed(t, "netchecker", valuesOf(t, "agent: {extraEnv: [{name: GOMAXPROCS, value: 2}]}"))
	if err == nil || !strings.Contains(err.Error(), "/agent/extraEnv/0/value") {
		t.Errorf("got %v, want an error that names the value", err)
	}
}

func TestServiceAccounts_AreUsedByTheirNames(t *testing.T) {
	v := valuesOf(t, ordinary)
	maps.Copy(v["server"].(values), valuesOf(t, "{nodeConditions: true, readPodsIn: [kube-system]}"))
	v["platform"] = "openshift"
	all := installed(t, v)
	for key, o := range all {
		if text := plain(t, o); strings.Contains(key, "Binding") && !strings.Contains(key, "prometheus") {
			want := map[bool]string{true: "prober", false: "reader"}[strings.HasSuffix(key, "-scc")]
			if got := text["subjects"].([]any)[0].(values)["name"]; got != want {
				t.Errorf("%s binds %s, want %s", key, got, want)
			}
		}
		if strings.HasPrefix(key, "ServiceAccount") && key != "ServiceAccount netchecker/reader" {
			t.Errorf("%s is created", key)
		}
	}
	wantYAML(t, all["ServiceAccount netchecker/reader"].(*corev1.ServiceAccount).Annotations, "team: net")
	for name, pod := range workloads(t, all) {
		want := map[bool]string{true: "reader", false: "prober"}[name == "netchecker-server"]
		if pod.Spec.ServiceAccountName != want {
			t.Errorf("%s runs as %s, want %s", name, pod.Spec.ServiceAccountName, want)
		}
	}
	if args := argsOf(t, all, "netchecker-server"); !slices.Contains(args, "-agent-accounts=prober") {
		t.Errorf("the server would refuse the agents: %q", args)
	}
}

func TestRBAC_CanBeLeftOut(t *testing.T) {
	all, err := rendering{dir: "templates", namespace: "netchecker", isOffline: true, values: valuesOf(t, `
{rbac: {create: false}, platform: openshift, monitoring: {enabled: true},
 server: {nodeConditions: true, readPodsIn: [kube-system]}}`)}.run(t)
	if err != nil {
		t.Fatal(err)
	}
	for key := range all {
		if strings.Contains(key, "Role") {
			t.Errorf("%s is created", key)
		}
	}
	if all["ServiceAccount netchecker/netchecker-server"] == nil {
		t.Error("the server has no account")
	}
}

func TestRoles_GrantOnlyWhatTheValuesUse(t *testing.T) {
	const (
		volume  = "store: {data: {existingClaim: a}}\n"
		objects = "agents configmaps customresourcedefinitions leases"
	)
	for _, c := range []struct{ values, want string }{
		{"auth: none", objects},
		{volume, "tokenreviews"},
		{"store: {etcd: {endpoints: ['http://a:2379']}}", "leases tokenreviews"},
		{volume + "server: {nodeConditions: true}", "leases tokenreviews"},
		{volume + "server: {extraEnv: [{name: NETCHECKER_WEBHOOK_URL}]}", "leases tokenreviews"},
		{volume + "auth: none\nserver: {args: [-kubeproxyinit]}", objects},
		{"network: {name: b, cidr: 192.0.2.0/24}\nagent: {probePort: 8195, gossipPort: 8196}",
			"configmaps leases tokenreviews"},
	} {
		var rules []rbacv1.PolicyRule
		for _, o := range installed(t, valuesOf(t, c.values)) {
			switch role := o.(type) {
			case *rbacv1.Role:
				rules = append(rules, role.Rules...)
			case *rbacv1.ClusterRole:
				rules = append(rules, role.Rules...)
			}
		}
		var got []string
		for name := range strings.FieldsSeq("agents configmaps customresourcedefinitions leases tokenreviews") {
			if slices.ContainsFunc(rules, func(r rbacv1.PolicyRule) bool { return r.Resources[0] == name }) {
				got = append(got, name)
			}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%q: got %q, want %s", c.values, got, c.want)
		}
	}
}

func TestMonitors_TakeTheScrapeSettings(t *testing.T) {
	all := installed(t, valuesOf(t, ordinary))
	const settings = `
interval: 1m
scrapeTimeout: 20s
params: {detail: [nodes]}
relabelings: [{targetLabel: cluster, replacement: berlin}]
metricRelabelings: [{action: labeldrop, regex: pod}]
`
	server := all["ServiceMonitor monitoring/netchecker-server"].(*monitoringv1.ServiceMonitor)
	wantYAML(t, server.Spec.Endpoints[0], settings+`
port: http-metrics
honorLabels: true
basicAuth:
  username: {name: netchecker-monitor-password, key: username}
  password: {name: netchecker-monitor-password, key: password}`)
	agents := all["PodMonitor monitoring/netchecker-agent"].(*monitoringv1.PodMonitor)
	wantYAML(t, agents.Spec.PodMetricsEndpoints[0], settings+"port: probe")
}

func TestDetail_ReachesAPrometheusThatScrapesByAnnotations(t *testing.T) {
	for text, want := range map[string]string{
		"monitoring: {detail: full}": "full", "monitoring: {}": "",
		"monitoring: {detail: nodes, enabled: true}": "", // a change of the monitors restarts no server
	} {
		server := workloads(t, installed(t, valuesOf(t, text)))["netchecker-server"]
		if got := server.Annotations["prometheus.io/param_detail"]; got != want {
			t.Errorf("%s: %q, want %q", text, got, want)
		}
	}
}

func TestDetail_IsTheSameInKustomize(t *testing.T) {
	for level, folder := range map[string]string{
		"pairs": root + "/kustomize/monitoring", "nodes": "testdata/detail-nodes", "full": "testdata/detail-full",
	} {
		got := kustomized(t, folder)
		want := script(t, nil, []string{"MON_DETAIL=" + level}).written(t)
		maps.DeleteFunc(want, func(key string, _ runtime.Object) bool { return got[key] == nil })
		same(t, want, got)
	}
}

func TestIngress_LeadsToTheServer(t *testing.T) {
	const http = "http: {paths: [{path: /, pathType: Prefix, " +
		"backend: {service: {name: netchecker-service, port: {number: 8081}}}}]}"
	for text, want := range map[string]string{
		"ingress: {enabled: true}": "rules: [{" + http + "}]",
		ordinary: "{ingressClassName: nginx, tls: [{secretName: cert}], " +
			"rules: [{host: a.example.org, " + http + "}, {host: '*.example.net', " + http + "}]}",
	} {
		wantYAML(t, installed(t, valuesOf(t, text))["Ingress netchecker/netchecker"].(*networkingv1.Ingress).Spec, want)
	}
}

func TestDisruptionBudget_HasOneLimit(t *testing.T) {
	for given, want := range map[string]string{
		"": "maxUnavailable: 1", "minAvailable: 50%": "minAvailable: 50%", "maxUnavailable: 0": "maxUnavailable: 0",
		"minAvailable: 1\n  maxUnavailable: ''": "minAvailable: 1", // as in kube-prometheus-stack
	} {
		all := installed(t, valuesOf(t, "podDisruptionBudget:\n  enabled: true\n  "+given))
		budget := all["PodDisruptionBudget netchecker/netchecker-server"].(*policyv1.PodDisruptionBudget)
		wantYAML(t, budget.Spec, want+"\nselector: {matchLabels: {app: netchecker-server}}")
	}
}

func TestProduction_AdmitsOnlyItsClients(t *testing.T) {
	policy := installed(t, production(t))["NetworkPolicy netchecker/netchecker-server"].(*networkingv1.NetworkPolicy)
	wantYAML(t, policy.Spec.Ingress, `
- ports: [{protocol: TCP, port: 8081}, {protocol: TCP, port: 8096}, {protocol: UDP, port: 8096}]
  from:
    - podSelector: {matchLabels: {app.kubernetes.io/part-of: netchecker}}
    - ipBlock: {cidr: 192.0.2.0/24}
    - ipBlock: {cidr: "2001:db8::/64"}
- ports: [{protocol: TCP, port: 8081}]
  from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}}]
- from: [{namespaceSelector: {matchLabels: {role: ingress}}}]`)
}

func TestProduction_AdmitsNoUnusedNamespaceOnOpenShift(t *testing.T) {
	v := production(t)
	v["platform"] = "openshift"
	policy := installed(t, v)["NetworkPolicy netchecker/netchecker-server"].(*networkingv1.NetworkPolicy)
	wantYAML(t, policy.Spec.Ingress[1].From, `
- namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: netchecker}}
- namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: openshift-user-workload-monitoring}}`)
}

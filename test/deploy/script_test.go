package deploy

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestShellcheck(t *testing.T) {
	output, err := exec.CommandContext(t.Context(), "shellcheck", "-x", "-a", root+"/deploy.sh").CombinedOutput()
	if err != nil {
		t.Errorf("%v (test/setup.sh installs it)\n%s", err, output)
	}
}

func TestScript_OrdinaryFormsEqualCleanOnes(t *testing.T) {
	clean := script(t, nil, []string{
		"READ_PODS_IN=kube-system,calico-system", "ALERTMANAGER_URLS=http://a:9093,http://b:9093", "PULL_SECRETS=a,b",
		"EVIDENCE=privileged", "NODE_CONDITIONS=true", "AGENT_ARGS=-v=6 -retain=1d",
	}).written(t)
	typed := script(t, nil, []string{
		"READ_PODS_IN=kube-system, Calico-System,kube-system,", "ALERTMANAGER_URLS=http://a:9093\r\nhttp://b:9093",
		"PULL_SECRETS=a; b", "EVIDENCE=Privileged", "NODE_CONDITIONS=TRUE", "AGENT_ARGS=-v=6\n-retain=1d",
	}).written(t)
	if !reflect.DeepEqual(typed, clean) {
		t.Errorf("got %v\nwant %v", typed, clean)
	}
}

// TestBadValues: one line that names the variable, its value and what is allowed, and no change of the cluster.
func TestBadValues(t *testing.T) {
	for _, bad := range []struct{ env, want string }{
		{"NS=Net_Checker", "NS=Net_Checker: want the name of a namespace"},
		{"NS=" + strings.Repeat("a", 64), "want the name of a namespace"},
		{"NODE_PORT=0", "NODE_PORT=0: want a number from 1 to 65535"},
		{"NODE_PORT=08081", "NODE_PORT=08081: want a number"},
		{"NODE_PORT=31081; rm -rf /", "want a number"},
		{"SERVER_PORT=80", "SERVER_PORT=80: want a number from 1024 to 65535"},
		{"SERVER_PORT=http", "SERVER_PORT=http: want a number"},
		{"PROBE_PORT=8096", "GOSSIP_PORT=8096: PROBE_PORT is the same"},
		{"SERVER_PORT=8096", "GOSSIP_PORT=8096: SERVER_PORT is the same"},
		{"GOSSIP_PORT=99999", "GOSSIP_PORT=99999: want a number from 1024 to 65535"},
		{"TOLERATED_LOSS=6%", "TOLERATED_LOSS=6%: want 0.05% to 5%"},
		{"TOLERATED_LOSS=0.01%", "TOLERATED_LOSS=0.01%: want 0.05% to 5%"},
		{"TOLERATED_LOSS=0.5", "TOLERATED_LOSS=0.5: want 0.05% to 5%"},
		{"TRAFFIC_BUDGET=0", "TRAFFIC_BUDGET=0: want a number from 1000 to 999999"},
		{"TRAFFIC_BUDGET=22k", "TRAFFIC_BUDGET=22k: want a number"},
		{"AGENT_REPORT_INTERVAL=0", "AGENT_REPORT_INTERVAL=0: want a number from 1 to 86400"},
		{"AGENT_REPORT_INTERVAL=1m", "AGENT_REPORT_INTERVAL=1m: want a number"},
		{"PURGE=yes", "PURGE=yes: want true or false"},
		{"ALLOW_OLD_AGENTS=1", "ALLOW_OLD_AGENTS=1: want true or false"},
		{"NODE_CONDITIONS=yes", "NODE_CONDITIONS=yes: want true or false"},
		{"SERVER_IMAGE_NAME=Netchecker", "SERVER_IMAGE_NAME=Netchecker: want the name of an image"},
		{"AGENT_IMAGE_NAME=agent ", "want the name of an image"},
		{"REGISTRY=example.org/agent:v1", "REGISTRY=example.org/agent:v1: want HOST[:PORT][/PATH] without an image"},
		{"IMAGE_TAG=v 1", "IMAGE_TAG=v 1: want a tag"},
		{"AGENT_IMAGE_TAG=a\nb", "want a tag"},
		{"IMAGE_TAG=v1@sha256:abc", "want a tag"},
		{"PULL_SECRETS=a/b", "PULL_SECRETS=a/b: want names of Secrets"},
		{"PLATFORM=rancher", "PLATFORM=rancher: want kubernetes, openshift or gke-autopilot"},
		{"HOST_AGENTS=no", "HOST_AGENTS=no: want true or false"},
		{"AUTH=tokens", "AUTH=tokens: want kubernetes or none"},
		{"EVIDENCE=all", "EVIDENCE=all: want basic or privileged"},
		{"USE_ETCD_ENDPOINT=https://a:2379", "USE_ETCD_ENDPOINT=https://a:2379: want true or false"},
		{"WEB_CONFIG_SECRET=a/b", "WEB_CONFIG_SECRET=a/b: want the name of a Secret"},
		{"WEB_CONFIG_TLS=yes", "WEB_CONFIG_TLS=yes: want true or false"},
		{"WEB_CONFIG_TLS=true", "WEB_CONFIG_TLS=true: want WEB_CONFIG_SECRET too"},
		{"MON_CA_SECRET=ca", "MON_CA_SECRET=ca: want WEB_CONFIG_TLS=true too"},
		{"ALERTMANAGER_URLS=am:9093", "ALERTMANAGER_URLS: want URLs such as"},
		{"WEBHOOK_URL=https://example.org/it's", "WEBHOOK_URL: want a URL such as"},
		{"MON_RULES=classic", "unset MON_RULES, and route on NetCheckerFindingOpen"},
		{"ALERTMANAGER_SECRET=am", "ALERTMANAGER_SECRET=am: want ALERTMANAGER_URLS too"},
		{"WEBHOOK_URL=https://example.org/", "WEBHOOK_URL: want WEBHOOK_SECRET too"},
		{"WEBHOOK_SECRET=hook", "WEBHOOK_SECRET=hook: want WEBHOOK_URL too"},
		{"OTLP_ENDPOINT=otel:4317", "OTLP_ENDPOINT: want a URL such as"},
		{"OTLP_SECRET=otel", "OTLP_SECRET=otel: want OTLP_ENDPOINT too"},
		{"DATA_VOLUME=/srv", "DATA_VOLUME=/srv: want pvc:NAME or hostpath:/FOLDER"},
		{"DATA_VOLUME=hostpath:/srv", "want SERVER_NODE too"},
		{"SERVER_REPLICAS=10", "SERVER_REPLICAS=10: want a number from 1 to 9"},
		{"SERVER_ARGS=report-ttl=60", "SERVER_ARGS: report-ttl=60: want flags"},
		{"MON_LABELS=release", "MON_LABELS=release: want NAME=VALUE"},
		{"NS=ops\r", `NS=ops\r: want`},
		{"MON_NS=a/b", "MON_NS=a/b: want the name of a namespace"},
	} {
		r := script(t, nil, []string{bad.env})
		if r.err == nil || !strings.HasPrefix(r.output, "deploy.sh: ") || !strings.Contains(r.output, bad.want) {
			t.Errorf("%s: %v %q, want %q", bad.env, r.err, r.output, bad.want)
		}
		if strings.Count(strings.ReplaceAll(r.output, bad.env, ""), "\n") > 1 && !strings.Contains(bad.env, "\n") {
			t.Errorf("%s: more than one line: %q", bad.env, r.output)
		}
		if len(r.changes()) > 0 {
			t.Errorf("%s: the cluster was changed: %q", bad.env, r.changes())
		}
	}
	if r := script(t, nil, []string{"DATA_VOLUME=pvc:a", "SERVER_REPLICAS=2"}); !strings.Contains(r.output,
		"SERVER_REPLICAS=2: only one server") {
		t.Errorf("two servers with one volume: %q", r.output)
	}
	if r := script(t, nil, nil, "a", "b"); !strings.Contains(r.output, "2 arguments: want one at most") {
		t.Errorf("two arguments: %q", r.output)
	}
	if r := script(t, nil, []string{"KUBE_DIR=/proc/nowhere"}); r.err == nil ||
		!strings.Contains(r.output, "KUBE_DIR=/proc/nowhere: cannot write there") {
		t.Errorf("no such folder: %q", r.output)
	}
	if r := script(t, nil, []string{"KUBE_USER=no-such-user"}); r.err == nil ||
		!strings.Contains(r.output, "KUBE_USER=no-such-user: cannot") {
		t.Errorf("no such user: %q", r.output)
	}
}

// TestEtcdOnLocalhost: the pod's localhost is not the operator's.
func TestEtcdOnLocalhost(t *testing.T) {
	r := script(t, nil, []string{"USE_ETCD_ENDPOINT=true"})
	_, err := exec.LookPath("etcdctl")
	if err != nil &&
		!strings.Contains(r.output,
			"ETCD_ENDPOINT=https://localhost:2379: the server's pod cannot reach this address") {
		t.Errorf("%q", r.output)
	}
	bin := t.TempDir()
	answer := "#!/bin/sh\necho '8211f1d0f64f3269, started, n1, https://192.0.2.1:2380, https://192.0.2.1:2379, " +
		"false'\necho '91bc3c398fb3c146, started, n2, https://192.0.2.2:2380, https://192.0.2.2:2379, false'\n"
	if err := os.WriteFile(filepath.Join(bin, "etcdctl"), []byte(answer), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	r = script(t, nil, []string{"USE_ETCD_ENDPOINT=true"})
	args := argsOf(t, r.written(t), "netchecker-server")
	if !slices.Contains(args, "-etcd-endpoints=https://192.0.2.1:2379,https://192.0.2.2:2379") {
		t.Errorf("args %q", args)
	}
}

func argsOf(t *testing.T, o objects, workload string) []string {
	t.Helper()
	return workloads(t, o)[workload].Spec.Containers[0].Args
}

// changes returns the calls of kubectl that do more than read, without the folder of the manifests.
func (r run) changes() (calls []string) {
	for _, call := range r.calls {
		if !strings.Contains(call, "get ") {
			calls = append(calls, strings.ReplaceAll(call, r.folder+"/", ""))
		}
	}
	return calls
}

// TestDeploy reads the calls of a first run: nothing is deleted, and nothing else is asked of kubectl.
func TestDeploy(t *testing.T) {
	r := script(t, cluster{"'get nodes -l '*": `printf 'False 192.0.2.1\nTrue 192.0.2.2 2001:db8::2\n'`}, nil)
	if r.err != nil {
		t.Fatalf("%v %s", r.err, r.output)
	}
	changes := r.changes()
	want := []string{"apply -f netchecker-ns.yml",
		"annotate --overwrite namespace netchecker network-checker.ext/created-by=deploy.sh",
		"create -f -", "create -f -", "apply -f -"}
	for _, name := range []string{
		"rbac", "crd", "priority", "networkpolicy", "server-dep", "server-svc", "mesh-svc", "agent-ds",
		"agent-hostnet-ds", "canary",
	} {
		want = append(want, "apply -f netchecker-"+name+".yml")
	}
	if !slices.Equal(changes, want) {
		t.Errorf("calls %q, want %q", changes, want)
	}
	for _, line := range []string{"no Prometheus operator, or no namespace monitoring", "DONE\n",
		"- get latest agents reports:\n  curl 'http://192.0.2.2:31081/api/v1/agents/' | python3 -mjson.tool\n",
		"- check connectivity with agents:\n  curl 'http://192.0.2.2:31081/api/v1/connectivity_check'\n",
		"- get agents metrics:\n  curl 'http://192.0.2.2:31081/metrics'\n",
		"curl 'http://192.0.2.2:31081/api/v1/matrix'\n",
		"kubectl -n netchecker get secret netchecker-password -o jsonpath='{.data.password}' | base64 -d\n"} {
		if !strings.Contains(r.output, line) {
			t.Errorf("output has no %q:\n%s", line, r.output)
		}
	}
	for _, name := range []string{
		"netchecker-server-dep.yml", "netchecker-server-svc.yml", "netchecker-agent-ds.yml",
		"netchecker-agent-hostnet-ds.yml", "netchecker-rbac.yml", "mon.yml",
	} {
		if read(filepath.Join(r.folder, name)) == "" {
			t.Errorf("no %s, which the original writes or wants", name)
		}
	}
}

func TestKeys(t *testing.T) {
	secret := func() *corev1.Secret {
		r := script(t, nil, []string{"NS=ops"})
		return parse(t, "stdin", []byte(r.stdin))["Secret ops/netchecker-keys"].(*corev1.Secret)
	}
	a, b := secret(), secret()
	for _, name := range []string{"gossip-key", "master-key"} {
		key, err := base64.StdEncoding.DecodeString(string(a.Data[name]))
		if err != nil || len(key) != 32 {
			t.Errorf("%s: %d bytes, %v", name, len(key), err)
		}
		if bytes.Equal(a.Data[name], b.Data[name]) {
			t.Errorf("%s is the same every time", name)
		}
	}
	if bytes.Equal(a.Data["gossip-key"], a.Data["master-key"]) {
		t.Error("agents know the master key")
	}
	r := script(t,
		cluster{"*'get secret netchecker-keys --ignore'*": "echo secret/netchecker-keys", "*'{.data.'*": "echo x"}, nil)
	if r.err != nil || strings.Contains(r.stdin, "netchecker-keys") {
		t.Errorf("a Secret that is there is not kept: %v %s", r.err, r.output)
	}
	r = script(t, cluster{"*'get secret netchecker-keys --ignore'*": "echo secret/netchecker-keys",
		"*'{.data.gossip-key}'*": "echo x"}, nil)
	if r.err == nil || !strings.Contains(r.output, "Secret netchecker/netchecker-keys has no master-key") {
		t.Errorf("half a Secret: %v %s", r.err, r.output)
	}
	for _, file := range []string{"netchecker-server-dep.yml", "netchecker-rbac.yml"} {
		if text := read(filepath.Join(r.folder, file)); strings.Contains(text, "kind: Secret") {
			t.Errorf("%s holds keys", file)
		}
	}
}

// operator is a cluster with the Prometheus operator.
func operator() cluster {
	return cluster{
		"'get crd '*'.monitoring.coreos.com --ignore-not-found -o name'": "echo found",
		"'get namespace monitoring '*":                                   "echo namespace/monitoring",
	}
}

func TestWithOperator(t *testing.T) {
	r := script(t, operator(), nil)
	if r.err != nil || !slices.Contains(r.calls, "apply -f "+r.folder+"/mon.yml") {
		t.Errorf("not applied: %v %q %s", r.err, r.calls, r.output)
	}
	if slices.ContainsFunc(r.calls, func(c string) bool { return strings.Contains(c, "delete") }) {
		t.Errorf("something is deleted: %q", r.calls)
	}
}

func TestScript_PrunesOnlyItsOwnObjects(t *testing.T) {
	t.Parallel()
	const rbac, monitoring = "rbac.authorization.k8s.io/v1", "monitoring.coreos.com/v1"
	c := operator()
	c["'get -A -l '*"] = "echo '" + strings.Join([]string{
		"ClusterRoleBinding||netchecker-server|" + rbac + "|netchecker|netchecker||",
		"ClusterRoleBinding||netchecker-server-events|" + rbac + "|netchecker|netchecker||",
		"ClusterRole||netchecker-server-events|" + rbac + "|netchecker|||",
		"PriorityClass||netchecker|scheduling.k8s.io/v1|netchecker|||",
		"ServiceMonitor|monitoring|netchecker-server|" + monitoring + "|netchecker|netchecker||",
		"PrometheusRule|monitoring|netchecker-watchdog|" + monitoring + "|netchecker|||",
		"Secret|monitoring|" + passwordCopy + "|v1|netchecker|||",
		"PrometheusRule|monitoring|my-rules|" + monitoring + "|netchecker|||",
		"ServiceMonitor|copies|netchecker-server|" + monitoring + "|netchecker|netchecker||",
		"RoleBinding|a|netchecker-server-pods|" + rbac + "|netchecker|ops||",
		"RoleBinding|b|netchecker-server-pods|" + rbac + "|netchecker|netchecker|Helm|",
	}, "\n") + "'"
	r := script(t, c, []string{"MON_RULES=incidents"})
	deleted := slices.DeleteFunc(r.changes(), func(call string) bool { return !strings.Contains(call, "delete") })
	want := []string{
		"delete --ignore-not-found clusterrole.rbac.authorization.k8s.io/netchecker-server-events",
		"delete --ignore-not-found priorityclass.scheduling.k8s.io/netchecker",
		"-n monitoring delete --ignore-not-found prometheusrule.monitoring.coreos.com/netchecker-watchdog",
		"delete --ignore-not-found clusterrolebinding.rbac.authorization.k8s.io/netchecker-server-events",
	}
	if r.err != nil || !slices.Equal(deleted, want) {
		t.Errorf("%v: %q, want %q\n%s", r.err, deleted, want, r.output)
	}
}

// stored is a cluster in which an earlier run has stored settings, each as NAME=VALUE.
func stored(settings ...string) cluster {
	var data []string
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		data = append(data, fmt.Sprintf("%q:%q", name, base64.StdEncoding.EncodeToString([]byte(value))))
	}
	return cluster{"*'get secret/netchecker-settings '*": "echo '{" + strings.Join(data, ",") + "}'"}
}

func TestScript_KeepsATagOnlyWithinItsRelease(t *testing.T) {
	t.Parallel()
	image := func(r run) string { return workloads(t, r.written(t))["netchecker-agent"].Spec.Containers[0].Image }
	first := script(t, nil, nil)
	settings := parse(t, "stdin", []byte(first.stdin))["Secret netchecker/netchecker-settings"].(*corev1.Secret).Data
	release := string(settings["RELEASE"])
	if len(settings) != 1 || image(first) != "netchecker-agent:"+release {
		t.Fatalf("a run with defaults installs %s and stores %q", image(first), settings)
	}
	for _, c := range []struct{ release, tag, env, want string }{
		{release, "IMAGE_TAG=mine", "", "mine"},
		{release, "AGENT_IMAGE_TAG=mine", "IMAGE_TAG=next", "next"},
		{"v0.1.0", "IMAGE_TAG=v0.1.0", "", release},
		{"v0.1.0", "IMAGE_TAG=mine", "IMAGE_TAG=", release},
	} {
		got := image(script(t, stored("RELEASE="+c.release, c.tag), strings.Fields(c.env)))
		if got != "netchecker-agent:"+c.want {
			t.Errorf("%v: %s", c, got)
		}
	}
	r := script(t, stored("RELEASE=v0.1.0", "IMAGE_TAG=mine"), nil)
	if !strings.Contains(r.output, "IMAGE_TAG=mine was chosen for another release") || len(r.changes()) > 0 {
		t.Errorf("%q after %s", r.changes(), r.output)
	}
}

func TestScript_ResetsWhatDependsOnASetting(t *testing.T) {
	t.Parallel()
	c := stored("WEBHOOK_URL=https://a", "WEBHOOK_SECRET=b", "WEB_CONFIG_SECRET=c", "WEB_CONFIG_TLS=true")
	same(t, script(t, c, []string{"WEBHOOK_URL=", "WEB_CONFIG_SECRET="}).written(t), script(t, nil, nil).written(t))
}

func TestScript_LosesNoFileOfTheUser(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	in := func(name string) string { return filepath.Join(dir, name) }
	write := func(name, text string) {
		if err := os.WriteFile(in(name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	deploy := func(env ...string) {
		if r := script(t, nil, append(env, "KUBE_DIR="+dir)); r.err != nil {
			t.Fatal(r.output)
		}
	}
	copied := read(root + "/base/rbac.yaml")
	write("mon.yml", "mine")
	write("mon.yml.orig", "older")
	write("netchecker-canary.yml", "my canary")
	write("netchecker-rbac.yml", copied)
	write("netchecker-crd.yml", "# Code generated by make manifests from an earlier run\n")
	deploy("DISABLE_CHECKS=canary")
	edited := read(in("netchecker-agent-ds.yml")) + "# mine\n"
	write("netchecker-agent-ds.yml", edited)
	deploy("DISABLE_CHECKS=canary", "HOST_AGENTS=false", "AGENT_ARGS=-probeurls=http://$(MY_HOST_IP)/?TOKEN")
	for name, want := range map[string]string{
		"mon.yml.orig": "older", "mon.yml.orig.2": "mine", "netchecker-canary.yml": "my canary",
		"netchecker-rbac.yml.orig": copied, "netchecker-agent-ds.yml.orig": edited,
		"netchecker-agent-hostnet-ds.yml": "",
	} {
		if got := read(in(name)); got != want {
			t.Errorf("%s: %.80q, want %.80q", name, got, want)
		}
	}
	if moved, _ := filepath.Glob(in("*.orig*")); len(moved) != 4 {
		t.Errorf("moved aside: %q", moved)
	}
	if info, err := os.Stat(in("netchecker-agent-ds.yml")); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("a file with a token: %v, %v", info, err)
	}
}

func TestScript_ChangesNothingAfterAFailedRead(t *testing.T) {
	t.Parallel()
	for _, what := range []string{
		"secret/netchecker-settings", "deployment/netchecker-server", "configmap/netchecker-accepted-findings",
		"namespace/netchecker", "crd", "-f", "-A",
	} {
		for _, purge := range []string{"PURGE=false", "PURGE=true"} {
			r := script(t, cluster{"*'get " + what + " '*": "exit 1"}, []string{purge})
			if r.err == nil || len(r.changes()) > 0 {
				t.Errorf("%s without %s: %v, %q", purge, what, r.err, r.changes())
			}
		}
	}
}

// TestNoCluster: without an answer nothing is written or changed.
func TestNoCluster(t *testing.T) {
	r := script(t, cluster{"'get nodes'": "echo refused >&2; exit 1"}, nil)
	if r.err == nil || !strings.Contains(r.output, "kubectl get nodes: failed, so nothing was changed") ||
		len(r.calls) != 1 {
		t.Errorf("%v %q %s", r.err, r.calls, r.output)
	}
}

// TestKubectlFails: whatever fails ends the script, which says so in its exit status.
func TestKubectlFails(t *testing.T) {
	for _, pattern := range []string{
		"*netchecker-ns.yml", "*'get secret'*", "'create -f -'", "*netchecker-rbac.yml",
		"*agent-ds.yml", "'get crd'*",
	} {
		r := script(t, cluster{pattern: "echo forbidden >&2; exit 1"}, nil)
		if r.err == nil || strings.Contains(r.output, "DONE") {
			t.Errorf("%s failed and the script went on: %s", pattern, r.output)
		}
	}
}

// TestEveryVariableIsSaid holds the help, from which the reference is generated, against the code.
func TestEveryVariableIsSaid(t *testing.T) {
	text, help := read(root+"/deploy.sh"), script(t, nil, nil, "--help").output
	defaults := regexp.MustCompile(`(?m)^([A-Z_]+)=\$\{(?:1:-\$\{)?[A-Z_]+:-([^}]*)\}`).FindAllStringSubmatch(text, -1)
	if len(defaults) < 20 {
		t.Fatalf("%d variables only", len(defaults))
	}
	if !strings.HasPrefix(help, "Deploys ") {
		t.Errorf("--help begins with %.40q", help)
	}
	list := regexp.MustCompile(`SETTINGS=\(([^)]*)`).FindStringSubmatch(read(root + "/script/settings.sh"))
	settings := strings.Fields(list[1])
	for _, d := range defaults {
		if !strings.Contains(help, d[1]) {
			t.Errorf("--help does not say %s", d[1])
		}
		isStored := slices.Contains(settings, d[1])
		if isStored == slices.Contains([]string{"NS", "KUBE_DIR", "KUBE_USER", "ACCEPTED_FINDINGS"}, d[1]) {
			t.Errorf("%s: stored is %v", d[1], isStored)
		}
	}
}

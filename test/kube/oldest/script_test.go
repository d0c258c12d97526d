package oldest_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// write makes a file in the cluster's home and returns its path.
func (c *cluster) write(t *testing.T, name, text string) string {
	t.Helper()
	file := filepath.Join(c.home, name)
	must(t, os.WriteFile(file, []byte(text), 0o644))
	return file
}

// kubectl runs it with the words of a line.
func (c *cluster) kubectl(t *testing.T, line string) string {
	t.Helper()
	return c.run(t, append([]string{"kubectl"}, strings.Fields(line)...)...)
}

// addOperator creates the types of the Prometheus operator, and some namespaces.
func (c *cluster) addOperator(t *testing.T, namespaces ...string) {
	t.Helper()
	const definition = `{"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
		"metadata": {"name": "%[1]ss.monitoring.coreos.com"}, "spec": {"group": "monitoring.coreos.com",
		"scope": "Namespaced", "names": {"plural": "%[1]ss", "kind": %[2]q}, "versions": [{"name": "v1",
		"served": true, "storage": true,
		"schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}}}]}}`
	for _, kind := range []string{"ServiceMonitor", "PodMonitor", "PrometheusRule"} {
		c.kubectl(t, "create -f "+c.write(t, "crd.json", fmt.Sprintf(definition, strings.ToLower(kind), kind)))
		must(t, c.AwaitDefinition(t.Context(), strings.ToLower(kind)+"s.monitoring.coreos.com"))
	}
	for _, namespace := range namespaces {
		c.kubectl(t, "create namespace "+namespace)
	}
}

// applied returns what was last applied to each object with netchecker's label, except for the stored settings.
func (c *cluster) applied(t *testing.T, moreKinds string) []string {
	t.Helper()
	out, err := c.try(t, "kubectl", "get", "-A", "-l", ours,
		"crd,clusterroles,clusterrolebindings,priorityclasses,roles,rolebindings,deploy,ds,cronjobs,svc,cm,secrets"+
			moreKinds,
		"-o", `jsonpath={range .items[*]}{.kind} {.metadata.namespace}/{.metadata.name} {.data.password}`+
			`{.metadata.annotations.kubectl\.kubernetes\.io/last-applied-configuration}{"\n"}{end}`)
	must(t, err)
	return slices.DeleteFunc(strings.Split(out, "\n"), func(line string) bool {
		return line == "" || strings.HasPrefix(line, "Secret ") && strings.Contains(line, "/netchecker-settings ")
	})
}

const monitors = ",servicemonitors,podmonitors,prometheusrules"

func wantSame(t *testing.T, when string, got, want []string) {
	t.Helper()
	for _, line := range slices.Concat(got, want) {
		if slices.Contains(got, line) != slices.Contains(want, line) {
			t.Errorf("%s, wanted %v: %.3000s", when, slices.Contains(want, line), line)
		}
	}
}

// refused runs a command that must fail with a message.
func (c *cluster) refused(t *testing.T, message string, command ...string) {
	t.Helper()
	if out, err := c.try(t, command...); err == nil || !strings.Contains(out, message) {
		t.Errorf("%q: %v, want %q in\n%s", command, err, message, out)
	}
}

func (c *cluster) manySettings(t *testing.T) []string {
	return []string{
		"NODE_PORT=31999", "SERVER_PORT=9081", "PROBE_PORT=9095", "GOSSIP_PORT=9096", "AGENT_REPORT_INTERVAL=15",
		"REGISTRY=r.example.org:5000/team", "PULL_SECRETS=a,b", "DATA_VOLUME=pvc:history", "SERVER_NODE=node2",
		"USE_ETCD_ENDPOINT=true", "ETCD_ENDPOINT=https://192.0.2.1:2379,https://192.0.2.2:2379", "ETCD_SECRET=etcd",
		"PROBE_PROTOCOL=tcp", "AUTH=none", "EVIDENCE=privileged", "READ_PODS_IN=default,kube-system",
		"IGNORE_GAPS=node:gpu-*", "DISABLE_CHECKS=lookups", "DNS_SELECTOR=app in (a, b)", "NODE_CONDITIONS=true",
		"ALLOW_OLD_AGENTS=true", "WEB_CONFIG_SECRET=web", "WEB_CONFIG_TLS=true", "ALERTMANAGER_URLS=http://am:9093",
		"ALERTMANAGER_SECRET=am", "WEBHOOK_URL=https://example.org/TOKEN?a=b&c=d", "WEBHOOK_SECRET=hook",
		"OTLP_ENDPOINT=http://otel:4318", "OTLP_SECRET=otel", "TOLERATED_LOSS=0.5%, edge=2%", "TRAFFIC_BUDGET=50000",
		"SERVER_ARGS=-v=6 -services=a=http://a/?TOKEN", "AGENT_ARGS=-auth=none -probeurls=http://it's/?TOKEN",
		"EXTERNAL_URL=https://example.org", "ALERT_LABELS=cluster=berlin", "MON_DETAIL=nodes", "MON_NS=prom",
		"MON_LABELS=release=kps", "MON_ACCOUNT=kps", "MON_CA_SECRET=ca", "MON_AUTH_SECRET=reader", "MON_WATCHDOG=true",
		"ACCEPTED_FINDINGS=" + c.write(t, "accepted.yaml", "- kind: partition\n  reason: it's \"$HOME\"\n"),
	}
}

func TestScript_KeepsSettingsUntilTheyAreReset(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	c.addOperator(t, "monitoring", "prom")
	settings := c.manySettings(t)
	c.run(t, append(settings, script)...)
	first := c.applied(t, monitors)
	must(t, os.Remove(filepath.Join(c.home, "accepted.yaml")))

	out := c.run(t, script)
	wantSame(t, "after a bare run", c.applied(t, monitors), first)
	if !strings.Contains(out, "  DATA_VOLUME=pvc:history\n") || !strings.Contains(out, "  WEBHOOK_URL\n") {
		t.Errorf("the reused settings are not listed:\n%s", out)
	}
	files, err := c.try(t, "sh", "-c", "cat $KUBE_DIR/*")
	must(t, err)
	if strings.Contains(out+strings.Join(first, "")+files, "TOKEN") {
		t.Error("a token is in the output, an object or a file")
	}

	c.kubectl(t, "-n netchecker delete secret netchecker-settings")
	c.run(t, script)
	wantSame(t, "with the settings read from the objects", c.applied(t, monitors), first)

	var resets []string
	for _, setting := range settings {
		name, _, _ := strings.Cut(setting, "=")
		resets = append(resets, name+"=")
	}
	c.kubectl(t, "patch node node2 --subresource=status -p "+
		`{"status":{"conditions":[{"type":"NetcheckerNetworkReady","status":"True"}]}}`)
	c.run(t, append(resets, script)...)
	if strings.Contains(c.kubectl(t, "get node node2 -o jsonpath={.status.conditions}"), "Netchecker") {
		t.Error("the node keeps its condition")
	}
	isPassword := func(line string) bool { return strings.Contains(line, "-password ") } // and its copy
	reset := slices.DeleteFunc(c.applied(t, monitors), isPassword)
	c.run(t, "PURGE=true", script)
	wantSame(t, "after PURGE", c.applied(t, monitors), nil)
	if left := c.kubectl(t, "get namespace netchecker --ignore-not-found -o name"); left != "" {
		t.Errorf("the script's own namespace stays: %s", left)
	}
	c.run(t, script)
	wantSame(t, "after resetting", reset, slices.DeleteFunc(c.applied(t, monitors), isPassword))
}

func TestScript_ChangesNothingOfOthers(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	c.kubectl(t, "create namespace netchecker")
	c.run(t, "helm", "install", "netchecker", current+chart, "--namespace=ops", "--create-namespace")
	release := c.applied(t, "")
	c.refused(t, "is managed by Helm", script)
	c.refused(t, "is managed by Helm", "PURGE=true", script, "ops")
	c.run(t, "PURGE=true", script)
	wantSame(t, "beside Helm", c.applied(t, ""), release)
	c.run(t, "helm", "uninstall", "netchecker", "--namespace=ops")

	c.addOperator(t, "monitoring")
	c.run(t, script, "tools")
	other := c.applied(t, monitors)
	c.refused(t, "belongs to the installation in tools", script)
	c.run(t, "PURGE=true", script)
	wantSame(t, "beside another installation", c.applied(t, monitors), other)

	c.kubectl(t, "-n tools create configmap mine")
	c.kubectl(t, "-n tools label configmap mine "+ours)
	if out := c.run(t, "PURGE=true", script, "tools"); !strings.HasSuffix(out, "make\n  ConfigMap/mine\nDONE\n") {
		t.Errorf("PURGE does not name just the user's object:\n%s", out)
	}
	c.kubectl(t, "-n tools get configmap mine")

	// The user's namespace has the label only while host agents need it.
	const level = `get namespace netchecker -o jsonpath={.metadata.labels.pod-security\.kubernetes\.io/enforce}`
	c.kubectl(t, "-n netchecker create secret generic netchecker-password --from-literal=password=mine")
	for _, step := range [][2]string{{"HOST_AGENTS=false", ""}, {"HOST_AGENTS=", "privileged"}, {"PURGE=true", ""}} {
		c.run(t, step[0], script)
		if got := c.kubectl(t, level); got != step[1] {
			t.Errorf("%s: PodSecurity %q, want %q", step[0], got, step[1])
		}
	}
	c.kubectl(t, "-n netchecker get secret netchecker-password")
	c.kubectl(t, "label namespace netchecker pod-security.kubernetes.io/enforce=restricted")
	c.refused(t, "enforces PodSecurity restricted", script)
}

func TestScript_ReplacesTheOriginal(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	c.addOperator(t, "monitoring", "netchecker")
	c.kubectl(t, "-n netchecker create -f testdata/original.yaml")
	// kubectl warns of objects that were not applied.
	if out, err := c.try(t, script); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	c.awaitPods(t, allPods("v3.0.0", anyNode)...)
	port := c.kubectl(t, "-n netchecker get svc netchecker-service -o jsonpath={.spec.ports[*].nodePort}")
	if port != "31555" {
		t.Errorf("node port %s", port)
	}
}

func TestScript_OutlastsADeadNode(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	c.run(t, "SERVER_NODE=node1", script)
	c.awaitPods(t, allPods("v3.0.0", "node1.example.org")...)
	c.kubectl(t, "patch node node2 --subresource=status -p "+
		`{"status":{"conditions":[{"type":"Ready","status":"Unknown"}]}}`)
	if out := c.run(t, "IMAGE_TAG=next", script); !strings.Contains(out, "until they are: node2\n") {
		t.Errorf("the dead node is not named:\n%s", out)
	}
	c.awaitPods(t, "netchecker-server next node1.example.org",
		"netchecker-agent next node1.example.org", "netchecker-agent-hostnet next node1.example.org",
		"netchecker-agent v3.0.0 node2", "netchecker-agent-hostnet v3.0.0 node2")
	// kubectl warns of a forced deletion.
	out, err := c.try(t, "PURGE=true", script)
	if err != nil || !strings.Contains(out, `"netchecker" deleted`+"\nDONE") {
		t.Fatalf("%v\n%s", err, out)
	}
	c.awaitRemoval(t)
}

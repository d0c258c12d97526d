package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"netchecker/mesh/diagnose"
	"netchecker/test/kube/cluster"
)

func (w *world) findings(t *testing.T) ([]diagnose.Finding, error) {
	_, body, err := w.get(t.Context(), "/api/v1/findings")
	var answer struct{ Findings []diagnose.Finding }
	if err == nil {
		err = json.Unmarshal([]byte(body), &answer)
	}
	return answer.Findings, err
}

// awaitFindings waits until the open findings are exactly those that begin with the given texts, in any order.
func (w *world) awaitFindings(t *testing.T, within time.Duration, summaries ...string) {
	t.Helper()
	for began := time.Now(); ; time.Sleep(time.Second) {
		open, err := w.findings(t)
		var have []string
		for _, f := range open {
			have = append(have, f.Summary)
		}
		isMissing := func(want string) bool {
			return !slices.ContainsFunc(have, func(s string) bool { return strings.HasPrefix(s, want) })
		}
		if err == nil && len(have) == len(summaries) && !slices.ContainsFunc(summaries, isMissing) {
			t.Logf("after %.0f s: %q", time.Since(began).Seconds(), have)
			return
		}
		if time.Since(began) > within {
			t.Fatalf("after %v: %q, %v; want %q", within, have, err, summaries)
		}
	}
}

// runCanary replaces the current canary with a new one, so that a test need not wait for the schedule.
func (w *world) runCanary(t *testing.T) {
	t.Helper()
	w.suspendCanaries(t)
	w.kubectl(t, "-n", "netchecker", "create", "job", fmt.Sprint("netchecker-canary-", time.Now().Unix()),
		"--from=cronjob/netchecker-canary")
}

func (w *world) suspendCanaries(t *testing.T) {
	t.Helper()
	w.kubectl(t, "-n", "netchecker", "patch", "cronjob/netchecker-canary", "-p", `{"spec": {"suspend": true}}`)
	w.kubectl(t, "-n", "netchecker", "delete", "jobs", "--all", "--cascade=foreground")
}

func (w *world) scheduleCanaries(t *testing.T) {
	w.kubectl(t, "-n", "netchecker", "delete", "jobs", "--all", "--cascade=foreground")
	w.kubectl(t, "-n", "netchecker", "patch", "cronjob/netchecker-canary", "-p", `{"spec": {"suspend": false}}`)
}

// changesAreNotApplied freezes kube-proxy on one node, and cuts CoreDNS from the API server.
func changesAreNotApplied(t *testing.T, w *world) {
	dns, err := w.Client().CoreV1().Pods("kube-system").List(t.Context(),
		metav1.ListOptions{LabelSelector: "k8s-app=kube-dns"})
	if err != nil {
		t.Fatal(err)
	}
	pod, victim := dns.Items[0], w.victim(t)
	host := w.Nodes[slices.IndexFunc(w.Nodes, func(n *cluster.Node) bool { return n.Name == pod.Spec.NodeName })]
	defer w.scheduleCanaries(t)
	if err := victim.Proxy.Freeze(); err != nil {
		t.Fatal(err)
	}
	nft(t, host, fmt.Sprintf(`chain api { type filter hook forward priority 0
		ip saddr %[1]s tcp dport 6443 drop; ip daddr %[1]s tcp sport 6443 drop; }`, pod.Status.PodIP))
	repair := sync.OnceFunc(func() {
		if err := victim.Proxy.Thaw(); err != nil {
			t.Error(err)
		}
		mend(t, w, host)
	})
	defer repair()
	w.runCanary(t)
	stale := []string{"Service rules are stale on " + victim.Name + ".",
		"DNS records are stale at " + pod.Name + " on " + host.Name}
	w.awaitFindings(t, patience, stale...)

	w.kubectl(t, "-n", "netchecker", "delete", "jobs", "--all", "--cascade=foreground")
	time.Sleep(15 * time.Second) // longer than any finding takes to close
	w.awaitFindings(t, 0, stale...)

	repair()
	w.runCanary(t)
	w.awaitFindings(t, 2*patience) // CoreDNS waits for its connection to time out
}

// idlePods returns a Deployment whose pods do nothing on a node, or on any for "".
func idlePods(name, node string, replicas int) string {
	return fmt.Sprintf(`apiVersion: apps/v1
kind: Deployment
metadata: {name: %[1]s, namespace: default}
spec:
  replicas: %[3]d
  selector: {matchLabels: {app: %[1]s}}
  template:
    metadata: {labels: {app: %[1]s}}
    spec:
      nodeName: %[2]q
      terminationGracePeriodSeconds: 1
      containers: [{name: idle, image: "localhost/pause:1", imagePullPolicy: Never}]
`, name, node, replicas)
}

// addressesAreExhausted fills the store of host-local on one node, where a pod of kube-system then cannot start.
func addressesAreExhausted(t *testing.T, w *world) {
	victim := w.victim(t)
	inStore := func(script string) {
		if _, err := victim.Exec(t.Context(), "sh", "-c", "cd /run/cni/ipam/pods && "+script); err != nil {
			t.Fatal(err)
		}
	}
	subnet := "10.244." + strings.TrimPrefix(victim.Name, "node") + "."
	inStore("for i in $(seq 2 254); do [ -e " + subnet + "$i ] || printf leaked >" + subnet + "$i; done")
	system := strings.Replace(idlePods("waiting", victim.Name, 1), "namespace: default", "namespace: kube-system", 1)
	defer w.apply(t, system)()
	w.awaitFindings(t, 2*patience,
		"New pods get no address on "+victim.Name+". The kubelet cannot set up the network of ")
	inStore("rm $(grep -lx leaked 10.*)")
	w.kubectl(t, "-n", "kube-system", "rollout", "status", "deployment/waiting", "--timeout=120s")
	w.awaitFindings(t, 10*time.Minute+patience)
}

// churnIsSilent replaces pods all the time, and in between rolls out CoreDNS and the agents and drains a node.
// NETCHECKER_CHURN is how long, by default six minutes, in which the schedule starts a canary.
func churnIsSilent(t *testing.T, w *world) {
	length := 6 * time.Minute
	if text := os.Getenv("NETCHECKER_CHURN"); text != "" {
		var err error
		if length, err = time.ParseDuration(text); err != nil {
			t.Fatal(err)
		}
	}
	x := w.watch(t)
	defer w.apply(t, idlePods("churn", "", 4))()
	churn := func() {
		for began := time.Now(); time.Since(began) < length/3; time.Sleep(15 * time.Second) {
			w.kubectl(t, "delete", "pods", "-l=app=churn", "--wait=false")
		}
	}
	churn()
	w.kubectl(t, "-n", "kube-system", "rollout", "restart", "deployment/coredns")
	w.trafficDuring(t, churn)
	w.kubectl(t, "-n", "netchecker", "rollout", "restart", "daemonsets")
	w.rolledOut(t)
	node := w.victim(t).Name
	w.kubectl(t, "drain", node, "--ignore-daemonsets", "--delete-emptydir-data", "--timeout=120s")
	w.kubectl(t, "uncordon", node)
	churn()
	x.end(t)
	_, text, err := w.get(t.Context(), "/api/v1/matrix?format=text&detail=full")
	if err != nil || strings.Contains(text, "canary pod") || !strings.Contains(text, "egress are not checked") {
		t.Errorf("want a canary that has answered, and a note on egress: %v\n%s", err, text)
	}
}

// brokenConnectionsAreListed has a node reset the connections between pods that began before its rule.
func brokenConnectionsAreListed(t *testing.T, w *world) {
	victim := w.victim(t)
	r := w.startTest(t, "--duration=1h", "-o=json")
	r.awaitProgress("watching")
	nft(t, victim, `chain forget { type filter hook forward priority -10; ct state new ct mark set 7
		ip saddr 10.244.0.0/16 ip daddr 10.244.0.0/16 meta l4proto tcp ct mark != 7 reject with tcp reset; }`)
	const broken = "Established connections of pods break "
	w.awaitFindings(t, patience, broken)
	r.awaitProgress("[1-9] interruption")
	mend(t, w, victim)
	r.signal("INT")
	<-r.ended
	result := r.result()
	if result.Status != "failing" || !strings.Contains(fmt.Sprint(result.Interruptions), broken) {
		t.Errorf("want a failure with the broken connections: %s", r.file("stdout"))
	}
	t.Log(result.Interruptions)
	w.awaitFindings(t, patience)
}

// missingObjectsAreGaps removes the canary and a right.
func missingObjectsAreGaps(t *testing.T, w *world) {
	defer w.deploy(t)
	w.kubectl(t, "-n", "netchecker", "delete", "cronjob/netchecker-canary", "service/netchecker-canary",
		"rolebinding/netchecker-server-events")
	w.kubectl(t, "-n", "netchecker", "rollout", "restart", "deployment/netchecker-server")
	w.rolledOut(t)
	admin := person{w, t, w.Kubeconfig}
	await(t, "both gaps are listed", func() error {
		out, err := admin.runs(t.Context(), "kubectl", "netcheck", "matrix")
		if !strings.Contains(out, "netchecker-canary does not exist") || !strings.Contains(out, "watch events") {
			return fmt.Errorf("%v: %s", err, out)
		}
		return nil
	})
	out, err := admin.runs(t.Context(), "kubectl", "netcheck", "check")
	if t.Log(out); err != nil {
		t.Error(err)
	}
}

// felixIsFrozen stops Calico's agent on the node of the canary. Its CNI plugin still sets pods up, but nothing admits
// their traffic.
func felixIsFrozen(t *testing.T, w *world) {
	defer w.scheduleCanaries(t)
	w.runCanary(t)
	await(t, "a canary answers", func() error {
		_, text, err := w.get(t.Context(), "/api/v1/matrix?format=text&detail=full")
		if err == nil && strings.Contains(text, "no canary pod has answered") {
			return fmt.Errorf("the matrix says: %s", text)
		}
		return err
	})
	victim := w.victim(t)
	for _, n := range w.Nodes {
		if n != victim {
			w.kubectl(t, "cordon", n.Name)
			defer w.kubectl(t, "uncordon", n.Name)
		}
	}
	signalFelix(t, victim, "STOP")
	w.runCanary(t)
	w.awaitFindings(t, patience, "New pods on "+victim.Name+" are not reached.")
	signalFelix(t, victim, "CONT")
	w.awaitFindings(t, patience)
}

func signalFelix(t *testing.T, n *cluster.Node, name string) {
	signalProgram(t, n, "^/?calico-node -felix$", name)
}

// signalProgram signals the processes in a node's network namespace whose command lines match a pattern.
func signalProgram(t *testing.T, n *cluster.Node, pattern, name string) {
	script := `for p in $(pgrep -f '` + pattern + `'); do ` +
		`[ "$(readlink /proc/$p/ns/net)" != "$(readlink /proc/self/ns/net)" ] || { kill -` + name +
		` $p; echo $p; }; done`
	if out, err := n.Exec(t.Context(), "sh", "-c", script); err != nil || out == "" {
		t.Fatalf("no process matches %s on %s: %v", pattern, n.Name, err)
	}
}

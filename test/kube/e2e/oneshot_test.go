package e2e

import (
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"netchecker/test/kube/cluster"
)

// testRun is a process of netcheck test. Its files are in dir.
type testRun struct {
	*world
	t     *testing.T
	dir   string
	ended chan error
}

// startTest starts netcheck test beside the control plane.
func (w *world) startTest(t *testing.T, args ...string) *testRun {
	t.Helper()
	r := &testRun{world: w, t: t, dir: t.TempDir(), ended: make(chan error, 1)}
	script := `cd "$0"; echo $$ >pid; exec "$@" >stdout 2>stderr`
	command := []string{"-c", script, r.dir, filepath.Join(w.root, "bin", "netcheck"), "test", "--junit=junit.xml"}
	go func() {
		_, err := w.Exec(t.Context(), "sh", append(command, args...)...)
		r.ended <- err
	}()
	return r
}

func (r *testRun) file(name string) string {
	text, _ := os.ReadFile(filepath.Join(r.dir, name)) // it may not exist yet
	return string(text)
}

// testResult is the output of netcheck test -o json.
type testResult struct {
	Status, Namespace string
	Seconds           float64
	Checks            []testCheck
	Interruptions     []struct{ Start, End, Message string }
}

type testCheck struct{ Name, Status, Message string }

func (r *testRun) result() (result testResult) {
	r.t.Helper()
	if err := json.Unmarshal([]byte(r.file("stdout")), &result); err != nil {
		r.t.Fatal(err)
	}
	return result
}

func (r *testRun) awaitProgress(pattern string) {
	r.t.Helper()
	await(r.t, "the progress "+pattern, func() error {
		if progress := r.file("stderr"); !regexp.MustCompile(pattern).MatchString(progress) {
			return fmt.Errorf("so far:\n%s%s", progress, r.file("stdout"))
		}
		return nil
	})
}

func (r *testRun) signal(name string) {
	r.t.Helper()
	if _, err := r.Exec(r.t.Context(), "sh", "-c", "kill -"+name+" "+r.file("pid")); err != nil {
		r.t.Fatal(err)
	}
}

// outcome waits for the end. It returns the exit status, and the cause and message of JUnit's first failure. The
// message of a run that passes is its output.
func (r *testRun) outcome() (status int, cause, message string) {
	r.t.Helper()
	if exit, ok := errors.AsType[*exec.ExitError](<-r.ended); ok {
		status = exit.ExitCode()
	}
	r.t.Logf("\n%s%s", r.file("stderr"), r.file("stdout"))
	var report struct {
		Failures []struct {
			Message string `xml:"message,attr"`
		} `xml:"testsuite>testcase>failure"`
	}
	if err := xml.Unmarshal([]byte(r.file("junit.xml")), &report); err != nil {
		r.t.Fatalf("JUnit: %v", err)
	}
	if message = r.file("stdout"); len(report.Failures) > 0 {
		cause, message, _ = strings.Cut(report.Failures[0].Message, ": ")
	}
	return status, cause, message
}

// want compares the outcome, and looks for texts in its message.
func (r *testRun) want(status int, cause string, texts ...string) {
	r.t.Helper()
	got, gotCause, message := r.outcome()
	if got != status || gotCause != cause {
		r.t.Errorf("exit status %d with cause %q, want %d with %q", got, gotCause, status, cause)
	}
	for _, text := range texts {
		if !strings.Contains(message, text) {
			r.t.Errorf("no %q in: %s", text, message)
		}
	}
}

// routePods gives the API server a way to the pods, as a control plane has that runs the CNI.
func (w *world) routePods(t *testing.T, nodes ...*cluster.Node) {
	for _, n := range nodes {
		subnet := w.kubectl(t, "get", "node", n.Name, "-o=jsonpath={.spec.podCIDR}")
		if _, err := w.Exec(t.Context(), "ip", "route", "replace", subnet, "via", n.Address); err != nil {
			t.Fatal(err)
		}
	}
}

// together runs subtests at the same time.
func together(t *testing.T, w *world, parts ...part) {
	var group sync.WaitGroup
	for _, p := range parts {
		group.Go(func() { t.Run(p.name, func(t *testing.T) { p.run(t, w) }) })
	}
	group.Wait()
}

// oneShotPasses runs netcheck test on a healthy cluster.
func oneShotPasses(t *testing.T, w *world) {
	r := w.startTest(t, "-o", "json")
	r.want(0, "")
	result := r.result()
	t.Logf("FIGURE a healthy cluster takes %.1f s", result.Seconds)
	isOpen := func(c testCheck) bool { return c.Status != "ok" }
	if len(result.Checks) != 12 || slices.ContainsFunc(result.Checks, isOpen) {
		t.Errorf("want 12 checks that pass: %+v", result.Checks)
	}
	if left := w.kubectl(t, "get", "namespace", result.Namespace, "--ignore-not-found"); left != "" {
		t.Errorf("it ended before its namespace was gone: %s", left)
	}
}

// oneShotFaults runs netcheck test beside an installation, with faults that exist before it starts.
func oneShotFaults(t *testing.T, w *world) {
	w.routePods(t, w.Nodes...)
	before, victim := w.objects(t), w.victim(t)
	t.Run("NodePortBroken", func(t *testing.T) {
		nft(t, victim, "chain in { type filter hook prerouting priority -300; "+
			"tcp flags syn / syn,ack tcp dport 30000-32767 drop; }")
		defer mend(t, w, victim)
		w.startTest(t).want(2, "node_port_unreachable", victim.Name)
	})
	t.Run("DNSDown", func(t *testing.T) {
		scaleDNS(0)(t, w, nil)
		defer scaleDNS(1)(t, w, nil)
		w.startTest(t).want(2, "dns_server_down")
	})
	w.awaitAllOK(t)
	await(t, "nothing is left", func() error { return w.onlyHas(t, before) })
}

// onlyHas reports objects of netcheck test. The installation beside it creates others of its own.
func (w *world) onlyHas(t *testing.T, before []string) error {
	left := slices.DeleteFunc(w.objects(t), func(o string) bool {
		return slices.Contains(before, o) || strings.HasPrefix(o, "agents.network-checker.ext netchecker/")
	})
	if len(left) > 0 {
		return fmt.Errorf("left: %q", left)
	}
	return nil
}

// oneShotObstacles runs netcheck test with nothing installed, several runs at once.
func oneShotObstacles(t *testing.T, w *world) {
	w.routePods(t, w.Nodes...)
	before := w.objects(t)
	limited := w.limitedAccount(t)
	together(t, w,
		part{"WrongRegistry", func(t *testing.T, w *world) {
			w.startTest(t, "--registry=127.0.0.1:1/none").want(1, "image_pull", "127.0.0.1:1/none/netchecker-server")
		}},
		part{"CtrlC", func(t *testing.T, w *world) {
			r := w.startTest(t)
			r.awaitProgress("installing in namespace")
			r.signal("INT")
			r.want(1, "interrupted")
		}},
		part{"KilledWithoutImage", func(t *testing.T, w *world) {
			w.killTest(t, "--timeout=30s", "--registry=127.0.0.1:1/none")
		}},
		part{"KilledWithoutIPAddress", func(t *testing.T, w *world) {
			w.killTest(t, "--timeout=45s", "--kubeconfig="+limited)
		}},
		part{"Interruption", reportsInterruption},
	)
	t.Run("OddNodesAndNoHostNetwork", func(t *testing.T) { oddCluster(t, w) })
	w.kubectl(t, "delete", "clusterrole,clusterrolebinding", "limited")
	w.kubectl(t, "-n", "default", "delete", "serviceaccount", "limited")
	w.asBefore(t, before)
}

// killTest kills a run once it has created the server. The caller waits for the cluster to remove its objects.
func (w *world) killTest(t *testing.T, args ...string) {
	r := w.startTest(t, args...)
	r.awaitProgress("waiting|retrying")
	r.signal("KILL")
	<-r.ended
	if out := r.file("stderr"); strings.Contains(out, "removing") {
		t.Errorf("it cleaned up before it was killed:\n%s", out)
	}
}

// limitedAccount returns a kubeconfig with the rights that the manual lists, but for the IPAddress, which old clusters
// lack. Before it grants them, netcheck test must list them and create nothing.
func (w *world) limitedAccount(t *testing.T) string {
	kubeconfig := w.account(t, "limited")
	r := w.startTest(t, "--kubeconfig="+kubeconfig)
	r.want(1, "missing_rights", "namespaces: create, patch, delete", "daemonsets.apps: ", "pods/portforward: create")
	if progress := r.file("stderr"); strings.Contains(progress, "installing") {
		t.Errorf("it went on without rights:\n%s", progress)
	}
	page, err := os.ReadFile(filepath.Join(w.root, "docs", "reference", "diagnostics.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, rules, _ := strings.Cut(string(page), "\nrules:\n")
	rules, _, _ = strings.Cut(rules, "\n```")
	role := "apiVersion: rbac.authorization.k8s.io/v1\nkind: ClusterRole\nmetadata: {name: limited}\nrules:\n" +
		strings.ReplaceAll(rules, "ipaddresses", "none")
	if _, err := w.Kubectl(t.Context(), role, "create", "-f", "-"); err != nil {
		t.Fatal(err)
	}
	w.kubectl(t, "create", "clusterrolebinding", "limited", "--clusterrole=limited", "--serviceaccount=default:limited")
	await(t, "the role is in force", func() error {
		_, err := w.Exec(t.Context(), "kubectl", "--kubeconfig="+kubeconfig, "auth", "can-i", "create", "namespaces")
		return err
	})
	return kubeconfig
}

// reportsInterruption breaks the overlay during --duration, and stops the watch after the repair.
func reportsInterruption(t *testing.T, w *world) {
	r := w.startTest(t, "--duration=1h", "-o=json")
	r.awaitProgress("watching")
	await(t, "the other runs have ended", func() error {
		if list := w.kubectl(t, "get", "namespaces", "-o=name"); strings.Count(list, "netcheck-test-") > 1 {
			return errors.New(list)
		}
		return nil
	})
	cutOverlay(t, w, w.Nodes[2])
	r.awaitProgress("[1-9] interruption")
	mend(t, w, w.Nodes[2])
	r.signal("INT")
	<-r.ended
	result := r.result()
	if result.Status != "failing" || len(result.Interruptions) == 0 {
		t.Errorf("want a failure with an interruption: %s", r.file("stdout"))
	}
	t.Logf("%s%v", r.file("stderr"), result.Interruptions)
}

// oddNodes have no kubelet.
const oddNodes = `
apiVersion: v1
kind: Node
metadata: {name: dead, labels: {kubernetes.io/os: linux}}
---
apiVersion: v1
kind: Node
metadata: {name: windows, labels: {kubernetes.io/os: windows}}
`

func oddCluster(t *testing.T, w *world) {
	const refusal = "hostNetwork is not allowed here"
	defer w.apply(t, oddNodes+policy(refusal, "", "pods", "!has(object.spec.hostNetwork)"))()
	w.awaitRefusal(t, refusal, "run", "p", "--image=none", `--overrides={"spec": {"hostNetwork": true}}`)
	together(t, w,
		part{"StartingNode", func(t *testing.T, w *world) {
			w.startTest(t, "--skip=host-network").want(1, "node_not_ready", "dead (NotReady", "windows (not Linux)")
		}},
		part{"SelectedNodes", func(t *testing.T, w *world) {
			r := w.startTest(t, "--node-selector=kubernetes.io/hostname in (node1, node2)")
			r.want(1, "no_host_agents", refusal, "--skip host-network")
			if !strings.Contains(r.file("stdout"), "2 nodes tested") {
				t.Error("the list of checks does not say that 2 nodes were tested")
			}
		}},
		part{"SkippedHosts", func(t *testing.T, w *world) {
			w.startTest(t, "--node-selector=kubernetes.io/hostname in (node1, node2)", "--skip=host-network").
				want(0, "", "2 nodes tested", "skipped: host network")
		}},
	)
}

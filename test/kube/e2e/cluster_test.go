// Package e2e is netchecker on a real Kubernetes cluster, as an operator puts it there: images from
// make image, deploy/deploy.sh unmodified, faults in the network of the nodes.
package e2e

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"netchecker/test/kube/cluster"
)

// patience is how long a test waits for what must come: many times what it takes, since machines
// that run tests are slow now and then. How long it really took is logged.
const patience = 3 * time.Minute

// world is a cluster with netchecker on it.
type world struct {
	*cluster.Cluster
	root string // of the project
	kube string // the script's KUBE_DIR
	env  []string
	port int
	// password is the generated one as of the last rollout; nil before.
	password atomic.Pointer[string]
	// read, unless nil, replaces the node port in get.
	read func(ctx context.Context, path string) (status int, body string, err error)
}

// part is something done with netchecker on a cluster, which it leaves healthy for the next one.
type part struct {
	name string
	run  func(*testing.T, *world)
}

// TestCluster_Sample is the shortest test of a cluster: an installation, one fault and netcheck test.
func TestCluster_Sample(t *testing.T) {
	w := bringUp(t, cluster.Config{})
	w.deploy(t)
	w.routePods(t, w.Nodes...)
	w.try(t, []part{
		{"AllPathsAreOK", allPathsAreOK},
		{"NetcheckTestPasses", oneShotPasses},
		{"TheOverlayOfANodeIsCut", overlayIsCut},
		{"APrintedInspectionEndsAFault", printedInspectionEndsFault},
		{"AnInspectionPassesAClosedKubelet", inspectionPassesClosedKubelet},
	})
}

// TestAClusterInUse looks at netchecker as people, programs and faults do.
func TestAClusterInUse(t *testing.T) {
	w := bringUp(t, cluster.Config{ProxyMode: "nftables"})
	w.deploy(t)
	w.try(t, []part{
		{"AllPathsAreOK", allPathsAreOK},
		{"TheAPIServerIsProbed", apiServerIsProbed},
		{"TheOriginalContractHolds", contractHolds},
		{"APersonHasKubectlAlone", kubectlNetcheck},
		{"DeployingAgainChangesNothing", deployingAgain},
		{"AFaultShowsOnItsPaths", faults},
		{"ConditionsNameTheBrokenNode", nodeConditions},
		{"PrometheusFiresAndResolves", prometheusFires},
		{"EveryAlertFires", everyAlertFires},
		{"ThePodsAreCalm", podsAreCalm},
		{"NetcheckTestNamesFaults", oneShotFaults},
	})
}

// TestAClusterWithRules imitates the firewalls, policies and tools of managed clusters.
func TestAClusterWithRules(t *testing.T) {
	w := bringUp(t, cluster.Config{})
	w.routePods(t, w.Nodes...)
	for _, p := range []part{
		{"HelmAnswersAtOnce", helmAnswersAtOnce},
		{"ArgoCDSyncsTwice", argoSyncsTwice},
		{"OnlyTCPPassesBetweenNodes", onlyTCPPasses},
		{"OnlyOpenShiftsPortsAreOpen", onlyHighPortsPass},
		{"StockPolicies", stockPolicies},
		{"AFullNode", fullNode},
		{"AnExistingNamespace", existingNamespace},
		{"NamespacesStayTerminating", namespacesStayTerminating},
	} {
		t.Run(p.name, func(t *testing.T) { p.run(t, w) })
	}
}

// TestAClusterWithApplications breaks what only new pods, new Services and lasting connections need.
func TestAClusterWithApplications(t *testing.T) {
	w := bringUp(t, cluster.Config{ProxyMode: cmp.Or(os.Getenv("NETCHECKER_PROXY_MODE"), "nftables")})
	w.deploy(t)
	w.try(t, []part{
		{"AllPathsAreOK", allPathsAreOK},
		{"ReachNamesFaults", reachNamesFaults(false)},
		{"ReachJudgesApplications", reachJudgesApplications},
		{"ASecondNetworkIsTested", secondNetworkIsTested},
		{"ChangesAreNotApplied", changesAreNotApplied},
		{"NATSearchAndPolicyFail", natSearchAndPolicyFail},
		{"AddressesAreExhausted", addressesAreExhausted},
		{"ChurnIsSilent", churnIsSilent},
		{"BrokenConnectionsAreListed", brokenConnectionsAreListed},
		{"MissingObjectsAreGaps", missingObjectsAreGaps},
		{"ChecksCostLittle", checksCostLittle},
	})
}

// TestAClusterInChange does what is done to clusters on purpose, and installs in every way there is.
func TestAClusterInChange(t *testing.T) {
	w := bringUp(t, cluster.Config{ProxyMode: "iptables"})
	w.pinImages(t)
	before := w.objects(t)
	w.deploy(t)
	w.try(t, []part{
		{"AllPathsAreOK", allPathsAreOK},
		{"AFaultOfItsServicesIsFound", kubeProxyIsGone},
		{"WhatIsOutsideIsWatched", outsideIsWatched},
		{"ARollingUpdateIsSilent", rollingUpdate},
		{"ADrainIsSilent", drains},
		{"ThePodsAreCalm", podsAreCalm},
		{"CoverageGapsAreReported", gapsAreReported},
		{"TheServersNodeDies", serverNodeDies},
		{"TheAPIServerIsAway", apiServerAway}, // the server's log complains of it, as it should
	})
	t.Run("PurgeLeavesNothing", func(t *testing.T) { purge(t, w, before) })
	t.Run("NetcheckTestMeetsObstacles", func(t *testing.T) { oneShotObstacles(t, w) })
	t.Run("KustomizeInstalls", func(t *testing.T) { kustomize(t, w, before) })
	t.Run("TheOperatorsObjectsAreApplied", func(t *testing.T) { operator(t, w) })
	t.Run("HelmInstalls", func(t *testing.T) { helm(t, w) })
}

// try runs the parts in their order. Where the first fails there is nothing to see of the others.
func (w *world) try(t *testing.T, parts []part) {
	t.Helper()
	for i, part := range parts {
		if !t.Run(part.name, func(t *testing.T) { part.run(t, w) }) {
			w.showState(t)
			if i == 0 {
				t.FailNow()
			}
		}
	}
}

// images makes the images and the programs of this tree, once for all tests and before any of them looks at
// a network, and returns the images' archives.
var images = sync.OnceValues(func() ([]string, error) {
	root, err := filepath.Abs("../../..")
	if err != nil {
		return nil, err
	}
	make := exec.Command("make", "-C", root, "image", "build", "PLATFORMS="+runtime.GOARCH)
	if out, err := make.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("make image build: %w\n%s", err, out)
	}
	archives, err := filepath.Glob(filepath.Join(root, "bin", "images", "*.tar"))
	if err == nil && len(archives) != 2 {
		err = fmt.Errorf("make image left %q, want two archives", archives)
	}
	return archives, err
})

// bringUp starts a cluster of three nodes that has the images. Its world is closed with the test.
func bringUp(t *testing.T, config cluster.Config) *world {
	if os.Getuid() != 0 {
		t.Skip("needs root: namespaces, mounts and cgroups")
	}
	root, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	config.Nodes, config.Log = 3, t.Output()
	if text := os.Getenv("NETCHECKER_NODES"); text != "" {
		if config.Nodes, err = strconv.Atoi(text); err != nil {
			t.Fatalf("NETCHECKER_NODES=%q: want a number", text)
		}
	}
	archives, err := images()
	if err != nil {
		t.Fatal(err)
	}
	c, err := cluster.Start(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	for _, archive := range archives {
		if err := c.ImportImage(t.Context(), archive); err != nil {
			t.Fatal(err)
		}
	}
	w := &world{Cluster: c, root: root, kube: c.Path("manifests"), port: 31081}
	w.env = []string{"KUBE_DIR=" + w.kube, "AGENT_REPORT_INTERVAL=10", "READ_PODS_IN=kube-system"}
	// The script would keep what one part has set for the next.
	w.env = append(w.env, "ACCEPTED_FINDINGS=", "ALERTMANAGER_URLS=", "DISABLE_CHECKS=", "NODE_CONDITIONS=",
		"SERVER_ARGS=", "SERVER_NODE=")
	return w
}

// deploy runs the script and waits until every pod is ready.
func (w *world) deploy(t *testing.T) {
	t.Helper()
	out, err := w.script(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, hint := range []string{"connectivity_check", "/api/v1/agents/", "/metrics"} {
		if !strings.Contains(out, hint) {
			t.Errorf("the closing hints do not name %s:\n%s", hint, out)
		}
	}
	w.rolledOut(t)
}

// script runs deploy.sh with the test's environment and more.
func (w *world) script(ctx context.Context, env ...string) (string, error) {
	return w.ExecEnv(ctx, append(w.env, env...), filepath.Join(w.root, "deploy", "deploy.sh"))
}

// rolledOut waits until all that was asked for runs, and until no server that it replaced can answer any more.
func (w *world) rolledOut(t *testing.T) {
	t.Helper()
	for _, what := range []string{
		"deployment/netchecker-server", "daemonset/netchecker-agent", "daemonset/netchecker-agent-hostnet",
	} {
		_, err := w.Kubectl(t.Context(), "", "-n", "netchecker", "rollout", "status", what, "--timeout=300s")
		if err != nil {
			t.Fatal(err)
		}
	}
	password := w.kubectl(t, "-n", "netchecker", "get", "secret", "netchecker-password", "--ignore-not-found",
		"-o=go-template={{.data.password | base64decode}}")
	w.password.Store(&password)
	await(t, "the servers before are gone", func() error {
		for _, p := range w.pods(t, "netchecker-server") {
			if p.DeletionTimestamp != nil {
				return fmt.Errorf("%s is still leaving", p.Name)
			}
		}
		return nil
	})
}

// allPathsAreOK is the first thing an operator looks at.
func allPathsAreOK(t *testing.T, w *world) {
	took := w.awaitAllOK(t)
	t.Logf("all paths ok %.1f s after the last pod was ready", took.Seconds())
	took = await(t, "connectivity_check", func() error { return w.connectivityCheck(t) })
	t.Logf("connectivity_check 200 after %.1f s more", took.Seconds())
}

func (w *world) connectivityCheck(t *testing.T) error {
	status, body, err := w.get(t.Context(), "/api/v1/connectivity_check")
	if err == nil && status != 200 {
		err = fmt.Errorf("%d: %s", status, body)
	}
	return err
}

// await asks until the answer is nil and returns how long that took.
func await(t *testing.T, what string, ask func() error) time.Duration {
	t.Helper()
	began := time.Now()
	var last error
	for {
		err := ask()
		took := time.Since(began)
		if err == nil {
			if took > 15*time.Second && last != nil {
				t.Logf("%s: the last thing missing was: %v", what, last)
			}
			return took
		}
		last = err
		if took > patience {
			t.Fatalf("%s: after %v: %v", what, patience, err)
		}
		select {
		case <-t.Context().Done():
			t.Fatal(t.Context().Err())
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// showState prints what an operator would look at.
func (w *world) showState(t *testing.T) {
	for _, args := range [][]string{
		{"get", "nodes,pods", "-A", "-o", "wide"},
		{"-n", "netchecker", "logs", "deployment/netchecker-server", "--tail=20"},
	} {
		out, err := w.Kubectl(context.Background(), "", args...)
		t.Log(out, err)
	}
	for _, path := range []string{"/api/v1/matrix?format=text&detail=full", "/api/v1/history?limit=100"} {
		_, text, err := w.get(context.Background(), path)
		t.Log(text, err)
	}
}

// Package oldest_test installs, upgrades and removes netchecker on the oldest supported Kubernetes. The API server,
// controllers, scheduler, kubectl and Helm are real; the kubelets are imitated.
package oldest_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"netchecker/test/kube/controlplane"
)

const (
	current = "../../../deploy"
	chart   = "/helm/netchecker"
	ours    = "app.kubernetes.io/part-of=netchecker"
	// brokenTag is the tag of an image that the kubelets cannot pull.
	brokenTag = "typo"
	// patientKubectl lifts kubectl's limit of 32 s, which the OpenAPI document can exceed on a loaded machine.
	patientKubectl = "#!/bin/sh\nexec '%s/kubectl' --request-timeout=10m \"$@\"\n"
)

// cluster enforces the PodSecurity level baseline by default and has the nodes of testdata/nodes.yaml.
type cluster struct {
	*controlplane.Plane
	home string
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startCluster(t *testing.T) *cluster {
	admission, err := filepath.Abs("testdata/baseline.yaml")
	must(t, err)
	c := &cluster{home: t.TempDir(), Plane: controlplane.StartOldest(t,
		"--admission-control-config-file="+admission, "--disable-admission-plugins=TaintNodesByCondition")}
	must(t, os.WriteFile(filepath.Join(c.home, "kubectl"), fmt.Appendf(nil, patientKubectl, c.Bin()), 0o755))
	for program, flags := range map[string][]string{
		"kube-scheduler": nil,
		"kube-controller-manager": {"--kube-api-qps=500", "--kube-api-burst=1000",
			"--controllers=daemonset,deployment,replicaset,endpointslice,namespace,garbagecollector,serviceaccount"},
	} {
		flags = append(flags, "--kubeconfig="+c.Kubeconfig, "--leader-elect=false", "--secure-port=0")
		daemon := c.Daemon(program, flags, func(context.Context) error { return nil })
		must(t, daemon.Start(t.Context()))
		t.Cleanup(daemon.Kill)
	}
	c.run(t, "kubectl", "create", "-f", "testdata/nodes.yaml")
	var kubelets sync.WaitGroup
	kubelets.Go(func() { wait.UntilWithContext(t.Context(), c.imitateKubelets, 100*time.Millisecond) })
	t.Cleanup(kubelets.Wait)
	return c
}

// imitateKubelets starts scheduled pods and removes deleted ones. The next round repeats a request that failed.
func (c *cluster) imitateKubelets(ctx context.Context) {
	list, err := c.Client().CoreV1().Pods("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return
	}
	nodes, err := c.Client().CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return
	}
	isDead := map[string]bool{}
	for _, node := range nodes.Items {
		isDead[node.Name] = slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
			return c.Type == corev1.NodeReady && c.Status == corev1.ConditionUnknown
		})
	}
	for _, pod := range list.Items {
		pods := c.Client().CoreV1().Pods(pod.Namespace)
		switch {
		case isDead[pod.Spec.NodeName]:
		case pod.DeletionTimestamp != nil:
			_ = pods.Delete(ctx, pod.Name, *metav1.NewDeleteOptions(0))
		case pod.Spec.NodeName != "" && pod.Status.PodIP == "":
			pod.Status.PodIP = "10.244.0.2"
			if !strings.HasSuffix(pod.Spec.Containers[0].Image, brokenTag) {
				pod.Status.PodIP, pod.Status.Phase = "10.244.0.1", corev1.PodRunning
				pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
			}
			_, _ = pods.UpdateStatus(ctx, &pod, metav1.UpdateOptions{})
		}
	}
}

// try runs a command line, which may begin with variables, with this cluster's kubectl and helm.
func (c *cluster) try(t *testing.T, command ...string) (string, error) {
	cmd := exec.CommandContext(t.Context(), "env", command...)
	cmd.Env = []string{
		"PATH=" + c.home + ":" + c.Bin() + ":" + os.Getenv("PATH"), "KUBECONFIG=" + c.Kubeconfig, "HOME=" + c.home,
		"KUBE_DIR=" + filepath.Join(c.home, "manifests"),
	}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// run is try for a command that must succeed without a warning.
func (c *cluster) run(t *testing.T, command ...string) string {
	t.Helper()
	out, err := c.try(t, command...)
	if err != nil || strings.Contains(strings.ToLower(out), "warning") {
		t.Fatalf("%q: %v\n%s", command, err, out)
	}
	return out
}

// await polls until get returns the wanted lines, in any order.
func await(t *testing.T, get func() []string, want ...string) {
	t.Helper()
	slices.Sort(want)
	for deadline := time.Now().Add(5 * time.Minute); ; time.Sleep(100 * time.Millisecond) {
		got := slices.Sorted(slices.Values(get()))
		if slices.Equal(got, want) {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("got %q, want %q", got, want)
		}
	}
}

// awaitPods waits until exactly these pods exist, each as "APP TAG NODE".
func (c *cluster) awaitPods(t *testing.T, want ...string) {
	t.Helper()
	await(t, func() (out []string) {
		list, err := c.Client().CoreV1().Pods("").List(t.Context(), metav1.ListOptions{})
		must(t, err)
		for _, pod := range list.Items {
			_, tag, _ := strings.Cut(pod.Spec.Containers[0].Image, ":")
			node := pod.Spec.NodeName
			if node != "" && pod.Labels["app"] == "netchecker-server" && pod.Spec.Affinity.NodeAffinity == nil {
				node = anyNode
			}
			out = append(out, fmt.Sprint(pod.Labels["app"], " ", tag, " ", node))
		}
		return out
	}, want...)
}

// anyNode stands for the node of a server that may run on any.
const anyNode = "*"

// allPods lists a server and both agents of both real nodes, for awaitPods.
func allPods(tag, serverNode string) []string {
	out := []string{"netchecker-server " + tag + " " + serverNode}
	for _, node := range []string{"node1.example.org", "node2"} {
		out = append(out, "netchecker-agent "+tag+" "+node, "netchecker-agent-hostnet "+tag+" "+node)
	}
	return out
}

// wantRoles checks which Roles and RoleBindings exist, each as "NAMESPACE/NAME".
func (c *cluster) wantRoles(t *testing.T, want ...string) {
	t.Helper()
	got := strings.Fields(c.run(t, "kubectl", "get", "roles,rolebindings", "-A", "-l", ours,
		"-o", `jsonpath={range .items[*]}{.metadata.namespace}/{.metadata.name} {end}`))
	slices.Sort(got)
	if both := slices.Sorted(slices.Values(slices.Concat(want, want))); !slices.Equal(got, both) {
		t.Errorf("Roles and RoleBindings %q, want one of each for %q", got, want)
	}
}

// awaitRights waits until the server may use each of its three Roles.
func (c *cluster) awaitRights(t *testing.T, namespace string) {
	t.Helper()
	await(t, func() (denied []string) {
		for _, request := range []authorizationv1.ResourceAttributes{
			{Verb: "list", Namespace: namespace, Resource: "pods"},
			{Verb: "list", Namespace: "kube-system", Resource: "services"},
			{Verb: "list", Namespace: "default", Resource: "services", Name: "kubernetes"},
		} {
			review, err := c.Client().AuthorizationV1().SubjectAccessReviews().Create(t.Context(),
				&authorizationv1.SubjectAccessReview{Spec: authorizationv1.SubjectAccessReviewSpec{
					User: "system:serviceaccount:" + namespace + ":netchecker-server", ResourceAttributes: &request,
				}}, metav1.CreateOptions{})
			must(t, err)
			if !review.Status.Allowed {
				denied = append(denied, request.Namespace+"/"+request.Resource)
			}
		}
		return denied
	})
}

// awaitRemoval waits until nothing of netchecker is left, except for a namespace.
func (c *cluster) awaitRemoval(t *testing.T) {
	t.Helper()
	c.awaitPods(t)
	await(t, func() []string {
		return strings.Fields(c.run(t, "kubectl", "get", "-A", "-l", ours, "-o", "name",
			"crd,clusterroles,clusterrolebindings,priorityclasses,roles,rolebindings,deploy,ds,svc,networkpolicies"))
	})
}

func (c *cluster) keys(t *testing.T, namespace string) string {
	t.Helper()
	return c.run(t, "kubectl", "-n", namespace, "get", "secret", "netchecker-keys", "-o", "jsonpath={.data}")
}

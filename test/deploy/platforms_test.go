package deploy

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// withoutMonitoring drops what the script writes for the Prometheus operator, and the namespace, which Kustomize leaves
// to the user.
func withoutMonitoring(t *testing.T, r run) objects {
	t.Helper()
	all := r.written(t)
	maps.DeleteFunc(all, func(key string, _ runtime.Object) bool { return strings.HasPrefix(key, "Namespace ") })
	for key := range parse(t, "mon.yml", []byte(read(filepath.Join(r.folder, "mon.yml")))) {
		delete(all, key)
	}
	return all
}

func TestOverlays_MatchTheScript(t *testing.T) {
	t.Parallel()
	for _, platform := range []string{"openshift", "gke-autopilot"} {
		scripted := withoutMonitoring(t, script(t, nil, []string{"PLATFORM=" + platform}))
		same(t, scripted, kustomized(t, root+"/kustomize/"+platform))
	}
}

func TestOverlay_WithANamespaceKeepsTheRolesOfOtherNamespaces(t *testing.T) {
	t.Parallel()
	for _, namespace := range []string{"ops", "kube-system", "default"} {
		text := "namespace: " + namespace + "\nresources: [deploy/base]\ntransformers: [deploy/kustomize/keep-roles]\n"
		same(t, withoutMonitoring(t, script(t, nil, nil, namespace)), overlaid(t, text))
	}
}

func TestComponents_TurnChecksOffAsTheScriptDoes(t *testing.T) {
	t.Parallel()
	for _, check := range []string{"canary", "pod-events"} {
		text := "resources: [deploy/base]\ncomponents: [deploy/kustomize/without-" + check + "]\n"
		same(t, withoutMonitoring(t, script(t, nil, []string{"DISABLE_CHECKS=" + check})), overlaid(t, text))
	}
}

// overlaid builds a kustomization that lies beside the directory deploy.
func overlaid(t *testing.T, kustomization string) objects {
	t.Helper()
	overlay := t.TempDir()
	if err := os.CopyFS(filepath.Join(overlay, "deploy"), os.DirFS(root)); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(overlay, "kustomization.yaml"), []byte(kustomization), 0o644); err != nil {
		t.Fatal(err)
	}
	return kustomized(t, overlay)
}

// The SCCs restricted-v2 and hostnetwork-v2 accept a user and an fsGroup only from the namespace's range.
func TestOpenShift_IsDetectedAndGetsPodsThatItsSCCsAdmit(t *testing.T) {
	t.Parallel()
	openShift := cluster{"'get apiservice v1.security.openshift.io '*": "echo found"}
	charted, err := helmed(t, "netchecker", nil, "security.openshift.io/v1")
	if err != nil {
		t.Fatal(err)
	}
	for install, all := range map[string]objects{"script": script(t, openShift, nil).written(t), "chart": charted} {
		for name, pod := range workloads(t, all) {
			if c := pod.Spec.SecurityContext; c.RunAsUser != nil || c.FSGroup != nil {
				t.Errorf("%s: %s sets its user or fsGroup", install, name)
			}
		}
		role, ok := all["Role netchecker/netchecker-agent-scc"].(*rbacv1.Role)
		want := []string{"netchecker: use security.openshift.io/securitycontextconstraints hostnetwork-v2"}
		if !ok || !slices.Equal(rights(role.Namespace, role.Rules), want) {
			t.Errorf("%s: Role %v", install, role)
		}
	}
	r := script(t, openShift, []string{"DATA_VOLUME=hostpath:/srv", "SERVER_NODE=n"})
	_, err = helmed(t, "netchecker", values{
		"platform": "openshift", "server": values{"node": "n"}, "store": values{"data": values{"hostPath": "/srv"}},
	})
	for _, message := range []string{r.output, fmt.Sprint(err)} {
		if !strings.Contains(message, "OpenShift admits no hostPath") {
			t.Errorf("with a hostPath: %s", message)
		}
	}
}

func TestAutopilot_GetsNothingThatItRejects(t *testing.T) {
	t.Parallel()
	all := kustomized(t, root+"/kustomize/gke-autopilot")
	for key, object := range all {
		if strings.Contains(key, " kube-system/") {
			t.Errorf("%s is in a managed namespace", key)
		}
		if pod := podOf(object); pod != nil {
			if a := pod.Spec.Affinity; pod.Spec.HostNetwork || a != nil && a.NodeAffinity != nil {
				t.Errorf("%s has the host network or a node affinity", key)
			}
		}
	}
	if all["DaemonSet netchecker/netchecker-agent"] == nil {
		t.Error("no agents in the pod network")
	}
}

// A user namespace usually maps 65,536 groups, and the kernel rejects a range that ends beyond them.
func TestPingGroupRange_HasTheAgentsGroupAndFitsAUserNamespace(t *testing.T) {
	t.Parallel()
	c := workloads(t, kustomized(t, root+"/base"))["netchecker-agent"].Spec.SecurityContext
	var low, high int64
	if _, err := fmt.Sscan(c.Sysctls[0].Value, &low, &high); err != nil {
		t.Fatal(err)
	}
	if *c.RunAsGroup < low || *c.RunAsGroup > high || high >= 65536 {
		t.Errorf("%v for the group %d", c.Sysctls[0], *c.RunAsGroup)
	}
}

// Istio and Linkerd skip pods in the host network by themselves.
func TestPods_OptOutOfServiceMeshes(t *testing.T) {
	t.Parallel()
	for name, pod := range workloads(t, kustomized(t, root+"/base")) {
		if !pod.Spec.HostNetwork && (pod.Labels["sidecar.istio.io/inject"] != "false" ||
			pod.Labels["istio.io/dataplane-mode"] != "none" || pod.Annotations["linkerd.io/inject"] != "disabled") {
			t.Errorf("%s: labels %v, annotations %v", name, pod.Labels, pod.Annotations)
		}
	}
}

func TestChart_AffinityReplacesTheDefault(t *testing.T) {
	t.Parallel()
	term := values{"matchExpressions": []any{values{"key": "pool", "operator": "Exists"}}}
	all, err := helmed(t, "netchecker", values{"agent": values{"affinity": values{"nodeAffinity": values{
		"requiredDuringSchedulingIgnoredDuringExecution": values{"nodeSelectorTerms": []any{term}},
	}}}})
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"netchecker-agent", "netchecker-agent-hostnet"} {
		required := workloads(t, all)[name].Spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution
		got := required.NodeSelectorTerms[0].MatchExpressions
		if len(got) != 1 || got[0].Key != "pool" || got[0].Operator != corev1.NodeSelectorOpExists {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestScript_HintsNameANodeAndNotLoopback(t *testing.T) {
	t.Parallel()
	for nodes, want := range map[string]string{
		"echo True 2001:db8::1": "http://[2001:db8::1]:31081/",
		"echo False 192.0.2.1":  "http://NODE:31081/",
		"exit 1":                "http://NODE:31081/",
	} {
		r := script(t, cluster{"'get nodes -l '*": nodes}, nil)
		if r.err != nil || !strings.Contains(r.output, want) {
			t.Errorf("%s: %v, want %s in\n%s", nodes, r.err, want, r.output)
		}
	}
	if notes := read(chart + "/templates/NOTES.txt"); strings.Contains(notes, "127.0.0.1") {
		t.Error("the chart's notes name 127.0.0.1")
	}
}

package deploy

import (
	"maps"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// defaults returns what Helm and Kustomize install without settings, on each platform.
func defaults(t *testing.T) map[string]objects {
	t.Helper()
	return map[string]objects{
		"Helm":                   installed(t, nil),
		"Helm on OpenShift":      installed(t, values{"platform": "openshift"}),
		"Kustomize":              kustomized(t, root+"/base"),
		"Kustomize on OpenShift": kustomized(t, root+"/kustomize/openshift"),
	}
}

// defaultsAndAutopilot adds the platform that has no canary and no host agents.
func defaultsAndAutopilot(t *testing.T) map[string]objects {
	t.Helper()
	all := defaults(t)
	all["Helm on Autopilot"] = installed(t, values{"platform": "gke-autopilot"})
	all["Kustomize on Autopilot"] = kustomized(t, root+"/kustomize/gke-autopilot")
	return all
}

// helm uninstall and kubectl delete -k delete each object, and with a namespace all that is in it.
func TestDefaults_IncludeNoNamespace(t *testing.T) {
	t.Parallel()
	for name, all := range defaultsAndAutopilot(t) {
		for key := range all {
			if strings.HasPrefix(key, "Namespace ") {
				t.Errorf("%s: an uninstall deletes the %s", name, key)
			}
		}
	}
}

func TestDefaults_PreemptNoPod(t *testing.T) {
	t.Parallel()
	hooks, err := helmedFrom(t, "templates/tests", "netchecker", nil)
	if err != nil {
		t.Fatal(err)
	}
	installs := defaultsAndAutopilot(t)
	maps.Copy(installs["Helm"], hooks)
	for name, all := range installs {
		for key, o := range all {
			var pod *corev1.PodSpec
			switch o := o.(type) {
			case *appsv1.Deployment, *appsv1.DaemonSet:
				pod = &podOf(o).Spec
			case *batchv1.CronJob:
				pod = &o.Spec.JobTemplate.Spec.Template.Spec
			case *corev1.Pod:
				pod = &o.Spec
			default:
				continue
			}
			class, exists := all["PriorityClass /"+pod.PriorityClassName].(*schedulingv1.PriorityClass)
			if !exists || class.PreemptionPolicy == nil || *class.PreemptionPolicy != corev1.PreemptNever {
				t.Errorf("%s: %s may preempt with the class %q", name, key, pod.PriorityClassName)
			}
		}
	}
}

// The API server refuses to change a preemptionPolicy, and helm upgrade --reuse-values keeps the name that it had.
func TestPriorityClass_NeverHasTheNameOfAPreemptingOne(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"netchecker", "mine"} {
		all := installed(t, values{"priorityClass": values{"name": name}})
		if all["PriorityClass /"+name] != nil || all["PriorityClass /"+name+"-non-preempting"] == nil {
			t.Errorf("%s: got %q", name, slices.Sorted(maps.Keys(all)))
		}
	}
}

func TestPriorityClass_OfTheUserIsNotTheCanarys(t *testing.T) {
	t.Parallel()
	all := installed(t, valuesOf(t, "priorityClass: {create: false, name: system-node-critical}"))
	if class := all[canaryKey].(*batchv1.CronJob).Spec.JobTemplate.Spec.Template.Spec.PriorityClassName; class != "" {
		t.Errorf("each canary may preempt as %s", class)
	}
}

func TestDefaults_GrantNoRightOnAllEvents(t *testing.T) {
	t.Parallel()
	for name, all := range defaultsAndAutopilot(t) {
		for key, o := range all {
			role, isClusterWide := o.(*rbacv1.ClusterRole)
			if isClusterWide && strings.Contains(strings.Join(rights("cluster", role.Rules), " "), "/events") {
				t.Errorf("%s: %s names Events", name, key)
			}
		}
	}
}

func TestKeepRoles_WorksWithoutTheRolesForEvents(t *testing.T) {
	t.Parallel()
	all := overlaid(t, `
namespace: ops
resources: [deploy/base]
components: [deploy/kustomize/without-pod-events]
transformers: [deploy/kustomize/keep-roles]`)
	for key := range all {
		if strings.HasSuffix(key, "-events") {
			t.Errorf("%s is left", key)
		}
	}
}

// The DaemonSet controller rounds maxUnavailable up, and counts the pod of a dead node against it.
func TestDefaults_UpdateAllOtherNodesWhileOneIsDead(t *testing.T) {
	t.Parallel()
	installs := defaultsAndAutopilot(t)
	installs["Helm with --reuse-values"] = installed(t, valuesOf(t, "agent: {updateStrategy: null}"))
	for name, all := range installs {
		for key, o := range all {
			agents, isDaemonSet := o.(*appsv1.DaemonSet)
			for nodes := 2; isDaemonSet && nodes <= 100; nodes++ {
				limit := agents.Spec.UpdateStrategy.RollingUpdate.MaxUnavailable
				atOnce, err := intstr.GetScaledValueFromIntOrPercent(limit, nodes, true)
				if err != nil || atOnce < 2 || nodes > 2 && atOnce == nodes {
					t.Errorf("%s: %s updates %d of %d nodes at once: %v", name, key, atOnce, nodes, err)
				}
			}
		}
	}
}

func TestUpdateStrategy_ReachesBothDaemonSets(t *testing.T) {
	t.Parallel()
	for given, want := range map[string]string{
		"{rollingUpdate: {maxUnavailable: 3}}":   "{type: RollingUpdate, rollingUpdate: {maxUnavailable: 3}}",
		"{rollingUpdate: {maxUnavailable: 10%}}": "{type: RollingUpdate, rollingUpdate: {maxUnavailable: 10%}}",
		"{type: OnDelete}":                       "{type: OnDelete}",
	} {
		all := installed(t, valuesOf(t, "agent: {updateStrategy: "+given+"}"))
		for _, name := range []string{"netchecker-agent", "netchecker-agent-hostnet"} {
			wantYAML(t, all["DaemonSet netchecker/"+name].(*appsv1.DaemonSet).Spec.UpdateStrategy, want)
		}
	}
}

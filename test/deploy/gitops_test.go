package deploy

import (
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/validation"
)

func (r rendering) must(t *testing.T) objects {
	t.Helper()
	r.dir, r.namespace = "templates", "netchecker"
	all, err := r.run(t)
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// Argo CD renders without a cluster, at every sync.
func TestHelmTemplate_GivesTheSameTwice(t *testing.T) {
	first := rendering{isOffline: true}.must(t)
	same(t, first, rendering{isOffline: true}.must(t))
	job := first["Job netchecker/netchecker-keys"].(*batchv1.Job)
	if got := job.Spec.Template.Spec.Containers[0].Command; !slices.Equal(got, []string{"/netcheck", "keys"}) {
		t.Errorf("the Job runs %q", got)
	}
}

func TestLabels_AreValidWithTheVersionThatFluxMakes(t *testing.T) {
	for _, version := range []string{"2.0.0+4fda46fd8c4e", "2.0.0-" + strings.Repeat("a", 45) + "+b"} {
		for key, o := range (rendering{version: version}).must(t) {
			if errs := validation.ValidateLabels(o.(metav1.Object).GetLabels(), nil); len(errs) > 0 {
				t.Errorf("%s: %v", key, errs.ToAggregate())
			}
		}
	}
}

func TestValues_FitAClusterWithRules(t *testing.T) {
	toleration := values{"key": "CriticalAddonsOnly", "operator": "Exists"}
	all := rendering{values: values{
		"enabled": true, "commonLabels": values{"owner": "net"}, "podLabels": values{"team": "a", "app": "other"},
		"podAnnotations": values{"note": "it's: text"}, "service": values{"type": "ClusterIP"},
		"server": values{"tolerations": []any{toleration}},
		"agent":  values{"tolerations": []any{toleration}, "nodeSelector": values{"kubernetes.io/os": "linux"}},
	}}.must(t)
	for name, pod := range workloads(t, all) {
		labels, last := pod.Labels, pod.Spec.Tolerations[len(pod.Spec.Tolerations)-1]
		if labels["app"] != name || labels["app.kubernetes.io/name"] != "netchecker" || labels["owner"] != "net" ||
			labels["team"] != "a" || pod.Annotations["note"] != "it's: text" || last.Key != "CriticalAddonsOnly" {
			t.Errorf("%s: labels %v, annotations %v, tolerations %v", name, labels, pod.Annotations,
				pod.Spec.Tolerations)
		}
	}
	service := all["Service netchecker/netchecker-service"].(*corev1.Service)
	if service.Spec.Type != corev1.ServiceTypeClusterIP || service.Spec.Ports[0].NodePort != 0 ||
		service.Labels["owner"] != "net" {
		t.Errorf("Service: %+v", service)
	}
	// A selector cannot be changed, so an upgrade from a release needs that of the release.
	selector := all["DaemonSet netchecker/netchecker-agent"].(*appsv1.DaemonSet).Spec.Selector
	if got := metav1.FormatLabelSelector(selector); got != "app=netchecker-agent" {
		t.Errorf("the agents' selector is %s", got)
	}
}

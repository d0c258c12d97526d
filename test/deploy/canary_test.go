package deploy

import (
	"maps"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
)

const canaryKey = "CronJob netchecker/netchecker-canary"

func TestCanary_DisturbsNeitherKarpenterNorArgoCD(t *testing.T) {
	canary := rendering{}.must(t)[canaryKey].(*batchv1.CronJob)
	if canary.Annotations["argocd.argoproj.io/ignore-healthcheck"] != "true" {
		t.Errorf("annotations %v", canary.Annotations)
	}
	nodes := canary.Spec.JobTemplate.Spec.Template.Spec.Affinity.NodeAffinity
	preferred := nodes.PreferredDuringSchedulingIgnoredDuringExecution[0].Preference.MatchExpressions[0]
	if preferred.Key != "karpenter.sh/nodepool" || preferred.Operator != "DoesNotExist" ||
		nodes.RequiredDuringSchedulingIgnoredDuringExecution != nil {
		t.Errorf("node affinity %v", nodes)
	}
}

func TestCanary_StaysBesideAnAgentWhereverItIsPlaced(t *testing.T) {
	all := rendering{values: values{
		"agent":  values{"nodeSelector": values{"watched": "yes"}},
		"canary": values{"nodeSelector": values{"pool": "system"}, "affinity": values{"nodeAffinity": values{}}},
	}}.must(t)
	pod := all[canaryKey].(*batchv1.CronJob).Spec.JobTemplate.Spec.Template.Spec
	want := map[string]string{"kubernetes.io/os": "linux", "watched": "yes", "pool": "system"}
	if !maps.Equal(pod.NodeSelector, want) || pod.Affinity.PodAffinity == nil ||
		len(pod.Affinity.NodeAffinity.PreferredDuringSchedulingIgnoredDuringExecution) > 0 {
		t.Errorf("selector %v, affinity %v", pod.NodeSelector, pod.Affinity)
	}
}

func TestCanary_PrefersTheServersNodeOnlyWithKarpenter(t *testing.T) {
	preferred := func(all objects) []corev1.WeightedPodAffinityTerm {
		pod := all[canaryKey].(*batchv1.CronJob).Spec.JobTemplate.Spec.Template.Spec
		return pod.Affinity.PodAffinity.PreferredDuringSchedulingIgnoredDuringExecution
	}
	for _, all := range []objects{
		rendering{apis: []string{"karpenter.sh/v1"}}.must(t),
		overlaid(t, "resources: [deploy/base]\ncomponents: [deploy/kustomize/karpenter]\n"),
	} {
		wantYAML(t, preferred(all), `
- weight: 100
  podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: netchecker-server}}}`)
	}
	if got := preferred(rendering{}.must(t)); len(got) > 0 {
		t.Errorf("without Karpenter, it prefers %v", got)
	}
}

// From Kubernetes 1.31, a Job stays active until its pods have ended, which those of a dead node never do.
func TestCanary_WaitsForNoPodOfADeadNode(t *testing.T) {
	for name, all := range defaults(t) {
		if policy := all[canaryKey].(*batchv1.CronJob).Spec.ConcurrencyPolicy; policy != batchv1.ReplaceConcurrent {
			t.Errorf("%s: concurrencyPolicy is %s", name, policy)
		}
	}
}

// Kyverno's policy require-pod-probes refuses a container without any probe.
func TestJobs_HaveAProbeThatNeverRuns(t *testing.T) {
	all := rendering{isOffline: true}.must(t)
	canary := all[canaryKey].(*batchv1.CronJob).Spec.JobTemplate.Spec
	for _, job := range []batchv1.JobSpec{canary, all["Job netchecker/netchecker-keys"].(*batchv1.Job).Spec} {
		c := job.Template.Spec.Containers[0]
		if c.ReadinessProbe != nil || c.LivenessProbe == nil ||
			int64(c.LivenessProbe.InitialDelaySeconds) <= *canary.ActiveDeadlineSeconds {
			t.Errorf("%s: readiness %v, liveness %v", c.Name, c.ReadinessProbe, c.LivenessProbe)
		}
	}
}

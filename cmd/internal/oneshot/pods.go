package oneshot

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"netchecker/mesh/kube"
)

// The chart's workloads, which are also the values of their pods' label app.
const (
	serverApp    = "netchecker-server"
	podAgentApp  = "netchecker-agent"
	hostAgentApp = "netchecker-agent-hostnet"
)

// workload is a kind of pod on a node. The server's node is empty.
type workload struct{ app, node string }

// podSet is the pods and warnings of the namespace at one moment.
type podSet struct {
	pods map[workload]*corev1.Pod
	// warnings holds the latest Event about a failed creation, by the name of the pod or of its workload.
	warnings map[string]*corev1.Event
}

// problem is why a pod does not run. The cause is empty while it is merely starting.
type problem struct{ cause, reason string }

// watchPods follows the run's pods, and the warnings in their namespace, until ctx ends.
func (r *run) watchPods(ctx context.Context) {
	r.podFeed = startFeed[corev1.Pod](ctx, r, "pods", r.install.name, func(o *metav1.ListOptions) {
		o.LabelSelector = managedBy + "=" + manager
	})
	r.eventFeed = startFeed[corev1.Event](ctx, r, "events", r.install.name, func(o *metav1.ListOptions) {
		o.FieldSelector = "type=" + corev1.EventTypeWarning
	})
}

func (r *run) listPods(ctx context.Context) (*podSet, error) {
	pods, err := r.podFeed.list(ctx)
	if err != nil {
		return nil, err
	}
	events := slices.DeleteFunc(r.eventFeed.known(), func(e corev1.Event) bool {
		isOurs := strings.HasPrefix(e.InvolvedObject.Name, "netchecker-") &&
			!e.LastTimestamp.Before(&r.install.timer.CreationTimestamp) // or else of an earlier run
		return !isOurs || e.Reason != "FailedCreate" && e.Reason != kube.SandboxReason
	})
	return newPodSet(pods, events), nil
}

func newPodSet(pods []corev1.Pod, events []corev1.Event) *podSet {
	set := &podSet{pods: map[workload]*corev1.Pod{}, warnings: map[string]*corev1.Event{}}
	for i := range pods {
		p := &pods[i]
		w := workload{app: p.Labels["app"]}
		if w.app != serverApp {
			w.node = nodeOf(p)
		}
		if old := set.pods[w]; old == nil || !isRunning(old) {
			set.pods[w] = p
		}
	}
	slices.SortStableFunc(events, func(a, b corev1.Event) int { return a.LastTimestamp.Compare(b.LastTimestamp.Time) })
	for i := range events {
		name := events[i].InvolvedObject.Name
		if events[i].InvolvedObject.Kind == "ReplicaSet" {
			name = serverApp
		}
		set.warnings[name] = &events[i]
	}
	return set
}

// nodeOf returns the node of a DaemonSet's pod, which before scheduling is only in its node affinity.
func nodeOf(p *corev1.Pod) string {
	if p.Spec.NodeName != "" {
		return p.Spec.NodeName
	}
	if required := nodeAffinityOf(p.Spec.DeepCopy()).RequiredDuringSchedulingIgnoredDuringExecution; required != nil {
		for _, term := range required.NodeSelectorTerms {
			if len(term.MatchFields) > 0 && len(term.MatchFields[0].Values) > 0 {
				return term.MatchFields[0].Values[0]
			}
		}
	}
	return ""
}

func isRunning(p *corev1.Pod) bool {
	isIdle := func(c corev1.ContainerStatus) bool { return c.State.Running == nil }
	return p != nil && p.DeletionTimestamp == nil && p.Status.Phase == corev1.PodRunning && p.Status.PodIP != "" &&
		!slices.ContainsFunc(p.Status.ContainerStatuses, isIdle)
}

// problemOf returns why a workload's pod does not run.
func (s *podSet) problemOf(w workload) problem {
	p := s.pods[w]
	if p == nil {
		if e := s.warnings[w.app]; e != nil {
			return problem{causeNotAdmitted, "is not admitted: " + e.Message}
		}
		return problem{reason: "is not created yet"}
	}
	for _, c := range p.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			return problem{causeUnschedulable, "cannot be scheduled: " + cmp.Or(c.Message, c.Reason)}
		}
	}
	if p.Status.Phase == corev1.PodFailed {
		return problem{causeNotAdmitted, "is rejected by the kubelet: " + cmp.Or(p.Status.Message, p.Status.Reason)}
	}
	for i := range p.Status.ContainerStatuses {
		if found := containerProblem(&p.Status.ContainerStatuses[i]); found.cause != "" {
			return found
		}
	}
	if e := s.warnings[p.Name]; e != nil && !hasSandbox(p) {
		if kube.IsNetworkFailure(e.Message) {
			return problem{causeNoPodNetwork, "gets no network: " + e.Message}
		}
		return problem{causeCrash, "gets no sandbox: " + e.Message}
	}
	return problem{reason: "is starting"}
}

func hasSandbox(p *corev1.Pod) bool {
	return slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReadyToStartContainers && c.Status == corev1.ConditionTrue
	})
}

func containerProblem(c *corev1.ContainerStatus) problem {
	waiting, ended := c.State.Waiting, cmp.Or(c.State.Terminated, c.LastTerminationState.Terminated)
	switch {
	case c.State.Running != nil:
	case ended != nil:
		lines := strings.Split(strings.TrimSpace(ended.Message), "\n")
		return problem{causeCrash,
			fmt.Sprintf("exits with status %d: %s", ended.ExitCode, cmp.Or(lines[len(lines)-1], ended.Reason))}
	case waiting == nil:
	case strings.Contains(waiting.Reason, "Image"), waiting.Reason == "RegistryUnavailable":
		return problem{causeImagePull, fmt.Sprintf("cannot pull %s (check --registry and --pull-secret): %s", c.Image,
			cmp.Or(waiting.Message, waiting.Reason))}
	case strings.HasSuffix(waiting.Reason, "Error"):
		return problem{causeCrash, "cannot start: " + cmp.Or(waiting.Message, waiting.Reason)}
	}
	return problem{}
}

// lacksRoom reports whether the scheduler has refused an agent of a node.
func (s *podSet) lacksRoom(node string) bool {
	return s.problemOf(workload{podAgentApp, node}).cause == causeUnschedulable ||
		s.problemOf(workload{hostAgentApp, node}).cause == causeUnschedulable
}

// check returns whether the wanted pods run, and else the first problem and the nodes that share its cause.
func (s *podSet) check(wanted []workload) (c Check, running []workload) {
	var first problem
	var affected []workload
	for _, w := range wanted {
		if isRunning(s.pods[w]) {
			running = append(running, w)
			continue
		}
		p := s.problemOf(w)
		if affected == nil || first.cause == "" && p.cause != "" {
			first, affected = p, nil
		}
		if p.cause == first.cause {
			affected = append(affected, w)
		}
	}
	if affected == nil {
		return passed(checkPods, "All pods run."), running
	}
	text := fmt.Sprintf("%s %s.", s.describe(affected[0]), strings.TrimSuffix(first.reason, "."))
	if len(affected) > 1 {
		text += fmt.Sprintf(" The same goes for %s on %s.", count(len(affected)-1, "more pod"), nodesOf(affected[1:]))
	}
	switch {
	case strings.Contains(first.reason, "address already in use"), strings.Contains(first.reason, "free ports"):
		first.cause, text = causePortInUse, text+" Choose other ports with --port."
	case strings.Contains(first.reason, "this host has no address in"):
		first.cause, text = causeNotOnNetwork, text+" Choose the nodes of that network with --node-selector."
	case first.cause == causeUnschedulable && affected[0].app != serverApp:
		text += " Give the agents a --priority-class, or leave such nodes out with --allow-unschedulable."
	}
	switch first.cause {
	case "":
		c = unknown(checkPods, causeTimeout, text).after(forever)
	case causeNoPodNetwork:
		c = failed(checkPods, first.cause, text).after(2 * retryTime)
	default:
		c = unknown(checkPods, first.cause, text).after(retryTime)
	}
	return c, running
}

func (s *podSet) describe(w workload) string {
	text := "Pod " + w.app
	if p := s.pods[w]; p != nil {
		text, w.node = "Pod "+p.Name, cmp.Or(w.node, p.Spec.NodeName)
	}
	if w.node != "" {
		text += " on " + w.node
	}
	return text
}

func nodesOf(list []workload) string {
	var nodes []string
	for _, w := range list {
		nodes = append(nodes, w.node)
	}
	return enumerate(slices.Compact(nodes))
}

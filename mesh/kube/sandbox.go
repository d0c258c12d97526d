package kube

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"

	"netchecker/mesh"
	"netchecker/mesh/coverage"
	"netchecker/probe/evidence"
)

// SandboxReason is that of the kubelet's Event when it cannot create a pod's sandbox.
const SandboxReason = "FailedCreatePodSandBox"

// changedReason is that of the Event with which the kubelet retries. If the CNI fails to remove a sandbox too,
// containerd before 1.7.23 keeps it, and no further Event has SandboxReason.
const changedReason = "SandboxChanged"

const (
	// sandboxMemory is how long a failure counts. After 25 Events about a pod, the kubelet writes one in five minutes.
	sandboxMemory = 10 * time.Minute
	// maxFailingPods bounds the pods that are remembered for each node.
	maxFailingPods = 8
	// maxReason bounds what is quoted of an Event, and maxMessage what is read of it.
	maxReason, maxMessage = 240, 2048
)

// networkFailure matches how containerd, CRI-O and cri-dockerd say that a CNI plugin has failed.
var networkFailure = regexp.MustCompile(`(?i)failed to set ?up network|` +
	`failed to create pod network sandbox|networkPlugin \S+ failed to set up pod`)

// missingAttachment matches how Multus says that a pod names a network that does not exist. The node is not at fault.
var missingAttachment = regexp.MustCompile(`cannot find a network-attachment-definition .* not found`)

// IsNetworkFailure reports whether the message of an Event with SandboxReason is about the pod's network.
func IsNetworkFailure(message string) bool {
	return networkFailure.MatchString(message[:min(len(message), maxMessage)])
}

// sandboxes holds the recent failures by node and pod.
type sandboxes struct {
	log *slog.Logger

	mu       sync.Mutex
	failures map[string]map[string]mesh.SandboxFailure
}

// FollowSandboxes makes Run watch the Events about sandboxes in trusted namespaces. It must be called before Run.
func (c *Cluster) FollowSandboxes(log *slog.Logger) {
	c.sandboxes = &sandboxes{log: log, failures: map[string]map[string]mesh.SandboxFailure{}}
}

// trustedNamespaces are those in which tenants can create neither Events nor pods. Nothing else tells a kubelet's Event
// from a tenant's: the API server does not check an Event's source, and a tenant can make its own pods fail.
func (c *Cluster) trustedNamespaces() []string {
	return slices.Compact([]string{c.namespace, metav1.NamespaceSystem})
}

// watchSandboxes returns when ctx has ended.
func (c *Cluster) watchSandboxes(ctx context.Context) {
	var watches sync.WaitGroup
	for _, namespace := range c.trustedNamespaces() {
		watches.Go(func() { c.watchEvents(ctx, namespace, SandboxReason, c.noteSandbox) })
		watches.Go(func() { c.watchEvents(ctx, namespace, changedReason, c.noteRetry) })
	}
	watches.Wait()
}

func (c *Cluster) watchEvents(ctx context.Context, namespace, reason string, note func(*corev1.Event, time.Time)) {
	request := coverage.Denial{Verb: "watch", Resource: "events", Namespace: namespace,
		Effect: "pods that get no network there go unnoticed"}
	for {
		w, err := c.openEvents(ctx, namespace, reason)
		c.denied.record(request, err)
		if err == nil {
			readEvents(ctx, w, note)
		} else {
			c.sandboxes.log.Debug("cannot watch events", "namespace", namespace, "error", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(retryMost):
		}
	}
}

// openEvents watches from the present on. Events are not in the API server's cache, so that listing those with one
// reason would read all of them from etcd. A list of a single one yields the current version.
func (c *Cluster) openEvents(ctx context.Context, namespace, reason string) (watch.Interface, error) {
	api := c.client.CoreV1().Events(namespace)
	bounded, cancel := context.WithTimeout(ctx, listTime)
	defer cancel()
	first, err := api.List(bounded, metav1.ListOptions{Limit: 1})
	if err != nil {
		return nil, err
	}
	return api.Watch(ctx, metav1.ListOptions{
		FieldSelector: "reason=" + reason, ResourceVersion: first.ResourceVersion,
	})
}

func readEvents(ctx context.Context, w watch.Interface, note func(*corev1.Event, time.Time)) {
	defer w.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case change, isOpen := <-w.ResultChan():
			if !isOpen || change.Type == watch.Error {
				return
			}
			if e, isEvent := change.Object.(*corev1.Event); isEvent && change.Type != watch.Deleted {
				note(e, time.Now())
			}
		}
	}
}

// failingNode returns the node on which, according to an Event, a pod gets no network.
func (c *Cluster) failingNode(e *corev1.Event) (node string, ok bool) {
	node, ok = c.kubeletOf(e)
	return node, ok && e.Reason == SandboxReason && IsNetworkFailure(e.Message) &&
		!missingAttachment.MatchString(e.Message[:min(len(e.Message), maxMessage)])
}

// kubeletOf returns the node whose kubelet an Event about a pod claims to come from.
func (c *Cluster) kubeletOf(e *corev1.Event) (node string, ok bool) {
	node = cmp.Or(e.Source.Host, e.ReportingInstance)
	isOfKubelet := cmp.Or(e.Source.Component, e.ReportingController) == "kubelet"
	return node, isOfKubelet && e.InvolvedObject.Kind == "Pod" && c.nodes.has(node)
}

// isTrusted goes by the Event's own namespace: one with an eventTime may name a pod of any other.
func (c *Cluster) isTrusted(e *corev1.Event) bool {
	return slices.Contains(c.trustedNamespaces(), e.Namespace) && e.InvolvedObject.Namespace == e.Namespace
}

func (c *Cluster) noteSandbox(e *corev1.Event, now time.Time) {
	pod := &e.InvolvedObject
	node, ok := c.failingNode(e)
	if !ok || !c.isTrusted(e) || mesh.CheckName("pod", pod.Name) != nil {
		return
	}
	c.sandboxes.add(mesh.SandboxFailure{
		Node: node, Pod: pod.Namespace + "/" + pod.Name, First: now, Last: now, Count: 1,
		Reason:   sandboxReason(e.Message),
		IsCanary: pod.Namespace == c.namespace && strings.HasPrefix(pod.Name, CanaryService+"-"),
	})
}

// noteRetry counts another attempt for a pod that has got no network.
func (c *Cluster) noteRetry(e *corev1.Event, now time.Time) {
	node, ok := c.kubeletOf(e)
	if !ok || e.Reason != changedReason || !c.isTrusted(e) {
		return
	}
	s, pod := c.sandboxes, e.Namespace+"/"+e.InvolvedObject.Name
	s.mu.Lock()
	defer s.mu.Unlock()
	if f, hasFailed := s.failures[node][pod]; hasFailed && now.Sub(f.Last) < sandboxMemory {
		f.Last, f.Count = now, f.Count+1
		s.failures[node][pod] = f
	}
}

// add replaces the pod of a node that has been quiet for longest, if there is no room and that has had time to retry.
func (s *sandboxes) add(f mesh.SandboxFailure) {
	const retry = time.Minute
	s.mu.Lock()
	defer s.mu.Unlock()
	pods := s.failures[f.Node]
	if pods == nil {
		pods = map[string]mesh.SandboxFailure{}
		s.failures[f.Node] = pods
	}
	if earlier, isKnown := pods[f.Pod]; isKnown && f.Last.Sub(earlier.Last) < sandboxMemory {
		f.First, f.Count = earlier.First, earlier.Count+1
	} else if !isKnown && len(pods) == maxFailingPods {
		quietest := slices.MinFunc(slices.Collect(maps.Values(pods)), func(a, b mesh.SandboxFailure) int {
			return cmp.Or(cmp.Compare(min(a.Count, 2), min(b.Count, 2)), a.Last.Compare(b.Last))
		})
		if f.Last.Sub(quietest.Last) < retry ||
			quietest.Count > 1 && f.Last.Sub(quietest.Last) < sandboxMemory/2+retry {
			return
		}
		delete(pods, quietest.Pod)
	}
	pods[f.Pod] = f
}

// runtimeWrapping matches what the kubelet and the runtime put before the plugin's own words.
var runtimeWrapping = regexp.MustCompile(`(?is)^.*?(network for sandbox "?\w*"?|network sandbox \S+\(\w+\)|` +
	`failed to set up pod "[^"]*" network): `)

// sandboxReason returns the part of a message that says why. Long ones end with it.
func sandboxReason(message string) string {
	reason := evidence.Plain(runtimeWrapping.ReplaceAllString(message[:min(len(message), maxMessage)], ""))
	if len(reason) > maxReason {
		reason = "…" + strings.ToValidUTF8(reason[len(reason)-maxReason:], "")
	}
	return reason
}

// SandboxFailures returns those of the last ten minutes in trusted namespaces, by node and pod.
func (c *Cluster) SandboxFailures(now time.Time) (list []mesh.SandboxFailure) {
	s := c.sandboxes
	if s == nil {
		return nil
	}
	s.mu.Lock()
	for node, pods := range s.failures {
		maps.DeleteFunc(pods, func(_ string, f mesh.SandboxFailure) bool { return now.Sub(f.Last) >= sandboxMemory })
		if list = slices.AppendSeq(list, maps.Values(pods)); len(pods) == 0 {
			delete(s.failures, node)
		}
	}
	s.mu.Unlock()
	slices.SortFunc(list, func(a, b mesh.SandboxFailure) int {
		return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.Pod, b.Pod))
	})
	return list
}

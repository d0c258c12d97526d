package kube

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"netchecker/mesh"
)

const noAddressMessage = `Failed to create pod sandbox: rpc error: code = Unknown desc = failed to setup network for ` +
	`sandbox "0a1b2c": plugin type="bridge" failed (add): ` +
	`no IP addresses available in range set: 10.244.2.1-10.244.2.254`

func clusterWithSandboxes() *Cluster {
	c := &Cluster{namespace: "netchecker", nodes: &feed[Node]{items: map[string]Node{"node1": {}}}}
	c.FollowSandboxes(nil)
	return c
}

func sandboxEvent(node, pod, message string) *corev1.Event {
	return &corev1.Event{
		ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: pod},
		Reason:     SandboxReason, Message: message, Source: corev1.EventSource{Component: "kubelet", Host: node},
		InvolvedObject: corev1.ObjectReference{Kind: "Pod", Namespace: "kube-system", Name: pod},
	}
}

func TestSandboxes_QuoteThePluginAndForgetAfterTenMinutes(t *testing.T) {
	c, now := clusterWithSandboxes(), time.Unix(1e9, 0)
	c.noteSandbox(sandboxEvent("node1", "web", noAddressMessage), now)
	c.noteSandbox(sandboxEvent("node1", "web", "(combined from similar events): "+noAddressMessage),
		now.Add(time.Minute))
	c.noteSandbox(sandboxEvent("node9", "web", noAddressMessage), now)
	c.noteSandbox(sandboxEvent("node1", "$(reboot)", noAddressMessage), now)
	c.noteSandbox(sandboxEvent("node1", "network-tool",
		`failed to get sandbox runtime: no runtime for "network" is configured`), now)
	want := mesh.SandboxFailure{Node: "node1", Pod: "kube-system/web", First: now, Last: now.Add(time.Minute),
		Count:  2,
		Reason: `plugin type="bridge" failed (add): no IP addresses available in range set: 10.244.2.1-10.244.2.254`}
	if got := c.SandboxFailures(now.Add(10 * time.Minute)); len(got) != 1 || got[0] != want {
		t.Errorf("got %+v\nwant %+v", got, want)
	}
	if got := c.SandboxFailures(now.Add(11 * time.Minute)); len(got) > 0 {
		t.Errorf("still there: %+v", got)
	}
}

func TestSandboxes_StayBoundedUnderAFloodOfHostileEvents(t *testing.T) {
	c, now := clusterWithSandboxes(), time.Unix(1e9, 0)
	hostile := noAddressMessage + "\x1b[2J<script>\n" + strings.Repeat("é<", 1<<19)
	for i := range 100_000 {
		if now = now.Add(10 * time.Millisecond); i%1000 == 0 {
			c.noteSandbox(sandboxEvent("node1", "steady", hostile), now)
		}
		c.noteSandbox(sandboxEvent("node1", fmt.Sprint("pod-", i), noAddressMessage), now)
	}
	steady, all := 0, c.SandboxFailures(now)
	for _, f := range all {
		if steady = max(steady, f.Count); len(f.Reason) > maxReason+len("…") ||
			strings.ContainsAny(f.Reason, "\x1b<\n") {
			t.Errorf("reason %q", f.Reason)
		}
	}
	if len(all) > maxFailingPods || steady != 100 {
		t.Errorf("%d pods are kept, and %d Events of the one that keeps failing", len(all), steady)
	}
}

func TestSandboxes_ATenantNeitherForgesNorDisplacesAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clusterWithSandboxes()
		c.client, c.denied, c.nodes.items["node2"] = fake.NewClientset(), &denials{}, Node{}
		go c.watchSandboxes(t.Context())
		synctest.Wait()
		written := 0
		write := func(namespace, podNamespace string, e *corev1.Event) {
			written++
			e.Name, e.Namespace, e.InvolvedObject.Namespace = fmt.Sprint("event-", written), namespace, podNamespace
			_, err := c.client.CoreV1().Events(namespace).Create(t.Context(), e, metav1.CreateOptions{})
			if err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
		}
		const canary, genuine = CanaryService + "-1", "failed to setup network: the plugin is missing"
		for range 3 {
			for i := range 2 * maxFailingPods {
				write("shop", "shop", sandboxEvent("node1", fmt.Sprint("pod-", i), noAddressMessage))
			}
			write("netchecker", "netchecker", sandboxEvent("node1", canary, genuine))
			write("shop", "netchecker", sandboxEvent("node1", canary, noAddressMessage))
			write("default", "kube-system", sandboxEvent("node2", "coredns", noAddressMessage))
			time.Sleep(time.Minute)
		}
		got := c.SandboxFailures(time.Now())
		if len(got) != 1 || !got[0].IsCanary || got[0].Count != 3 || got[0].Reason != genuine {
			t.Errorf("got %+v, want only the kubelet's three Events about the canary", got)
		}
	})
}

func TestSandboxes_AskOnlyForTrustedNamespacesAndNameTheOneThatIsForbidden(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, client := clusterWithSandboxes(), fake.NewClientset()
		client.PrependReactor("list", "events", func(a clienttesting.Action) (bool, runtime.Object, error) {
			forbidden := apierrors.NewForbidden(corev1.Resource("events"), "", nil)
			return a.GetNamespace() != "netchecker", nil, forbidden
		})
		c.client, c.denied, c.sandboxes.log = client, &denials{}, slog.New(slog.DiscardHandler)
		go c.watchSandboxes(t.Context())
		synctest.Wait()
		denied := slices.Collect(maps.Keys(c.denied.set))
		if len(denied) != 1 || denied[0].Namespace != "kube-system" {
			t.Errorf("denied: %+v, want only kube-system", denied)
		}
	})
}

func TestSandboxes_CountRetriesOnlyOfPodsThatFailedForTheNode(t *testing.T) {
	const multus = `failed to setup network for sandbox "0a": plugin type="multus" failed (add): cannot find a ` +
		`network-attachment-definition (fast) in namespace (kube-system): `
	c, now := clusterWithSandboxes(), time.Unix(1e9, 0)
	c.noteSandbox(sandboxEvent("node1", "stuck", multus+"Unauthorized"), now)
	c.noteSandbox(sandboxEvent("node1", "mistyped", multus+`network-attachment-definitions "fast" not found`), now)
	for range 3 {
		now = now.Add(5 * time.Minute)
		for _, pod := range []string{"stuck", "mistyped", "restarted"} {
			retry := sandboxEvent("node1", pod, "Pod sandbox changed, it will be killed and re-created.")
			retry.Reason = changedReason
			c.noteRetry(retry, now)
		}
	}
	got := c.SandboxFailures(now)
	if len(got) != 1 || got[0].Count != 4 || !strings.HasSuffix(got[0].Reason, "Unauthorized") {
		t.Errorf("got %+v, want four Events of the pod that is stuck", got)
	}
}

package oneshot

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

const (
	namespacePrefix = "netcheck-test-"
	// slots is how many runs can exist at once. A namespace's name is the lock on the ports of its slot.
	slots = 8

	managedBy = "app.kubernetes.io/managed-by"
)

// installation is what a run has created.
type installation struct {
	settings
	namespace *corev1.Namespace
	// timer is the Job that owns the Service and the workloads; nil with Keep.
	timer *metav1.OwnerReference
	// outside are the objects that are not in the namespace.
	outside []object
	// server is the server's pod, once it runs.
	server *corev1.Pod
}

func namespaceName(slot int) string { return namespacePrefix + strconv.Itoa(slot) }

// apiVersions lists the cluster's API versions. It needs no answer from aggregated API servers, which a broken pod
// network cuts off.
func (r *run) apiVersions(ctx context.Context) ([]string, error) {
	body, err := r.client.Discovery().RESTClient().Get().AbsPath("/apis").DoRaw(ctx)
	if err != nil {
		return nil, err
	}
	var groups metav1.APIGroupList
	if err := json.Unmarshal(body, &groups); err != nil {
		return nil, fmt.Errorf("list of APIs: %w", err)
	}
	return metav1.ExtractGroupVersions(&groups), nil
}

// installServer creates everything but the agents.
func (r *run) installServer(ctx context.Context) error {
	in := &r.install
	api, err := r.client.CoreV1().Services(metav1.NamespaceDefault).Get(ctx, "kubernetes", metav1.GetOptions{})
	if err != nil {
		return fmt.Errorf("get Service kubernetes: %w", err)
	}
	in.apiAddress = clusterAddress(api)
	if err := r.installNamespace(context.WithoutCancel(ctx)); err != nil {
		return err
	}
	m, err := in.render()
	if err != nil {
		return err
	}
	for _, o := range m.others {
		if o.GetNamespace() != in.name {
			o.SetOwnerReferences([]metav1.OwnerReference{ownerReference("v1", "Namespace", in.namespace)})
			in.outside = append(in.outside, o)
		}
		if err := r.create(ctx, o); err != nil {
			return err
		}
	}
	in.hostRefusal = r.hostRefusal(ctx, m.hostAgents)
	if m, err = in.render(); err != nil {
		return err
	}
	return r.create(ctx, in.timed(m.server))
}

// installNamespace creates the namespace, the Service and their expiry. It must not be interrupted: the cleanup has
// to know whether the namespace exists.
func (r *run) installNamespace(ctx context.Context) error {
	in := &r.install
	if err := r.claimNamespace(ctx); err != nil {
		return err
	}
	m, err := in.render()
	if err != nil {
		return err
	}
	if !r.Keep {
		if err := r.createTimer(ctx, m.server); err != nil {
			return err
		}
	}
	in.timed(m.service)
	in.service, err = r.client.CoreV1().Services(in.name).Create(ctx, m.service, metav1.CreateOptions{})
	if err != nil {
		return fmt.Errorf("create Service %s: %w", m.service.Name, err)
	}
	if !r.Keep {
		r.linkNamespace(ctx)
	}
	r.Progress("created namespace " + in.name)
	return nil
}

// claimNamespace creates the namespace of the first free slot.
func (r *run) claimNamespace(ctx context.Context) error {
	in := &r.install
	create := func(name string, labels map[string]string) (*corev1.Namespace, error) {
		labels[managedBy] = manager
		namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: labels}}
		return r.client.CoreV1().Namespaces().Create(ctx, namespace, metav1.CreateOptions{})
	}
	for slot := 1; slot <= slots; slot++ {
		name := namespaceName(slot)
		namespace, err := create(name, map[string]string{"pod-security.kubernetes.io/enforce": "privileged"})
		if isRefusal(err) { // the pod network can be tested without that label
			namespace, err = create(name, map[string]string{})
		}
		if apierrors.IsAlreadyExists(err) {
			continue
		}
		if err != nil {
			return fmt.Errorf("create namespace %s: %w", name, err)
		}
		id, _, _ := strings.Cut(string(namespace.UID), "-")
		in.namespace, in.name, in.slot, in.suffix = namespace, name, slot, "-test-"+id
		return nil
	}
	return fmt.Errorf("namespaces %s to %s all exist: wait for those runs to end, or delete what --keep has left",
		namespaceName(1), namespaceName(slots))
}

// hostRefusal returns why a pod in the host network would not be admitted, or "" if it would.
func (r *run) hostRefusal(ctx context.Context, agents *appsv1.DaemonSet) string {
	if agents == nil {
		return "this platform does not offer it"
	}
	pod := &corev1.Pod{ObjectMeta: agents.Spec.Template.ObjectMeta, Spec: agents.Spec.Template.Spec}
	pod.Name = agents.Name
	// Admission may not have seen the new namespace, account and roles at the first attempt.
	for attempt := 1; ; attempt++ {
		_, err := r.client.CoreV1().Pods(r.install.name).Create(ctx, pod,
			metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		if !isRefusal(err) || strings.Contains(err.Error(), "does not support dry run") {
			return "" // any other problem shows when the DaemonSet creates its pods
		}
		if attempt == 3 {
			return err.Error()
		}
		time.Sleep(pollInterval)
	}
}

// isRefusal reports whether admission denied a request. Webhooks and policies choose among these statuses.
func isRefusal(err error) bool {
	return apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || apierrors.IsBadRequest(err)
}

// installAgents creates the DaemonSets. The server's address and that of its node are seeds: if the overlay is broken,
// only the host agent of that node reaches the server, and it relays for all others.
func (r *run) installAgents(ctx context.Context) error {
	in := &r.install
	in.seeds = append([]string{in.server.Status.PodIP, in.server.Status.HostIP}, in.seeds...)
	if in.hostRefusal != "" {
		in.seeds = in.seeds[:1]
	}
	m, err := in.render()
	if err != nil {
		return err
	}
	if m.hostAgents != nil {
		if err := r.create(ctx, in.timed(m.hostAgents)); err != nil {
			return err
		}
	}
	return r.create(ctx, in.timed(m.podAgents))
}

func (r *run) create(ctx context.Context, o object) error {
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(o)
	if err == nil {
		_, err = r.dynamic.Resource(resourceOf(o)).Namespace(o.GetNamespace()).Create(ctx,
			&unstructured.Unstructured{Object: fields}, metav1.CreateOptions{})
	}
	if err == nil {
		return nil
	}
	err = fmt.Errorf("create %s %s: %w", o.GetObjectKind().GroupVersionKind().Kind, o.GetName(), err)
	if isRefusal(err) {
		return &setupError{causeNotAdmitted, err}
	}
	return err
}

func resourceOf(o object) schema.GroupVersionResource {
	plural, _ := meta.UnsafeGuessKindToResource(o.GetObjectKind().GroupVersionKind())
	return plural
}

func ownerReference(apiVersion, kind string, owner metav1.Object) metav1.OwnerReference {
	return metav1.OwnerReference{APIVersion: apiVersion, Kind: kind, Name: owner.GetName(), UID: owner.GetUID()}
}

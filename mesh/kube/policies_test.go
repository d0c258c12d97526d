package kube

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"syscall"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"netchecker/test/support/locked"
)

// policed is a cluster with the agents of policyPods.
func policed(t *testing.T, policies string, more ...runtime.Object) *fake.Clientset {
	t.Helper()
	for _, p := range policyPods() {
		more = append(more, p)
	}
	for _, p := range specs(t, policies) {
		more = append(more, p)
	}
	return fake.NewClientset(more...)
}

// says is what the policies of a cluster say of new connections from blue to green; "" while nobody knows them.
func (c *Cluster) says(t *testing.T) string {
	t.Helper()
	if p, isKnown := c.Policies().(*judge); isKnown {
		return p.said(t, "blue>green")
	}
	return ""
}

func TestNetworkPoliciesAreFollowed(t *testing.T) {
	elsewhere := &networkingv1.NetworkPolicy{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "deny"}}
	client := policed(t, `team: {ingress: [{from: [{namespaceSelector: {matchLabels: {team: operations}}}]}]}`,
		elsewhere,
		&corev1.Namespace{
			ObjectMeta: metav1.ObjectMeta{Name: "netchecker", Labels: map[string]string{"team": "operations"}},
		})
	c := followed(t, client)
	eventually(t, "admitted by a label of the namespace", func() bool { return c.says(t) == admitted })
	if again := c.Policies(); again != c.Policies() {
		t.Error("made anew although nothing has changed")
	}
	api := client.NetworkingV1().NetworkPolicies("netchecker")
	if err := api.Delete(t.Context(), "team", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	if _, err := api.Create(t.Context(), specs(t, `deny: {}`)[0], metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	eventually(t, "denied by another policy", func() bool { return c.says(t) == "not into green by deny" })
	for _, f := range []interface {
		fails(error)
		watched()
	}{c.policies.feed, c.pods} {
		f.fails(syscall.ECONNREFUSED)
		if c.Policies() != nil {
			t.Error("judged by policies or pods of the past")
		}
		f.watched()
	}
	if c.Policies() == nil {
		t.Error("nothing is judged once the API server is back")
	}
}

func TestWithoutLeaveToReadNetworkPoliciesNothingElseSuffers(t *testing.T) {
	for resource, want := range map[string]struct{ says, log string }{
		"networkpolicies": {"", "list of networkpolicies is forbidden: findings cannot say"},
		"namespaces": {notKnown,
			"get of namespace netchecker is forbidden: NetworkPolicies that select namespaces"},
	} {
		client := policed(t, `team: {ingress: [{from: [{namespaceSelector: {matchLabels: {team: operations}}}]}]}`)
		client.PrependReactor("*", resource, func(clienttesting.Action) (bool, runtime.Object, error) {
			return true, nil, apierrors.NewForbidden(schema.GroupResource{Resource: resource}, "", errors.New("no"))
		})
		log := &locked.Buffer{}
		c := followedIn(t, client, slog.New(slog.NewTextHandler(log, nil)))
		eventually(t, "the log says it: "+want.log, func() bool { return strings.Count(log.String(), want.log) == 1 })
		eventually(t, "pods without "+resource, func() bool { return strings.Contains(names(c), "blue node1/pod") })
		eventually(t, "the answer without "+resource, func() bool { return c.says(t) == want.says })
	}
}

func TestOneOfThousandsOfPoliciesIsNamed(t *testing.T) {
	var text strings.Builder
	for i := range 3000 {
		fmt.Fprintf(&text, "app-%d: {podSelector: {matchLabels: {app: web-%d}}}\n", i, i)
	}
	j := judgeOf(t, text.String()+"deny: {}", nil)
	if got := j.said(t, "blue>green"); got != "not into green by deny" {
		t.Error(got)
	}
}

package netpol

import (
	"fmt"
	"net/netip"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/yaml"
)

func policyOf(t *testing.T, namespace, name, spec string) *Policy {
	t.Helper()
	p := &networkingv1.NetworkPolicy{}
	p.Namespace, p.Name = namespace, name
	if err := yaml.UnmarshalStrict([]byte(spec), &p.Spec); err != nil {
		t.Fatal(err)
	}
	return Read(p)
}

func podEnd(namespace, app, addr string) End {
	return End{
		Addr: netip.MustParseAddr(addr),
		Pod:  &Pod{Namespace: Namespace{Name: namespace}, Node: "node-" + app, Labels: labels.Set{"app": app}},
	}
}

// The labels of the namespaces are not known here, as for a caller who may not read them.
func TestSet_JudgesIngressFromAnotherNamespace(t *testing.T) {
	c := &Connection{
		From: podEnd("shop", "web", "10.0.1.1"), To: podEnd("data", "db", "10.0.2.1"),
		Protocol: corev1.ProtocolTCP, Port: 5432,
	}
	for from, want := range map[string]Answer{
		"{podSelector: {}}":       No,
		"{namespaceSelector: {}}": Yes,
		"{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: shop}}}": Yes,
		"{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: data}}}": No,
		"{namespaceSelector: {matchLabels: {team: a}}}":                           Perhaps,
		"{ipBlock: {cidr: 10.0.1.0/24}}":                                          Perhaps,
		"{ipBlock: {cidr: 10.0.9.0/24}}":                                          No,
	} {
		set := NewSet([]*Policy{
			policyOf(t, "data", "db", "ingress: [{from: ["+from+"]}]"), policyOf(t, "shop", "all", "ingress: [{}]"),
		})
		if got := set.Ingress(c); got.Admitted != want || fmt.Sprint(got.Isolating) != "[db]" {
			t.Errorf("%s: got %v, want %v by db", from, got, want)
		}
	}
}

// A namespace of thousands of policies costs a look at each of them for all pods of a DaemonSet together.
func TestSet_ChoosesPoliciesOnceForPodsWithTheSameLabels(t *testing.T) {
	var policies []*Policy
	for i := range 3000 {
		app := fmt.Sprint("web-", i)
		policies = append(policies, policyOf(t, "shop", app, "podSelector: {matchLabels: {app: "+app+"}}"))
	}
	set := NewSet(policies)
	for i := range 3 {
		c := &Connection{From: podEnd("shop", "db", "10.0.1.1"), To: podEnd("shop", "web-7", fmt.Sprint("10.0.2.", i))}
		if got := set.Ingress(c); got.Admitted != No || fmt.Sprint(got.Isolating) != "[web-7]" {
			t.Fatal(got)
		}
	}
	if len(set.selecting) != 1 {
		t.Errorf("policies are chosen for %d sets of labels", len(set.selecting))
	}
}

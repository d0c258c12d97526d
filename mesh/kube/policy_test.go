package kube

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/yaml"

	"netchecker/mesh"
)

// policyPod is an agent's pod; a port of it has a name.
func policyPod(name, node, color, ip string) *corev1.Pod {
	p := testPod(name, podAgents, node)
	p.Labels["color"] = color
	p.Status.PodIPs = []corev1.PodIP{{IP: ip}, {IP: "fd00::" + strings.ReplaceAll(ip, ".", ":")}}
	p.Spec.Containers = []corev1.Container{{Ports: []corev1.ContainerPort{
		{Name: "probe", ContainerPort: 8095, Protocol: corev1.ProtocolTCP}}}}
	return p
}

func policyHost(name, node, ip string) *corev1.Pod {
	p := policyPod(name, node, "white", ip)
	p.Labels["app"], p.Spec.HostNetwork = hostAgents, true
	return p
}

// policyPods are those of two nodes with an agent in each network, in the order of their names.
func policyPods() []*corev1.Pod {
	return []*corev1.Pod{
		policyPod("blue", "node1", "blue", "10.244.1.2"), policyPod("green", "node2", "green", "10.244.2.2"),
		policyHost("host1", "node1", "192.0.2.1"), policyHost("host2", "node2", "192.0.2.2"),
	}
}

// specs reads the specifications of policies, each of which begins with its name.
func specs(t *testing.T, text string) (list []*networkingv1.NetworkPolicy) {
	t.Helper()
	decoder := yaml.NewYAMLOrJSONDecoder(strings.NewReader(text), 4096)
	for {
		var specs map[string]networkingv1.NetworkPolicySpec
		if err := decoder.Decode(&specs); errors.Is(err, io.EOF) {
			return list
		} else if err != nil {
			t.Fatal(err)
		}
		for name, spec := range specs {
			list = append(list, &networkingv1.NetworkPolicy{
				ObjectMeta: metav1.ObjectMeta{Namespace: "netchecker", Name: name}, Spec: spec})
		}
	}
}

// judgeOf judges by the policies of a text. The namespace's labels are those given, nil while they are not known.
func judgeOf(t *testing.T, text string, known *labels.Set) *judge {
	t.Helper()
	log := slog.New(slog.DiscardHandler)
	var pods []Pod
	for _, p := range policyPods() {
		_, pod := readPod(trimPod(p))
		pods = append(pods, pod)
	}
	feed := newFeed(source{}, readPolicy, make(chan struct{}, 1), log)
	for _, p := range specs(t, text) {
		if err := feed.Add(trimPolicy(p)); err != nil {
			t.Fatal(err)
		}
	}
	return newJudge("netchecker", known, pods, feed)
}

// said is the answer for connections such as "blue>green", "blue>green tcp", or "blue>10.9.0.53:53 tcp6".
func (j *judge) said(t *testing.T, connection string) string {
	t.Helper()
	ends, protocol, _ := strings.Cut(connection, " ")
	from, to, _ := strings.Cut(ends, ">")
	c := mesh.Connection{From: &mesh.Agent{Name: from}, IsTCP: strings.HasPrefix(protocol, "tcp")}
	if dst, err := netip.ParseAddrPort(to); err == nil {
		c.Dst = dst
	} else {
		c.To = &mesh.Agent{Name: to}
		pod := j.podOf(c.To)
		if pod == nil {
			t.Fatalf("no pod %s", to)
		}
		addr := pod.Addrs[0]
		if strings.HasSuffix(protocol, "6") {
			addr = pod.Addrs[1]
		}
		c.Dst = netip.AddrPortFrom(addr, 8095)
	}
	denials, isKnown := j.Judge(c)
	var out []string
	for _, d := range denials {
		end := "into " + to
		if d.IsEgress {
			end = "out of " + from
		}
		out = append(out, fmt.Sprintf("not %s by %s", end, strings.Join(d.Policies, "+")))
	}
	switch {
	case !isKnown:
		return strings.Join(append(out, notKnown), ", ")
	case len(denials) == 0:
		return admitted
	}
	return strings.Join(out, ", ")
}

const (
	admitted = "admitted"
	notKnown = "not known"
)

// TestWhatNetworkPoliciesSay goes through https://kubernetes.io/docs/concepts/services-networking/network-policies/.
func TestWhatNetworkPoliciesSay(t *testing.T) {
	operations := &labels.Set{corev1.LabelMetadataName: "netchecker", "team": "operations"}
	for _, c := range []struct {
		name     string
		policies string
		labels   *labels.Set
		says     map[string]string
	}{
		{name: "none",
			says: map[string]string{"blue>green": admitted, "host1>green": admitted, "blue>10.9.0.53:53": admitted}},
		{name: "one that selects other pods", policies: `other: {podSelector: {matchLabels: {app: web}}}`,
			says: map[string]string{"blue>green": admitted}},
		{name: "an empty selector selects all, and the type is Ingress unless egress rules are given",
			policies: `deny: {podSelector: {}}`, says: map[string]string{
				"blue>green": "not into green by deny", "blue>green tcp": "not into green by deny",
				"blue>green udp6": "not into green by deny", "blue>10.9.0.53:53": admitted}},
		{name: "egress rules without types limit both", policies: `some: {egress: [{}]}`, says: map[string]string{
			"blue>green": "not into green by some", "blue>10.9.0.53:53": admitted}},
		{name: "egress alone", policies: `deny: {policyTypes: [Egress]}`, says: map[string]string{
			"blue>green": "not out of blue by deny", "blue>10.9.0.53:53 tcp": "not out of blue by deny",
			"blue>green tcp6": "not out of blue by deny"}},
		{name: "rules of a type that is not listed mean nothing",
			policies: `odd: {policyTypes: [Egress], ingress: [], egress: [{}]}`,
			says:     map[string]string{"blue>green": admitted}},
		{name: "both ends must admit", policies: `deny: {policyTypes: [Ingress, Egress]}`, says: map[string]string{
			"blue>green": "not out of blue by deny, not into green by deny"}},
		{name: "an empty rule admits all",
			policies: `all: {policyTypes: [Ingress, Egress], ingress: [{}], egress: [{}]}`,
			says: map[string]string{
				"blue>green": admitted, "host1>green": admitted, "blue>10.9.0.53:53": admitted,
			}},
		{name: "an empty list of peers is as none", policies: `all: {ingress: [{from: []}]}`,
			says: map[string]string{"blue>green": admitted}},
		{name: "policies add up",
			policies: "deny: {}\n---\nadmit: {podSelector: {matchLabels: {color: green}}, ingress: [{}]}",
			says:     map[string]string{"blue>green": admitted, "green>blue": "not into blue by deny"}},
		{name: "all that select the pod are named", policies: "deny: {}\n---\nweb: {ingress: [{ports: [{port: 80}]}]}",
			says: map[string]string{"blue>green": "not into green by deny+web"}},

		{name: "pods of the same namespace",
			policies: `some: {ingress: [{from: [{podSelector: {matchLabels: {color: blue}}}]}]}`,
			says:     map[string]string{"blue>green": admitted, "green>blue": "not into blue by some"}},
		{name: "any pod of the same namespace", policies: `own: {ingress: [{from: [{podSelector: {}}]}]}`,
			says: map[string]string{"blue>green": admitted, "host1>green": notKnown}},
		{name: "expressions",
			policies: `some: {podSelector: {matchExpressions: [{key: color, operator: In, values: [green, red]}]},
  ingress: [{from: [{podSelector: {matchExpressions: [{key: color, operator: Exists},
    {key: app, operator: NotIn, values: [netchecker-agent]}]}}]}]}`,
			says: map[string]string{"blue>green": "not into green by some", "green>blue": admitted}},
		{name: "any namespace", policies: `any: {ingress: [{from: [{namespaceSelector: {}}]}]}`,
			says: map[string]string{"blue>green": admitted}},
		{name: "another namespace by its name",
			policies: `prometheus: {ingress: [{from: [{namespaceSelector: {matchLabels: ` +
				`{kubernetes.io/metadata.name: monitoring}}}]}]}`,
			says: map[string]string{
				"blue>green": "not into green by prometheus", "host1>green": "not into green by prometheus",
			}},
		{name: "this namespace by its name",
			policies: `own: {ingress: [{from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: ` +
				`netchecker}}}]}]}`,
			says: map[string]string{"blue>green": admitted}},
		{name: "a namespace by a label, while labels are not known",
			policies: `team: {ingress: [{from: [{namespaceSelector: {matchLabels: {team: operations}}}]}]}`,
			says:     map[string]string{"blue>green": notKnown}},
		{name: "a namespace by a label that it has", labels: operations,
			policies: `team: {ingress: [{from: [{namespaceSelector: {matchLabels: {team: operations}}}]}]}`,
			says:     map[string]string{"blue>green": admitted}},
		{name: "a namespace by a label that it has not", labels: operations,
			policies: `team: {ingress: [{from: [{namespaceSelector: {matchLabels: {team: web}}}]}]}`,
			says:     map[string]string{"blue>green": "not into green by team"}},
		{name: "both selectors in one peer must fit", labels: operations,
			policies: `both: {ingress: [{from: [{namespaceSelector: {matchLabels: {team: operations}}, podSelector: ` +
				`{matchLabels: {color: blue}}}]}]}`,
			says: map[string]string{"blue>green": admitted, "green>blue": "not into blue by both"}},
		{name: "of two peers one is enough", labels: operations,
			policies: `two: {ingress: [{from: [{namespaceSelector: {matchLabels: {team: web}}}, {podSelector: ` +
				`{matchLabels: {color: blue}}}]}]}`,
			says: map[string]string{"blue>green": admitted, "green>blue": "not into blue by two"}},

		{name: "a port is TCP unless it says otherwise", policies: `port: {ingress: [{ports: [{port: 8095}]}]}`,
			says: map[string]string{"blue>green tcp": admitted, "blue>green": "not into green by port"}},
		{name: "another port", policies: `port: {ingress: [{ports: [{port: 8096, protocol: UDP}]}]}`,
			says: map[string]string{"blue>green": "not into green by port"}},
		{name: "a protocol without a port is all of its ports",
			policies: `udp: {ingress: [{ports: [{protocol: UDP}]}]}`,
			says:     map[string]string{"blue>green": admitted, "blue>green tcp": "not into green by udp"}},
		{name: "the name of a port is that of the destination's", policies: `name: {policyTypes: [Ingress, Egress],
  ingress: [{ports: [{port: probe}, {port: probe, protocol: UDP}]}],
  egress: [{ports: [{port: probe}, {port: probe, protocol: UDP}]}]}`,
			says: map[string]string{"blue>green tcp": admitted, "blue>10.9.0.53:53 tcp": notKnown,
				"blue>green": "not out of blue by name, not into green by name"}},
		{name: "the name of no port", policies: `name: {ingress: [{ports: [{port: web}]}]}`,
			says: map[string]string{"blue>green tcp": "not into green by name"}},
		{name: "a range, of which some CNIs know the first port alone",
			policies: `range: {policyTypes: [Egress], egress: [{ports: [{port: 53, endPort: 60}]}]}`,
			says: map[string]string{"blue>10.9.0.53:53 tcp": admitted, "blue>10.9.0.53:54 tcp": notKnown,
				"blue>10.9.0.53:60 tcp": notKnown, "blue>10.9.0.53:61 tcp": "not out of blue by range"}},
		{name: "port and peer must fit in the same rule",
			policies: `rules: {ingress: [{ports: [{port: 80}]}, {from: [{podSelector: {matchLabels: {app: web}}}]}]}`,
			says:     map[string]string{"blue>green tcp": "not into green by rules"}},

		{name: "a block without the pod", policies: `block: {ingress: [{from: [{ipBlock: {cidr: 172.16.0.0/12}}]}]}`,
			says: map[string]string{
				"blue>green": "not into green by block", "blue>green udp6": "not into green by block",
			}},
		{name: "a block with the pod, which some CNIs apply to what is outside the cluster alone",
			policies: `block: {ingress: [{from: [{ipBlock: {cidr: 0.0.0.0/0}}]}]}`,
			says:     map[string]string{"blue>green": notKnown, "blue>green udp6": "not into green by block"}},
		{name: "a block less the pod",
			policies: `block: {ingress: [{from: [{ipBlock: {cidr: 10.0.0.0/8, except: [10.244.1.0/24]}}]}]}`,
			says:     map[string]string{"blue>green": "not into green by block", "green>blue": notKnown}},
		{name: "the address of a node may be rewritten",
			policies: `block: {ingress: [{from: [{ipBlock: {cidr: 10.244.0.0/16}}]}]}`,
			says:     map[string]string{"host1>green": notKnown}},
		{name: "a block that only old API servers took",
			policies: `block: {ingress: [{from: [{ipBlock: {cidr: 010.0.0.0/8}}]}]}`,
			says:     map[string]string{"blue>green": notKnown}},

		{name: "a node always reaches its own pods", policies: `deny: {}`, says: map[string]string{
			"host1>blue": admitted, "host2>blue": "not into blue by deny", "host1>host2": notKnown}},
		{name: "what is on the pod's own node", policies: `deny: {policyTypes: [Egress]}`, says: map[string]string{
			"blue>192.0.2.1:6443 tcp": notKnown, "blue>192.0.2.2:6443 tcp": "not out of blue by deny",
			"blue>169.254.20.10:53": notKnown}},
		{name: "whether policies apply to agents of the host network is left to the CNI",
			policies: `deny: {policyTypes: [Egress]}`,
			says: map[string]string{
				"host1>blue": notKnown, "blue>host1": notKnown, "blue>host2": "not out of blue by deny",
			}},
		{name: "a selector of the future",
			policies: `new: {podSelector: {matchExpressions: [{key: color, operator: Resembles, values: [green]}]}}`,
			says:     map[string]string{"blue>green": notKnown}},
		{name: "a selector of the future beside one that denies",
			policies: "deny: {}\n---\nnew: {podSelector: {matchExpressions: [{key: color, operator: Resembles}]}}",
			says:     map[string]string{"blue>green": "not into green by deny"}},
		{name: "DNS by UDP alone", policies: `dns: {policyTypes: [Egress], egress: [
  {to: [{podSelector: {}}]},
  {to: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}},
    podSelector: {matchLabels: {k8s-app: kube-dns}}}], ports: [{port: 53, protocol: UDP}]}]}`,
			says: map[string]string{
				"blue>green": admitted, "blue>10.9.0.53:53": notKnown, "blue>10.9.0.53:53 tcp": notKnown,
			}},
		{name: "no DNS",
			policies: `agents: {policyTypes: [Egress], egress: [{ports: [{port: 8095, protocol: UDP}, {port: 8095}]}]}`,
			says:     map[string]string{"blue>green": admitted, "blue>10.9.0.53:53": "not out of blue by agents"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			j := judgeOf(t, c.policies, c.labels)
			for connection, want := range c.says {
				if got := j.said(t, connection); got != want {
					t.Errorf("%s: %s, want %s", connection, got, want)
				}
			}
		})
	}
}

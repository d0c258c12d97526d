package oneshot

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/client-go/kubernetes/scheme"

	"netchecker/cmd/internal/chart"
	"netchecker/internal/images"
	"netchecker/mesh/kube/forward"
)

const (
	// manager is the value of the label app.kubernetes.io/managed-by.
	manager = "netcheck-test"
	// firstPort is the probe port of the first slot. Each slot takes two ports, clear of those of an installation.
	firstPort = 8101
	// trafficBudget is about ten times the default, so that full-size probes soon cover all paths of a large cluster.
	trafficBudget = 250_000
	// secretFile is in every pod of the chart.
	secretFile = "/etc/netchecker/gossip/gossip-key"
)

// settings are the inputs of the manifests. The last ones become known while the installation proceeds.
type settings struct {
	// name is that of the namespace, and slot the number in it.
	name string
	slot int
	// suffix makes the names of objects outside the namespace unique.
	suffix   string
	apis     []string
	images   images.Set
	selector Selector
	// hasStandby adds a second server, which keeps the history when a drain evicts the first.
	hasStandby bool

	// seeds are addresses of nodes and pods at which to join the gossip without DNS.
	seeds []string
	// apiAddress is the host:port of the Service kubernetes.
	apiAddress string
	// service is the server's Service as created.
	service *corev1.Service
	// hostRefusal is why the cluster does not admit pods in the host network; empty if it does.
	hostRefusal string
	// expireAt, unless zero, is when a container beside the server must delete the namespace.
	expireAt time.Time
}

// object is a typed Kubernetes object.
type object interface {
	runtime.Object
	metav1.Object
}

// manifests are the chart's objects, adapted for a temporary installation.
type manifests struct {
	service               *corev1.Service
	server                *appsv1.Deployment
	podAgents, hostAgents *appsv1.DaemonSet // hostAgents may be nil
	// others are accounts, roles, keys, policies and headless Services.
	others []object
}

func (s *settings) probePort() int  { return firstPort + 2*(s.slot-1) }
func (s *settings) gossipPort() int { return s.probePort() + 1 }

func (s *settings) values() chart.Values {
	image := func(i images.Image) chart.Values { return chart.Values{"name": i.Name, "tag": i.Tag} }
	server := chart.Values{
		"nodePort":   0, // Kubernetes allocates one
		"readPodsIn": []string{metav1.NamespaceSystem},
		// The test itself checks that each node has its agents, and Events would outlive the namespace.
		"ignoreGaps": []string{"node", "rbac:events"},
	}
	if s.hasStandby {
		server["replicas"] = 2
	}
	values := chart.Values{
		"images": chart.Values{
			"registry": s.images.Registry, "server": image(s.images.Server), "agent": image(s.images.Agent),
		},
		"server": server,
		"agent": chart.Values{
			"probePort": s.probePort(), "gossipPort": s.gossipPort(), "hostAgents": s.hostRefusal == "",
			"reportInterval": 5, "trafficBudget": trafficBudget,
		},
		"crd":           chart.Values{"create": false},
		"priorityClass": chart.Values{"create": false, "name": ""}, // a test must not preempt workloads
	}
	if slices.ContainsFunc(s.apis, func(api string) bool { return strings.HasPrefix(api, "auto.gke.io/") }) {
		values["platform"], server["readPodsIn"] = "gke-autopilot", nil
	}
	return values
}

func (s *settings) render() (*manifests, error) {
	stream, err := chart.Render(chart.Release{Namespace: s.name, Manager: manager, APIs: s.apis, Values: s.values()})
	if err != nil {
		return nil, err
	}
	m, reader := &manifests{}, utilyaml.NewYAMLReader(bufio.NewReader(bytes.NewReader(stream)))
	for {
		doc, err := reader.Read()
		if errors.Is(err, io.EOF) {
			return m, nil
		}
		if err == nil {
			doc, err = utilyaml.ToJSON(doc)
		}
		if err != nil {
			return nil, fmt.Errorf("chart: %w", err)
		}
		if string(doc) == "null" { // only comments
			continue
		}
		decoded, _, err := scheme.Codecs.UniversalDeserializer().Decode(doc, nil, nil)
		if err != nil {
			return nil, fmt.Errorf("chart: %w", err)
		}
		s.add(m, decoded.(object))
	}
}

// add adapts an object and files it.
func (s *settings) add(m *manifests, o object) {
	switch o := o.(type) {
	case *appsv1.Deployment:
		s.adaptServer(&o.Spec.Template.Spec)
		m.server = o
		return
	case *appsv1.DaemonSet:
		s.adaptAgent(&o.Spec.Template.Spec)
		if o.Spec.Template.Spec.HostNetwork {
			m.hostAgents = o
		} else {
			m.podAgents = o
		}
		return
	case *corev1.Service:
		if o.Name == forward.Service {
			o.Spec.IPFamilyPolicy, m.service = new(corev1.IPFamilyPolicyPreferDualStack), o
			return
		}
	case *rbacv1.ClusterRole:
		o.Rules = slices.DeleteFunc(o.Rules, isUnneeded)
	case *rbacv1.Role:
		o.Rules = slices.DeleteFunc(o.Rules, isUnneeded)
		if o.Namespace == s.name && o.Name == serverApp && !s.expireAt.IsZero() {
			o.Rules = append(o.Rules, expiryRule())
		}
	case *rbacv1.ClusterRoleBinding:
		o.RoleRef.Name += s.suffix
	case *rbacv1.RoleBinding:
		if o.Namespace != s.name {
			o.RoleRef.Name += s.suffix
		}
	}
	if o.GetNamespace() != s.name {
		o.SetName(o.GetName() + s.suffix)
	}
	m.others = append(m.others, o)
}

// isUnneeded reports whether a rule serves the store, enrolment, Events or leader election. The temporary server uses
// none of them, and they are the only ones that write.
func isUnneeded(rule rbacv1.PolicyRule) bool {
	return slices.ContainsFunc(rule.Verbs, func(verb string) bool {
		return verb == "create" || verb == "update" || verb == "patch" || verb == "delete"
	})
}

func (s *settings) adaptServer(pod *corev1.PodSpec) {
	s.adaptPod(pod)
	s.selector.prefer(pod)
	pod.Tolerations = append(pod.Tolerations, corev1.Toleration{ // there may be no other node
		Key: "node-role.kubernetes.io/control-plane", Operator: corev1.TolerationOpExists,
	})
	c := &pod.Containers[0]
	c.LivenessProbe = nil // a restart would lose the findings
	takeFlag(c, "-kubeproxyinit")
	if s.apiAddress != "" { // a server that cannot reach the API server would not discover it
		c.Args = append(c.Args, "-services=apiserver-vip=tcp://"+s.apiAddress)
	}
	if !s.expireAt.IsZero() {
		pod.Containers = append(pod.Containers, expiryContainer(c, s.expireAt))
	}
}

func (s *settings) adaptAgent(pod *corev1.PodSpec) {
	s.adaptPod(pod)
	s.selector.require(pod)
	if s.service != nil {
		c := &pod.Containers[0]
		takeFlag(c, "-serverendpoint")
		c.Args = append(c.Args, "-serverendpoint="+clusterAddress(s.service))
	}
}

// adaptPod lets the mesh form where DNS, Services or the way to the API server are broken, and start and end quickly.
func (s *settings) adaptPod(pod *corev1.PodSpec) {
	// With any other grace period, a pod on a dead node would keep the namespace from being deleted.
	pod.TerminationGracePeriodSeconds = new(int64(0))
	c := &pod.Containers[0]
	c.TerminationMessagePolicy = corev1.TerminationMessageFallbackToLogsOnError
	c.ReadinessProbe.InitialDelaySeconds, c.ReadinessProbe.PeriodSeconds = 0, 1
	c.ReadinessProbe.FailureThreshold = 15
	var seeds []string
	for _, address := range s.seeds {
		seeds = append(seeds, net.JoinHostPort(address, strconv.Itoa(s.gossipPort())))
	}
	seeds = append(seeds, takeFlag(c, "-join"))
	takeFlag(c, "-auth")
	takeFlag(c, "-secret-file")
	c.Args = append(c.Args, "-join="+strings.Join(seeds, ","), "-auth=secret", "-secret-file="+secretFile)
}

// takeFlag removes a flag from a container's arguments and returns its value.
func takeFlag(c *corev1.Container, flag string) (value string) {
	c.Args = slices.DeleteFunc(c.Args, func(arg string) bool {
		name, given, _ := strings.Cut(arg, "=")
		if name == flag {
			value = given
		}
		return name == flag
	})
	return value
}

func clusterAddress(s *corev1.Service) string {
	return net.JoinHostPort(s.Spec.ClusterIP, strconv.Itoa(int(s.Spec.Ports[0].Port)))
}

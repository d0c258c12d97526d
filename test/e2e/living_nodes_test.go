//go:build lab

package e2e

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"netchecker/mesh"
	"netchecker/test/fakekube"
	"netchecker/test/lab"
	"netchecker/test/lab/cluster"
)

// machine does to a node of a lab what its kubelet, the controllers and its power switch would. One goroutine uses it
// at a time.
type machine struct {
	fakekube.Machine
	c      *cluster.Cluster
	kube   *fakekube.Server
	number int
	// generation counts the Nodes of this name.
	generation int
	// plugIn is set while the machine is off.
	plugIn func() error
}

func registrationOf(l *lab.Lab, node int) fakekube.Machine {
	return fakekube.Machine{Name: lab.NodeName(node), Addr: l.Node(node).Addr,
		PodCIDR: netip.PrefixFrom(l.Pod(node).Addr, 24).Masked()}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (m *machine) podName(network mesh.Network) string {
	return fmt.Sprintf("%s-%d-g%d", fakekube.DaemonSet(network), m.number, m.generation)
}

func (m *machine) createPods() {
	m.generation++
	for network := range mesh.Network(mesh.Networks) {
		m.kube.CreatePod(m.podName(network), mesh.Key{Node: m.Name, Network: network}, "-reportinterval=5")
	}
}

func (m *machine) startAgent(t *testing.T, network mesh.Network) {
	at := m.c.Lab.Pod(m.number)
	if network == mesh.Host {
		at = m.c.Lab.Node(m.number)
	}
	must(t, m.c.StartNamedAgent(m.podName(network), at, network))
	m.kube.RunPod(m.podName(network), at.Addr)
}

// join adds the machine to the cluster as a new Node.
func (m *machine) join(t *testing.T, awaitCNI func()) {
	m.kube.RegisterNode(m.Machine)
	m.createPods()
	m.boot(t, awaitCNI)
}

// reboot brings the machine back. Its pods keep their names, and that in the pod network gets another address.
func (m *machine) reboot(t *testing.T) {
	must(t, m.c.Lab.RemovePod(m.c.Lab.Pod(m.number)))
	_, err := m.c.Lab.ReplacePod(m.number)
	must(t, err)
	m.kube.MarkRebooted(m.Name)
	m.boot(t, promptCNI)
}

func promptCNI() { time.Sleep(2 * time.Second) }

// boot starts the host agent. The overlay, the condition Ready and the pod agent follow when awaitCNI returns.
func (m *machine) boot(t *testing.T, awaitCNI func()) {
	startCNI := m.bootWithoutCNI(t)
	awaitCNI()
	must(t, startCNI())
	m.kube.MarkReady(m.Name)
	m.startAgent(t, mesh.Pod)
}

// bootWithoutCNI starts only the host agent.
func (m *machine) bootWithoutCNI(t *testing.T) (startCNI func() error) {
	startCNI, err := m.c.Lab.Inject(t.Context(), "vxlan-gone", m.number)
	must(t, err)
	if m.plugIn != nil {
		must(t, m.plugIn())
		m.plugIn = nil
	}
	m.startAgent(t, mesh.Host)
	return startCNI
}

// stopAgents has both agents say goodbye.
func (m *machine) stopAgents(t *testing.T) {
	var both errgroup.Group
	for network := range mesh.Network(mesh.Networks) {
		both.Go(func() error { return m.c.StopAgent(m.number, network) })
	}
	must(t, both.Wait())
}

func (m *machine) powerOff(t *testing.T) {
	var err error
	m.plugIn, err = m.c.Lab.Inject(t.Context(), "node-dead", m.number)
	must(t, err)
}

func (m *machine) deletePods() {
	for network := range mesh.Network(mesh.Networks) {
		m.kube.DeletePod(m.podName(network))
	}
}

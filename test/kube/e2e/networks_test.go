package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"netchecker/test/kube/cluster"
)

const storageCIDR = "10.20.0.0/24"

func onNode(t *testing.T, n *cluster.Node, script string) {
	t.Helper()
	if _, err := n.Exec(t.Context(), "sh", "-ec", script); err != nil {
		t.Fatal(err)
	}
}

// secondNetworkIsTested gives the nodes a further interface, tests it once and then installs a release for it.
func secondNetworkIsTested(t *testing.T, w *world) {
	attach := func(i int) { // both interfaces are on one link, where by default either answers ARP
		onNode(t, w.Nodes[i], fmt.Sprintf(`sysctl -qw net.ipv4.conf.eth0.arp_ignore=1
ip link add stor0 link eth0 type macvlan mode bridge
ip addr add 10.20.0.%d/24 dev stor0
ip link set stor0 up`, i+1))
	}
	x := w.watch(t)
	attach(0)
	attach(1)
	w.startTest(t, "--network="+storageCIDR).want(1, "not_on_network", "node3", "--node-selector")
	attach(2)
	for _, n := range w.Nodes {
		defer onNode(t, n, "ip link del stor0")
	}
	w.startTest(t, "--network="+storageCIDR).want(0, "", "checks passed")
	onNode(t, w.Nodes[2], "ip route del "+storageCIDR)
	w.startTest(t, "--network="+storageCIDR).want(2, "route_missing", "node3")
	onNode(t, w.Nodes[2], "ip route add "+storageCIDR+" dev stor0")
	t.Run("ASecondRelease", func(t *testing.T) { secondRelease(t, w) })
	x.end(t)
}

func secondRelease(t *testing.T, w *world) {
	defer w.apply(t, "{apiVersion: v1, kind: Namespace, metadata: {name: storage}}")()
	run := func(program string, args ...string) string {
		out, err := w.Exec(t.Context(), program, args...)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	run("helm", "install", "storage", w.chart(), "-n", "storage", "--wait",
		"--set=network.name=storage,network.cidr="+storageCIDR+",agent.probePort=8195,agent.gossipPort=8196")
	defer run("helm", "uninstall", "storage", "-n", "storage", "--wait")
	t.Log(run(filepath.Join(w.root, "bin", "netcheck"), "check", "-n", "storage", "--wait=2m"))
	onNode(t, w.Nodes[1], "ip link set stor0 down")
	port := w.kubectl(t, "-n", "storage", "get", "service/netchecker-service", "-o=jsonpath={.spec.ports[0].nodePort}")
	await(t, "the finding has the network's name", func() error {
		_, metrics, err := fetch(t.Context(), w.HTTP(), "http://"+w.Nodes[0].Address+":"+port+"/metrics")
		if err != nil {
			return err
		}
		for line := range strings.Lines(metrics) {
			if strings.HasPrefix(line, "netchecker_finding{") && strings.Contains(line, `node="node2"`) &&
				strings.Contains(line, `network_name="storage"`) {
				return nil
			}
		}
		return fmt.Errorf("no such series among %d bytes", len(metrics))
	})
	onNode(t, w.Nodes[1], "ip link set stor0 up")
}

package e2e

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/test/kube/cluster"
)

// separation is a cluster with an entry for the partition of one node.
type separation struct {
	*world
	t *testing.T
	// The server runs on home, beside DNS.
	home, neighbour, apart *cluster.Node
	alerts                 *prometheus
}

// acceptedReason has what a shell, YAML or Kubernetes might interpret.
const acceptedReason = `the "DMZ": $(MY_POD_NAME) # it's intended`

// TestAClusterWithASeparatedNode separates a node in the pod network, where it still reports, and then altogether.
func TestAClusterWithASeparatedNode(t *testing.T) {
	s := newSeparation(t)
	s.prints("findings", 0, "("+acceptedReason+") matches no finding")

	cutOverlay(t, s.world, s.apart)
	s.staysGreen("accepted findings: 1, paths: 8, nodes without reports: 0")
	s.namesBlockedTunnel()

	others := s.home.Address + ", " + s.neighbour.Address
	nft(t, s.apart, fmt.Sprintf(`chain pre { type filter hook prerouting priority -300; ip saddr { %[1]s } drop;
		iifname eth0 meta nfproto ipv6 drop; }
		chain post { type filter hook postrouting priority 0; ip daddr { %[1]s } drop; }`, others))
	test := s.startTest(t, "--accepted-findings", s.write("test.yaml", acceptedList("")),
		"--values", s.write("values.yaml", "server: {node: "+s.home.Name+"}"))
	s.staysGreen("accepted findings: 1, paths: 18, nodes without reports: 1")
	test.want(0, "")
	s.namesBlockedTunnel()

	s.restartServer() // this server gets no report of the node
	s.prints("check", 0, "nodes without reports: 1")

	// The kubelet takes up to 90 s to show the server a new list.
	s.setByScript(acceptedList(time.Now().Add(100 * time.Second).Format(time.RFC3339)))
	s.prints("findings", 0, ") expired at ")
	s.prints("check", 2, "failing: ")
	await(t, "an alert", func() error {
		alerts, err := s.alerts.firing(t.Context())
		isOfFinding := func(alert string) bool { return strings.HasPrefix(alert, "NetCheckerFindingOpen") }
		if !slices.ContainsFunc(alerts, isOfFinding) {
			return fmt.Errorf("firing: %q, %v", alerts, err)
		}
		return nil
	})
}

// bringUpPools starts a cluster without netchecker, in which one node has the label pool=dmz.
func bringUpPools(t *testing.T) *separation {
	w := bringUp(t, cluster.Config{})
	t.Cleanup(func() {
		if t.Failed() {
			w.showState(t)
		}
	})
	dns := w.kubectl(t, "-n", "kube-system", "get", "pods", "-l", "k8s-app=kube-dns",
		"-o=jsonpath={.items[0].spec.nodeName}")
	at := slices.IndexFunc(w.Nodes, func(n *cluster.Node) bool { return n.Name == dns })
	if at < 0 || len(w.Nodes) != 3 {
		t.Fatalf("DNS runs on %q, want one of three nodes", dns)
	}
	s := &separation{world: w, t: t, home: w.Nodes[at], neighbour: w.Nodes[(at+1)%3], apart: w.Nodes[(at+2)%3]}
	w.kubectl(t, "label", "node", s.apart.Name, "pool=dmz")
	w.routePods(t, w.Nodes...)
	return s
}

func newSeparation(t *testing.T) *separation {
	s := bringUpPools(t)
	s.setByScript(acceptedList(""))
	s.rolledOut(t)
	s.alerts = s.prometheus(t, "prometheus-fast", withShortHolds)
	s.awaitAllOK(t)
	await(t, "targets", func() error { return s.alerts.scrapes(t.Context(), 1, len(s.Nodes)) })
	// Until then, one report that a fault delays would fire an alert whose hold is only 5 s.
	await(t, "reports", func() error { return s.alerts.hasCountedReports(t.Context(), len(s.Nodes)) })
	return s
}

func acceptedList(until string) string {
	return fmt.Sprintf("- kind: partition\n  nodeSelector: pool=dmz\n  reason: %q\n  until: %s\n",
		acceptedReason, until)
}

func (s *separation) write(name, text string) string {
	if err := os.WriteFile(s.Path(name), []byte(text), 0o644); err != nil {
		s.t.Fatal(err)
	}
	return s.Path(name)
}

// setByScript runs deploy.sh with a list, or for "" without any.
func (s *separation) setByScript(list string) {
	env := []string{"SERVER_NODE=" + s.home.Name, "AGENT_REPORT_INTERVAL=5"}
	if list != "" {
		env = append(env, "ACCEPTED_FINDINGS="+s.write("accepted.yaml", list))
	}
	if _, err := s.script(s.t.Context(), env...); err != nil {
		s.t.Fatal(err)
	}
}

func (s *separation) restartServer() {
	s.kubectl(s.t, "-n", "netchecker", "rollout", "restart", "deployment/netchecker-server")
	s.rolledOut(s.t)
}

// netcheck returns what a command prints, and an error unless that has a text and the command an exit status.
func (s *separation) netcheck(command string, status int, want string) (string, error) {
	out, err := person{s.world, s.t, s.Kubeconfig}.runs(s.t.Context(), "sh", "-c",
		"netcheck "+command+" 2>&1; echo exit status $?")
	if err != nil || !strings.Contains(out, want) || !strings.Contains(out, fmt.Sprint("exit status ", status)) {
		return out, fmt.Errorf("netcheck %s: want %q and status %d, got %v: %s", command, want, status, err, out)
	}
	return out, nil
}

func (s *separation) prints(command string, status int, want string) {
	s.t.Helper()
	out := ""
	took := await(s.t, "netcheck "+command, func() (err error) {
		if out, err = s.netcheck(command, status, want); err != nil {
			time.Sleep(500 * time.Millisecond) // a process each time would starve the agents
		}
		return err
	})
	s.t.Logf("after %.1f s: %s", took.Seconds(), out)
}

// staysGreen watches for long enough that services fail, reports are outdated and alerts fire.
func (s *separation) staysGreen(want string) {
	s.t.Helper()
	s.prints("check", 0, want)
	s.alerts.quiet(s.t)
	for began := time.Now(); time.Since(began) < 20*time.Second; time.Sleep(2 * time.Second) {
		if _, err := s.netcheck("check", 0, want); err != nil {
			s.t.Error(err)
		}
		if alerts, err := s.alerts.firing(s.t.Context()); err != nil || len(alerts) > 0 {
			s.t.Errorf("firing: %q, %v", alerts, err)
		}
	}
}

func (s *separation) namesBlockedTunnel() {
	s.t.Helper()
	cutOverlay(s.t, s.world, s.neighbour)
	s.prints("check", 2, "8472")
	mend(s.t, s.world, s.neighbour)
	s.prints("check", 0, "accepted findings: 1")
}

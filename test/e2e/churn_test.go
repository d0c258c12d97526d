//go:build lab

package e2e

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/test/lab"
	"netchecker/test/lab/cluster"
	"netchecker/test/support/stall"
)

// rollout replaces every agent of a network, one node after the other, as a DaemonSet's rolling
// update does with maxUnavailable 1.
func rollout(t *testing.T, c *cluster.Cluster, network mesh.Network) {
	t.Helper()
	for i := 1; i <= c.Lab.Nodes(); i++ {
		if err := c.ReplaceAgent(i, network); err != nil {
			t.Fatal(err)
		}
	}
}

// TestARollingRestartWithNewAddressesShowsNoFailingPath runs alone, since it allows not one bad reading.
func TestARollingRestartWithNewAddressesShowsNoFailingPath(t *testing.T) {
	stall.RetryOnce(t, tryRollingRestart)
}

func tryRollingRestart(t *testing.T) (failures []string) {
	c := start(t, lab.Config{Nodes: 4}, cluster.Config{Secret: "a secret of the laboratory"})
	w, l := watch(t, c), listen(t, c)
	defer w.close()
	defer l.close()
	var both sync.WaitGroup
	for network := range mesh.Network(mesh.Networks) {
		both.Go(func() { rollout(t, c, network) })
	}
	both.Wait()
	awaitAllOK(t, c)
	return append(w.failures(t), l.failures(t)...)
}

// TestSoak is for figures: NETCHECKER_SOAK says how long, and it is skipped without.
func TestSoak(t *testing.T) {
	t.Parallel()
	length, err := time.ParseDuration(os.Getenv("NETCHECKER_SOAK"))
	if err != nil {
		t.Skip("NETCHECKER_SOAK=30m runs a healthy lab that long")
	}
	c := start(t, lab.Config{Nodes: 5}, cluster.Config{Secret: "a secret of the laboratory"})
	w, l := watch(t, c), listen(t, c)
	defer w.close()
	defer l.close()
	defer func() { // also when something goes wrong after hours
		w.nothing(t)
		l.nothing(t)
	}()
	for end := time.Now().Add(length); time.Now().Before(end); {
		time.Sleep(min(5*time.Minute, time.Until(end)/2+time.Second))
		for network := range mesh.Network(mesh.Networks) {
			rollout(t, c, network)
		}
		awaitAllOK(t, c)
		t.Logf("rollout done, %.0f s to go", time.Until(end).Seconds())
	}
}

func TestAPartitionHealsAndRostersAreWholeAgain(t *testing.T) {
	t.Parallel()
	c := start(t, lab.Config{Nodes: 5, Zones: 2}, cluster.Config{})
	awaitGossip(t, c)
	heal, err := c.Lab.Inject(t.Context(), "partition")
	if err != nil {
		t.Fatal(err)
	}
	// Zone 2, nodes 4 and 5, cannot report: the server is in zone 1.
	want, _ := expect(5, "HH,PP,HP,PH {123}>{45} failing; HH,PP,HP,PH {45}>* unknown; HPL,PHL {45} unknown")
	t.Logf("FIGURE partition seen after %.1f s", await(t, c, want).Seconds())
	awaitMembers(t, c, "each side declared the other dead", func(node int) int {
		if node <= 3 {
			return 3*mesh.Networks + 1 // with the server
		}
		return 2 * mesh.Networks
	})
	if err := heal(); err != nil {
		t.Fatal(err)
	}
	t.Logf("FIGURE partition gone after %.1f s", awaitAllOK(t, c).Seconds())
	awaitGossip(t, c)
}

// awaitGossip waits until every agent's gossip hears all agents and the server, and returns how long that took.
func awaitGossip(t *testing.T, c *cluster.Cluster) time.Duration {
	t.Helper()
	return awaitMembers(t, c, "rosters whole", func(int) int { return mesh.Networks*c.Lab.Nodes() + 1 })
}

// awaitMembers waits until the agents of each node count the wanted number of live members.
func awaitMembers(t *testing.T, c *cluster.Cluster, what string, want func(node int) int) time.Duration {
	t.Helper()
	const limit = 3 * patience // memberlist suspects a member for up to three minutes before it declares it dead
	began := time.Now()
	var odd []string
	for time.Since(began) < limit {
		odd = odd[:0]
		for i := 1; i <= c.Lab.Nodes(); i++ {
			for network := range mesh.Network(mesh.Networks) {
				if n, err := c.GossipMembers(t.Context(), i, network); err != nil || n != want(i) {
					odd = append(odd, fmt.Sprintf("node%d/%s hears %d (%v)", i, network, n, err))
				}
			}
		}
		if len(odd) == 0 {
			t.Logf("FIGURE %s after %.1f s", what, time.Since(began).Seconds())
			return time.Since(began)
		}
		pause(t.Context())
	}
	t.Errorf("%s: not after %v: %s", what, limit, strings.Join(odd, "; "))
	return limit
}

func TestANodeThatCannotReachTheServerReportsThroughAPeer(t *testing.T) {
	t.Parallel()
	reportThroughAPeer(t, start(t, lab.Config{Nodes: 3}, cluster.Config{Secret: "a secret of the laboratory"}))
}

// reportThroughAPeer keeps the third and last node from the server and waits until its agents are heard all the same.
func reportThroughAPeer(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	heal, err := c.Lab.Inject(t.Context(), "server-unreachable", 3)
	if err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	for via := []string(nil); ; pause(t.Context()) {
		m, err := c.Matrix(t.Context(), nil)
		if err != nil {
			t.Fatal(err)
		}
		via = via[:0]
		for _, n := range m.Nodes {
			for network, a := range n.Agents {
				if a.Via != "" {
					via = append(via, n.Name+"/"+network)
				}
				if a.State != "reporting" {
					via = append(via, n.Name+"/"+network+" is "+a.State)
				}
			}
		}
		slices.Sort(via)
		if slices.Equal(via, []string{"node3/host", "node3/pod"}) {
			break
		}
		if time.Since(began) > patience {
			t.Fatalf("relayed: %v, want the two agents of node3 alone", via)
		}
	}
	t.Logf("FIGURE relayed after %.1f s", time.Since(began).Seconds())
	awaitAllOK(t, c)
	if err := heal(); err != nil {
		t.Fatal(err)
	}
}

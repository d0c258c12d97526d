//go:build lab

package e2e

import (
	"slices"
	"testing"
	"time"

	"netchecker/test/lab"
	"netchecker/test/lab/cluster"
)

// outage is how long a server is away: several times as long as a row of a small mesh is fresh.
const outage = 8 * time.Second

// addServer starts another server on a node, and waits until its matrix is all ok.
func addServer(t *testing.T, first *cluster.Cluster, node int) *cluster.Cluster {
	t.Helper()
	second, err := first.AddServer(node)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(second.Stop)
	awaitAllOK(t, second)
	return second
}

func crashServer(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	c.KillServer()
	if err := c.StartServer(); err != nil {
		t.Fatal(err)
	}
}

func replaceServer(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	if err := c.StopServer(); err != nil {
		t.Error(err)
	}
	if err := c.StartServer(); err != nil {
		t.Fatal(err)
	}
}

func freezeServer(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	wake, err := c.FreezeServer()
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(outage)
	wake()
}

// TestOneOfTwoServersFails checks that neither server takes the other's trouble, or its own, for a fault of the
// network, and that one server alone names a fault.
func TestOneOfTwoServersFails(t *testing.T) {
	t.Parallel()
	first := start(t, lab.Config{Nodes: 4}, cluster.Config{Secret: "a secret of the laboratory"})
	second := addServer(t, first, 3)
	for name, do := range map[string]func(*testing.T, *cluster.Cluster){
		"killed": crashServer, "frozen": freezeServer, "replaced": replaceServer,
	} {
		t.Run(name, func(t *testing.T) {
			listeners := []*witness{listen(t, first), listen(t, second)}
			defer listeners[0].close()
			defer listeners[1].close()
			do(t, second)
			t.Logf("FIGURE both matrices whole after %.1f s", (awaitAllOK(t, first) + awaitAllOK(t, second)).Seconds())
			time.Sleep(afterwards)
			listeners[0].nothing(t)
			listeners[1].nothing(t)
		})
	}
	t.Run("frozen during a fault", func(t *testing.T) {
		wake, err := second.FreezeServer()
		if err != nil {
			t.Fatal(err)
		}
		defer wake()
		if s := judge(t, first, verdictOf("fw-8472-in"), []int{4}, patience); !s.caused || len(s.wrong) > 0 {
			t.Errorf("named: %v, wrong findings: %q", s.caused, s.wrong)
		}
	})
}

// TestTwoServers_BothProveACause has two servers order experiments from the same agents, for two faults at one node.
func TestTwoServers_BothProveACause(t *testing.T) {
	t.Parallel()
	const victim = 4
	first := start(t, lab.Config{Nodes: 4}, cluster.Config{Secret: "a secret of the laboratory"})
	second := addServer(t, first, 3)
	v := verdictOf("fw-8472-in")
	defer breakIt(t, first, v, []int{victim})()
	defer breakIt(t, first, verdictOf("loss"), []int{2, victim})()
	isProof := func(f finding) bool { return f.Cause == v.cause && f.isProven() }
	waiting := []*cluster.Cluster{first, second}
	for began := time.Now(); len(waiting) > 0; pause(t.Context()) {
		if time.Since(began) > patience {
			t.Fatalf("no proof after %v: %+v", patience, findings(t, waiting[0]))
		}
		if i := slices.IndexFunc(waiting, func(c *cluster.Cluster) bool {
			return slices.ContainsFunc(findings(t, c), isProof)
		}); i >= 0 {
			t.Logf("FIGURE a server proves it after %.1f s", time.Since(began).Seconds())
			waiting = slices.Delete(waiting, i, i+1)
		}
	}
}

// TestTheNetworkBetweenTwoServersIsCut checks that each server names the cut by what it still hears, says nothing else,
// and hears all agents again afterwards.
func TestTheNetworkBetweenTwoServersIsCut(t *testing.T) {
	t.Parallel()
	first := start(t, lab.Config{Nodes: 4}, cluster.Config{Secret: "a secret of the laboratory"})
	homes := []int{first.Lab.ServerPod().Node, 3}
	second := addServer(t, first, homes[1])
	// Between the servers' nodes rows pass by relays; between the halves nothing does.
	for _, fault := range []string{"sg-pair", "partition"} {
		t.Run(fault, func(t *testing.T) {
			v := verdictOf(fault)
			var scores [2]score
			watch := func(what string, isDone func(s *score, open int) bool) {
				for began, done := time.Now(), 0; done < len(scores); pause(t.Context()) {
					if done = 0; time.Since(began) > patience {
						t.Errorf("not %s by both after %v: %+v", what, patience, scores)
						return
					}
					for i, c := range []*cluster.Cluster{first, second} {
						open := findings(t, c)
						for _, f := range open {
							scores[i].take(v, &f, homes, time.Since(began))
						}
						if isDone(&scores[i], len(open)) {
							done++
						}
					}
				}
			}
			heal := breakIt(t, first, v, homes)
			watch("named", func(s *score, _ int) bool { return s.caused })
			heal()
			watch("closed", func(_ *score, open int) bool { return open == 0 })
			awaitAllOK(t, first)
			awaitAllOK(t, second)
			for i, s := range scores {
				t.Logf("FIGURE server %d names it after %.1f s", i+1, s.took.Seconds())
				if len(s.wrong) > 0 {
					t.Errorf("server %d: wrong findings: %q", i+1, s.wrong)
				}
			}
		})
	}
}

func verdictOf(fault string) *verdict {
	return &verdicts[slices.IndexFunc(verdicts, func(v verdict) bool { return v.fault == fault })]
}

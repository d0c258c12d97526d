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

// TestOneOfTwoServersFails checks that neither server takes the other's trouble, or its own, for a fault of the network,
// and that one server alone names a fault.
func TestOneOfTwoServersFails(t *testing.T) {
	t.Parallel()
	first := start(t, lab.Config{Nodes: 4}, cluster.Config{Secret: "a secret of the laboratory"})
	second, err := first.AddServer(3)
	if err != nil {
		t.Fatal(err)
	}
	defer second.Stop()
	awaitAllOK(t, second)
	for name, do := range map[string]func(*testing.T, *cluster.Cluster){
		"killed": crashServer, "frozen": freezeServer, "replaced": replaceServer,
	} {
		t.Run(name, func(t *testing.T) {
			listeners := []*listener{listen(t, first), listen(t, second)}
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
		v := verdicts[slices.IndexFunc(verdicts, func(v verdict) bool { return v.fault == "fw-8472-in" })]
		if s := judge(t, first, &v, []int{4}, patience); !s.caused || len(s.wrong) > 0 {
			t.Errorf("named: %v, wrong findings: %q", s.caused, s.wrong)
		}
	})
}

//go:build lab

package e2e

import (
	"slices"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/test/lab"
	"netchecker/test/lab/cluster"
)

// TestNothingIsFoundWhereNothingIsWrong does to a healthy cluster what happens every day; rolling restarts are
// in TestARollingRestartWithNewAddressesShowsNoFailingPath.
func TestNothingIsFoundWhereNothingIsWrong(t *testing.T) {
	t.Parallel()
	c := start(t, lab.Config{Nodes: 4, IPv6: true}, cluster.Config{})
	l := listen(t, c)
	defer l.close()
	for _, day := range []struct {
		name string
		do   func(t *testing.T)
	}{
		{"a node is drained and comes back", func(t *testing.T) {
			for network := range mesh.Network(mesh.Networks) {
				if err := c.StopAgent(3, network); err != nil {
					t.Error(err)
				}
			}
			time.Sleep(12 * time.Second)
			restart(t, c, 3, mesh.Pod)
			restart(t, c, 3, mesh.Host)
		}},
		{"agents freeze", func(t *testing.T) {
			for i := range 4 {
				wake, err := c.FreezeAgent(1+i%4, mesh.Network(i%mesh.Networks))
				if err != nil {
					t.Fatal(err)
				}
				time.Sleep(1500 * time.Millisecond)
				wake()
				time.Sleep(2 * time.Second)
			}
		}},
		{"an IPv6 neighbour flaps", func(t *testing.T) { flap(t, c, 6*time.Second) }},
		{"the server is replaced", func(t *testing.T) { replaceServer(t, c) }},
	} {
		t.Run(day.name, func(t *testing.T) {
			day.do(t)
			awaitAllOK(t, c)
			time.Sleep(afterwards)
			l.nothing(t)
		})
	}
}

// TestNothingIsFoundWhileOthersTakeTheProcessors runs alone: what it takes, other labs would lack.
func TestNothingIsFoundWhileOthersTakeTheProcessors(t *testing.T) {
	c := start(t, lab.Config{Nodes: 4}, cluster.Config{})
	l := listen(t, c)
	defer l.close()
	starve(t, c, 10*time.Second)
	awaitAllOK(t, c)
	time.Sleep(afterwards)
	l.nothing(t)
}

// starve runs more busy loops than there are processors.
func starve(t *testing.T, c *cluster.Cluster, d time.Duration) {
	t.Helper()
	for range 8 {
		p := c.Lab.Command(c.Lab.Node(2).Namespace, "sh", "-c", "while :; do :; done")
		if err := p.Start(); err != nil {
			t.Fatal(err)
		}
		defer p.Kill()
	}
	time.Sleep(d)
}

// flap adds and removes neighbours and addresses of the family that the mesh does not use.
func flap(t *testing.T, c *cluster.Cluster, d time.Duration) {
	t.Helper()
	node := c.Lab.Node(2).Namespace
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(300 * time.Millisecond) {
		line := "ip -6 neigh replace 2001:db8::99 lladdr 02:00:00:00:00:99 dev eth0; " +
			"ip -6 addr add 2001:db8::42/128 dev eth0 nodad; sleep 0.2; ip -6 addr del 2001:db8::42/128 dev eth0; " +
			"ip -6 neigh del 2001:db8::99 dev eth0; ip -6 neigh flush dev eth0"
		if out, err := c.Lab.Run(node, "sh", "-ec", line); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
}

// TestTheServersNodeIsCutOff breaks the one node whose trouble hides all others: the server hears that
// node alone. It must say so from what that node knows, and blame no other.
func TestTheServersNodeIsCutOff(t *testing.T) {
	t.Parallel()
	c := start(t, lab.Config{Nodes: 4}, cluster.Config{})
	home := c.Lab.ServerPod().Node
	for _, broken := range [][2]string{
		{"nic-down", "node_unreachable"}, {"dup-ip", "address_conflict"}, {"iptables-flush", "forwarding_broken"},
	} {
		t.Run(broken[0], func(t *testing.T) {
			heal, err := c.Lab.Inject(t.Context(), broken[0], home)
			if err != nil {
				t.Fatal(err)
			}
			began := time.Now()
			for end := (time.Time{}); end.IsZero() || time.Now().Before(end); pause(t.Context()) {
				for _, f := range findings(t, c) {
					// The conflict shows only once the peers report through the node's link-local address.
					isEarly := broken[0] == "dup-ip" && f.Kind == "node_unreachable" && end.IsZero()
					isHome := slices.Equal(f.Location.Nodes, []string{lab.NodeName(home)})
					if f.Kind != broken[1] && !isEarly || !isHome {
						t.Errorf("says %s/%s %v: %s", f.Kind, f.Cause, f.Location.Nodes, f.Summary)
					} else if end.IsZero() && !isEarly {
						end = time.Now().Add(afterwards)
						t.Logf("FIGURE after %.1f s: %s", time.Since(began).Seconds(), f.Summary)
					}
				}
				if end.IsZero() && time.Since(began) > patience {
					t.Error("nothing is said")
					break
				}
			}
			if err := heal(); err != nil {
				t.Error(err)
			}
			for began := time.Now(); !quietNow(t, c); pause(t.Context()) {
				if time.Since(began) > patience {
					t.Fatalf("still found after healing: %+v", findings(t, c))
				}
			}
			awaitAllOK(t, c)
		})
	}
}

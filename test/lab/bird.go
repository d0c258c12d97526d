package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"
)

// calicoBGP is Calico without an overlay: BIRD of every node tells all others of the node's block.
type calicoBGP struct {
	calico

	mu    sync.Mutex
	birds map[int]*Process // by node
}

func (*calicoBGP) podMTU() int { return NodeMTU }

func (c *calicoBGP) setUp(l *Lab, s *space, i int) error { return c.calico.setUp(l, s, i) }

// birdHead is the configuration that Calico's confd writes, in the syntax of BIRD 2: routes survive
// the daemon, and a full mesh of sessions. Graceful restart is left out, so that peers withdraw at
// once what a dead daemon told them.
const birdHead = `router id NODE;
protocol device { scan time 2; }
protocol direct { ipv4; interface -"cali*", -"kube-ipvs*", "*"; }
protocol static { ipv4; route BLOCK blackhole; }
filter calico_export { if net = BLOCK then EXPORT; reject; }
protocol kernel {
  learn; persist; scan time 2;
  ipv4 { import all; export filter { if INSTALLED then accept; reject; }; };
}
template bgp bgp_template {
  local as 64512; source address NODE; multihop; connect delay time 1; connect retry time 2; error wait time 1, 2;
  ipv4 { import all; export filter calico_export; gateway recursive; };
}
`

// sessionName is the name of the session with node j.
func sessionName(j int) string { return "Mesh_" + strings.ReplaceAll(nodeAddr(j).String(), ".", "_") }

func birdFile(l *Lab, i int, kind string) string {
	return filepath.Join(stateDir, l.cfg.Name, fmt.Sprintf("bird-%s.%s", NodeName(i), kind))
}

// configure writes the configuration of node i; a node that does not advertise keeps its block to
// itself.
func (*calicoBGP) configure(l *Lab, i int, advertise bool) error {
	export := "reject"
	if advertise {
		export = "accept"
	}
	var text strings.Builder
	block := calicoBlock(i, 0).String()
	head, installed := birdHead, "source = RTS_BGP || source = RTS_STATIC"
	if l.cfg.Plane == CalicoIPIP {
		head, installed = head+ipipRoutes(i, l.cfg.Nodes), "source = RTS_STATIC"
	}
	text.WriteString(fill(head, "NODE", nodeAddr(i).String(), "BLOCK", block, "EXPORT", export, "INSTALLED", installed))
	for j := 1; j <= l.cfg.Nodes; j++ {
		if j != i {
			fmt.Fprintf(&text, "protocol bgp %s from bgp_template { neighbor %v as 64512; }\n",
				sessionName(j), nodeAddr(j))
		}
	}
	return os.WriteFile(birdFile(l, i, "conf"), []byte(text.String()), 0o644)
}

func (c *calicoBGP) start(ctx context.Context, l *Lab) error {
	if _, err := exec.LookPath("bird"); err != nil {
		return fmt.Errorf("data plane %s: make setup installs BIRD: %w", l.cfg.Plane, err)
	}
	for i := 1; i <= l.cfg.Nodes; i++ {
		if err := c.startBird(l, i); err != nil {
			return err
		}
	}
	return c.converge(ctx, l)
}

// startBird starts the daemon of node i unless it runs.
func (c *calicoBGP) startBird(l *Lab, i int) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.birds[i]; p != nil {
		select {
		case <-p.Done():
		default:
			return nil
		}
	}
	if err := c.configure(l, i, true); err != nil {
		return err
	}
	return c.runBird(l, i)
}

// restartBird keeps the daemon's configuration.
func (c *calicoBGP) restartBird(l *Lab, i int) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.birds[i].Stop(0)
	return c.runBird(l, i)
}

// runBird needs c.mu.
func (c *calicoBGP) runBird(l *Lab, i int) error {
	p := l.Command(NodeName(i), "bird", "-f", "-c", birdFile(l, i, "conf"), "-s", birdFile(l, i, "ctl"))
	p.Root = true
	c.birds[i] = p
	return p.Start()
}

func (c *calicoBGP) killBird(i int) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.birds[i].Kill()
	return nil
}

// reload has the daemon of node i read its configuration again.
func (c *calicoBGP) reload(l *Lab, i int, advertise bool) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return errors.Join(c.configure(l, i, advertise), c.birds[i].cmd.Process.Signal(syscall.SIGHUP))
}

// restartSessions ends the wait of sessions that only one end has given up, which lasts up to a minute.
func (c *calicoBGP) restartSessions(ctx context.Context, l *Lab) error {
	for i := 1; i <= l.cfg.Nodes; i++ {
		out, err := l.Run(NodeName(i), "ip", "route", "show", "proto", "bird")
		if err != nil {
			return err
		}
		for j := 1; j <= l.cfg.Nodes; j++ {
			if j == i || strings.Contains(out, " via "+nodeAddr(j).String()+" ") {
				continue
			}
			for from, to := range map[int]int{i: j, j: i} {
				_, err := l.Run(NodeName(from), "birdc", "-s", birdFile(l, from, "ctl"), "restart", sessionName(to))
				if err != nil {
					return err
				}
			}
		}
	}
	return c.converge(ctx, l)
}

// converge waits until every node has a route to the block of every other.
func (*calicoBGP) converge(ctx context.Context, l *Lab) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for i := 1; i <= l.cfg.Nodes; i++ {
		for {
			out, err := l.Run(NodeName(i), "ip", "route", "show", "proto", "bird")
			if err != nil {
				return err
			}
			if strings.Count(out, " via ") >= l.cfg.Nodes-1 {
				break
			}
			select {
			case <-ctx.Done():
				return fmt.Errorf("%s has no routes from BGP: %w: %s", NodeName(i), context.Cause(ctx), out)
			case <-time.After(100 * time.Millisecond):
			}
		}
	}
	return nil
}

package lab

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// Config describes a lab.
type Config struct {
	Nodes int   // 1 to MaxNodes; 0 means 5
	Zones int   // racks, each a bridge of its own; 0 means 1
	Plane Plane // empty means FlannelVXLAN
	Proxy Proxy // empty means the plane's own, or IPTables
	Bond  Bond  // empty means one cable for each node
	IPv6  bool  // a second family next to IPv4
	// Routers joins the racks by routers in place of cables: a leaf for each rack, and two spines.
	Routers bool
	// IPv6Only leaves out IPv4, but for the machines' own loopback. The plane is then FlannelHostGW.
	IPv6Only bool
	// NodeLocalDNS gives every node a cache that answers for the cluster's DNS.
	NodeLocalDNS bool
	// Loss is the share of the frames to each node that its switch port loses, half of them in bursts. With loss,
	// the ports also add jitter.
	Loss float64
	// TapNode is the node whose NIC is a tap, which has a speed that can change; 0 for none.
	TapNode int
	Name    string // part of all namespace names, [a-z0-9]{1,20}; empty means a fresh one
}

// Lab is a running cluster network. Its methods may be called concurrently.
type Lab struct {
	// NodeKilled, if set, is called by the fault node-dead after it has killed every process that
	// Command started on the node, and NodeRevived when the node's cable is back. They are the
	// places to note the loss and to start the agents again.
	NodeKilled, NodeRevived func(node int)

	cfg    Config
	plane  dataPlane
	dns    *DNS
	caches []*DNS // by node, from 0; none without Config.NodeLocalDNS
	fork   *forker
	work   sync.WaitGroup // changes under way; goroutines of Forward and of faults
	stop   chan struct{}  // closed by Close, ends them

	// serverNode and dnsNode are where the server's pod and the DNS pod run.
	serverNode, dnsNode atomic.Int64
	// natNode is the node that MoveBehindNAT has renumbered, or 0.
	natNode atomic.Int64

	sandboxMu sync.Mutex

	mu      sync.Mutex
	spaces  map[string]*space // by short name
	pods    []Endpoint        // index 0 is node 1
	lastPod []int             // highest host number given to a pod, per node
	procs   map[*Process]bool
	closers map[io.Closer]bool
	closed  bool
}

var labCount, faultCount atomic.Int64

// Start builds a lab. It first removes what dead labs left behind. When it fails, or when ctx ends
// before the lab is complete, nothing remains.
func Start(ctx context.Context, cfg Config) (*Lab, error) {
	if err := cfg.complete(); err != nil {
		return nil, err
	}
	if os.Geteuid() != 0 {
		return nil, errors.New("lab: needs root: network namespaces")
	}
	if err := checkMachine(cfg); err != nil {
		return nil, fmt.Errorf("lab %q: %w", cfg.Name, err)
	}
	if err := claim(cfg.Name); err != nil {
		return nil, fmt.Errorf("lab %q: %w", cfg.Name, err)
	}
	l := &Lab{
		cfg: cfg, plane: planes[cfg.Plane](), stop: make(chan struct{}), spaces: map[string]*space{},
		procs: map[*Process]bool{}, closers: map[io.Closer]bool{},
		pods: make([]Endpoint, cfg.Nodes), lastPod: make([]int, cfg.Nodes),
	}
	l.serverNode.Store(1)
	l.dnsNode.Store(int64(min(2, cfg.Nodes)))
	if err := l.build(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("lab %q: %w", cfg.Name, err), l.Close())
	}
	return l, nil
}

func (c *Config) complete() error {
	if c.Nodes == 0 {
		c.Nodes = 5
	}
	if c.Zones == 0 {
		c.Zones = 1
	}
	c.IPv6 = c.IPv6 || c.IPv6Only
	if c.Plane == "" {
		c.Plane = FlannelVXLAN
		if c.IPv6Only {
			c.Plane = FlannelHostGW
		}
	}
	if c.Name == "" {
		c.Name = fmt.Sprintf("t%dx%d", os.Getpid(), labCount.Add(1))
	}
	if err := c.completeProxy(); err != nil {
		return err
	}
	switch {
	case c.Nodes < 1 || c.Nodes > MaxNodes:
		return fmt.Errorf("lab: %d nodes: want 1 to %d", c.Nodes, MaxNodes)
	case c.Zones < 1 || c.Zones > c.Nodes:
		return fmt.Errorf("lab: %d zones for %d nodes", c.Zones, c.Nodes)
	case planes[c.Plane] == nil:
		return fmt.Errorf("lab: no data plane %q: want one of %s", c.Plane, planeNames())
	case !labName.MatchString(c.Name):
		return fmt.Errorf("lab: name %q: want %s", c.Name, labName)
	}
	return errors.Join(c.checkFamilies(), c.checkVariants())
}

func (c *Config) checkVariants() error {
	switch {
	case c.Bond != "" && (c.Plane == AWSVPC || c.Plane == Cilium || c.IPv6 || c.Routers || c.TapNode != 0):
		return fmt.Errorf("lab: +%s works neither with %s or %s, nor with IPv6, routers or a tap",
			c.Bond, AWSVPC, Cilium)
	case c.Proxy == IPVS && (c.IPv6 || c.NodeLocalDNS):
		return fmt.Errorf("lab: +%s works neither with IPv6 nor with +%s", IPVS, nodeLocal)
	case c.Plane == AntreaGeneve && c.NodeLocalDNS:
		return fmt.Errorf("lab: %s does not work with +%s", AntreaGeneve, nodeLocal)
	}
	return nil
}

func (c *Config) checkFamilies() error {
	switch {
	case c.Routers && (c.IPv6 || c.Plane != FlannelVXLAN):
		return fmt.Errorf("lab: routers between racks know only IPv4 and %s here", FlannelVXLAN)
	case c.IPv6 && c.Plane != FlannelVXLAN && c.Plane != FlannelHostGW:
		return fmt.Errorf("lab: data plane %s has no IPv6 here", c.Plane)
	case c.IPv6Only && (c.Plane != FlannelHostGW || c.Proxy != IPTables || c.NodeLocalDNS):
		return fmt.Errorf("lab: %s needs IPv4 here", c.Network())
	}
	return nil
}

func (l *Lab) build(ctx context.Context) error {
	var err error
	if l.fork, err = newForker(); err != nil {
		return err
	}
	resolv := filepath.Join(stateDir, l.cfg.Name, "resolv.conf")
	if err := os.WriteFile(resolv, []byte(l.resolvConf()), 0o644); err != nil {
		return err
	}
	if err := l.buildFabric(); err != nil {
		return err
	}
	// Most of a node's building is spent under the kernel's one lock for links, so that a wide
	// group would only queue there.
	g, building := errgroup.WithContext(ctx)
	g.SetLimit(4)
	for i := 1; i <= l.cfg.Nodes; i++ {
		g.Go(func() error {
			if err := building.Err(); err != nil {
				return err
			}
			return l.buildNode(i)
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	l.dns = &DNS{lab: l, ns: l.DNSPod().Namespace, at: []string{""}}
	if err := l.dns.Start(); err != nil {
		return err
	}
	if err := l.startCaches(); err != nil {
		return err
	}
	if err := l.plane.start(ctx, l); err != nil {
		return err
	}
	return l.makeImperfect()
}

// Close stops every process of the lab, removes its namespaces and waits for its goroutines.
func (l *Lab) Close() error {
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		return nil
	}
	l.closed = true
	closers := l.closers
	l.closers = nil
	l.mu.Unlock()

	close(l.stop)
	l.killSandboxes() // the first process of a PID namespace ignores SIGTERM
	l.stopProcesses(2 * time.Second)
	for c := range closers {
		c.Close() // a listener may be closed already
	}
	for _, d := range append(l.caches, l.dns) {
		if d != nil {
			d.Stop()
		}
	}
	l.work.Wait()
	if l.fork != nil {
		l.fork.close()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	var errs []error
	for _, s := range l.spaces {
		errs = append(errs, s.close())
	}
	l.spaces = nil
	errs = append(errs, locked(func() error { return erase(l.cfg.Name) }))
	return errors.Join(errs...)
}

// begin makes Close wait for what follows, until l.work.Done.
func (l *Lab) begin() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return fmt.Errorf("lab %q is closed", l.cfg.Name)
	}
	l.work.Add(1)
	return nil
}

// spawn starts a goroutine that Close waits for. It must end when l.stop is closed.
func (l *Lab) spawn(run func()) error {
	if err := l.begin(); err != nil {
		return err
	}
	go func() {
		defer l.work.Done()
		run()
	}()
	return nil
}

func (l *Lab) closeLater(c io.Closer) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closers == nil {
		c.Close()
		return
	}
	l.closers[c] = true
}

func (l *Lab) space(ns string) (*space, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.spaces[strings.TrimPrefix(ns, l.fullName(""))]
	if s == nil {
		return nil, fmt.Errorf("lab %q has no namespace %q", l.cfg.Name, ns)
	}
	return s, nil
}

func (l *Lab) addSpace(short string) (*space, error) {
	s, err := newSpace(l.fullName(short))
	if err != nil {
		return nil, err
	}
	s.noIPv4 = l.cfg.IPv6Only
	l.mu.Lock()
	defer l.mu.Unlock()
	l.spaces[short] = s
	return s, nil
}

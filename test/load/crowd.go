package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"netchecker/api/wire"
	"netchecker/mesh"
	"netchecker/probe"
	"netchecker/probe/echo"
	"netchecker/probe/echo/echotest"
)

// crowd are all agents of the mesh, what is between them, and what gossip would tell them of each other.
type crowd struct {
	quirks
	server  string // host:port
	seed    uint64
	members *members
	keys    *wire.Keys
	probes  *probe.Keys
	clock   *echotest.Clock // of the engines
	net     *echotest.Net
	answers [responders]*echo.Responder
	luck    *rand.Rand // of the network
	// warned are the warnings of the engines in this tick; they belong to the goroutine of probe.
	warned []warning
	// codecs are as many as rows may be encoded at once: thousands may be due at the same moment.
	codecs  chan *mesh.Codec
	figures *figures
	port    uint16 // where agents relay
	// services are what all agents say of the services that the server names.
	services []probe.Service
	// scouts are among squads, too. They are there before anything is broken.
	scouts []*squad
	// cut are the nodes that reach only each other; nil for none.
	cut atomic.Pointer[map[int]bool]
	// isNoisy says that paths flicker.
	isNoisy atomic.Bool
	// roster is what registry says, and known whom it names.
	roster atomic.Pointer[mesh.Roster]
	known  atomic.Pointer[mesh.Known]

	mu       sync.Mutex // guards what follows
	registry *mesh.Registry
	byAddr   map[netip.Addr]*agent // that run
	squads   []*squad              // that run
	started  int                   // agents, since the beginning
}

// responders is how many answer for all agents. Each keeps to the limits of one agent: for a few seconds an agent with
// a new address gets 20 answers a second from each.
const responders = 64

func newCrowd(server string, m *members, cfg *config, f *figures) *crowd {
	c := &crowd{
		quirks: cfg.quirks, server: server, members: m, seed: cfg.seed, figures: f,
		keys: wire.NewKeys([]byte(secret)), probes: probe.NewKeys([]byte(secret)),
		clock: echotest.NewClock(), luck: rand.New(rand.NewPCG(cfg.seed, 1)),
		codecs:   make(chan *mesh.Codec, runtime.GOMAXPROCS(0)),
		registry: mesh.NewRegistry(24*time.Hour, 2*time.Minute), byAddr: map[netip.Addr]*agent{},
	}
	c.net = echotest.New(c.clock.Now)
	for i := range c.answers {
		c.answers[i] = echo.NewResponder(echo.Config{Any: true, Keys: c.probes, Clock: c.clock.Now,
			Warned: func(by, about uint64) { c.warned = append(c.warned, warning{by, about}) }})
	}
	for range cap(c.codecs) {
		c.codecs <- mesh.NewCodec()
	}
	c.net.Rule(c.pass)
	c.roster.Store(c.registry.Roster())
	return c
}

// lastNode is the highest number that has addresses.
const lastNode = 1<<13 - 1

// hostAddr and podAddr are loopback addresses, so that the server sees a source for each agent as in a cluster.
// Every run of a pod has another address.
func hostAddr(n int) netip.Addr { return netip.AddrFrom4([4]byte{127, 32 | byte(n>>8), byte(n), 1}) }
func podAddr(n, run int) netip.Addr {
	return netip.AddrFrom4([4]byte{127, 64 | byte(n>>8), byte(n), byte(2 + run%250)})
}

// nodeAt is the node of a hostAddr or podAddr.
func nodeAt(a netip.Addr) int { b := a.As4(); return int(b[1]&31)<<8 | int(b[2]) }

// pass is the network between the agents.
func (c *crowd) pass(p echotest.Packet) echotest.Verdict {
	return echotest.Verdict{
		Drop:  !c.reaches(nodeAt(p.From.Addr()), nodeAt(p.To.Addr())),
		Delay: 100*time.Microsecond + time.Duration(c.luck.Int64N(int64(200*time.Microsecond))),
	}
}

// reaches reports whether packets pass between two nodes. The server is on node 0.
func (c *crowd) reaches(a, b int) bool {
	cut := c.cut.Load()
	return cut == nil || (*cut)[a] == (*cut)[b]
}

// cutOff lets some nodes reach only each other.
func (c *crowd) cutOff(nodes []int) {
	cut := map[int]bool{}
	for _, n := range nodes {
		cut[n] = true
	}
	c.cut.Store(&cut)
	c.scout(cut)
}

// gossip changes who is known, and lets everybody know.
func (c *crowd) gossip(change func(*mesh.Registry)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change(c.registry)
	c.roster.Store(c.registry.Roster())
	known := c.roster.Load().Known(nil)
	c.known.Store(&known)
}

// probe lets the engines of all squads work until ctx ends, by a clock of their own that leaves out no tick when this
// process gets its turn late: engines that were late would doubt themselves, and not the network.
func (c *crowd) probe(ctx context.Context) {
	began := time.Now()
	every(ctx, probe.Tick, func(int) {
		for late := time.Since(began) - c.clock.Now().Mono; late >= probe.Tick; late -= probe.Tick {
			c.tick()
		}
	})
}

// tick lets all engines work for one tick.
func (c *crowd) tick() {
	c.clock.Advance(probe.Tick)
	running := c.running()
	for _, s := range running {
		s.step()
	}
	c.warn(running)
}

// warning is what one engine says of a destination.
type warning struct{ by, about uint64 }

// warn lets all engines hear the warnings of this tick, as they would from some of the agents that these stand for.
func (c *crowd) warn(squads []*squad) {
	for _, w := range c.warned {
		for _, s := range squads {
			s.engine.Warned(w.by, w.about)
		}
	}
	c.warned = c.warned[:0]
}

// running are the squads that run.
func (c *crowd) running() []*squad {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.squads)
}

// agentAt is the agent with an address, nil for none.
func (c *crowd) agentAt(addr netip.Addr) *agent {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.byAddr[addr]
}

// listen opens the port at which all agents relay, each on its own address.
func (c *crowd) listen() (net.Listener, error) {
	l, err := net.Listen("tcp", "0.0.0.0:0")
	if err == nil {
		c.port = uint16(l.Addr().(*net.TCPAddr).Port)
	}
	return l, err
}

// relay serves what agents ask of each other until ctx ends: to pass on rows when the server is slow or unreachable.
func (c *crowd) relay(ctx context.Context, l net.Listener) {
	front := &http.Server{ReadHeaderTimeout: 5 * time.Second, Handler: http.HandlerFunc(c.serveRelay)}
	defer context.AfterFunc(ctx, func() { front.Close() })()
	if err := front.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		c.figures.fail(fmt.Errorf("relays: %w", err))
	}
}

func (c *crowd) serveRelay(w http.ResponseWriter, r *http.Request) {
	at, _ := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	a := c.agentAt(at.AddrPort().Addr().Unmap())
	if a == nil || !c.reaches(0, nodeAt(a.self.IPv4)) {
		http.Error(w, "no agent here", http.StatusBadGateway)
		return
	}
	a.relay.ServeHTTP(w, r)
}

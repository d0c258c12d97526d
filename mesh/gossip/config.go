package gossip

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"

	"netchecker/mesh"
	"netchecker/mesh/roster"
)

const (
	// DefaultPort is the gossip port, UDP and TCP. It is not memberlist's 7946, which MetalLB and
	// Swarm hold on hosts.
	DefaultPort = 8096
	// DefaultRetain is how long a dead agent stays in the roster.
	DefaultRetain = 24 * time.Hour
	// DefaultLeftRetain is how long an agent that left waits in the roster for its successor.
	DefaultLeftRetain = 2 * time.Minute
	// MaxPacket is the most bytes of an IP packet with gossip in it, so that a path whose MTU has
	// shrunk still carries the news about it.
	MaxPacket = 1200
)

// Payload is what MaxPacket leaves: without 40 bytes of IPv6, 8 of UDP and the 5 of memberlist's
// checksum, which its own sum forgets.
const maxPayload = MaxPacket - 40 - 8 - 5

// Resolver looks up seeds; *net.Resolver is one.
type Resolver interface {
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
}

// Config says who we are and how to find the others. The zero value of every field but Self and
// Bind is usable.
type Config struct {
	// Self is what we advertise. Gossip reaches us at Self.Primary and Self.GossipPort; a
	// GossipPort of 0 becomes the port that Bind got.
	Self mesh.Agent
	// Bind is where to listen, UDP and TCP: the zero Addr is every address of both families, port
	// 0 any free one.
	Bind netip.AddrPort
	// SparePort is bound and advertised instead if the port of Bind is in use; 0 for none.
	SparePort uint16
	// Seeds are members to join, as host:port; without a port DefaultPort is meant. A name is
	// looked up again for every try and may have many addresses.
	Seeds []string
	// KeyFile holds the keyring (see roster.ParseKeyring) and is read again when it changes.
	KeyFile string
	// Keys is the keyring where there is no KeyFile. Without either, gossip is in clear and open to all.
	Keys [][]byte
	// Identity seals what we advertise; nil advertises it bare.
	Identity *roster.Identity
	// Authorities certify members. While there are none nobody is proven, and unproven members are not
	// bounded any more than all are.
	Authorities []roster.PublicKey
	// Clock is the one by which certificates end; nil means that of this machine.
	Clock func() time.Time
	// Retain and LeftRetain are as in roster.Registry; 0 means the defaults.
	Retain, LeftRetain time.Duration
	// KeepsAgents is as in roster.Registry.
	KeepsAgents bool
	// Listener, when set, puts a guard on the TCP listener: connections without end must not use up the
	// process's files.
	Listener func(net.Listener) net.Listener
	// Known tells the addresses of peers from those of strangers, whose messages get less memory; nil knows all.
	Known func(netip.Addr) bool
	// Isolated says that servers may have no route to Self. That they answer by TCP alone is then not logged.
	Isolated bool
	// Woken, when set, is called when another member has called Wake for us. It must return at once.
	Woken func()
	// After times the periodic work, which may be a second late; nil means time.After.
	After func(time.Duration) <-chan time.Time
	// Log takes what happens; nil discards it.
	Log *slog.Logger
	// Transport replaces the sockets, in tests; Bind is then ignored and packets are not counted.
	Transport memberlist.NodeAwareTransport
	// Resolver replaces the system's, in tests.
	Resolver Resolver
}

func (c *Config) check() error {
	if err := c.Self.Check(); err != nil {
		return fmt.Errorf("gossip: %w", err)
	}
	if n := len(roster.SealMeta(c.Self, c.Identity, false)); n > mesh.MaxMeta {
		return fmt.Errorf("gossip: agent %q: member data of %d bytes, at most %d are allowed",
			c.Self.Name, n, mesh.MaxMeta)
	}
	if c.Transport != nil && c.Self.GossipPort == 0 {
		return errors.New("gossip: a transport of one's own wants a gossip port")
	}
	if c.Retain < 0 || c.LeftRetain < 0 {
		return fmt.Errorf("gossip: retention of %v and %v: want neither below zero", c.Retain, c.LeftRetain)
	}
	return nil
}

func (c *Config) fill() {
	if c.Retain == 0 {
		c.Retain = DefaultRetain
	}
	if c.LeftRetain == 0 {
		c.LeftRetain = DefaultLeftRetain
	}
	if c.Clock == nil {
		c.Clock = time.Now
	}
	if c.After == nil {
		c.After = time.After
	}
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
}

// tuning returns memberlist's settings. Its LAN defaults want a death known within seconds; probes
// do that here, so everything that makes a busy machine look dead is slowed down. With the defaults
// 300 members started at once in one process made 82,510 false leaves and were not whole after
// 180 s; with these they are whole after 12 s without one (TestManyAtOnce with GOSSIP_MEMBERS=300,
// two cores). At rest one of 100 costs 0.2 ms of CPU and sends 20 bytes a second (BenchmarkIdleMesh).
func tuning(name string, encrypted bool, logs *logWriter) *memberlist.Config {
	c := memberlist.DefaultLANConfig()
	c.Name = name
	c.Logger = log.New(logs, "", 0)
	c.UDPBufferSize = maxPayload
	if encrypted { // by the door
		c.UDPBufferSize -= sealSize
	}
	c.EnableCompression = false // costs 24 times the CPU of a packet without
	// SuspicionTimeout = 6 * log10(N) * 5 s, and up to 6 times that while few others confirm it.
	c.ProbeInterval = 5 * time.Second
	c.ProbeTimeout = 2 * time.Second // leaves 3 s to the ping over TCP
	c.SuspicionMult = 6
	c.SuspicionMaxTimeoutMult = 6
	c.AwarenessMaxMultiplier = 4
	c.PushPullInterval = 0 // the joiner exchanges lists, within the budget
	c.TCPTimeout = 10 * time.Second
	// News reaches N members in about log9(N) rounds: 10,000 within 3 s.
	c.GossipInterval = 500 * time.Millisecond
	c.GossipNodes = 8
	c.RetransmitMult = 4
	// Also how long memberlist remembers a member it called dead.
	c.GossipToTheDeadTime = time.Minute
	// One slot is 64 bytes and there only when used; N joins at once fill N of them.
	c.HandoffQueueDepth = 1 << 16
	// A pod whose sandbox was made anew keeps its name and gets another address.
	c.DeadNodeReclaimTime = time.Second
	return c
}

package server

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"netchecker/internal/cli"
	"netchecker/mesh"
	"netchecker/mesh/gossip"
	"netchecker/mesh/lifecycle"
	"netchecker/mesh/matrix"
	"netchecker/mesh/roster"
)

// Advertised returns the address at which gossip reaches the server, or the zero Addr.
func (c *Config) Advertised() netip.Addr { return cmp.Or(c.IPv4, c.IPv6) }

func (s *Server) startGossip() (err error) {
	if s.cfg.GossipPort == 0 || !s.cfg.Advertised().IsValid() {
		s.log.Warn("gossip is off: only agents that report are expected")
		return nil
	}
	_, port, err := net.SplitHostPort(s.cfg.Endpoint)
	if err != nil {
		return fmt.Errorf("-endpoint %q: want host:port", s.cfg.Endpoint)
	}
	number, err := net.LookupPort("tcp", port)
	if err != nil {
		return fmt.Errorf("-endpoint %q: port %q: want 1 to 65535", s.cfg.Endpoint, port)
	}
	self := mesh.Agent{
		Name:       s.cfg.Pod,
		Key:        mesh.Key{Node: s.cfg.Node},
		Role:       mesh.RoleServer,
		IPv4:       s.cfg.IPv4,
		IPv6:       s.cfg.IPv6,
		ProbePort:  uint16(number),
		GossipPort: s.cfg.GossipPort,
		Boot:       uint64(time.Now().UnixNano()),
	}
	bind := netip.AddrPortFrom(netip.Addr{}, s.cfg.GossipPort)
	if s.cfg.BindAdvertised {
		bind = netip.AddrPortFrom(self.Primary(), s.cfg.GossipPort)
	}
	secret := s.cfg.Secret
	if s.cfg.ClosedGossip {
		secret = []byte(rand.Text())
	}
	s.identity.subject = roster.SubjectOf(self)
	known := func(addr netip.Addr) bool { return s.peers.Known(addr, time.Now()) }
	s.gossip, err = gossip.Start(gossip.Config{Self: self, Bind: bind, SparePort: s.cfg.SpareGossipPort,
		Seeds: s.cfg.Join, KeyFile: s.cfg.GossipKeyFile, Keys: cli.GossipKeys(secret), Log: s.log,
		Identity:    &roster.Identity{Private: s.identity.private, Certificate: s.identity.certificate(time.Now())},
		Authorities: s.identity.authorities(), Listener: cli.GuardGossip(known), Known: known,
		KeepsAgents: s.cfg.keepsHosts()})
	return err
}

// rosterShare limits each loop that follows agents or nodes to about 3 % of a core, however many come and go.
const rosterShare = 30

// longestRosterRest is short, since the matrix has little room for the rows of agents that it was not told of.
const longestRosterRest = 2 * time.Second

// followRoster tells the matrix of every change of the roster.
func (s *Server) followRoster(ctx context.Context) error {
	if s.gossip == nil {
		return nil
	}
	var expected lifecycle.Expected
	for {
		began := time.Now()
		roster := expected.Roster(s.hosts.withoutRetired(s.gossip.Roster()), s.kube.nodes.current())
		s.peers.List(roster.Addrs())
		s.matrix.SetRoster(roster, time.Now())
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(min(rest(0, rosterShare, began), longestRosterRest)):
		}
		select {
		case <-ctx.Done():
			return nil
		case <-s.gossip.Changed():
		case <-s.kube.nodes.moved:
		case <-s.hosts.changed:
		}
	}
}

// roster returns the one that agents get; nil without gossip.
func (s *Server) roster() *roster.Roster {
	switch {
	case s.gossip == nil:
		return nil
	case s.cfg.MasterFile == "":
		return s.gossip.Roster()
	}
	return s.vouched.get(s.gossip.Roster)
}

// vouchedRoster caches the result of vouchedFor.
type vouchedRoster struct {
	mu           sync.Mutex
	all, vouched *roster.Roster
}

// get returns the same pointer until the roster changes. Its readers rebuild their indexes for each new pointer, and
// thousands of requests may ask at once.
func (v *vouchedRoster) get(current func() *roster.Roster) *roster.Roster {
	v.mu.Lock()
	defer v.mu.Unlock()
	if all := current(); all != v.all {
		v.all = all
		v.vouched = vouchedFor(all)
	}
	return v.vouched
}

// vouchedFor leaves strangers out, since agents trust the members that a server names. Gossip still lists them.
func vouchedFor(members *roster.Roster) *roster.Roster {
	known := func(list []roster.Member) []roster.Member {
		if !slices.ContainsFunc(list, roster.Member.Stranger) {
			return list
		}
		return slices.DeleteFunc(slices.Clone(list), roster.Member.Stranger)
	}
	return &roster.Roster{Version: members.Version, Agents: known(members.Agents), Servers: known(members.Servers)}
}

func (s *Server) sighted(a mesh.Agent) {
	if s.gossip != nil {
		s.gossip.Hint([]mesh.Agent{a})
	}
}

func (s *Server) wakeAgent(a mesh.Agent) {
	if s.gossip != nil {
		s.gossip.Wake(a)
	}
}

// heardEvery is how often gossip is told who reports: often enough for its retention of a day.
const heardEvery = time.Minute

// followReporters tells gossip of agents that report although it does not hear them, until ctx ends.
func (s *Server) followReporters(ctx context.Context) error {
	if s.gossip == nil {
		return nil
	}
	return every(ctx, heardEvery, func() { s.gossip.Heard(reporters(s.matrix.View(time.Now()))) })
}

// reporters are the names of the agents that report and are dead in the roster.
func reporters(v *matrix.View) (names []string) {
	for i := range v.Len() {
		if state, _ := v.Reported(i); state != mesh.Reporting || v.Agent(i).Life != roster.Dead {
			continue
		}
		if row, _ := v.RowOf(i); row != nil {
			names = append(names, row.Source.Name)
		}
	}
	return names
}

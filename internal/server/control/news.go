package control

import (
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"netchecker/api/wire"
	"netchecker/mesh"
	"netchecker/mesh/codec"
	"netchecker/mesh/roster"
	"netchecker/probe"
)

// newsLog remembers at which version each agent and gone node was last changed, so that each agent is told only what
// it has not heard.
type newsLog struct {
	mu      sync.Mutex
	base    uint64 // the version this server began with
	version uint64
	roster  *roster.Roster
	known   mesh.Known // of the roster
	// pace is that of telling agents that have much to hear.
	pace     *rate.Limiter
	zones    map[string]string // by node
	items    map[newsKey]*newsItem
	order    []*newsItem // by version
	rest     []*newsItem // those of order that gossip tells nobody: gone nodes, and servers
	services []wire.ServiceTarget
	servedAt uint64 // 0 while nobody has said which there are
	// fallback are the services for agents that have none of them, while servedAt is 0.
	fallback []wire.ServiceTarget
	nodePort wire.NodePort
	checks   wire.Checks
	// checksAt is like servedAt.
	checksAt uint64
	accepted acceptedNews
}

type newsKey struct {
	kind byte // one of the below
	name string
}

const (
	newsAgent = iota
	newsGone
)

type newsItem struct {
	key     newsKey
	version uint64
	agent   mesh.Agent
	packed  []byte // the agent, see codec.AppendAgent
	isAlive bool
	dropped bool // no longer so; it is left out
}

// isGossip reports whether gossip tells of it, too.
func (i *newsItem) isGossip() bool { return i.key.kind == newsAgent && i.agent.Role == mesh.RoleAgent }

func (n *newsLog) init() {
	// A version from before a restart, or another server's, must not pass for one of ours; 52 bits are
	// what JavaScript reads exactly.
	n.base = (1 + uint64(rand.Uint32())) << 19
	n.version, n.items = n.base, map[newsKey]*newsItem{}
	n.pace = rate.NewLimiter(tellPace, tellPace)
}

func (n *newsLog) put(key newsKey, item newsItem) {
	if old := n.items[key]; old != nil {
		old.dropped = true
	}
	n.version++
	item.key, item.version = key, n.version
	n.items[key] = &item
	n.order = append(n.order, &item)
	if !item.isGossip() {
		n.rest = append(n.rest, &item)
	}
	if len(n.order) > 2*len(n.items)+maxNews {
		isDropped := func(i *newsItem) bool { return i.dropped }
		n.order, n.rest = slices.DeleteFunc(n.order, isDropped), slices.DeleteFunc(n.rest, isDropped)
	}
}

func (n *newsLog) drop(key newsKey) {
	if old := n.items[key]; old != nil {
		old.dropped = true
		delete(n.items, key)
	}
}

// follow notes what changed in the roster. The life of members is gossip's own news.
func (n *newsLog) follow(r *roster.Roster) {
	if !r.Supersedes(n.roster) {
		return
	}
	n.roster, n.known = r, r.Known(nil)
	present := make(map[string]bool, len(r.Agents)+len(r.Servers))
	for _, list := range [][]roster.Member{r.Agents, r.Servers} {
		for _, m := range list {
			if m.Life == roster.Left {
				continue
			}
			present[m.Name] = true
			key := newsKey{newsAgent, m.Name}
			if old := n.items[key]; old == nil || old.agent != m.Agent {
				n.put(key, newsItem{agent: m.Agent, packed: codec.AppendAgent(nil, m.Agent)})
			}
			n.items[key].isAlive = m.Life == roster.Alive
		}
	}
	for key := range n.items {
		if key.kind == newsAgent && !present[key.name] {
			n.drop(key)
		}
	}
}

// since begins an answer to an agent that knows others already, and returns what is to be told in it: what changed
// after have, oldest first.
func (n *newsLog) since(have uint64, known mesh.Known, now time.Time) (out wire.RowAnswer, items []*newsItem) {
	first := have
	if out.Roster.Full = have < n.base || have > n.version; out.Roster.Full {
		first = n.base
	}
	if n.servedAt > first || out.Roster.Full && n.servedAt != 0 {
		list := append([]wire.ServiceTarget{}, n.services...)
		out.Services = &list
	}
	n.addSettings(&out, first)
	news := after(n.order, first)
	knowsAll := known.Agents == n.known.Agents
	if knowsAll {
		news = after(n.rest, first)
	}
	out.Roster.Known = knowsAll || known.Alive == n.known.Alive
	isKnown := func(i *newsItem) bool { return i.isAlive && out.Roster.Known }
	price := maxNews
	if known.Alive == known.Agents { // gossip hears everybody whom the agent knows, and tells it the rest
		price *= gossipTells
	}
	if !out.Roster.Known && len(news) > maxNews && !n.pace.AllowN(now, price) {
		items, _ = n.pick(after(n.rest, first), func(*newsItem) bool { return true })
		out.Roster.Version = have // it hears of the agents by gossip meanwhile, or asks again
		return out, items
	}
	items, out.Roster.Version = n.pick(news, isKnown)
	return out, items
}

// addSettings adds the checks and the accepted paths to an answer, if they are newer than a version.
func (n *newsLog) addSettings(out *wire.RowAnswer, version uint64) {
	if n.checksAt > version {
		out.Checks = new(n.checks)
	}
	if n.accepted.version > version {
		out.AcceptedPaths = n.accepted.list
	}
}

// after returns those of items, in their order, that are newer than a version.
func after(items []*newsItem, version uint64) []*newsItem {
	byVersion := func(i *newsItem, version uint64) int { return int(int64(i.version - version)) }
	at, _ := slices.BinarySearchFunc(items, version+1, byVersion)
	return items[at:]
}

// pick chooses from items those to tell, maxNews at most, but for agents that are known, and says up to which version
// they reach. Servers are never known.
func (n *newsLog) pick(items []*newsItem, isKnown func(*newsItem) bool) (out []*newsItem, version uint64) {
	for _, item := range items {
		if item.dropped || item.isGossip() && isKnown(item) {
			continue
		}
		if len(out) == maxNews {
			return out, item.version - 1
		}
		out = append(out, item)
	}
	return out, n.version
}

// tell adds items to an answer. Nothing that it reads of them ever changes.
func tell(out *wire.RosterChanges, items []*newsItem) {
	out.Gone = []string{}
	if len(items) > 0 {
		out.Packed = make([]byte, 0, len(items)*(len(items[0].packed)+16))
	}
	for _, item := range items {
		if item.key.kind == newsGone {
			out.Gone = append(out.Gone, item.key.name)
		} else {
			out.Packed = append(out.Packed, item.packed...)
		}
	}
}

// SetZones tells the zones of all nodes. Each agent hears of its own with the answer to its next row.
func (c *Controller) SetZones(zones map[string]string) {
	c.news.mu.Lock()
	defer c.news.mu.Unlock()
	c.news.zones = maps.Clone(zones)
}

// SetServices tells which services agents probe, at most MaxServices of them. Until it is called they are
// told nothing, and go on with those that they know.
func (c *Controller) SetServices(services []wire.ServiceTarget) {
	if c.news.setServices(services) {
		c.wakeAll()
	}
}

func (n *newsLog) setServices(services []wire.ServiceTarget) (isNew bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	services = services[:min(len(services), wire.MaxServices)]
	if n.servedAt != 0 && slices.Equal(n.services, services) {
		return false
	}
	n.version++
	n.services, n.servedAt = slices.Clone(services), n.version
	return true
}

// SetFallbackServices names the services that agents probe until SetServices is called. An agent that already probes
// one of them keeps its list, which an earlier server gave it and which may be more complete.
func (c *Controller) SetFallbackServices(services []wire.ServiceTarget) {
	c.news.mu.Lock()
	defer c.news.mu.Unlock()
	c.news.fallback = slices.Clone(services[:min(len(services), wire.MaxServices)])
}

// needsFallback reports whether the agent of a row should get the fallback services.
func (n *newsLog) needsFallback(row *mesh.Row) bool {
	isProbed := func(t wire.ServiceTarget) bool {
		return slices.ContainsFunc(row.Services, func(s probe.Service) bool { return s.Name == t.Name })
	}
	return n.servedAt == 0 && len(n.fallback) > 0 && !slices.ContainsFunc(n.fallback, isProbed)
}

// SetChecks tells which checks agents run. Until it is called they go on with those that they know.
func (c *Controller) SetChecks(checks wire.Checks) {
	if c.news.setChecks(checks) {
		c.wakeAll()
	}
}

func (n *newsLog) setChecks(checks wire.Checks) (isNew bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.checksAt != 0 && n.checks == checks {
		return false
	}
	n.version++
	n.checks, n.checksAt = checks, n.version
	return true
}

// SetNodePort sets the NodePort that host agents probe; zero for none.
func (c *Controller) SetNodePort(port wire.NodePort) {
	c.news.mu.Lock()
	defer c.news.mu.Unlock()
	c.news.nodePort = port
}

// NodesGone tells that nodes no longer exist, also those of which it was told before: agents forget it in
// time. NodeBack takes it back.
func (c *Controller) NodesGone(nodes ...string) {
	n := &c.news
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, node := range nodes {
		n.put(newsKey{newsGone, node}, newsItem{})
	}
	gone := 0
	for _, item := range slices.Backward(n.order) {
		if item.key.kind == newsGone && !item.dropped {
			if gone++; gone > maxGone {
				n.drop(item.key)
			}
		}
	}
}

// NodeBack tells that nodes once gone exist again.
func (c *Controller) NodeBack(nodes ...string) {
	n := &c.news
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, node := range nodes {
		n.drop(newsKey{newsGone, node})
	}
}

const (
	// maxNews bounds the agents and nodes of one answer, and tellPace how many agents a second are told of where that
	// is not enough: after a restart of the server 10,000 would want to hear of 10,000, 16 GB in all, and gossip tells
	// most of it.
	maxNews, tellPace = 500, 200_000
	// gossipTells is how many times less those are told who hear the others by gossip.
	gossipTells = 4
	// maxGone bounds the nodes remembered as gone.
	maxGone = 5000
)

package roster

import (
	"encoding/binary"
	"hash/fnv"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"netchecker/mesh"
)

// Life is what gossip last said of a member. It is never a verdict on a path.
type Life uint8

const (
	// Alive members answer gossip.
	Alive Life = iota
	// Dead members stopped answering, or were only ever heard of; they are still probed.
	Dead
	// Left members said that they go; they are not probed and their paths are unknown.
	Left
)

// String returns "alive", "dead" or "left".
func (l Life) String() string { return [...]string{"alive", "dead", "left"}[min(l, Left)] }

// Member is an agent of the roster and what gossip says of it.
type Member struct {
	mesh.Agent
	// Badge is what the member's seal proves.
	Badge Badge
	// Vouched says that a server named the member: it stands for who reports to it.
	Vouched bool
	Life    Life
	// Since is when Life last changed, by the clock of the one who keeps the roster.
	Since time.Time
}

// Roster lists the agents that should exist, dead or alive, one per Key and sorted by it, and the
// servers. It is immutable: callers share it and must not modify it.
type Roster struct {
	// Version grows with every change of the roster it was taken from.
	Version uint64
	Agents  []Member
	Servers []Member
}

// Supersedes reports whether a roster, which may be nil, replaces the last one that a reader has seen. A request that
// has waited for a lock may bring an older one.
func (r *Roster) Supersedes(last *Roster) bool {
	return r != nil && r != last && (last == nil || r.Version >= last.Version)
}

// Find returns the member with the key.
func (r *Roster) Find(key mesh.Key) (Member, bool) {
	i, ok := slices.BinarySearchFunc(r.Agents, key, func(m Member, k mesh.Key) int { return m.Key.Compare(k) })
	if !ok {
		return Member{}, false
	}
	return r.Agents[i], true
}

// Known is that of the roster's agents, but for those of which counts, if given, says no.
func (r *Roster) Known(counts func(m *Member) bool) mesh.Known {
	all, alive := fnv.New64a(), fnv.New64a()
	var text []byte
	for i := range r.Agents {
		m := &r.Agents[i]
		if m.Life == Left || counts != nil && !counts(m) {
			continue
		}
		text = mesh.AppendString(binary.BigEndian.AppendUint64(text[:0], m.Boot), m.Name)
		for f := range mesh.Family(mesh.Families) {
			text = append(append(text, byte(f)), m.Addr(f).AsSlice()...)
		}
		all.Write(text)
		if m.Life == Alive {
			alive.Write(text)
		}
	}
	return mesh.Known{Agents: all.Sum64(), Alive: alive.Sum64()}
}

// Addrs lists the addresses of all members, servers included.
func (r *Roster) Addrs() []netip.Addr {
	out := make([]netip.Addr, 0, len(r.Agents)+len(r.Servers))
	for _, list := range [...][]Member{r.Agents, r.Servers} {
		for i := range list {
			for f := range mesh.Family(mesh.Families) {
				if addr := list[i].Addr(f); addr.IsValid() {
					out = append(out, addr)
				}
			}
		}
	}
	return out
}

// Registry keeps every member by name and derives the roster. The caller guards it: its methods
// may be called by many goroutines but never two at once.
type Registry struct {
	// Retain is how long a dead agent stays expected; LeftRetain how long one that left on purpose
	// is kept for its successor to replace it.
	Retain, LeftRetain time.Duration
	// KeepsAgents exempts dead agents from Retain: they stay until they are replaced or Gone.
	KeepsAgents bool
	// BoundStrangers bounds the members that prove nothing. It is for those who know an authority.
	BoundStrangers    bool
	members           map[string]Member
	proven, strangers int // see count
	// heard is when somebody else than gossip last had a sign of life of a dead member. It is no part of
	// Member: a roster does not change by it.
	heard      map[string]time.Time
	tombstones map[string]tombstone
	// preferred has, by ID, the name that Prefer was last given.
	preferred map[uint64]string
	version   uint64
	cached    *Roster
}

// tombstone remembers, for Retain, a run that was removed: servers and peers forget at other moments
// than we do, and what one of them still tells of that run must not bring it back for another
// Retain (an agent that left, hinted by a server 3 s behind, would be a dead target for 24 h).
type tombstone struct {
	boot uint64
	left bool
	at   time.Time
}

// NewRegistry returns an empty registry. Both durations must be positive.
func NewRegistry(retain, leftRetain time.Duration) *Registry {
	return &Registry{Retain: retain, LeftRetain: leftRetain, members: map[string]Member{},
		heard: map[string]time.Time{}, tombstones: map[string]tombstone{}, preferred: map[uint64]string{}}
}

// Alive admits a without a seal, and ignores a refusal.
func (r *Registry) Alive(a mesh.Agent, now time.Time) { r.Admit(a, Badge{}, false, now) }

// Hint notes that somebody else knows a. Who is not known yet is taken in as dead: it is probed
// and gossip tries to join it, but only gossip itself can call it alive. The caller answers for whoever
// told it. A name that was proven stays so: only who proves it comes alive under it.
func (r *Registry) Hint(a mesh.Agent, now time.Time) {
	old, known := r.members[a.Name]
	t, isRemoved := r.tombstones[a.Name]
	// A run may discover its IPv6 address after it started.
	isNews := old.Boot < a.Boot || old.Boot == a.Boot && old.Life == Dead && !old.IPv6.IsValid() && a.IPv6.IsValid()
	tooLate := isRemoved && t.boot >= a.Boot || known && (old.Life == Alive || !isNews)
	switch {
	case !known && (tooLate || len(r.members) >= MaxMembers):
		return
	case !tooLate:
		r.set(Member{Agent: a, Badge: old.Badge, Vouched: true, Life: Dead, Since: now})
	case !old.Vouched:
		old.Vouched = true
		r.put(old)
	}
}

// Prefer notes that a, a known agent, stands for its key in a server's roster. It then replaces earlier runs in this
// roster too, although gossip has yet to hear that it came or that they left.
func (r *Registry) Prefer(a mesh.Agent) {
	m := r.members[a.Name]
	isSame := m.Boot == a.Boot && m.Key == a.Key && m.Primary() == a.Primary()
	if isSame && m.Role == mesh.RoleAgent && r.preferred[m.ID()] != m.Name {
		r.preferred[m.ID()] = m.Name
		r.changed()
	}
}

// Heard notes that a member which gossip does not hear lives nevertheless: it answers probes, reports, or
// takes reports. Retain counts from there, or a mesh whose gossip has no way would fall apart a Retain
// after its members were hinted, though each of them is well.
func (r *Registry) Heard(name string, now time.Time) {
	if m, known := r.members[name]; known && m.Life == Dead {
		r.heard[name] = now
	}
}

// Dead notes that gossip no longer hears the member. One that left on purpose stays left.
func (r *Registry) Dead(name string, now time.Time) { r.turn(name, Dead, now) }

// Left notes that the member said it goes.
func (r *Registry) Left(name string, now time.Time) { r.turn(name, Left, now) }

func (r *Registry) turn(name string, life Life, now time.Time) {
	m, known := r.members[name]
	if !known || m.Life == life || m.Life == Left {
		return
	}
	m.Life, m.Since = life, now
	r.set(m)
}

// Member returns what is known of the member by its name; also when the roster shows another one
// for its key.
func (r *Registry) Member(name string) (Member, bool) {
	m, known := r.members[name]
	return m, known
}

// Gone removes the agents of a node that no longer exists, but for those that gossip still hears.
func (r *Registry) Gone(node string, now time.Time) {
	for _, m := range r.members {
		if m.Node == node && m.Role == mesh.RoleAgent && m.Life != Alive {
			r.remove(m, now)
		}
	}
}

// Expire removes members whose retention has passed, and dead or left ones whose key a newer run
// holds. A clock that jumped back keeps members longer, never shorter.
func (r *Registry) Expire(now time.Time) {
	holders := sync.OnceValue(r.holders) // not needed while all are alive
	for name, m := range r.members {
		if m.Life == Alive {
			continue
		}
		age := now.Sub(m.Since)
		if at, heard := r.heard[name]; heard {
			age = now.Sub(at)
		}
		superseded := m.Role == mesh.RoleAgent && holders()[m.ID()].Name != name
		isKept := r.KeepsAgents && m.Role == mesh.RoleAgent
		if superseded || m.Life == Dead && age > r.Retain && !isKept || m.Life == Left && age > r.LeftRetain {
			r.remove(m, now)
		}
	}
	for name, t := range r.tombstones {
		if now.Sub(t.at) > r.Retain {
			delete(r.tombstones, name)
		}
	}
}

// Roster returns the roster as it stands; the same pointer until something changes.
func (r *Registry) Roster() *Roster {
	if r.cached != nil {
		return r.cached
	}
	out := &Roster{Version: r.version}
	holders := slices.SortedFunc(maps.Values(r.holders()), func(a, b *Member) int { return a.Key.Compare(b.Key) })
	out.Agents = slices.Grow(out.Agents, len(holders))
	for i, m := range holders {
		out.Agents = append(out.Agents, *m)
		if i > 0 && out.Agents[i-1].Node == m.Node { // one shared copy compares without being read
			out.Agents[i].Node = out.Agents[i-1].Node
		}
	}
	for _, m := range r.members {
		if m.Role == mesh.RoleServer {
			out.Servers = append(out.Servers, m)
		}
	}
	slices.SortFunc(out.Servers, func(a, b Member) int { return strings.Compare(a.Name, b.Name) })
	r.cached = out
	return out
}

// holders picks the member that stands for each key, by its ID, which is all that probes say: a node's name can be
// made up to have the ID of another. A proven member that did not leave beats one that is not proven, of two such the
// one that enrolled later wins, a live one beats a dead or left one, then the newer start wins, then the greater name,
// so that everybody picks alike. A preferred member that did not leave beats an earlier run in any case.
func (r *Registry) holders() map[uint64]*Member {
	all := slices.AppendSeq(make([]Member, 0, len(r.members)), maps.Values(r.members))
	best := make(map[uint64]*Member, len(all))
	for i := range all {
		m := &all[i]
		if m.Role != mesh.RoleAgent {
			continue
		}
		id := m.ID()
		if old, taken := best[id]; !taken || outranks(*m, *old) {
			best[id] = m
		}
	}
	for id, name := range r.preferred {
		if m := r.members[name]; m.Life != Left && m.ID() == id && best[id] != nil && m.Boot > best[id].Boot {
			best[id] = &m
		}
	}
	return best
}

// outranks reports whether m replaces old, which has the same key. Start times are by the members' wall clocks, so an
// unproven successor whose clock is behind must wait until gossip declares the old member dead.
func outranks(m, old Member) bool {
	if m.owns() != old.owns() {
		return m.owns()
	}
	if m.owns() && m.Badge.Expires != old.Badge.Expires {
		// By the server's clock. A start is the member's own word, and a pod that is gone enrols no more.
		return m.Badge.Expires > old.Badge.Expires
	}
	if (m.Life == Alive) != (old.Life == Alive) {
		return m.Life == Alive
	}
	if m.Boot != old.Boot {
		return m.Boot > old.Boot
	}
	return m.Name > old.Name
}

// owns reports whether nobody unproven may stand for the member's key.
func (m Member) owns() bool { return m.Badge.Proof == Proven && m.Life != Left }

func (r *Registry) set(m Member) {
	r.put(m)
	delete(r.heard, m.Name)
}

func (r *Registry) remove(m Member, now time.Time) {
	r.count(m, -1)
	delete(r.members, m.Name)
	if r.preferred[m.ID()] == m.Name {
		delete(r.preferred, m.ID())
	}
	delete(r.heard, m.Name)
	r.addTombstone(m, now)
	r.changed()
}

// addTombstone keeps at most MaxMembers tombstones. Beyond that a stranger gets none, and another member
// replaces a random one, since stale news is mostly about those that were removed last.
func (r *Registry) addTombstone(m Member, now time.Time) {
	if _, again := r.tombstones[m.Name]; !again && len(r.tombstones) >= MaxMembers {
		if m.Stranger() {
			return
		}
		for name := range r.tombstones {
			delete(r.tombstones, name)
			break
		}
	}
	r.tombstones[m.Name] = tombstone{boot: m.Boot, left: m.Life == Left, at: now}
}

func (r *Registry) changed() {
	r.version++
	r.cached = nil
}

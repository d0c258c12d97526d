package nodestate

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/internal/dataplane"
	"netchecker/probe/evidence"
)

// Baseline knows what agents read of their nodes while nothing was wrong. A node may differ from all others on purpose;
// what it was like before the trouble is not what broke it. It is not safe for concurrent use.
type Baseline struct {
	agents map[mesh.Key]*agentBaseline
	// quiet is since when nothing has been wrong; the zero time while something is.
	quiet time.Time
	// watched is from when on it would be known if nobody enforced NetworkPolicies, defied since when a connection
	// works that they deny, and ignored when one last did for longer than agents need to notice a new policy.
	watched, defied, ignored time.Time
}

// agentBaseline is what one agent read.
type agentBaseline struct {
	// proven worked: nothing failed for long after it was read. next may be proven.
	proven, next sample
	// read is when the last reading came of which anything was learned.
	read time.Time
	// ran are the programs of dataplane.Programs that have ever listened, a bit each: what they leave outlives them.
	ran uint
}

// sample is what an agent read, and the addresses by which it was known then.
type sample struct {
	snapshot *evidence.Packed
	addrs    [mesh.Families]netip.Addr
}

const (
	// provenAfter is how long nothing may fail before a reading, and again after it, until what it tells is known to
	// work: peers are given six seconds to learn of a new agent, and some more to notice. Agents of many nodes ask each
	// other less often, 240 a second by default: each adds provenLater.
	provenAfter = 15 * time.Second
	provenLater = 10 * time.Millisecond
	// ignoredFor is how long nothing is believed of NetworkPolicies after a connection worked that they deny.
	ignoredFor = time.Hour
	// maxLearned bounds the agents of which a round learns, so that healthy rounds stay short.
	maxLearned = 50
)

// NewBaseline returns an empty baseline.
func NewBaseline() *Baseline { return &Baseline{agents: map[mesh.Key]*agentBaseline{}} }

// Learn notes what agents tell of their nodes, if nothing is wrong.
func (b *Baseline) Learn(v *mesh.View, isQuiet bool, now time.Time) {
	if !isQuiet {
		for _, r := range b.agents {
			r.next = sample{}
		}
		b.quiet = time.Time{}
		return
	}
	if b.quiet.IsZero() {
		b.quiet = now
	}
	if len(b.agents) > 2*v.Len()+64 { // most of them are gone
		clear(b.agents)
	}
	wait, left := patienceOf(v.Len()), maxLearned
	for i := range v.Len() {
		said, came := v.EvidenceOf(i)
		if said == nil {
			continue
		}
		a := v.Agent(i)
		r := b.agents[a.Key]
		if r == nil {
			r = &agentBaseline{}
			b.agents[a.Key] = r
		}
		switch {
		case r.next.snapshot != nil && now.Sub(r.read) >= wait:
			r.proven, r.next = r.next, sample{}
		case r.next.snapshot == nil && left > 0 && came.After(r.read) && came.Sub(b.quiet) >= wait:
			r.next, r.read = sample{said, addrsOf(a)}, came
			r.ran |= running(&evidence.Snapshot{Listeners: said.Listeners()})
			left--
		}
	}
}

func addrsOf(a *mesh.Member) (addrs [mesh.Families]netip.Addr) {
	for f := range mesh.Family(mesh.Families) {
		addrs[f] = a.Addr(f)
	}
	return addrs
}

// LearnPolicies notes whether NetworkPolicies are enforced, by connections that work. Those between agents must work by
// the word of both: that nobody enforces policies is believed of two nodes alone.
func (b *Baseline) LearnPolicies(p mesh.Policies, working []mesh.Connection, agents int, now time.Time) {
	if len(working) == 0 {
		return
	}
	if b.watched.IsZero() {
		b.watched = now.Add(2 * patienceOf(agents))
	}
	witnesses := map[string]bool{}
	for _, c := range working {
		if denials, _ := p.Judge(c); len(denials) > 0 {
			witnesses[c.From.Node] = true
			if c.To != nil {
				witnesses[c.To.Node] = true
			}
		}
	}
	isDefied := len(witnesses) > 1
	switch {
	case !isDefied:
		b.defied = time.Time{}
	case b.defied.IsZero():
		b.defied = now
	case now.Sub(b.defied) >= patienceOf(agents):
		b.ignored = now
	}
}

// EnforcesPolicies reports whether somebody enforced NetworkPolicies before a trouble began; Either where nobody has
// watched for long enough.
func (b *Baseline) EnforcesPolicies(began time.Time) Answer {
	switch {
	case b.watched.IsZero() || began.Before(b.watched):
		return Either
	case began.Sub(b.ignored) < ignoredFor:
		return No
	}
	return Yes
}

// patienceOf is how long agents need to notice what has changed.
func patienceOf(agents int) time.Duration { return provenAfter + time.Duration(agents)*provenLater }

// provenBy returns what an agent read while nothing was wrong; the zero value if that is not known.
func (b *Baseline) provenBy(k mesh.Key) sample { return cmp.Or(b.agents[k], &agentBaseline{}).proven }

// running are the programs of dataplane.Programs that listen, a bit each.
func running(s *evidence.Snapshot) (bits uint) {
	for i, a := range dataplane.Programs {
		if s.Listens("tcp", a.Port) {
			bits |= 1 << i
		}
	}
	return bits
}

// neverRan reports whether a program of dataplane.Programs was never seen on a node that was watched.
func (b *Baseline) neverRan(node string, program int) bool {
	r := b.agents[mesh.Key{Node: node, Network: mesh.Host}]
	return r != nil && r.proven.snapshot != nil && r.ran&(1<<program) == 0
}

// RecalledAt stands for the time at which agents read what is remembered of them.
func RecalledAt() time.Time { return time.Unix(1, 0) }

// Recall adds what is remembered of nodes to what was told while nothing was wrong.
func (s *Set) Recall(nodes ...int) *Set {
	if s.former == nil {
		s.former = &Set{Stats: s.Stats, decoded: s.decoded}
		for network := range s.former.agents {
			s.former.agents[network] = make([]received, len(s.Stats.Nodes))
			s.former.addrs[network] = make([]netip.Addr, len(s.Stats.Nodes))
		}
	}
	for _, n := range nodes {
		if s.baseline == nil || n < 0 || s.former.HasSnapshot(n) || s.hasMoved(n) {
			continue
		}
		for network, at := range s.Stats.Nodes[n].Agent {
			if at >= 0 {
				was := s.baseline.provenBy(s.Stats.View.Agent(int(at)).Key)
				s.former.agents[network][n] = received{was.snapshot, RecalledAt()}
				s.former.addrs[network][n] = was.addrs[s.Stats.Family]
			}
		}
		if i, isThere := slices.BinarySearch(s.former.WithSnapshot, n); !isThere && s.former.HasSnapshot(n) {
			s.former.WithSnapshot, s.former.PodNetworks = slices.Insert(s.former.WithSnapshot, i, n), nil
		}
	}
	return s.former
}

// Recalled returns the same comparison with the baseline's snapshots, or nil if one of some nodes has none.
func (c *Comparison) Recalled(nodes ...int) *Comparison {
	if c.baseline == nil {
		return nil
	}
	former := c.Recall(append(nodes, c.Healthy...)...)
	isUnknown := func(n int) bool { return !former.HasSnapshot(n) }
	healthy := slices.DeleteFunc(slices.Clone(c.Healthy), isUnknown)
	if len(healthy) == 0 || slices.ContainsFunc(nodes, isUnknown) {
		return nil
	}
	return &Comparison{Set: former, Healthy: healthy}
}

// hasMoved reports whether a node had another address then, or nobody remembers one of its agents: that nothing led to
// the present address says nothing. Pods get others whenever they are replaced, and are looked for at those they had.
func (s *Set) hasMoved(n int) bool {
	return slices.ContainsFunc(s.Stats.Nodes[n].Agent[:], func(at int32) bool {
		if at < 0 {
			return false
		}
		a := s.Stats.View.Agent(int(at))
		was := s.baseline.provenBy(a.Key)
		return was.snapshot == nil || a.Network == mesh.Host && was.addrs != addrsOf(a)
	})
}

// BaselineOf returns what an agent read before the fault, or nil.
func (s *Set) BaselineOf(n int, network mesh.Network) *evidence.Snapshot {
	if s.baseline == nil {
		return nil
	}
	was, _ := s.Recall(n).Snapshot(n, network)
	return was
}

// HostBaseline is BaselineOf the host agent.
func (s *Set) HostBaseline(n int) *evidence.Snapshot { return s.BaselineOf(n, mesh.Host) }

// Answer is yes, no, or either.
type Answer uint8

// The answers.
const (
	Either Answer = iota
	Yes
	No
)

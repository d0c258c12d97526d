// Package account decides from the observations alone whether a mesh has earned the verdict ok. It reads no candidate
// of the diagnosis, and does no I/O.
//
// Each round lists the failing and missing observations of paths and agents (paths.go), and of services and checks
// (requests.go). It leaves out those within an expected absence, or within the limits of an accepted entry
// (entries.go, chance.go). What lack of CPU can imitate needs no finding (busy.go).
// The rest adds up (episode.go) by agent and topic, and for the whole mesh beyond the
// tolerated loss, so that a failure that moves counts too. What has lasted is a Leftover.
package account

import (
	"cmp"
	"slices"
	"time"

	"netchecker/internal/role"
	"netchecker/mesh"
	"netchecker/mesh/diagnose/internal/standing"
	"netchecker/mesh/diagnose/internal/worked"
	"netchecker/mesh/matrix"
	"netchecker/probe"
)

const (
	// A failure changes the verdict after verdictAfter, if it has added up to verdictLevel.
	verdictAfter, verdictLevel = 30 * time.Second, 4 * time.Second
	// FindingAfter is how long it may go without a finding, if it has added up to findingLevel.
	FindingAfter, findingLevel = 2 * time.Minute, 12 * time.Second
	// FindingLasts is how long a finding must stay open for a scrape, a rule and Alertmanager to page someone.
	FindingLasts = 45 * time.Second
	// leastPause tells a failure that returns from one that a round has missed.
	leastPause = 2 * time.Second
	// A failure has ended after shortPause or, if it has just returned from a pause, after longPause at least.
	shortPause, longPause = 5 * time.Second, 45 * time.Second
	// rarePause is shortPause for connections and large packets.
	rarePause = 20 * time.Second
)

// Input is what one round reads.
type Input struct {
	// View hides the paths of declared partitions.
	View      *matrix.View
	Now       time.Time
	Standings *standing.Round
	// Retired are the hosts that an operator has removed. Their past failures are not awaited to return.
	Retired   map[string]bool
	Tolerance probe.Tolerance
	// Acceptance is what the diagnosis would accept. It counts only within the limits of Entries.
	Acceptance matrix.Acceptance
	Entries    []Entry
	// Canary is the present one, or nil. MayLackCanary is set if it need not ever answer.
	Canary        *mesh.Canary
	MayLackCanary bool
	Worked        *worked.Record
	// Naming reports whether a finding stands for a failure. It never keeps a failure from counting for the verdict.
	Naming func(*Failure) Naming
}

// Naming says how far someone is alerted for a failure. A later value is further from that.
type Naming uint8

// The namings.
const (
	// Named failures have a finding that has been open for FindingLasts.
	Named Naming = iota
	// Excused ones need no finding, and say nothing about other failures of their topic.
	Excused
	// NewlyNamed ones have a finding that may close before it alerts.
	NewlyNamed
	Unnamed
)

// Sort is what was observed. The values are stored.
type Sort uint8

// The sorts. An earlier one may cause the later ones.
const (
	Paths Sort = iota
	Agents
	Service
	Check
)

// Topic is a sort of observation, with the name of the service or check.
type Topic struct {
	Sort Sort   `json:"sort"`
	Name string `json:"name,omitempty"`
}

// Failure is one failing or missing observation. Its JSON is a stored format.
type Failure struct {
	Topic
	// Node and Network are those of the agent that has made it, or should have.
	Node    string       `json:"node"`
	Network mesh.Network `json:"network"`
	// Target is the node at the end of a path, or the name of a result.
	Target string `json:"target,omitempty"`
	// Probe is the kind that fails on a path or to a service, and Detail says how.
	Probe  string      `json:"probe,omitempty"`
	Detail string      `json:"detail,omitempty"`
	State  probe.State `json:"state"`
	// Protocols and Endpoints are those of all the agent's failing requests to a service, sorted.
	Protocols []string `json:"protocols,omitempty"`
	Endpoints []string `json:"endpoints,omitempty"`
	// IsAtEndpoint is set for a request that bypasses the Service address.
	IsAtEndpoint bool `json:"at_endpoint,omitempty"`
	// HasOtherTargets is set if the agent's paths to further nodes fail too.
	HasOtherTargets bool `json:"other_targets,omitempty"`
	// IsTotal is set if the agent has had no answer for verdictAfter.
	IsTotal bool `json:"total,omitempty"`
	// hasBusyEnd is set if an agent of the path lacks CPU, and that cannot be the cause.
	hasBusyEnd bool
}

// Agent returns the one that has made the observation, or should have.
func (f *Failure) Agent() mesh.Key { return mesh.Key{Node: f.Node, Network: f.Network} }

// isOnlyAbout reports whether a failure ends with the removal of some nodes.
func (f *Failure) isOnlyAbout(nodes map[string]bool) bool {
	return nodes[f.Node] || f.Sort == Paths && nodes[f.Target] && !f.HasOtherTargets
}

// Leftover is what has lasted of one topic.
type Leftover struct {
	Topic
	// Since is its first failure, and Last its latest.
	Since, Last time.Time
	// Failures has one of each agent, in the order of their keys.
	Failures []Failure
	// IsIntermittent is set if it comes and goes for some agent.
	IsIntermittent bool
	// IsSeries is set if it has been returning for so long that each of its findings must last.
	IsSeries bool
	// LacksFinding is set if no lasting one stands for the failures, and IsOverdue if that has gone on for too long.
	LacksFinding, IsOverdue bool
	// WasNamed is set if a finding or an excuse stood for the latest occurrence at each agent.
	WasNamed bool
}

// subject is a topic at one agent or, with the zero key, in the whole mesh.
type subject struct {
	Topic
	agent mesh.Key
}

// Account remembers failures between rounds. The zero value is empty. It is not safe for concurrent use.
type Account struct {
	episodes map[subject]*Episode
	// stalled is when agents last reported that probes to them may time out.
	stalled map[mesh.Key]time.Time
}

func (a *Account) init() {
	if a.episodes == nil {
		a.episodes = map[subject]*Episode{}
		a.stalled = map[mesh.Key]time.Time{}
	}
}

// round collects the failures of one round.
type round struct {
	*Input
	stalled map[mesh.Key]time.Time
	// found has the worst failure of each subject.
	found map[subject]sighting
	// byChance are the failing requests that only a partial loss excuses.
	byChance []request
	buffers
}

type sighting struct {
	Failure
	naming Naming
}

func (s *sighting) lacksFinding() bool { return s.naming >= NewlyNamed }

func (r *round) add(agent int, f Failure) { r.keep(r.sightingOf(agent, f)) }

func (r *round) sightingOf(agent int, f Failure) sighting {
	f.Node = r.View.Agent(agent).Node
	f.Network = r.View.Agent(agent).Network
	return sighting{f, r.Naming(&f)}
}

// keep holds, of an agent's failures in a topic, those that are furthest from an alert.
func (r *round) keep(next sighting) {
	f := next.Failure
	s := subject{f.Topic, f.Agent()}
	switch old, isKnown := r.found[s]; {
	case !isKnown, next.naming > old.naming:
		r.found[s] = next
	case next.naming == old.naming:
		r.found[s] = sighting{join(old.Failure, f), old.naming}
	}
}

// join returns the worse of two failures with the extent of both, so that an entry for one does not accept the other.
func join(a, b Failure) Failure {
	worse := a
	if b.State > a.State || b.IsTotal && !a.IsTotal {
		worse = b
	}
	worse.HasOtherTargets = a.Sort == Paths && (a.HasOtherTargets || a.Target != b.Target)
	worse.Protocols = union(a.Protocols, b.Protocols)
	worse.Endpoints = union(a.Endpoints, b.Endpoints)
	return worse
}

// union may change the first list.
func union(sorted, more []string) []string {
	for _, item := range more {
		if at, isListed := slices.BinarySearch(sorted, item); !isListed {
			sorted = slices.Insert(sorted, at, item)
		}
	}
	return sorted
}

// Round returns what is left over, in the order of topics.
func (a *Account) Round(in Input) []Leftover {
	a.init()
	a.noteStalls(&in)
	r := &round{Input: &in, stalled: a.stalled, found: map[subject]sighting{}}
	r.buffers = buffers{classes: map[string]role.Class{}, nodes: map[string]string{}}
	for i := range in.View.Len() {
		r.readAgent(i)
	}
	r.addBeyondChance()
	r.addWholeMesh()
	for s := range r.found {
		if a.episodes[s] == nil {
			a.episodes[s] = &Episode{IsOfMesh: s.agent == mesh.Key{}}
		}
	}
	for s, e := range a.episodes {
		seen, isFailing := r.found[s]
		e.observe(seen, isFailing, in.Now)
		if !isFailing && e.isNewlyNamed() && in.Naming(&e.Latest) == Named { // its finding has outlasted it
			e.Unnamed.Reset()
		}
		if e.Failing.IsEmpty() || e.hasBeenAccepted() || !isFailing && e.Latest.isOnlyAbout(in.Retired) {
			delete(a.episodes, s)
		}
	}
	return a.leftovers(in.View)
}

// addWholeMesh adds the topics that fail for more agents than the tolerated loss accounts for. Missing agents do not
// add up across the mesh, since a rolling update restarts one after the other.
func (r *round) addWholeMesh() {
	byTopic := map[Topic][]sighting{}
	for s, seen := range r.found {
		byTopic[s.Topic] = append(byTopic[s.Topic], seen)
	}
	delete(byTopic, Topic{Sort: Agents})
	if len(byTopic) == 0 {
		return
	}
	tolerated := r.toleratedAgents()
	for topic, list := range byTopic {
		if len(list) <= tolerated {
			continue
		}
		first := slices.MinFunc(list, func(a, b sighting) int { return a.Agent().Compare(b.Agent()) })
		slices.SortFunc(list, func(a, b sighting) int { return cmp.Compare(b.naming, a.naming) })
		r.found[subject{Topic: topic}] = sighting{first.Failure, list[tolerated].naming}
	}
}

// toleratedAgents returns for how many agents something may fail at any moment. A request crosses the network twice.
func (r *round) toleratedAgents() int {
	const leastShare = 0.005
	agents := 0.0
	for i := range r.View.Len() {
		agents += max(leastShare, 2*r.Tolerance.Of(r.View.Agent(i).Zone))
	}
	return int(agents)
}

// leftovers joins the episodes that have lasted by their topic.
func (a *Account) leftovers(v *matrix.View) (list []Leftover) {
	byTopic := map[Topic][]*Episode{}
	for s, e := range a.episodes {
		whole := a.episodes[subject{Topic: s.Topic}]
		if e.hasLasted() || whole != nil && whole.hasLasted() && e.Failing.Pause() < longPause {
			byTopic[s.Topic] = append(byTopic[s.Topic], e)
		}
	}
	for topic, episodes := range byTopic {
		wait := FindingAfter
		if topic.Sort <= Agents { // a large mesh probes its last paths again minutes after a repair
			wait = max(wait, 3*v.Turn())
		}
		list = append(list, leftoverOf(episodes, a.episodes[subject{Topic: topic}], wait))
	}
	slices.SortFunc(list, func(a, b Leftover) int {
		return cmp.Or(cmp.Compare(a.Sort, b.Sort), cmp.Compare(a.Name, b.Name))
	})
	return list
}

// leftoverOf describes only the episodes without a finding, if there are any. whole is that of the mesh, or nil.
func leftoverOf(episodes []*Episode, whole *Episode, wait time.Duration) Leftover {
	l := Leftover{Topic: episodes[0].Latest.Topic}
	l.LacksFinding = slices.ContainsFunc(episodes, (*Episode).lacksFinding)
	l.IsIntermittent = slices.ContainsFunc(episodes, (*Episode).isIntermittent)
	l.WasNamed = !slices.ContainsFunc(episodes, func(e *Episode) bool { return !e.wasNamed })
	for _, e := range episodes {
		if e.Failing.Last.After(l.Last) {
			l.Last = e.Failing.Last
		}
		if l.LacksFinding && e.Unnamed.IsEmpty() {
			continue
		}
		if l.Since.IsZero() || e.Failing.Since.Before(l.Since) {
			l.Since = e.Failing.Since
		}
		l.IsSeries = l.IsSeries || e.isSeries(wait)
		l.IsOverdue = l.IsOverdue || e.isOverdue(wait)
		if e != whole {
			l.Failures = append(l.Failures, e.Latest)
		}
	}
	if len(l.Failures) == 0 { // those of the agents have ended, or a checkpoint lacked room for them
		l.Failures = []Failure{whole.Latest}
	}
	slices.SortFunc(l.Failures, func(a, b Failure) int { return a.Agent().Compare(b.Agent()) })
	return l
}

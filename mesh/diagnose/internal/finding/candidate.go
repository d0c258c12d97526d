// Package finding defines the candidate for a finding, which the stages of the diagnosis pass to each other.
package finding

import (
	"cmp"
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/accept"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/walk"
)

// Candidate is what a rule found in one round. The tracker decides whether it becomes a finding, and only then renders
// its text.
type Candidate struct {
	// These fields become those of diagnose.Finding.
	Kind       causes.Kind
	Cause      causes.Cause
	Severity   causes.Severity
	Confidence float64
	Since      time.Time
	Location   Location
	Paths      []Selector
	Evidence   []causes.Fact
	Walk       []walk.Hop
	Walked     Selector
	Extent     accept.Extent

	Key Key
	// Accepted is the entry that accepts it, or nil. It is decided before any inhibition.
	Accepted *accept.Entry
	// Class is how its paths fail: locate.Fine if it is not about paths.
	Class locate.Class
	Proof causes.Proof
	// IsByCounter is set if the proof is that a node drops the probes, which says nothing of the rule that does.
	IsByCounter bool
	// At is where the cause lies, on AtNodes or else on the culprit; 0 if it is on no packet's way.
	At      walk.Layer
	AtNodes []string
	// LikelyEnd is the node of a pair without a culprit that is more likely to be at fault, or "".
	LikelyEnd string
	// Nodes relate it to other findings. They are those of its location, except that a group of agents has none.
	Nodes []string
	// ReachedNodes are those at which an open finding was lately observed, which its location may not name yet.
	ReachedNodes []string
	// Weight is the number of failing paths or service probes that it accounts for.
	Weight int
	// IsPartial is set if healthy paths contradict a part of it.
	IsPartial bool
	// StopsNewFlows is set if connections and new UDP flows fail, while established ones pass.
	StopsNewFlows bool
	// IsOneFamily is set if only Family fails in a dual-stack mesh.
	IsOneFamily bool
	Family      mesh.Family
	// Impact and Failure are set for a candidate about paths. For others, Results has a sample of those that are bad.
	Impact  Impact
	Failure Failure
	Results []ResultID
	// AllResults, which may be nil, returns those of which Results is a sample.
	AllResults func() []ResultID
	// Losses are what pods have lost through the fault.
	Losses Losses
	// Measure is set for a candidate about paths that rests on pooled counts.
	Measure *causes.Measure

	// For is how long it must be observed before it opens.
	For time.Duration
	// Supported is when its probes were last seen to fail. Cleared is when the oldest of the observations were made
	// that rule out other places. The zero time stands for now.
	Supported, Cleared time.Time
	// IsIncomplete is set while a probe or a report that may change it is on its way, and IsTesting while an experiment
	// that may prove its cause is.
	IsIncomplete, IsTesting bool

	// Restored is when a checkpoint gave the finding to this server; zero once this server has observed it.
	Restored time.Time

	// Message renders the text. Claims, which may be nil, returns what the probes show.
	Message func() message.Text
	Claims  func() []causes.Claim
	Variant Variant
	// Note comes from Kubernetes, and CNINote from the health endpoints of the CNI's agents.
	Note, CNINote Note

	// Members are some of the candidates of single nodes that a group stands for; nil if it is no group.
	Members []Candidate
	// Suspect is set for a candidate about paths.
	Suspect *Suspect
}

// Deadline is how much longer than its debounce an incomplete candidate waits.
const Deadline = 5 * time.Second

// Location has the fields of diagnose.Location.
type Location struct {
	Scope       locate.Scope `json:"scope"`
	Nodes       []string     `json:"nodes,omitempty"`
	Source      string       `json:"source,omitempty"`
	Destination string       `json:"destination,omitempty"`
	Culprit     string       `json:"culprit,omitempty"`
	Network     string       `json:"network,omitempty"`
	Groups      [][]string   `json:"groups,omitempty"`
}

func (l *Location) equal(o *Location) bool {
	return l.Scope == o.Scope && l.Source == o.Source && l.Destination == o.Destination && l.Culprit == o.Culprit &&
		l.Network == o.Network && slices.Equal(l.Nodes, o.Nodes) && slices.EqualFunc(l.Groups, o.Groups, slices.Equal)
}

// Selector names a set of paths.
type Selector = causes.Selector

// SortSelectors orders selectors by kind of path, source and destination.
func SortSelectors(list []Selector) {
	slices.SortFunc(list, func(a, b Selector) int {
		return cmp.Or(cmp.Compare(a.Path, b.Path), cmp.Compare(a.Source, b.Source),
			cmp.Compare(a.Destination, b.Destination))
	})
}

// Suspect is what inhibition needs to know of a candidate about paths.
type Suspect struct {
	// Scope is that of the failing paths; the finding's location may name an agent instead.
	Scope locate.Scope
	// Nodes are the two of a pair, or the suspect node followed by the other owner of its address.
	Nodes []string
	// Conflict identifies the object that several nodes conflict over, such as a MAC address; zero for none.
	Conflict Key
	// IsIntermittent and IsSecondary are the properties of the rule that matched.
	IsIntermittent, IsSecondary bool
	// BlocksInbound is set if a firewall admits nothing new, neither to the node nor to its pods.
	BlocksInbound bool
	// IsWithinNode is set if only paths between a node and its own pods fail.
	IsWithinNode bool
	// SparesHosts is set if no host-to-host path is among those that fail.
	SparesHosts bool
	// IsUnconfirmed is set if too few agents report to blame a node or pair by its paths alone.
	IsUnconfirmed bool
	// HostsFail reports whether most host paths of a pair or split fail as well.
	HostsFail func() bool
}

// Variant distinguishes the messages of one diagnosis.
type Variant struct {
	Details Details
	// Names are those of the services or absent programs that the message is about, where the key need not tell.
	Names []string
}

// Details is the set of statements that a message makes beyond kind, cause and place.
type Details uint8

// The details. Each is more useful than all before it together.
const (
	Lead        Details = 1 << iota // a likely cause on the way of the lost packets
	Changes                         // what changed just before the fault
	Share                           // the share that pooled counts show
	NodeState                       // what the node shows of itself
	Counters                        // the counters that respond to the lost probes
	LostReplies                     // that requests arrive, and only replies are lost
)

// Adds reports whether a message states something that an earlier one does not.
func (v Variant) Adds(earlier Variant) bool {
	return v.Details > earlier.Details || v.Details == earlier.Details && !Subset(v.Names, earlier.Names)
}

// SameDiagnosis reports whether two candidates have the same kind, cause and location.
func (c *Candidate) SameDiagnosis(o *Candidate) bool {
	return c.Kind == o.Kind && c.Cause == o.Cause && c.Location.equal(&o.Location)
}

// SameMessage reports whether two candidates also have the same variant.
func (c *Candidate) SameMessage(o *Candidate) bool {
	return c.SameDiagnosis(o) && c.Variant.Details == o.Variant.Details &&
		slices.Equal(c.Variant.Names, o.Variant.Names)
}

// Narrows reports whether a candidate has the kind and cause of another one, at only some of its nodes. One node
// of a pair has more paths than the pair.
func (c *Candidate) Narrows(o *Candidate) bool {
	isSmaller := len(c.Nodes) > 0 && len(c.Nodes) < len(o.Nodes) // without nodes, it is about all
	isAlike := c.Kind == o.Kind && c.Cause == o.Cause
	return isAlike && isSmaller && o.Location.Scope != locate.ScopePair && Subset(c.Nodes, o.Nodes)
}

// IsMilderThan reports whether the candidate has a lower severity than another.
func (c *Candidate) IsMilderThan(o *Candidate) bool {
	return c.Severity.Rank() < o.Severity.Rank()
}

// ExtentFrom returns the extent as seen from some nodes, which may be at either end of a pair or a split.
func (c *Candidate) ExtentFrom(has func(node string) bool) *accept.Extent {
	hasEnds := c.Location.Scope == locate.ScopePair || c.Location.Scope == locate.ScopeGroups
	if hasEnds && len(c.Location.Nodes) > 0 && !has(c.Location.Nodes[0]) {
		reversed := c.Extent
		reversed.Paths = reversed.Paths.Reversed()
		return &reversed
	}
	return &c.Extent
}

// AllNodes returns those of the location and those reached; none if the location is about all.
func (c *Candidate) AllNodes() []string {
	if len(c.Location.Nodes) == 0 || Subset(c.ReachedNodes, c.Location.Nodes) {
		return c.Location.Nodes
	}
	return SortedSet(slices.Concat(c.Location.Nodes, c.ReachedNodes))
}

// BadResults returns all results of services and checks that the candidate rests on.
func (c *Candidate) BadResults() []ResultID {
	if c.AllResults == nil {
		return c.Results
	}
	return c.AllResults()
}

// CutsOff reports whether the candidate's nodes cannot be reached at all.
func (c *Candidate) CutsOff() bool {
	return c.Kind == causes.NodeDown || c.Kind == causes.NodeUnreachable || c.Kind == causes.Partition
}

// EventualClass returns the class that the candidate's paths have once their established flows have ended.
func (c *Candidate) EventualClass() locate.Class {
	if c.StopsNewFlows {
		return locate.Unreachable
	}
	return c.Class
}

// IsSilence reports whether the candidate accounts for the missing reports of its nodes.
func (c *Candidate) IsSilence() bool {
	return c.CutsOff() || c.Kind == causes.AgentDown || c.Cause == causes.NotReporting ||
		c.Cause == causes.PodNotStarted
}

// Services returns the names of those that the candidate is about, if it is not about all.
func (c *Candidate) Services() []string {
	if c.Key.Topic != Service && c.Key.Topic != Leftover {
		return nil
	}
	return c.Variant.Names
}

// Note is what Kubernetes or the CNI adds to a finding. It names no cause, since a pod that is not ready may be a
// victim of the fault.
type Note struct {
	// Subjects identify the note: its facts without the values that change while it holds.
	Subjects []causes.Fact
	// Text may be empty.
	Text  message.Text
	Facts []causes.Fact
	// IsUnknown is set while Kubernetes has no information. An earlier note then stays.
	IsUnknown bool
}

// Subset reports whether all of the first list are in the second.
func Subset[T comparable](some, all []T) bool {
	has := memberOf(all, len(some))
	return !slices.ContainsFunc(some, func(n T) bool { return !has(n) })
}

// memberOf returns a test for the elements of a list, for so many calls. A part of a split has thousands of nodes.
func memberOf[T comparable](list []T, calls int) func(T) bool {
	if min(len(list), calls) < 32 {
		return func(n T) bool { return slices.Contains(list, n) }
	}
	set := make(map[T]bool, len(list))
	for _, n := range list {
		set[n] = true
	}
	return func(n T) bool { return set[n] }
}

// CountShared returns the number of names that two lists have in common.
func CountShared(some, others []string) int { return locate.Count(some, memberOf(others, len(some))) }

// Intersect reports whether two lists have a name in common.
func Intersect(some, others []string) bool {
	return slices.ContainsFunc(some, memberOf(others, len(some)))
}

// SortedSet returns the names of a list in order, each once.
func SortedSet(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }

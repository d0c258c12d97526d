package diagnose

import (
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe"
)

// lasts reports whether a finding that no suspect stands for any more goes on nevertheless: its
// paths are still recovering, or nobody reports them. Silence is no recovery.
func (r *round) lasts(k *track, absent time.Duration) bool {
	if k.class == locate.Fine || r.departed(k.nodes) {
		return false
	}
	var states [probe.States]int
	for _, s := range k.Paths {
		if k.isCut() && s.Source != "" && s.Destination == "" {
			continue // a node that is back looks at thousands of paths, and others only at the few to it
		}
		r.sampleStates(&s, k, &states)
	}
	ok, bad, unknown := states[probe.OK], states[probe.Degraded]+states[probe.Failing], states[probe.Unknown]
	if unknown > 2*(ok+bad) {
		return true
	}
	return bad > ok && absent < r.tracker.tail(recovery)
}

// departed reports whether one of the nodes is no longer there, or its agents left.
func (r *round) departed(nodes []string) bool {
	for _, name := range nodes {
		present := false
		for n := range mesh.Network(mesh.Networks) {
			i, ok := r.View.Find(mesh.Key{Node: name, Network: n})
			if !ok {
				continue
			}
			if state, _ := r.View.Reported(i); state != mesh.ReportLeft {
				present = true
			}
		}
		if !present || r.Nodes[name].Gone {
			return true
		}
	}
	return false
}

// replaced is how long an agent that left is waited for: another comes in its place, or it was taken away on
// purpose and nothing more will ever be known of its paths. Gossip forgets it after as long.
const replaced = 2 * time.Minute

// takenAway reports whether an agent left and nobody came in its place.
func takenAway(p *locate.Picture, i int32) bool {
	m := p.View.Agent(int(i))
	return m.Life == mesh.Left && p.View.Generated.Sub(m.Since) > replaced
}

// sampleStates adds the states of some of the paths that a selector of a finding names.
func (r *round) sampleStates(s *Selector, k *track, states *[probe.States]int) {
	kind, err := mesh.ParsePathKind(s.Path)
	if err != nil || len(r.pictures) == 0 {
		return
	}
	p := r.pictures[0]
	if s.Family == mesh.IPv6.String() {
		p = r.pictures[len(r.pictures)-1]
	}
	for _, a := range locate.Spread(sideOf(p, s.Source, k, 0), 8) {
		for _, b := range locate.Spread(sideOf(p, s.Destination, k, 1), 8) {
			if a == b && (s.Source == "" || s.Destination == "") {
				continue
			}
			if state, there := selectedState(p, s, kind, a, b); there {
				states[state]++
			}
		}
	}
}

// selectedState is the state of the path of a kind between two nodes, as far as the selector is about it; false
// where there is no such path.
func selectedState(p *locate.Picture, s *Selector, kind mesh.PathKind, a, b int) (probe.State, bool) {
	from, to := kind.Ends()
	i, j := p.Nodes[a].Agent[from], p.Nodes[b].Agent[to]
	if i < 0 || j < 0 || i == j {
		return probe.Unknown, false
	}
	path, ok := p.View.PathBetween(int(i), int(j), p.Family)
	switch {
	case !ok || takenAway(p, i) || takenAway(p, j):
		return probe.Unknown, false
	case !p.Speaks[i] || !p.Counts[j]:
		return probe.Unknown, true
	case s.Probe == "" || path.State != probe.OK:
		return path.State, true
	}
	return probeState(&path, s.Probe), true // the path is ok, but its finding was about a probe that does not decide
}

func probeState(path *mesh.Path, name string) probe.State {
	for _, k := range probe.AllKinds() {
		if k.String() == name {
			return path.Probes[k].State
		}
	}
	return path.State
}

// sideOf lists the nodes at one end of a selector's paths: the node it names, the part of a split,
// or all.
func sideOf(p *locate.Picture, name string, k *track, end int) (list []int) {
	var names []string
	switch {
	case name != "":
		names = []string{name}
	case len(k.Location.Groups) > 1:
		names = k.Location.Groups[end]
	}
	for n := range p.Nodes {
		if names == nil || slices.Contains(names, p.Nodes[n].Name) {
			list = append(list, n)
		}
	}
	return list
}

// splits are the groups of nodes that could not reach each other a while ago, for each split.
func (t *Tracker) splits() (list [][][]string) {
	for _, k := range t.tracks {
		if groups := k.Location.Groups; len(groups) > 1 && k.class == locate.Dead && !k.opened.IsZero() {
			list = append(list, groups)
		}
	}
	return list
}

// recovering reports whether a candidate is but the tail of a graver one that ends: lost probes stay
// in the windows for a while, and the last paths to come back look like a smaller fault. What
// evidence shows is no tail.
func (t *Tracker) recovering(c *candidate) bool {
	if t.echoes(c) {
		return true
	}
	if c.proof >= causes.Answered || c.weight == 0 {
		return false
	}
	for _, k := range t.tracks {
		if k.slot == c.slot || !k.outweighs(c) {
			continue
		}
		if k.lives() && k.accountsFor(c) {
			return true
		}
		if t.ends(k) && k.leaves(c, t.now.Sub(k.seen) <= t.tail(lastPaths)) {
			return true
		}
	}
	return false
}

// accountsFor reports whether a finding that lasts has paths that look as a candidate does.
func (k *track) accountsFor(c *candidate) bool {
	if k.isCut() { // the last agents to notice call it loss, and the first paths to come back
		return c.class == locate.Weak && (subset(c.nodes, k.nodes) || k.weight < k.peak && subset(c.nodes, k.ends()))
	}
	// Some paths of a lossy node lose all large packets by chance, or all connections, and some get better later.
	isOfNode := len(k.nodes) == 1 && len(c.nodes) > 1 && subset(k.nodes, c.nodes)
	return k.class == locate.Weak && c.class != locate.Dead && isOfNode
}

// changesTo reports whether many more or fewer paths fail than a moment ago. Of a split of a large mesh agents find the
// paths one after the other, both when it begins and when it ends, and that looks like no pattern.
func (k *track) changesTo(c *candidate) bool {
	if c.Kind == causes.Unexplained {
		return c.weight > k.peak+k.peak/50 || c.weight < k.weight-k.weight/10
	}
	return c.weight > 2*k.peak || 2*c.weight < k.peak
}

// outweighs reports whether a candidate may be what a finding leaves behind, by their size: that has no more paths than
// were lost, or twice as many where only one end told of them. When nobody was heard, all may have been.
func (k *track) outweighs(c *candidate) bool { return k.slot == silence || c.weight <= 2*k.peak }

// shrinks reports whether a candidate says of fewer nodes what a finding says.
func (c *candidate) shrinks(k *track) bool {
	return c.Kind == k.Kind && c.Cause == k.Cause && len(c.nodes) < len(k.nodes) && subset(c.nodes, k.nodes)
}

// widens reports whether a candidate says of more nodes what a finding says: that they are cut off. No fault looks so
// while it ends.
func (c *candidate) widens(k *track) bool {
	return k.isCut() && c.Kind == k.Kind && len(c.nodes) > len(k.nodes) && subset(k.nodes, c.nodes)
}

// echoes reports whether a candidate names the cause of a finding that was said and ends, for few of its paths, at
// fewer of its nodes or with milder effects: some notice the repair later than others, and what a counter shows is
// as old as the losses in the windows.
func (t *Tracker) echoes(c *candidate) bool {
	for _, k := range t.tracks {
		isSame := c.Cause == k.Cause && c.Cause != causes.CauseUnknown
		if k.slot != c.slot && isSame && c.isRestOf(k) && shareSome(c.nodes, k.nodes) && t.ends(k) {
			return true
		}
	}
	return false
}

// isRestOf reports whether a candidate is less than a finding that was said.
func (c *candidate) isRestOf(k *track) bool {
	isMilder := k.class < c.class && c.class < locate.Fine
	return !k.opened.IsZero() && (isMilder || c.Kind == k.Kind && (2*c.weight < k.peak || c.shrinks(k)))
}

// mayBeRepair reports whether a candidate may tell of no more than the repair of a slow link: that loses the packets
// which were on their way, and windows remember it. After other faults loss has another slot, and recovering decides.
func (k *track) mayBeRepair(c *candidate, held time.Duration) bool {
	return k.Kind == causes.HighLatency && c.Kind != k.Kind && c.proof < causes.Answered && held < recovery
}

// isAbout reports whether the last paths of a finding may look like a candidate: those between its nodes, or where it
// is about a node all of that, which has thousands of paths to look at when the others say that it is well.
func (k *track) isAbout(c *candidate) bool {
	return subset(c.nodes, k.nodes) || (len(k.nodes) == 1 || k.isCut()) && shareSome(c.nodes, k.nodes)
}

// isCut reports whether a finding says that nodes cannot be reached at all.
func (k *track) isCut() bool {
	return slices.Contains([]causes.Kind{causes.NodeDown, causes.NodeUnreachable, causes.Partition}, k.Kind)
}

// ends reports whether a finding has lately ended, or is about to: one that was said, or lasted and was not clear yet.
func (t *Tracker) ends(k *track) bool {
	absent := t.now.Sub(k.seen)
	hasLasted := !k.opened.IsZero() || k.Kind != causes.Unexplained && k.seen.Sub(k.appeared) >= closing
	return hasLasted && absent <= t.tail(recovery) && (absent > 0 || t.fades(k))
}

// leaves reports whether a candidate looks like what a finding leaves behind. isLate says that the last of its paths
// may still be coming back.
func (k *track) leaves(c *candidate, isLate bool) bool {
	isSilence := k.slot == silence
	isWide := len(k.nodes) == 0 || len(c.nodes) == 0
	switch {
	case isSilence && c.class == locate.Weak: // what began and ended while nobody was heard
		return true
	case !isSilence && (k.class > c.class || k.class == locate.Fine && c.class != locate.Fine):
		return false
	case c.class == k.class: // of services, too
		return isLate && 2*c.weight < k.peak && (isWide || k.isAbout(c))
	case c.class == locate.Fine || k.class > locate.Conn:
		return false
	}
	return isWide || shareSome(c.nodes, k.ends())
}

// ends are the nodes at the ends of a finding's paths: those of both parts of a split.
func (k *track) ends() []string {
	if len(k.Location.Groups) > 1 {
		return slices.Concat(k.Location.Groups...)
	}
	return k.nodes
}

// count notes how many paths a finding explains by now.
func (k *track) count(c *candidate, now time.Time) {
	k.Explains, k.weight, k.peak = c.Explains, c.weight, max(k.peak, c.weight)
	switch {
	case 2*k.weight >= k.peak:
		k.faded = time.Time{}
	case k.faded.IsZero():
		k.faded = now
	}
}

// sparedHold is how long what a sentence calls well must not be so until another one takes its place.
const sparedHold = 10 * time.Second

// correct takes a new sentence where the present one calls something well that a later fault has hit.
func (k *track) correct(c *candidate, now time.Time) {
	switch {
	case k.spared == "" || c.spared == k.spared:
		k.sparedSince = time.Time{}
	case k.sparedSince.IsZero():
		k.sparedSince = now
	case now.Sub(k.sparedSince) >= sparedHold:
		k.Summary, k.Check, k.only, k.spared, k.sparedSince = c.Summary, c.Check, c.only, c.spared, time.Time{}
	}
}

// fades reports whether most of what a finding once explained has lately become well again.
func (t *Tracker) fades(k *track) bool {
	return !k.faded.IsZero() && t.now.Sub(k.faded) < t.tail(recovery)
}

func shareSome(some, others []string) bool {
	return slices.ContainsFunc(some, func(n string) bool { return slices.Contains(others, n) })
}

func subset(some, all []string) bool {
	return !slices.ContainsFunc(some, func(n string) bool { return !slices.Contains(all, n) })
}

// says reports whether the finding of a slot is open.
func (t *Tracker) says(slot string) bool {
	k := t.tracks[slot]
	return k != nil && k.lives()
}

// lives reports whether a finding is open.
func (k *track) lives() bool { return !k.opened.IsZero() && k.closed.IsZero() }

// swallowed reports whether a finding of the whole cluster, or of a split, has come to hold for the paths of a lesser
// finding: a fault that spreads is seen at some nodes first.
func (t *Tracker) swallowed(k *track) bool {
	if k.class == locate.Fine || k.Location.Scope == locate.ScopeCluster {
		return false
	}
	for _, by := range t.tracks {
		if by.seen.Equal(t.now) && by.lives() && (by.holdsEverywhere() && by.includes(k) || by.cutsOff(k)) {
			return true
		}
	}
	return false
}

// cutsOff reports whether a finding is a split with all nodes on its far side that another one calls down.
func (k *track) cutsOff(other *track) bool {
	isDown := sortOf(other.Kind) == causes.NodeUnreachable
	return k.Kind == causes.Partition && isDown && k.includes(other) && subset(other.nodes, k.nodes)
}

// holdsEverywhere reports whether a finding explains all paths of its kind in the cluster.
func (k *track) holdsEverywhere() bool {
	return k.Location.Scope == locate.ScopeCluster && !k.isPartial && k.Kind != causes.Unexplained
}

// includes reports whether a finding is at least as bad as another one, and on its network or the one below it.
func (k *track) includes(other *track) bool {
	network := k.Location.Network
	return k.class <= other.class && (network == other.Location.Network || network == "host")
}

// turnOf is how long it takes until each path was asked, as the median of some agents says, and whether nearly all of
// these heed warnings.
func turnOf(v *mesh.View) (turn time.Duration, heeds bool) {
	const asked = 32
	turns, unwarned := []time.Duration{probe.LeastPeriod}, 0
	for i := 0; i < v.Len(); i += 1 + v.Len()/asked {
		if row, _ := v.RowOf(i); row != nil {
			turns = append(turns, max(row.Turn, probe.LeastPeriod))
			if !row.Heeds {
				unwarned++
			}
		}
	}
	return locate.Median(turns), 8*unwarned < len(turns)
}

// warnedWithin is how long it takes until all of so many agents have asked a destination of which some warn, and their
// rows have come.
func warnedWithin(agents int) time.Duration { return 4*time.Second + rowsWithin(agents) }

// rowsWithin is how long a server takes for a row of each of so many agents: it accepts some thousand a second.
func rowsWithin(agents int) time.Duration { return time.Duration(agents) * time.Millisecond }

// tail is how long what takes d in a small mesh takes in this one, where an agent spends its budget on thousands of
// paths: some three turns pass until one that was dead has shown that it is well.
func (t *Tracker) tail(d time.Duration) time.Duration { return d + 3*t.behind }

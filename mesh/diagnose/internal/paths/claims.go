package paths

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/locate"
)

// claims returns what the probes show of the suspect. The tracker renders the text again when they change.
func (d *Diagnosis) claims() (list []causes.Claim) {
	for _, c := range []causes.Claim{d.failing(), d.healthy(), d.lossDirection(), d.reportClaim()} {
		if c.Subject != "" {
			c.Grade, c.Node = causes.Observed, d.Names(d.suspects())
			if c.Subject != finding.Reports {
				c.Time = d.Stats.View.Generated.UTC()
			}
			list = append(list, c)
		}
	}
	return list
}

// observed renders the claims, and what the counters and the walk add to them.
func (d *Diagnosis) observed() string {
	failing, healthy, direction := d.failing(), d.healthy(), d.lossDirection()
	text := fmt.Sprintf("%s, %s are %s", d.sides(), cmp.Or(failing.Subject, "some paths"), failing.Value)
	if healthy.Passes {
		text += ", while " + healthy.Subject + " work"
	}
	sentences := []string{text + "."}
	if d.IsWall && !touches(&d.Cells, hh) {
		sentences = append(sentences, "New connections to the node itself fail as well.")
	}
	if peers := d.somePeers(); peers != nil {
		sentences = append(sentences, "This affects "+d.Names(peers)+".")
	}
	if direction.Subject != "" && d.counted == "" {
		sentences = append(sentences, "Packets are lost "+direction.Value+".")
	}
	return message.Join(append(sentences, d.counted, d.oddHop())...)
}

func (d *Diagnosis) healthySentence() string {
	if c := d.healthy(); c.Passes {
		return fmt.Sprintf(" %s, %s work.", d.sides(), c.Subject)
	}
	return ""
}

// sides says whose paths the claims are about.
func (d *Diagnosis) sides() string {
	switch d.Scope {
	case locate.ScopeNode:
		return "At " + d.Name(d.Node)
	case locate.ScopePair:
		return "Between " + d.Names(d.suspects())
	case locate.ScopeGroups:
		return "Between " + d.parts(d.Groups)
	}
	return choose(d.isPlainHosts, "Across the mesh", "Across the cluster")
}

// pathSet is a set of the suspect's paths: kinds between nodes by way, and the two kinds inside a node.
type pathSet struct {
	ways   [locate.Ways]locate.Kinds
	inside [mesh.Networks]bool
}

// paths returns the set of the kinds and ways for which a condition holds.
func (d *Diagnosis) paths(holds func(mesh.PathKind, locate.Way) bool) (set pathSet) {
	for k := range mesh.PathKind(mesh.PathKinds) {
		for w := range locate.Way(locate.Ways) {
			if holds(k, min(w, d.inward())) {
				set.ways[w] |= 1 << k
			}
		}
	}
	return set
}

// failingPaths are those that the suspect explains.
func (d *Diagnosis) failingPaths() pathSet {
	set := d.paths(func(k mesh.PathKind, w locate.Way) bool {
		if d.Groups == nil {
			return d.Cells.At(k, w) >= locate.Mixed
		}
		some, others := d.ends() // the cells of groups have no direction
		return touches(&d.Cells, k) && (d.Class == locate.ICMPOnly || d.count(k, w, some, others).bad > 0)
	})
	for i := range set.inside {
		set.inside[i] = d.Cells.Heard[i] && d.Cells.Local[i] == d.Class
	}
	return set
}

// failing is the claim about them.
func (d *Diagnosis) failing() causes.Claim {
	set := d.failingPaths()
	if d.Inside {
		set = pathSet{inside: [...]bool{set.ways[0].Has(hp), set.ways[0].Has(ph)}}
	}
	c := d.claimAbout(set)
	for i := range c.Paths {
		c.Paths[i].Probe = choose(d.Class == locate.ICMPOnly, classProbes[d.Class], "")
	}
	if c.Value = "affected"; d.Class == locate.Unreachable && !d.Connects && !d.Partial {
		c.Value = "failing"
	}
	return c
}

// healthy is the claim about the paths that are known to work. To be brief, it may leave some out.
func (d *Diagnosis) healthy() causes.Claim {
	some, others := d.ends()
	failing, all := d.failingPaths(), d.allKinds()
	set := d.paths(func(k mesh.PathKind, w locate.Way) bool {
		return d.count(k, w, some, others).isHealthy() && (d.Inside || !failing.ways[w].Has(k))
	})
	out, in := set.ways[locate.Out], set.ways[locate.In]
	isRest := out|failing.ways[locate.Out] == all && in|failing.ways[locate.In] == all && out != in
	if !isRest {
		set.ways = [...]locate.Kinds{out & in, out & in}
	}
	c := d.claimAbout(set)
	if isRest && min(out, in) != 0 {
		c.Subject = "the other paths"
	}
	if isInside(d.Input) && out&in != 0 {
		c.Subject += " between nodes"
	}
	c.Value, c.Passes = "ok", c.Subject != ""
	return c
}

func (d *Diagnosis) allKinds() locate.Kinds {
	return choose[locate.Kinds](d.isPlainHosts, 1<<hh, locate.AllKinds)
}

// claimAbout returns a claim with the selectors of some paths, and their description as its subject.
func (d *Diagnosis) claimAbout(set pathSet) (c causes.Claim) {
	out, in := set.ways[locate.Out], set.ways[locate.In]
	from, to := d.Name(max(d.Node, d.A)), d.Name(d.B)
	suffixes := [...]string{"", " from it", " to it"}
	switch d.Scope {
	case locate.ScopePair:
		suffixes = [...]string{"", " from " + from, " from " + to}
	case locate.ScopeGroups:
		suffixes = [...]string{"", " from the first", " to the first"}
	}
	var phrases []string
	for i, kinds := range []locate.Kinds{out & in, out &^ in, in &^ out} {
		if kinds != 0 {
			phrases = append(phrases, d.kindNames(kinds)+" paths"+suffixes[i])
		}
	}
	if inside := insidePhrases[set.inside]; inside != "" && out&in != locate.AllKinds {
		phrases = append(phrases, inside)
	}
	c.Subject = causes.Enumerate(phrases)
	if d.Scope != locate.ScopeGroups { // which selectors cannot name
		c.Paths = d.selectorsOf(set, d.Stats.Family.String())
	}
	return c
}

var insidePhrases = map[[mesh.Networks]bool]string{
	{true, true}: "local paths", {true, false}: "local host-to-pod paths", {false, true}: "local pod-to-host paths",
}

func (d *Diagnosis) kindNames(kinds locate.Kinds) string {
	if kinds == d.allKinds() {
		return "all"
	}
	var names []string
	for k := range mesh.PathKind(mesh.PathKinds) {
		if kinds.Has(k) {
			names = append(names, k.String())
		}
	}
	return causes.Enumerate(names)
}

// onlyKind returns the name of the only kind of path that fails, where others are known; otherwise "".
func (d *Diagnosis) onlyKind() string {
	kinds := d.Cells.Touched(locate.Out) | d.Cells.Touched(locate.In)
	isOnly := bits.OnesCount8(uint8(kinds)) == 1 && !kinds.Has(hh) && !areHostsUnheard(d.Input)
	return choose(isOnly, d.kindNames(kinds), "")
}

// selectorsOf names a set of paths.
func (d *Diagnosis) selectorsOf(set pathSet, family string) (list []causes.Selector) {
	add := func(is bool, k mesh.PathKind, from, to string) {
		if is && d.allKinds().Has(k) {
			list = append(list, causes.Selector{Path: k.String(), Source: from, Destination: to, Family: family})
		}
	}
	from, to := d.Name(max(d.Node, d.A)), d.Name(d.B)
	for k := range mesh.PathKind(mesh.PathKinds) {
		add(set.ways[locate.Out].Has(k) || from == "" && set.ways[locate.In].Has(k), k, from, to)
		add(set.ways[locate.In].Has(k) && from != "", k, to, from)
	}
	add(set.inside[podNet] && isNode(d.Input), hp, from, from)
	add(set.inside[hostNet] && isNode(d.Input), ph, from, from)
	finding.SortSelectors(list)
	return list
}

// lossDirection is the claim that the receipts make.
func (d *Diagnosis) lossDirection() (c causes.Claim) {
	isIn := d.Lost == locate.InOnly
	switch {
	case !isOneWay(d.Input) || d.Unanswered || d.Class != locate.Unreachable && d.Class != locate.Lossy:
		return c
	case areRepliesLost(d.Input):
		c.Value = "on their way back: the requests arrive"
	case d.Class == locate.Lossy, d.Groups == nil && min(d.Cells.Touched(locate.Out), d.Cells.Touched(locate.In)) == 0:
		return c // the failing paths tell as much
	case isNode(d.Input) && isIn:
		c.Value = "on their way to " + d.Name(d.Node)
	case isNode(d.Input):
		c.Value = "on their way from " + d.Name(d.Node)
	default:
		c.Value = "on their way " + d.oneWayWords()
	}
	c.Subject = "packets that are lost"
	return c
}

// reportClaim is the claim that a node that seems down sends no reports. Its time is that of the last one.
func (d *Diagnosis) reportClaim() (c causes.Claim) {
	if d.Kind == causes.NodeDown && isNode(d.Input) {
		c.Subject, c.Value, c.Time = finding.Reports, "none", locate.LastReport(d.Stats.View, d.Name(d.Node)).UTC()
	}
	return c
}

// ends returns samples of the two sets of nodes between which the suspect's paths run.
func (in *Input) ends() (some, others []int) {
	const few, many = 8, 64
	switch in.Scope {
	case locate.ScopeNode:
		return []int{in.Node}, locate.Spread(in.Stats.All(), many)
	case locate.ScopePair:
		return []int{in.A}, []int{in.B}
	case locate.ScopeGroups:
		return locate.Spread(in.Groups[0], few), locate.Spread(slices.Concat(in.Groups[1:]...), few)
	}
	some = locate.Spread(in.Stats.All(), few)
	return some, some
}

// pathCount counts paths whose state is known. A failing ping alone does not make one bad.
type pathCount struct{ known, bad int }

func (c pathCount) isHealthy() bool { return c.known > 0 && 20*c.bad <= c.known }

// count counts the paths of a kind from some nodes to others, or back.
func (in *Input) count(kind mesh.PathKind, w locate.Way, some, others []int) (c pathCount) {
	if w == locate.In {
		some, others = others, some
	}
	for _, a := range some {
		for _, b := range others {
			class, isKnown := in.classOf(direction{a, b}, kind)
			if a == b || !isKnown {
				continue
			}
			if c.known++; class < locate.ICMPOnly {
				c.bad++
			}
		}
	}
	return c
}

// hostsFail reports whether most host paths of a pair, or between the two parts of a split, are bad.
func (in *Input) hostsFail() bool {
	if len(in.Groups) != 2 && in.Scope != locate.ScopePair {
		return false
	}
	some, others := in.ends()
	out, back := in.count(hh, locate.Out, some, others), in.count(hh, locate.In, some, others)
	return 2*(out.bad+back.bad) > out.known+back.known
}

// somePeers returns the nodes with which the suspect node fails, if it works with others; otherwise nil. In a large
// mesh, a path that looks healthy may not have been probed since.
func (in *Input) somePeers() (bad []int) {
	const maxFresh = 100
	if !isNode(in) || len(in.Stats.Nodes) > maxFresh {
		return nil
	}
	kind, hasHealthy := in.kindToFollow(), false
	for m := range in.Stats.Nodes {
		node, peer := []int{in.Node}, []int{m}
		out, back := in.count(kind, locate.Out, node, peer), in.count(kind, locate.In, node, peer)
		if out.bad+back.bad > 0 {
			bad = append(bad, m)
		}
		hasHealthy = hasHealthy || out.isHealthy() && back.isHealthy()
	}
	if !hasHealthy || in.Class != locate.Unreachable {
		return nil
	}
	return bad
}

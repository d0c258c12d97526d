package inhibit

import (
	"cmp"
	"slices"

	"netchecker/mesh/diagnose/accept"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/locate"
)

// MinGroupSize is the number of nodes or agents with the same fault from which they are one finding. More findings
// would hide everything else.
const MinGroupSize = 4

// GroupBy splits a list by key. Groups are in the order of their first members.
func GroupBy[T any, K comparable](list []T, key func(T) K) (groups [][]T) {
	index := map[K]int{}
	for _, item := range list {
		k := key(item)
		at, isKnown := index[k]
		if !isKnown {
			at, index[k], groups = len(groups), len(groups), append(groups, nil)
		}
		groups[at] = append(groups[at], item)
	}
	return groups
}

// Explained maps the key of a candidate that was dropped or grouped to that of the candidate that stands for it.
type Explained map[finding.Key]finding.Key

// Final returns the key of the candidate that was kept in place of one; its own if none.
func (e Explained) Final(key finding.Key) finding.Key {
	const steps = 4 // it may be dropped, grouped, merged and a part of an open finding
	for range steps {
		key = cmp.Or(e[key], key)
	}
	return key
}

// Paths reduces the candidates about the paths of each address family to one for each fault.
func Paths(byFamily [][]*finding.Candidate) (kept []*finding.Candidate, explained Explained) {
	explained = Explained{}
	for i, list := range byFamily {
		list = slices.DeleteFunc(explained.drop(list), func(c *finding.Candidate) bool {
			return c.Suspect.IsUnconfirmed
		})
		byFamily[i] = explained.group(list)
	}
	explained.dropAcrossFamilies(byFamily)
	for _, c := range slices.Concat(byFamily...) {
		kept = mergeFamilies(kept, c)
	}
	return kept, explained
}

// drop removes duplicates, and candidates that another one explains. Only those with a node in common, and those
// without nodes, are compared, since there may be thousands.
func (e Explained) drop(all []*finding.Candidate) (kept []*finding.Candidate) {
	byNode, firsts := map[string][]int{}, map[finding.Key]*finding.Candidate{}
	for i, c := range all {
		for _, node := range c.Suspect.Nodes {
			byNode[node] = append(byNode[node], i)
		}
		if len(c.Suspect.Nodes) == 0 || c.Suspect.Scope == locate.ScopeCluster {
			byNode[""] = append(byNode[""], i)
		}
	}
	for _, c := range all {
		places := faultsOf(c)
		if first := cmp.Or(firsts[places[0]], firsts[places[1]]); first != nil {
			e[c.Key] = first.Key
			absorb(first, c)
			continue
		}
		related := slices.Clone(byNode[""])
		for _, node := range c.Suspect.Nodes {
			related = append(related, byNode[node]...)
		}
		var sources []*finding.Candidate
		for _, i := range slices.Sorted(slices.Values(related)) {
			sources = append(sources, all[i])
		}
		if e.explain(c, sources) == nil {
			kept, firsts[places[0]], firsts[places[1]] = append(kept, c), c, c
			delete(firsts, finding.Key{})
		}
	}
	return kept
}

// explain records and returns the first source that drops a candidate; nil if none does.
func (e Explained) explain(c *finding.Candidate, sources []*finding.Candidate) *finding.Candidate {
	for _, s := range sources {
		// The pod network runs on the other, but pods reach hosts only by forwarding.
		isAbove := s.Location.Network == "pod" && c.Location.Network == "host" && !stopsAllForwarding(s)
		if s != c && !s.Suspect.IsSecondary && !isAbove && Drop.Inhibits(Source{Candidate: s}, c) {
			e[c.Key] = s.Key
			if !s.IsMilderThan(c) { // an entry for the source must allow for its side effects
				s.Extent.AddPaths(extentFrom(s, c))
			}
			return s
		}
	}
	return nil
}

// faultsOf returns the keys under which a candidate is one fault with others: its paths may fail in two ways, or the
// object of a conflict has two owners. A key that does not apply is zero.
func faultsOf(c *finding.Candidate) (keys [2]finding.Key) {
	if s := c.Suspect; len(s.Nodes) > 0 || c.Kind == causes.PodIngressBlocked && c.IsByCounter {
		keys[0] = finding.NewKey(finding.Topic(s.Scope), string(c.Kind), string(c.Cause)).With(s.Nodes...)
	}
	if conflict := c.Suspect.Conflict; conflict != (finding.Key{}) {
		keys[1] = conflict.With(string(c.Kind), string(c.Cause))
	}
	return keys
}

// absorb adds a candidate to another one of the same fault.
func absorb(to, c *finding.Candidate) {
	if to.Severity == causes.Info {
		to.Severity = c.Severity
	}
	to.Weight += c.Weight
	to.Extent.Add(&c.Extent)
}

// dropAcrossFamilies removes what a firewall in the other family explains. It admits nothing new in either, but the
// established flows of one may last longer and then fail pair by pair. It also removes a second effect of one MTU.
func (e Explained) dropAcrossFamilies(byFamily [][]*finding.Candidate) {
	if len(byFamily) < 2 {
		return
	}
	for i := range byFamily {
		firewalls := slices.DeleteFunc(slices.Clone(byFamily[1-i]), func(c *finding.Candidate) bool {
			return !c.Suspect.BlocksInbound
		})
		withoutIPv6 := slices.DeleteFunc(slices.Clone(byFamily[1-i]), func(c *finding.Candidate) bool {
			return c.Cause != causes.IPv6Off
		})
		byFamily[i] = slices.DeleteFunc(byFamily[i], func(c *finding.Candidate) bool {
			by := e.explain(c, firewalls)
			if by == nil {
				by = e.explainByIPv6Off(c, withoutIPv6)
			}
			if by != nil {
				by.IsOneFamily = false
			}
			return by != nil
		})
	}
}

// explainByIPv6Off returns the source that rests on the same fact as a candidate of IPv4, or nil. An MTU below 1280
// switches IPv6 off and limits IPv4, and one command repairs both.
func (e Explained) explainByIPv6Off(c *finding.Candidate, sources []*finding.Candidate) *finding.Candidate {
	for _, s := range sources {
		hasSameFact := len(s.Evidence) > 0 && len(c.Evidence) > 0 && s.Evidence[0] == c.Evidence[0]
		if hasSameFact && slices.Equal(s.Nodes, c.Nodes) && MayHide(s, c) {
			e[c.Key] = s.Key
			s.Extent.AddPaths(extentFrom(s, c))
			return s
		}
	}
	return nil
}

// mergeFamilies appends a candidate to a list, or merges it into that of the same fault in the other family.
func mergeFamilies(list []*finding.Candidate, c *finding.Candidate) []*finding.Candidate {
	at := slices.IndexFunc(list, func(o *finding.Candidate) bool { return o.Key == c.Key })
	if at >= 0 && needsOwnRepair(list[at], c) {
		c.Key, at = c.Key.With(c.Family.String()), -1
	}
	if at < 0 {
		at = slices.IndexFunc(list, func(o *finding.Candidate) bool { return isSameInOtherFamily(o, c) })
	}
	if at < 0 {
		return append(list, c)
	}
	first := list[at]
	absorb(first, c)
	first.IsOneFamily = false
	for i := range first.Paths {
		first.Paths[i].Family = ""
	}
	needsBoth, other := first.Cause == c.Cause && min(first.Proof, c.Proof) >= causes.Answered, c.Message
	if c.Proof > first.Proof {
		other = first.Message
		first.Cause, first.Proof, first.Evidence, first.Message = c.Cause, c.Proof, c.Evidence, c.Message
	}
	if needsBoth {
		first.Message = textOfFamilies(first.Message, other)
	}
	return list
}

// needsOwnRepair reports whether two candidates at the same place are different faults.
func needsOwnRepair(a, b *finding.Candidate) bool {
	return a.Kind != b.Kind || a.Cause != b.Cause && max(a.Proof, b.Proof) >= causes.Shown
}

// isSameInOtherFamily reports whether two candidates have the same cause at the same nodes, although the paths of the
// two families fail in different ways.
func isSameInOtherFamily(a, b *finding.Candidate) bool {
	return a.IsOneFamily && b.IsOneFamily && a.Family != b.Family && a.Cause != causes.CauseUnknown &&
		a.Kind == b.Kind && a.Cause == b.Cause && len(a.Nodes) > 0 && slices.Equal(a.Nodes, b.Nodes)
}

// symptom is what the nodes of a group have in common before their cause is known.
type symptom struct {
	kind    causes.Kind
	class   locate.Class
	network string
}

func symptomOf(c *finding.Candidate) symptom {
	return symptom{finding.GroupKind(c.Kind), c.EventualClass(), c.Location.Network}
}

// group merges the candidates of many nodes with the same fault, as after a bad rollout, into the first of them.
func (e Explained) group(all []*finding.Candidate) []*finding.Candidate {
	type fault struct {
		symptom symptom
		kind    causes.Kind
		cause   causes.Cause
		entry   *accept.Entry
	}
	single := slices.DeleteFunc(slices.Clone(all), func(c *finding.Candidate) bool { return len(c.Suspect.Nodes) != 1 })
	groups := GroupBy(single, func(c *finding.Candidate) fault {
		return fault{symptomOf(c), c.Kind, c.Cause, c.Accepted}
	})
	slices.SortFunc(groups, func(a, b []*finding.Candidate) int {
		return cmp.Or(len(b)-len(a), cmp.Compare(a[0].Kind, b[0].Kind), cmp.Compare(a[0].Cause, b[0].Cause))
	})
	hasGroup, isMerged := map[symptom]bool{}, map[*finding.Candidate]bool{}
	for _, members := range groups {
		if len(members) < MinGroupSize {
			break
		}
		// The largest group with a symptom keeps its key when its cause becomes known.
		first, s := members[0], symptomOf(members[0])
		key := finding.PathKey(locate.ScopeNode, s.class, "many", string(s.kind), s.network)
		if hasGroup[s] {
			key = finding.PathKey(locate.ScopeNode, s.class, "many", string(first.Kind), s.network, string(first.Cause))
		}
		if first.Accepted == nil {
			hasGroup[s] = true
		} else {
			key = first.Key.With("many")
		}
		for _, c := range members {
			e[c.Key], isMerged[c] = key, c != first
		}
		mergeGroup(members, key)
	}
	return slices.DeleteFunc(all, func(c *finding.Candidate) bool { return isMerged[c] })
}

// maxSelected is the number of a group's nodes whose paths the finding lists.
const maxSelected = 32

// mergeGroup makes the first member stand for all.
func mergeGroup(members []*finding.Candidate, key finding.Key) {
	first := members[0]
	nodes, sample := slices.Clone(first.Nodes), sampleOf(members)
	for i, c := range members[1:] {
		absorb(first, c)
		nodes = append(nodes, c.Nodes...)
		if i+1 < maxSelected {
			first.Paths = append(first.Paths, c.Paths...)
		}
	}
	nodes = finding.SortedSet(nodes)
	finding.SortSelectors(first.Paths)
	first.Key, first.Nodes, first.Location.Nodes, first.Location.Culprit = key, nodes, nodes, ""
	first.Message = func() message.Text { return textOfGroup(sample, nodes) }
	first.Members = sample
}

// MayGroup reports whether two candidates are the same fault of single nodes or of a group of them. An entry accepts
// the faults of its own nodes, so accepted ones stay apart.
func MayGroup(a, b *finding.Candidate) bool {
	if a.Class == locate.Fine && !haveSameResults(a, b) {
		return false
	}
	return canJoin(a) && canJoin(b) && symptomOf(a) == symptomOf(b) && a.Cause == b.Cause &&
		a.IsOneFamily == b.IsOneFamily && (!a.IsOneFamily || a.Family == b.Family) && haveSimilarExtents(a, b)
}

// haveSimilarExtents reports whether the text of one candidate is about true of another one.
func haveSimilarExtents(a, b *finding.Candidate) bool {
	const factor = 2
	isNear := func(x, y float64) bool { return max(x, y) <= factor*min(x, y) }
	x, y := &a.Extent, &b.Extent
	if a.Measure != nil && b.Measure != nil && a.Measure.Direction != b.Measure.Direction {
		return false
	}
	hasPaths := x.Paths.Includes(y.Paths) || y.Paths.Includes(x.Paths)
	return hasPaths && (a.Class != locate.Lossy || isNear(x.Loss, y.Loss) && isNear(x.DelaySeconds, y.DelaySeconds)) &&
		(!a.CutsOff() || x.IsSilent == y.IsSilent)
}

// canJoin reports whether a candidate is of a sort that groups have.
func canJoin(c *finding.Candidate) bool {
	isSingly := c.Location.Scope == locate.ScopeNode || c.Location.Scope == locate.ScopeAgent
	return isSingly && c.Accepted == nil && c.Kind != causes.AddressConflict && len(c.Nodes) > 0 &&
		!c.Key.Topic.IsAboutAgents() && c.Key.Topic != finding.Leftover && c.Key.Topic != finding.LinkSpeed
}

func haveSameResults(a, b *finding.Candidate) bool {
	return slices.Equal(a.Variant.Names, b.Variant.Names) && slices.Equal(a.Extent.Probes, b.Extent.Probes) &&
		slices.Equal(a.Extent.Endpoints, b.Extent.Endpoints)
}

// Group returns one candidate for some that may be grouped, and changes none of them.
func (e Explained) Group(members []*finding.Candidate) *finding.Candidate {
	if len(members) == 1 {
		return members[0]
	}
	// The text is that of the first one, and must hold for all.
	members = slices.Clone(members)
	slices.SortStableFunc(members, func(a, b *finding.Candidate) int {
		return cmp.Or(cmp.Compare(b.Kind, a.Kind), cmp.Compare(a.Proof, b.Proof), slices.Compare(a.Nodes, b.Nodes))
	})
	first, s := *members[0], symptomOf(members[0])
	key := finding.PathKey(locate.ScopeNode, s.class, "many", string(s.kind), s.network)
	if first.Class == locate.Fine {
		key = finding.NewKey(first.Key.Topic, "many", string(first.Kind), string(first.Cause))
		key = key.With(first.Variant.Names...)
	}
	first.Paths, first.Results, first.AllResults = slices.Clone(first.Paths), nil, nil
	first.Losses = finding.Losses{}
	for _, c := range members {
		first.Losses.Add(c.Losses)
		e[c.Key], first.Results = key, append(first.Results, c.Results...)
		if first.IsMilderThan(c) {
			first.Severity = c.Severity
		}
	}
	members[0], first.Results = &first, locate.Spread(first.Results, finding.MaxResults)
	mergeGroup(members, key)
	return &first
}

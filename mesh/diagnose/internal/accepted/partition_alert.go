package accepted

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/accept"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/internal/track"
	"netchecker/mesh/diagnose/locate"
)

// debounce is how long a partition must be observed for its finding to open, and not be for it to close.
const debounce = 3 * time.Second

// silenceDebounce is how long the first reports to a new server may take, or those of restarted agents.
const silenceDebounce = 12 * time.Second

// alert returns the finding that stands for the hidden paths, if it is open or has just closed.
func (p *partition) alert(v *mesh.View) *track.Alert {
	hasJustRestarted := p.now.Sub(p.restarted) < silenceDebounce+debounce
	switch {
	case p.isExpired || p.now.Sub(p.whole.last) > debounce && !p.isSideAbsent && !hasJustRestarted:
		closed := p.open
		if p.open, p.whole = nil, (period{}); closed != nil {
			closed.Closed = p.now
		}
		return closed
	case p.isObserved(p.whole) && p.now.Sub(p.whole.first) >= debounce:
		next := p.newAlert(v)
		if p.open != nil {
			next.ID, next.Since = p.open.ID, p.open.Since
		}
		staysSilent := p.open != nil && p.open.Extent.IsSilent && p.isObserved(p.silence)
		if next.Extent.IsSilent || !staysSilent {
			p.open = next
		}
	}
	return p.open
}

func (p *partition) isObserved(of period) bool { return of.last.Equal(p.now) }

func (p *partition) newAlert(v *mesh.View) *track.Alert {
	a := &track.Alert{IsSettled: true}
	a.Key, a.Extent = p.key, outageExtent()
	a.ID, a.Since = a.Key.ID(p.whole.first), p.whole.first
	a.Kind, a.Severity, a.Confidence = causes.Partition, causes.Critical, 0.9
	groups := [][]string{p.peerNames, p.nodeNames}
	slices.SortStableFunc(groups, func(a, b []string) int { return len(b) - len(a) })
	a.Location = finding.Location{Scope: locate.ScopeGroups, Groups: groups, Nodes: groups[1], Network: "pod"}

	nodes, peers := causes.EnumerateNodes(p.nodeNames), causes.EnumerateNodes(p.peerNames)
	a.Text.Title = fmt.Sprintf("A partition separates %s from %s", brief(p.nodeNames), brief(p.peerNames))
	out, in := p.addCuts(a, v, locate.Out), p.addCuts(a, v, locate.In)
	say := func(kinds, ends string) {
		if kinds != "" {
			a.Text.Detail = message.Join(a.Text.Detail, "All or nearly all "+kinds+" paths fail "+ends+".")
		}
	}
	if out == in {
		say(out, "from "+nodes+" to "+peers+", and back")
	} else {
		say(out, "from "+nodes+" to "+peers)
		say(in, "from "+peers+" to "+nodes)
	}
	if p.isObserved(p.silence) && (p.allowsSilence() || p.now.Sub(p.silence.first) >= silenceDebounce) {
		// They may as well be down.
		a.Extent.IsSilent = true
		a.Location.Groups = [][]string{p.peerNames, p.nodeNames}
		a.Location.Nodes = p.nodeNames
		a.Location.Network, a.Text.Title = "host", "No reports arrive from "+brief(p.nodeNames)
		a.Text.Detail = message.Join(a.Text.Detail,
			"No agent on "+nodes+" reports, so a fault there would not be seen.")
	}
	finding.SortSelectors(a.Paths)
	a.Paths = slices.Compact(a.Paths)
	isOtherFamily := func(s finding.Selector) bool { return s.Family != a.Paths[0].Family }
	if len(a.Paths) > 0 && !slices.ContainsFunc(a.Paths, isOtherFamily) {
		a.Extent.Family = a.Paths[0].Family
	}
	if !p.nodes.Has(a.Location.Nodes[0]) {
		a.Extent.Paths = a.Extent.Paths.Reversed()
	}
	return a
}

// addCuts adds the paths that fail in one way to an alert, and returns the names of their kinds.
func (p *partition) addCuts(a *track.Alert, v *mesh.View, w locate.Way) string {
	var names []string
	for k := range mesh.PathKind(mesh.PathKinds) {
		s, families := finding.Selector{Path: k.String()}, 0
		for f := range mesh.Family(mesh.Families) {
			if p.isObserved(p.cuts[w][f][k]) {
				s.Family, families = f.String(), families+1
			}
		}
		switch {
		case families == 0:
			continue
		case families == 1 && v.HasFamily(mesh.IPv4) && v.HasFamily(mesh.IPv6):
			names = append(names, s.Path+" ("+s.Family+")")
		default:
			s.Family, names = "", append(names, s.Path)
		}
		a.Paths = append(a.Paths, s)
		a.Extent.Paths |= accept.PathsOf(1<<k, w)
		if k == mesh.HostToHost {
			a.Location.Network = "host"
		}
	}
	return causes.Enumerate(names)
}

// brief names one or two nodes, and counts more.
func brief(nodes []string) string {
	if len(nodes) > 2 {
		return strconv.Itoa(len(nodes)) + " nodes"
	}
	return causes.EnumerateNodes(nodes)
}

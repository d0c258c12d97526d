package diagnose

import (
	"math"
	"slices"
	"strings"
	"time"

	"netchecker/mesh/diagnose/accept"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe"
)

// Entries returns the entry that accepts the finding and nothing worse, in a mesh of so many nodes. A split has one for
// each part but the largest. Paths that fail in no pattern have none, since any other path would count as one of them.
// Neither has a fault that comes and goes, whose entry would accept it for good.
func (f *Finding) Entries(nodes int) (list []accept.Entry) {
	at := &f.Location
	if f.Kind == causes.Unexplained && at.Scope == locate.ScopeCluster || f.Extent != nil && f.Extent.IsRecurring {
		return nil
	}
	e := accept.Entry{
		Kinds: []causes.Kind{f.Kind}, Nodes: nodesNamed(at.Nodes), Network: at.Network, Limits: f.limits(),
		Services: strings.Fields(strings.Join(f.Services, " ")), Reason: strings.TrimSuffix("Known: "+f.Title, ": "),
	}
	// The proof of why paths fail often needs the node's healthy past, which a restarted server lacks.
	if len(f.Paths) == 0 && f.Cause != causes.CauseUnknown {
		e.Causes = []causes.Cause{f.Cause}
	}
	if at.Scope == locate.ScopePair && len(at.Nodes) == 2 {
		e.Nodes, e.Peers = nodesNamed(at.Nodes[:1]), nodesNamed(at.Nodes[1:])
	}
	if len(at.Groups) < 2 {
		return []accept.Entry{e}
	}
	for i := 1; i < len(at.Groups); i++ {
		e.Nodes, e.Peers = nodesNamed(at.Groups[i]), f.peersOf(i, nodes)
		list = append(list, e)
	}
	return list
}

// peersOf returns those of a part of a split. With peers, an entry accepts no silence and no fault of a single node.
func (f *Finding) peersOf(part, nodes int) accept.Nodes {
	groups, x := f.Location.Groups, f.Extent
	switch {
	case x != nil && x.IsSilent:
	case len(slices.Concat(groups...)) < nodes:
		return nodesNamed(slices.Concat(groups[:part]...))
	case x != nil && x.Loss == 1:
		return nodesNamed([]string{"*"})
	}
	return accept.Nodes{}
}

func nodesNamed(nodes []string) (set accept.Nodes) {
	for _, node := range nodes {
		set.Names = append(set.Names, strings.ToLower(node))
	}
	return set
}

// limits returns none for the finding of a server that could not read them.
func (f *Finding) limits() accept.Limits {
	x := f.Extent
	if x == nil {
		return accept.Limits{}
	}
	l := accept.Limits{Scope: f.Location.Scope, Severity: f.Severity, Probes: x.Probes}
	if f.IsRoutine() { // it becomes a warning by lasting
		l.Severity = causes.Warning
	}
	l.MaxSpread = spreadLimit(x.Spread)
	switch {
	case x.Loss < 1 && (x.Loss > 0 || x.Paths != 0):
		l.MaxLoss = lossLimit(x.Loss)
		l.MaxDelay = time.Duration(math.Ceil(2000*x.DelaySeconds)) * time.Millisecond
	case f.Severity == causes.Info: // pings are rare, so that more of their paths turn up for minutes
	case x.HasOtherEndpoints:
		l.Endpoints = x.Endpoints
	case !x.IsSilent:
		l.Paths = x.Paths
	}
	if len(x.Probes) == probe.Kinds {
		l.Probes = nil
	}
	isOneOfTwoFamilies := len(f.Paths) > 0 && f.Paths[0].Family != ""
	if isOneOfTwoFamilies && !x.IsSilent && l.Severity != causes.Info {
		l.Family = x.Family
	}
	return l
}

// lossLimit leaves room for the error of a measured share.
func lossLimit(share float64) float64 {
	const leastMargin = 0.02
	return belowTotal(max(2*share, share+leastMargin), share)
}

// spreadLimit is 0 for a fault that cannot spread any further. It leaves room for nodes that come and go.
func spreadLimit(share float64) float64 {
	const margin, nearlyAll = 0.05, 0.99
	if share == 0 || share > nearlyAll {
		return 0
	}
	return belowTotal(share+margin, share)
}

// belowTotal caps the limit for a share halfway to 100 %, and rounds it up to a whole percentage below that.
func belowTotal(limit, share float64) float64 {
	return min(math.Ceil(100*min(limit, (1+share)/2)), 99) / 100
}

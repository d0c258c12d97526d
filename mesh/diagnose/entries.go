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
func (f *Finding) Entries(nodes int) (list []accept.Entry) {
	at := &f.Location
	if f.Kind == causes.Unexplained && at.Scope == locate.ScopeCluster {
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
	switch isMeasured := x.Loss > 0 || x.DelaySeconds > 0 || x.Paths != 0; {
	case x.Loss < 1 && isMeasured:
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
	if len(f.Paths) > 0 && f.Paths[0].Family != "" && l.Paths != 0 { // the mesh has both families
		l.Family = x.Family
	}
	return l
}

// lossLimit leaves room for the error of a measured share, and stays below a total loss. It is a whole percentage.
func lossLimit(share float64) float64 {
	const leastMargin = 0.02
	limit := min(max(2*share, share+leastMargin), (1+share)/2)
	return min(math.Ceil(100*limit), 99) / 100
}

// Package rules defines the form of a diagnostic rule and what all rules of a round can read. The rules themselves are
// in the packages paths, services, checks and agents.
package rules

import (
	"fmt"
	"iter"
	"runtime/debug"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/experiment"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/internal/nodestate"
	"netchecker/mesh/diagnose/internal/standing"
	"netchecker/mesh/diagnose/internal/worked"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/remedy"
	"netchecker/mesh/diagnose/walk"
	"netchecker/mesh/matrix"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// Rule is one way in which a cause shows. In is the suspect with its evidence, and Out what the rule reports of it.
type Rule[In, Out any] struct {
	// Cause is empty if the rule describes a fault without explaining it.
	Cause causes.Cause
	// Kind is empty if it follows from the symptoms.
	Kind causes.Kind
	// Symptoms are those of the suspects to which the rule applies.
	Symptoms Symptoms
	// Eval returns nil unless the evidence supports the rule. It changes nothing.
	Eval func(In) *Out
	// For is the least time for which the rule must match before its finding opens. Longer has exceptions.
	For    time.Duration
	Longer []Wait[In]
	// Needs are the observations that may still change the result. While one is missing, the finding opens up to
	// finding.Deadline later.
	Needs Observations
	// At is where on a packet's way the cause lies.
	At walk.Layer
	// These are the templates of the parts of message.Text. Pair and Cluster replace some of them for these scopes.
	Title, Detail string
	Possible      []message.Possible
	Pair, Cluster message.Text
	// Remedy is nil for the first one of the cause.
	Remedy *remedy.Remedy
	// Counters are added to the evidence if they grow at the blamed node.
	Counters []evidence.Counter
	// Intermittent causes hit some packets and spare others, so that their paths fail in changing ways.
	Intermittent bool
	// Secondary causes may be the effect of another one, and inhibit nothing.
	Secondary bool
}

// Symptoms is a set of ways in which a suspect fails. Each package of rules defines its own.
type Symptoms uint32

// Matches evaluates, in order, the rules that apply to any of the symptoms, and yields those that match.
func Matches[In, Out any](symptoms Symptoms, in In, tables ...[]Rule[In, Out]) iter.Seq2[*Rule[In, Out], *Out] {
	return func(yield func(*Rule[In, Out], *Out) bool) {
		for _, table := range tables {
			for i := range table {
				if table[i].Symptoms&symptoms == 0 {
					continue
				}
				if out := table[i].Eval(in); out != nil && !yield(&table[i], out) {
					return
				}
			}
		}
	}
}

// Template returns the rule's template for a finding of a scope.
func (r *Rule[In, Out]) Template(scope locate.Scope) message.Text {
	text := message.Text{Title: r.Title, Detail: r.Detail, Possible: r.Possible, Remedy: r.Remedy}
	switch scope {
	case locate.ScopePair:
		return r.Pair.Or(text)
	case locate.ScopeCluster:
		return r.Cluster.Or(text)
	}
	return text
}

// Round is what the rules of one round can read.
type Round struct {
	View *matrix.View
	Now  time.Time
	// Standings say whose data may be used.
	Standings *standing.Round
	// Worked is what has worked before. Rules add what only they can conclude.
	Worked *worked.Record
	// Stats has the paths of each address family in use.
	Stats     []*locate.PathStats
	Snapshots *nodestate.Reader
	// Experiments are the results of recent experiments, the newest first.
	Experiments []*experiment.Result
	// FilteredKinds are the kinds of path into pods that an open finding blames on a filter on all nodes.
	FilteredKinds locate.Kinds
	// Began is the time of the server's first round.
	Began time.Time
	// ServerReady, API and RefusedAt are those of diagnose.Input.
	ServerReady time.Time
	API         mesh.APIAccess
	RefusedAt   func(name string) time.Time
	// Policies and Workloads are nil where Kubernetes does not provide them.
	Policies  mesh.Policies
	Workloads []mesh.Workload
	Names     mesh.ClusterNames
	// Systems returns those of the nodes, by name. It may be nil.
	Systems func() map[string]mesh.NodeSystem
	// Tolerance is the loss that is no fault.
	Tolerance probe.Tolerance
	// IsPlainHosts is set for a mesh without Kubernetes and pods.
	IsPlainHosts bool
	// Panics has the value and the stack of each panic that Try has recovered from.
	Panics []string
}

// Try calls f, and reports whether it returned.
func (r *Round) Try(f func()) (hasReturned bool) {
	defer func() {
		if p := recover(); p != nil {
			r.Panics = append(r.Panics, fmt.Sprintf("%v\n%s", p, debug.Stack()))
		}
	}()
	f()
	return true
}

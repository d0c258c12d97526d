package causes

import (
	"strings"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/locate"
)

// What sentences call well is looked up in the matrix, since another fault may explain why it is not.

// wellArguments are the arguments of templates that call something well.
var wellArguments = []string{
	"among", "beside", "calm", "hosts", "only", "otherwise", "outward", "own", "rest", "spared",
}

// Spared is what the finding's sentence calls well. Another fault may come and make it untrue.
func (r *Reading) Spared() string {
	var b strings.Builder
	text, _ := r.template()
	for _, name := range wellArguments {
		if strings.Contains(text, "{"+name+"}") {
			b.WriteString(arguments[name](r))
		}
	}
	return b.String()
}

// areWell reports whether nearly all paths of a kind between the suspect node and others are known to be well. Of many
// nodes it asks some.
func (r *Reading) areWell(kind mesh.PathKind, ways ...locate.Way) bool {
	const asked = 64
	known, bad := 0, 0
	for m := 0; m < len(r.picture.Nodes); m += 1 + len(r.picture.Nodes)/asked {
		if r.Node == none || m == r.Node {
			continue
		}
		for _, w := range ways {
			d := direction{r.Node, m}
			if w == locate.In {
				d = direction{m, r.Node}
			}
			if class, isKnown := r.classOf(d, kind); isKnown {
				if known++; class != locate.Fine && class != locate.Quiet {
					bad++
				}
			}
		}
	}
	return known > 0 && 5*bad <= known
}

// isInsideWell reports whether the paths inside the suspect node are known to be well.
func (r *Reading) isInsideWell() bool {
	isWell := func(i int) bool { return r.Cells.Heard[i] && r.Cells.Local[i] == locate.Fine }
	return isWell(0) && isWell(1)
}

// calm clears the processor of a node where paths inside it are known to be well.
func (r *Reading) calm() string {
	if r.Scope == locate.ScopeNode && r.isInsideWell() {
		return "; paths inside the node are not, so it is the link and not the CPU"
	}
	return ""
}

// outwardWords say that pods which take no new connections open some, where that is so.
func (r *Reading) outwardWords() string {
	if !r.areWell(pp, locate.Out) {
		return ""
	}
	return ", while its pods open connections outward and get the answers: only a filter tells these apart"
}

// ownWords say what is well of a node whose pods lose packets.
func (r *Reading) ownWords() string {
	areHostsWell, isInsideWell := r.areWell(hh, locate.Out, locate.In), r.isInsideWell()
	switch {
	case areHostsWell && isInsideWell:
		return "; the node's own traffic and paths inside it are fine"
	case areHostsWell:
		return "; the node's own traffic is fine"
	case isInsideWell:
		return "; paths inside it are fine"
	}
	return ""
}

// besideWords say that nothing but what a node forwards is lost, where that is so.
func (r *Reading) besideWords() string {
	if r.areWell(hh, locate.Out, locate.In) && r.isInsideWell() {
		return " (host network and paths inside the node are fine)"
	}
	return ""
}

// amongWords say that only paths inside nodes fail, where nearly all between some nodes are known to be well.
func (r *Reading) amongWords() string {
	const asked = 8
	known, bad, step := 0, 0, 1+len(r.picture.Nodes)/asked
	for n := 0; n < len(r.picture.Nodes); n += step {
		for m := 0; m < len(r.picture.Nodes); m += step {
			for _, kind := range [...]mesh.PathKind{pp, hh} {
				if class, isKnown := r.classOf(direction{n, m}, kind); isKnown && n != m {
					if known++; class != locate.Fine && class != locate.Quiet {
						bad++
					}
				}
			}
		}
	}
	if known == 0 || 20*bad > known {
		return ""
	}
	return ", while all paths between nodes are fine"
}

// otherWords say that only paths inside a node fail, or those from the node to pods, where that is so.
func (r *Reading) otherWords() string {
	if !r.areWell(pp, locate.Out, locate.In) || !r.areWell(hh, locate.Out, locate.In) {
		return ""
	}
	return " while its other paths are fine"
}

// sparedWords say what is well of a node into which nothing new gets.
func (r *Reading) sparedWords() string {
	arePodsWell, isOwnWell := r.areWell(pp, locate.Out, locate.In), r.areWell(hh, locate.Out)
	switch {
	case arePodsWell && isOwnWell:
		return ", while its pods and its own connections are fine"
	case isOwnWell:
		return ", while its own connections are fine"
	}
	return ""
}

// anywhereWords say that a pair has lost both networks, where both are known.
func (r *Reading) anywhereWords() string {
	if r.Cells.Known[pp][locate.Out]+r.Cells.Known[pp][locate.In] > 0 {
		return ", on the host network or between pods"
	}
	return ""
}

// unheardWords say that no agent of a node reports.
func (r *Reading) unheardWords() string {
	if r.own.missing[mesh.Pod] || r.own.missing[mesh.Host] {
		return "its agent does not report"
	}
	return "neither of its agents reports"
}

// aliveWords say what shows that the kernel of an agent that hangs lives.
func (r *Reading) aliveWords() string {
	if pings, _ := r.Case.Facts.AnswersPing(locate.In); pings {
		return "address answers ping"
	}
	return "port accepts connections"
}

// restWords say that the nodes of a pair are well otherwise, where that was looked at and is so.
func (r *Reading) restWords() string {
	kind, others := r.kindToFollow(), 0
	for m := range r.picture.Nodes {
		if m == r.A || m == r.B {
			continue
		}
		for _, d := range []direction{{r.A, m}, {r.B, m}, {m, r.A}, {m, r.B}} {
			if class, known := r.classOf(d, kind); !known || class != locate.Fine {
				return ""
			}
		}
		others++
	}
	if others == 0 {
		return ""
	}
	return "; both reach all others"
}

// onlyThese are the nodes of a pair, and that it is about them alone where that was looked at and is so.
func (r *Reading) onlyThese() string {
	if r.restWords() == "" {
		return "these two"
	}
	return "exactly these two"
}

package render

import (
	"fmt"
	"slices"
	"strings"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe"
)

// This file words who is affected. To read at once, it names only the paths that matter most to applications. The
// claims list all of them.

// affected returns the first sentences of the detail.
func (w *writer) affected() string {
	failing := w.claimedPaths()
	var sentences []string
	switch {
	case failing.has(pp):
		sentences = append(sentences, w.between(pp, failing)...)
		if failing.waysOf(hh) == failing.waysOf(pp) {
			sentences = append(sentences,
				w.choose("Nor can the nodes themselves.", "So is that of the nodes themselves."))
		} else {
			sentences = append(sentences, w.between(hh, failing)...)
		}
	case failing.has(hh):
		sentences = w.between(hh, failing)
	default:
		sentences = slices.Concat(w.between(ph, failing), w.between(hp, failing))
	}
	if len(w.Pattern.Groups) > 2 {
		sentences = append(sentences, "The groups are "+w.parts(w.Pattern.Groups)+".")
	}
	switch {
	case len(sentences) == 0:
		return message.Join(w.inside(failing, false), w.spared(failing))
	case failing.ways[locate.Out]&failing.ways[locate.In] == w.allKinds():
		return message.Join(sentences...)
	}
	return message.Join(append(sentences, w.spared(failing), w.inside(failing, true))...)
}

func (s pathSet) has(k mesh.PathKind) bool { return s.waysOf(k) != [locate.Ways]bool{} }

func (s pathSet) waysOf(k mesh.PathKind) (ways [locate.Ways]bool) {
	for way := range ways {
		ways[way] = s.ways[way].Has(k)
	}
	return ways
}

var bothWays = [locate.Ways]bool{true, true}

// choose returns the first text if nothing passes, and the second one for a milder fault.
func (w *writer) choose(total, partial string) string {
	if w.isTotal() && w.Pattern.Cause != causes.UDPFiltered && !w.mayBlockOnlyOurPort() {
		return total
	}
	return partial
}

// mayBlockOnlyOurPort reports whether hosts answer pings, and no pods show that a filter is for more than one port.
func (w *writer) mayBlockOnlyOurPort() bool {
	arePinged, _ := w.Pattern.Facts.Hosts.Pass(probe.ICMP)
	return w.Verdict.Kind == causes.PortBlocked && arePinged && !w.Pattern.PodsFail()
}

// between returns the sentences about one kind of path between nodes.
func (w *writer) between(k mesh.PathKind, failing pathSet) (sentences []string) {
	from, to := k.Ends()
	near, far := w.sides()
	ways := failing.waysOf(k)
	switch {
	case !failing.has(k):
		return nil
	case near == "" && from == to:
		nodes := strings.Replace(far, "other", "different", 1)
		return []string{w.sentence(w.choose("%s cannot reach each other.", "Traffic between %s is affected."),
			w.party(from, nodes))}
	case near == "":
		return []string{w.oneWay(w.party(from, ""), w.party(to, far))}
	case ways == bothWays && from == to:
		return []string{w.eitherWay(w.party(from, near), w.party(to, far))}
	}
	if ways[locate.Out] {
		sentences = append(sentences, w.oneWay(w.party(from, near), w.party(to, far)))
	}
	if ways[locate.In] {
		sentences = append(sentences, w.oneWay(w.party(from, far), w.party(to, near)))
	}
	return sentences
}

func (w *writer) oneWay(from, to string) string {
	return w.sentence(w.choose("%s cannot reach %s.", "Traffic from %s to %s is affected."), from, to)
}

func (w *writer) eitherWay(one, other string) string {
	partial := "Traffic between %s and %s is affected."
	if strings.Contains(one+other, " and ") { // lists of nodes would run together
		partial = "Traffic from %s to %s is affected, and vice versa."
	}
	return w.sentence(w.choose("%s cannot reach %s, and vice versa.", partial), one, other)
}

// sentence begins with a capital, unless its first word is the name of a node.
func (w *writer) sentence(format string, parties ...any) string {
	text := fmt.Sprintf(format, parties...)
	first, _, _ := strings.Cut(text, " ")
	if slices.Contains([]string{"pods", "nodes", "other", "different", "zone"}, first) {
		return strings.ToUpper(text[:1]) + text[1:]
	}
	return text
}

// sides names the nodes at which the paths of the way out begin and end. near is "" if they are everywhere.
func (w *writer) sides() (near, far string) {
	p := w.Pattern
	switch {
	case p.IsNode() && p.SomePeers() != nil:
		return w.name(p.Node), w.names(p.SomePeers())
	case p.IsNode():
		return w.name(p.Node), "other nodes"
	case p.Scope == locate.ScopePair:
		return w.name(p.A), w.name(p.B)
	case len(p.Groups) == 2:
		return strings.Trim(w.parts(p.Groups[:1]), "{}"), strings.Trim(w.parts(p.Groups[1:]), "{}")
	case p.Groups != nil:
		return "", "nodes of other groups"
	}
	return "", "other nodes"
}

// party names the pods or the hosts of some nodes, which are "" for any.
func (w *writer) party(network mesh.Network, nodes string) string {
	pods := "pods"
	if w.Verdict.Cause == causes.NetworkPolicy { // it applies only to the agents' namespace
		pods = "netchecker's pods"
	}
	switch {
	case network == mesh.Host && nodes == "":
		return "nodes"
	case network == mesh.Host:
		return nodes
	case nodes == "":
		return pods
	case strings.HasPrefix(nodes, "zone "):
		return pods + " in " + nodes
	}
	return pods + " on " + nodes
}

// inside returns the sentence about the paths within nodes, or "".
func (w *writer) inside(failing pathSet, isFurther bool) string {
	node, itsPods := "nodes", "their own pods"
	pods := w.party(mesh.Pod, "")
	if w.Pattern.IsNode() {
		node, itsPods = w.name(w.Pattern.Node), "its own pods"
		pods = w.party(mesh.Pod, node)
	}
	switch toPods, toHost := failing.inside[mesh.Pod], failing.inside[mesh.Host]; {
	case !toPods && !toHost:
		return ""
	case isFurther:
		return "Traffic between " + node + " and " + itsPods + " is also affected."
	case toPods && toHost:
		return w.eitherWay(node, itsPods)
	case toPods:
		return w.oneWay(node, itsPods)
	}
	return w.oneWay(pods, "their own node")
}

// spared names what is known to work, if that narrows the fault down.
func (w *writer) spared(failing pathSet) string {
	healthy, _ := w.healthyPaths()
	isOneWay := func(k mesh.PathKind) bool { return failing.has(k) && healthy.has(k) }
	switch {
	case w.Pattern.IsInside() && healthy.waysOf(pp) == bothWays && healthy.waysOf(hh) == bothWays:
		return "Traffic between nodes works, also for pods."
	case isOneWay(pp), !failing.has(pp) && isOneWay(hh):
		return "The other direction works."
	case healthy.waysOf(pp) == bothWays:
		return "Traffic between pods works."
	case healthy.waysOf(hh) == bothWays:
		return "Traffic between the nodes themselves works."
	}
	return ""
}

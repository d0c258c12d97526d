package paths

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/dataplane"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/internal/nodestate"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/walk"
	"netchecker/probe/evidence"
)

// text renders the message.
func (d *Diagnosis) text() message.Text {
	text := d.template().Map(d.inFamily).Render(d.isPlainHosts, d.argument)
	if text.Summary != "" {
		text.Summary += d.absentWords()
	} else {
		text.Detail = strings.TrimSpace(text.Detail + d.absentWords())
	}
	return text
}

func (d *Diagnosis) template() message.Text {
	if template := d.rule.Template(d.Scope); template.Summary != "" || template.Title != "" {
		return template
	}
	return d.fallback()
}

func (d *Diagnosis) argument(name string) string {
	if claim := claimArguments[name]; claim != nil {
		return claimTexts[claim(d)]
	}
	return arguments[name](d)
}

// variant weighs what the message states beyond kind, cause and place.
func (d *Diagnosis) variant() finding.Variant {
	const ownText, lostAnswers = 4, 7 // and 1 for each absent program
	v := finding.Variant{Detail: len(d.absent)}
	if d.Cause == causes.CauseUnknown && d.rule.Text+d.rule.Title != "" {
		v.Detail += ownText
	}
	if d.Unanswered || d.Kind == causes.PodEgressBlocked && areAnswersLost(d) {
		v.Detail += lostAnswers
	}
	return v
}

// arguments are what templates may name in braces.
var arguments = map[string]func(*Diagnosis) string{
	// Nodes: the one to look at, the suspect, the two ends of a pair in the direction of loss, the two owners of
	// an address, and the one that has the broken hop.
	"node":    (*Diagnosis).culpritName,
	"suspect": func(d *Diagnosis) string { return d.Name(d.Node) },
	"from":    func(d *Diagnosis) string { return d.Name(d.From) },
	"to":      func(d *Diagnosis) string { return d.Name(d.To) },
	"first":   func(d *Diagnosis) string { return d.Name(max(d.Node, d.A)) },
	"second":  func(d *Diagnosis) string { return d.Name(max(d.Peer, d.B)) },
	"hopNode": (*Diagnosis).hopNode,

	"device":  func(d *Diagnosis) string { return d.Args.Device },
	"route":   func(d *Diagnosis) string { return d.Args.Route },
	"address": func(d *Diagnosis) string { return d.Args.Address },
	"setting": func(d *Diagnosis) string { return d.Args.Setting },
	"others":  func(d *Diagnosis) string { return d.Args.Others },
	"what":    func(d *Diagnosis) string { return d.Args.What },
	"got":     func(d *Diagnosis) string { return d.Args.Got },
	"want":    func(d *Diagnosis) string { return d.Args.Want },

	// Phrases.
	"healthy":             func(*Diagnosis) string { return "" },
	"asker":               func(d *Diagnosis) string { asker, _ := d.misled(); return asker },
	"owner":               func(d *Diagnosis) string { _, owner := d.misled(); return owner },
	"admitted":            func(d *Diagnosis) string { return d.Admitted },
	"signOfLife":          (*Diagnosis).signOfLife,
	"whoseAnswers":        (*Diagnosis).whoseAnswers,
	"onBothNetworks":      (*Diagnosis).onBothNetworks,
	"showAnnounced":       (*Diagnosis).showAnnounced,
	"between":             (*Diagnosis).between,
	"orAtPeers":           (*Diagnosis).orAtPeers,
	"count":               func(d *Diagnosis) string { return fmt.Sprint(d.Weight) },
	"cutOffPeers":         (*Diagnosis).cutOffPeers,
	"onlyDefaultRoutes":   (*Diagnosis).onlyDefaultRoutes,
	"showTunnelEnds":      (*Diagnosis).showTunnelEnds,
	"showTunnelEntries":   (*Diagnosis).showTunnelEntries,
	"showFilters":         (*Diagnosis).showFilters,
	"fixForwarding":       (*Diagnosis).fixForwarding,
	"groups":              func(d *Diagnosis) string { return d.parts(d.Groups) },
	"localTraffic":        (*Diagnosis).localTraffic,
	"showForwarder":       (*Diagnosis).showForwarder,
	"wireGuardKeys":       (*Diagnosis).wireGuardKeys,
	"addressSource":       (*Diagnosis).addressSource,
	"checkedHops":         (*Diagnosis).checkedHops,
	"loss":                (*Diagnosis).lossWords,
	"affectedNodes":       (*Diagnosis).affectedNodes,
	"missingReports":      (*Diagnosis).missingReports,
	"lossDirection":       (*Diagnosis).lossDirection,
	"tunnelAddressSource": func(d *Diagnosis) string { return dataplane.TunnelAddress(d.Args.Device) },
	"onCulprit":           (*Diagnosis).onCulprit,
	"passingSize":         (*Diagnosis).passingSize,
	"peers":               func(d *Diagnosis) string { return d.Names(d.Peers) },
	"reached":             (*Diagnosis).reached,
	"ruleWriters":         func(d *Diagnosis) string { return d.RuleWriters() },
	"bringTunnelUp":       (*Diagnosis).bringTunnelUp,
	"rtt":                 func(d *Diagnosis) string { return roundDuration(locate.Median(d.Input.Facts.RTTs)) },
	"silentAgents":        (*Diagnosis).silentAgents,
	"network":             func(d *Diagnosis) string { return d.ofNetwork("The network", "The pod network") },
	"betweenGroups":       (*Diagnosis).betweenGroups,
	"denial":              func(d *Diagnosis) string { return d.policies.denials[0].String() },
	"showDenial":          func(d *Diagnosis) string { return d.policies.denials[0].Check() },
	"largestGroup":        func(d *Diagnosis) string { return d.parts(d.Groups[:1]) },
	"otherGroups":         func(d *Diagnosis) string { return d.parts(d.Groups[1:]) },
	"groupDirection":      (*Diagnosis).groupDirection,
	"showPolicies":        (*Diagnosis).showPolicies,
	"policy":              (*Diagnosis).policyWords,
	"size":                (*Diagnosis).sizeWords,
	"stoppedPackets":      (*Diagnosis).stoppedPackets,
	"target":              (*Diagnosis).target,
	"unreached":           (*Diagnosis).unreached,
	"where":               (*Diagnosis).where,
	"localDirection":      (*Diagnosis).localDirection,
	"missingRoutes":       (*Diagnosis).missingRoutes,
}

// culprit is the node to look at, none where there is no such node.
func (d *Diagnosis) culprit() int {
	for _, n := range []int{d.Culprit, d.Node, d.From} {
		if n >= 0 {
			return n
		}
	}
	return none
}

func (d *Diagnosis) culpritName() string {
	if n := d.culprit(); n != none {
		return d.Name(n)
	}
	return ""
}

// hopNode is the node that has the broken hop, and how many others have it as well.
func (d *Diagnosis) hopNode() string {
	h := d.broken
	if h == nil {
		return d.culpritName()
	}
	if h.shared > 1 && (d.Scope == locate.ScopeCluster || h.side == peersSide) {
		return fmt.Sprintf("%s (and %d more)", h.Hop.Node, h.shared-1)
	}
	return h.Hop.Node
}

// between says which pair it is about, in the direction of loss.
func (d *Diagnosis) between() string {
	if d.Both {
		return fmt.Sprintf("between %s and %s", d.Name(d.From), d.Name(d.To))
	}
	return fmt.Sprintf("from %s to %s", d.Name(d.From), d.Name(d.To))
}

// where says which paths it is about.
func (d *Diagnosis) where() string {
	switch d.Scope {
	case locate.ScopePair:
		return d.between()
	case locate.ScopeGroups:
		if d.Class != locate.Unreachable && d.isOneWay() {
			return d.groupDirection()
		}
		return "between " + d.parts(d.Groups)
	case locate.ScopeNode:
		inward, outward := d.Cells.Touched(locate.In) != 0, d.Cells.Touched(locate.Out) != 0
		if inward && outward && d.Class == locate.Lossy && d.isOneWay() { // both ask in vain
			inward, outward = d.Lost == locate.InOnly, d.Lost == locate.OutOnly
		}
		switch {
		case inward && !outward:
			return "to " + d.sufferer()
		case outward && !inward:
			return "from " + d.sufferer()
		}
		return "to and from " + d.sufferer()
	}
	return d.everywhere()
}

// everywhere says between which ends paths all over the cluster are concerned.
func (d *Diagnosis) everywhere() string {
	switch {
	case d.Inside:
		return "between pods and their own node, on most nodes,"
	case d.Partial:
		return "between many pairs of nodes"
	case areOnly(ph)(d):
		return "from pods to other nodes"
	case areOnly(hp)(d):
		return "from nodes to pods of others"
	case d.Result.Network == "pod":
		return "between pods of all nodes"
	}
	return "between all nodes"
}

// sufferer is the suspect node, or its pods where their packets alone are hurt.
func (d *Diagnosis) sufferer() string {
	switch d.Shape {
	case locate.ShapeForward, locate.ShapeAttach, locate.ShapePodIn, locate.ShapePodOut:
		return "pods of " + d.Name(d.Node)
	}
	return d.Name(d.Node)
}

// misled is the node of a pair whom somebody else answers, and the address that it asks for.
func (d *Diagnosis) misled() (asker, owner string) {
	from, to := d.A, d.B
	if !d.Input.Facts.Misled[locate.Out] {
		from, to = to, from
	}
	owner = d.Name(to)
	if d.Input.Facts.Strangers[mesh.Pod] > 0 {
		owner = "the pod of " + owner
	}
	return d.Name(from), owner
}

// parts names parts of a split.
func (d *Diagnosis) parts(groups [][]int) string {
	var parts []string
	for _, g := range groups {
		parts = append(parts, "{"+d.Names(g)+"}")
	}
	return strings.Join(parts, " and ")
}

// groupDirection says between which parts of a split packets are lost in one direction.
func (d *Diagnosis) groupDirection() string {
	from, to := d.parts(d.Groups[:1]), d.parts(d.Groups[1:])
	if d.Lost == locate.InOnly {
		from, to = to, from
	}
	return "from " + from + " to " + to
}

// ofNetwork chooses a phrase by the network that is hurt.
func (d *Diagnosis) ofNetwork(host, pod string) string {
	if d.Result.Network == "pod" {
		return pod
	}
	return host
}

func (d *Diagnosis) localTraffic() string {
	toPod := d.Cells.Heard[0] && d.Cells.Local[0] == d.Class
	toHost := d.Cells.Heard[1] && d.Cells.Local[1] == d.Class
	switch {
	case (toPod || toHost) && d.Cells.At(hp, locate.Out) >= locate.Mixed:
		return "traffic between the node itself and pods, here and on other nodes,"
	case toPod || toHost:
		return "traffic " + d.localDirection()
	}
	return "traffic from the node itself to pods on " + d.cutOffPeers()
}

// lossDirection says in which direction packets are lost, when that is known.
func (d *Diagnosis) lossDirection() string {
	if d.Scope != locate.ScopeNode {
		return ""
	}
	n := d.Name(d.Node)
	switch d.Lost {
	case locate.OutOnly:
		return fmt.Sprintf(" (what %s sends is lost, what is sent to it arrives)", n)
	case locate.InOnly:
		return fmt.Sprintf(" (what is sent to %s is lost, what it sends arrives)", n)
	}
	return ""
}

func (d *Diagnosis) lossWords() string {
	isRare := d.Partial && d.Scope == locate.ScopeGroups // the paths that look bad are not those that lose most
	if share := locate.Median(d.Input.Facts.Loss); share > 0 && !isRare {
		return fmt.Sprintf("About %.0f %%", share*100)
	}
	return "Some"
}

// onCulprit says where to look, where there is one node to look at.
func (d *Diagnosis) onCulprit() string {
	switch d.Scope {
	case locate.ScopeNode:
		return " on " + d.Name(d.Node)
	case locate.ScopePair:
		return " on " + d.Name(d.From)
	}
	return ""
}

// passingSize says how large packets may be. Where some flows carry larger ones, the search for that finds now this and
// now that.
func (d *Diagnosis) passingSize() string {
	if size := locate.Median(d.Input.Facts.Sizes); size > 0 && d.Class != locate.Lossy {
		return fmt.Sprintf(" (up to %d bytes pass)", size)
	}
	return ""
}

func (d *Diagnosis) sizeWords() string {
	if size := locate.Median(d.Input.Facts.Sizes); size > 0 {
		return fmt.Sprintf("only %d bytes", size)
	}
	return "less than its interfaces"
}

func (d *Diagnosis) silentAgents() string {
	switch {
	case d.reports.silent[mesh.Pod] && d.reports.silent[mesh.Host] && d.Shape == locate.ShapeCut:
		return "pod and host"
	case d.reports.missing[mesh.Pod], d.Shape == locate.ShapeHostIn,
		d.Scope == locate.ScopeCluster && d.reports.silent[mesh.Host]:
		return "host"
	}
	return "pod"
}

// isPodsOnly reports whether nobody tells of the network of the nodes themselves.
func isPodsOnly(d *Diagnosis) bool {
	for w := range locate.Way(locate.Ways) {
		if d.Cells.Known[hh][w]+d.Cells.Known[hp][w]+d.Cells.Known[ph][w] > 0 {
			return false
		}
	}
	return true
}

// betweenGroups is what lies between the parts of a split network.
func (d *Diagnosis) betweenGroups() string {
	if isPodsOnly(d) {
		return "whether the nodes of both reach each other themselves, then what filters pod traffic between them"
	}
	if d.Result.Network == "pod" && d.isByDefault() {
		return "whether the routers between them know the networks of pods: the nodes have no routes of their own to " +
			"those of the others (flannel's host-gw joins nodes of one subnet only)"
	}
	return d.ofNetwork(
		"the uplink or core between them", "what filters pod traffic between them (host network is fine)",
	)
}

// target is what packets are for: a node, or its pods.
func (d *Diagnosis) target() string {
	if d.Result.Network == "host" {
		return d.Name(d.To)
	}
	return "pods of " + d.Name(d.To)
}

func roundDuration(t time.Duration) string {
	if t >= 10*time.Millisecond {
		return t.Round(time.Millisecond).String()
	}
	return t.Round(10 * time.Microsecond).String()
}

// stoppedPackets says which packets do not get past the broken hop.
func (d *Diagnosis) stoppedPackets() string {
	h := d.broken
	switch {
	case h == nil || d.Scope == locate.ScopeCluster:
		return "between nodes"
	case d.Scope == locate.ScopePair:
		return fmt.Sprintf("from %s to %s", d.Name(h.from), d.Name(h.to))
	case h.from == d.Node && h.at == d.Node:
		return "for other nodes"
	case h.from == d.Node:
		return "from " + d.Name(d.Node)
	case h.at == d.Node && d.Result.Network == "pod":
		return "for its own pods"
	}
	return "to " + d.Name(d.Node)
}

// whoseAnswers says whose answers are lost, and to whom.
func (d *Diagnosis) whoseAnswers() string {
	switch {
	case d.Scope == locate.ScopePair:
		return fmt.Sprintf("of %s to %s", d.Name(d.To), d.Name(d.From))
	case d.Lost == locate.InOnly:
		return fmt.Sprintf("of %s to %s", d.cutOffPeers(), d.Name(d.Node))
	}
	return fmt.Sprintf("of %s to %s", d.Name(d.Node), d.cutOffPeers())
}

// orAtPeers says where what a node sends may be filtered besides.
func (d *Diagnosis) orAtPeers() string {
	if d.Lost == locate.OutOnly {
		return ", or at the other nodes, which may not know it"
	}
	return ""
}

// missingRoutes says how many routes are missing on which side.
func (d *Diagnosis) missingRoutes() string {
	var lacks, asked [locate.Ways]int
	for i := range d.walks {
		side := locate.In
		if d.walks[i].from == d.Node {
			side = locate.Out
		}
		asked[side]++
		if h := d.walks[i].broken; h != nil && h.Name == walk.Routing {
			lacks[side]++
		}
	}
	in := fmt.Sprintf("%d of %d nodes looked at", lacks[locate.In], asked[locate.In])
	out := fmt.Sprintf("%d of %d nodes looked at", lacks[locate.Out], asked[locate.Out])
	switch {
	case d.Scope == locate.ScopeCluster:
		return in
	case lacks[locate.In] > 0 && lacks[locate.Out] > 0:
		return in + " have no route to its pods, and it has none to those of " + out
	case lacks[locate.In] > 0:
		return in + " have no route to its pods"
	}
	return "it has no route to the pods of " + out
}

// hopWords are the hops in the words of people.
var hopWords = map[string]string{
	walk.SourcePod:      "the pod's own route",
	walk.IntoNode:       "the node's end of the pod's link",
	walk.Routing:        "routes and rules",
	walk.Encapsulation:  "tunnel entries",
	walk.OuterRoute:     "the route on the physical network",
	walk.Fabric:         "the network between the nodes",
	walk.Arrival:        "arrival at the other node",
	walk.Delivery:       "the hop from the node to its pod",
	walk.DestinationPod: "the other pod",
}

// uncheckedHop is a hop of which nothing is known, and the forwarder that hides it, if any.
type uncheckedHop struct{ name, forwarder string }

// checkedHops says which hops of the walks are healthy, and which could not be checked.
func (d *Diagnosis) checkedHops() string {
	healthy, broken, unchecked := d.hopStates()
	isHidden := func(h uncheckedHop) bool { return h.forwarder != "" }
	if 2*len(healthy) < len(unchecked) && !slices.ContainsFunc(unchecked, isHidden) {
		return " The nodes have not yet reported what their kernels do with such packets."
	}
	odd, text := d.unexplained()
	var fine, unknown []string
	for _, name := range healthy {
		isUnchecked := slices.ContainsFunc(unchecked, func(h uncheckedHop) bool { return h.name == name })
		if name != odd && !isUnchecked && !slices.Contains(broken, name) {
			fine = append(fine, hopWords[name])
		}
	}
	for _, h := range unchecked {
		if isHidden(h) {
			unknown = append(unknown, hopWords[h.name]+" ("+h.forwarder+")")
		} else {
			unknown = append(unknown, hopWords[h.name])
		}
	}
	return listSentence("Checked and fine", fine) + listSentence("Could not be checked", unknown) + text
}

func listSentence(label string, items []string) string {
	if len(items) == 0 {
		return ""
	}
	return " " + label + ": " + strings.Join(items, ", ") + "."
}

// hopStates sorts the hops of all walks by state. A hop may be in several lists.
func (d *Diagnosis) hopStates() (healthy, broken []string, unchecked []uncheckedHop) {
	for i := range d.walks {
		for _, h := range d.walks[i].hops {
			switch {
			case h.State == walk.Opaque:
				unchecked = appendNew(unchecked, uncheckedHop{h.Name, h.Value})
			case h.State == walk.NotTold, h.State == walk.OK && d.isOutdated(h.Node):
				unchecked = appendNew(unchecked, uncheckedHop{name: h.Name})
			case h.State == walk.OK:
				healthy = appendNew(healthy, h.Name)
			case h.State == walk.Broken:
				broken = appendNew(broken, h.Name)
			}
		}
	}
	return healthy, broken, unchecked
}

func appendNew[T comparable](list []T, item T) []T {
	if slices.Contains(list, item) {
		return list
	}
	return append(list, item)
}

// unexplained returns the name of a broken hop that no rule has explained, and a sentence about it. There is no
// sentence about another routing table or a translated tunnel address, which may be intended.
func (d *Diagnosis) unexplained() (hop, sentence string) {
	h := d.broken
	if h == nil || !d.isSignature || d.Scope == locate.ScopeCluster {
		return "", ""
	}
	if h.Problem() != walk.WrongTable && h.Problem() != walk.OutsideEnd {
		sentence = fmt.Sprintf(" Unlike on healthy ways, on %s: %s (%s).", d.hopNode(), h.Fact, h.Value)
	}
	return h.Name, sentence
}

// isOutdated reports whether a suspect last told of itself before the trouble: what was well then need not be now.
func (d *Diagnosis) isOutdated(node string) bool {
	n := d.NumberOf(node)
	return slices.Contains(d.suspects(), n) && !d.isFresh(n)
}

// otherPolicies is the command that lists kinds of policy, of which the CNI may have its own.
const otherPolicies = "kubectl api-resources | grep -i polic"

// showPolicies is the command that lists the policies which may deny what is lost.
func (d *Diagnosis) showPolicies() string {
	if d.policies.admitting != "" {
		return otherPolicies
	}
	return "kubectl get networkpolicy -A"
}

// showFilters adds the command that lists what else may filter pods' packets on the node. Where eBPF or Open vSwitch
// forwards them, no chain is asked, and the CNI has its own kinds of policy.
func (d *Diagnosis) showFilters() string {
	n := d.Result.Culprit
	switch isHidden := n != none && dataplane.HasForwarder(d.Host(n)); {
	case !isHidden:
		return d.inFamily("; iptables -S FORWARD")
	case d.policies.admitting == "":
		return "; " + otherPolicies
	}
	return ""
}

// showForwarder is the command that shows what is done with packets on the node to look at, where its tables do not
// tell.
func (d *Diagnosis) showForwarder() string {
	n := d.culprit()
	if n == none {
		return ""
	}
	f := dataplane.ForwarderOf(d.Host(n))
	if f.Command == "" {
		return ""
	}
	return fmt.Sprintf("; %s on %s: %s", f.Where, d.culpritName(), f.Command)
}

// policyWords are the kind of policy that may deny what is lost.
func (d *Diagnosis) policyWords() string {
	switch {
	case d.policies.admitting != "":
		return "a policy of the CNI or of the whole cluster (the NetworkPolicies in namespace " + d.policies.admitting +
			" admit this)"
	case d.Result.Kind == causes.PodEgressBlocked:
		return "a NetworkPolicy (egress)"
	}
	return "a NetworkPolicy (default-deny ingress)"
}

// addressSource says what usually gives a node its addresses and routes.
func (d *Diagnosis) addressSource() string {
	if d.Stats.Family == mesh.IPv4 {
		return "DHCP"
	}
	name := "net.ipv6.conf." + strings.ReplaceAll(d.UsualUplink(), ".", "/") + ".accept_ra"
	accepts := func(s *evidence.Snapshot) bool { // a node that forwards takes them by 2 alone
		value, isKnown := s.Sysctl(name)
		return !isKnown || value == 2 || value == 1 && s.Sysctls["net.ipv6.conf.all.forwarding"] == 0
	}
	if s := d.Host(d.Node); s != nil && !accepts(s) && d.Most(accepts) {
		return fmt.Sprintf("router advertisements, which it ignores: %s=%d", name, s.Sysctls[name])
	}
	return "router advertisements"
}

// reach are the nodes with which the suspect exchanges no packets, and those with which all is well.
func (d *Diagnosis) reach() (lost, well []int) {
	kind := d.kindToFollow()
	for m := range d.Stats.Nodes {
		there, isThereKnown := d.classOf(direction{d.Node, m}, kind)
		back, isBackKnown := d.classOf(direction{m, d.Node}, kind)
		switch {
		case m == d.Node:
		case isThereKnown && there == locate.Unreachable, isBackKnown && back == locate.Unreachable:
			lost = append(lost, m)
		case isThereKnown && isBackKnown && there == locate.Fine && back == locate.Fine:
			well = append(well, m)
		}
	}
	return lost, well
}

// maxFresh is up to how many nodes all paths are asked every second or two.
const maxFresh = 100

// reachesSome reports whether a node surely reaches some others while it does not reach the rest. Of many nodes a path
// that seems well may not have been asked since: there, only the border of the node's own network tells.
func reachesSome(d *Diagnosis) bool {
	lost, well := d.reach()
	if len(d.Stats.Nodes) <= maxFresh || len(well) == 0 {
		return len(well) > 0
	}
	s := d.Host(d.Node)
	if s == nil {
		return false
	}
	own := s.Holder(d.Addr(d.Node, mesh.Host))
	isNear := func(m int) bool { return own.Covering(d.Addr(m, mesh.Host)).IsValid() }
	isFar := func(m int) bool { return !isNear(m) }
	return !slices.ContainsFunc(well, isFar) && !slices.ContainsFunc(lost, isNear)
}

func (d *Diagnosis) reached() string {
	_, well := d.reach()
	return d.Names(well)
}

func (d *Diagnosis) unreached() string {
	lost, _ := d.reach()
	return d.Names(lost)
}

// onlyDefaultRoutes says when nothing but default routes leads to the pods of others.
func (d *Diagnosis) onlyDefaultRoutes() string {
	if !d.isByDefault() {
		return ""
	}
	return " No node looked at has a route of its own to the pods of others: what is for them takes the default route."
}

// isByDefault reports whether nothing but default routes leads to the pods of others, as far as packets were followed.
func (d *Diagnosis) isByDefault() bool {
	isLed := false
	for i := range d.walks {
		for j := range d.walks[i].hops {
			if h := &d.walks[i].hops[j]; h.Name == walk.Routing {
				if isLed = true; !h.ByDefault() {
					return false
				}
			}
		}
	}
	return isLed
}

// cutOffPeers names the nodes that the suspect does not reach while it reaches others.
func (d *Diagnosis) cutOffPeers() string {
	if reachesSome(d) {
		return d.unreached()
	}
	return "other nodes"
}

// wireGuardKeys names what may carry all packets between nodes, and who its peers are is told to nobody.
func (d *Diagnosis) wireGuardKeys() string {
	if name := d.encrypts(); name != "" {
		return fmt.Sprintf(
			", and whether each has the other's present key and endpoint: %s may carry all of this (wg show %s)",
			name, name,
		)
	}
	return ""
}

// badWithin reports which paths inside nodes are bad: from a node to its own pods, and from these to it.
func (d *Diagnosis) badWithin() (toPod, toHost bool) {
	isBad := func(i int) bool { return d.Cells.Heard[i] && d.Cells.Local[i] == d.Class }
	if d.Inside { // of many nodes
		isBad = func(i int) bool { return d.Cells.At([...]mesh.PathKind{hp, ph}[i], locate.Out) >= locate.Mixed }
	}
	return isBad(0), isBad(1)
}

// localDirection says which paths inside nodes are bad.
func (d *Diagnosis) localDirection() string {
	switch toPod, toHost := d.badWithin(); {
	case toPod && !toHost:
		return "from the node to its own pods"
	case toHost && !toPod:
		return "from pods to their own node"
	}
	return "between the node and its own pods"
}

// affectedNodes names the suspect, or those that most nodes are.
func (d *Diagnosis) affectedNodes() string {
	if d.Scope == locate.ScopeCluster {
		return "most nodes (" + d.Names(d.Peers) + ")"
	}
	return d.Name(d.Node)
}

// fixForwarding says how to correct the setting without which nothing is forwarded. That of a pod's own link comes from
// the one for new links.
func (d *Diagnosis) fixForwarding() string {
	name, _ := strings.CutPrefix(d.Args.What, "net.ipv4.conf.")
	name, _ = strings.CutSuffix(name, ".forwarding")
	if s := d.Host(d.culprit()); s != nil && walk.IsPodLink(s.Link(name)) && s.Link(name).Kind != "bridge" {
		return "Set it to 1, and net.ipv4.conf.default.forwarding as well: the links of new pods take it from there."
	}
	return "Set it to 1 in /etc/sysctl.d and find what resets it."
}

// tunnelKind is the kind of the device by which healthy nodes send to pods of others, "" where that is not known.
func (in *Input) tunnelKind() string {
	kind, _, _ := nodestate.Usual(in.Comparison, func(_ int, s *evidence.Snapshot) (string, bool) {
		if l := s.Link(in.tunnel); l != nil {
			return l.Kind, true
		}
		return "", false
	})
	return kind
}

// areEndsRouted reports whether the next hops of routes are the other ends of tunnels of a kind.
func areEndsRouted(kind string) bool { return slices.Contains([]string{"ipip", "sit", "gre"}, kind) }

// showTunnelEntries returns the commands that show where a tunnel leads besides routes, or what is done where its
// entries do not tell.
func (d *Diagnosis) showTunnelEntries() string {
	switch kind := d.tunnelKind(); {
	case areEndsRouted(kind):
		return d.showForwarder()
	case kind == "wireguard":
		return d.showForwarder() + "; wg show " + d.tunnel
	}
	return cmp.Or(d.showForwarder(), "; bridge fdb show; ip neigh")
}

// showTunnelEnds is the command that shows the other ends of a tunnel.
func (d *Diagnosis) showTunnelEnds() string {
	if areEndsRouted(d.tunnelKind()) {
		return "ip route show dev " + d.Args.Device
	}
	return "bridge fdb show dev " + d.Args.Device
}

// bringTunnelUp says what went with a tunnel's device, and how it comes back. The kernel drops the routes by a device
// that goes down; where eBPF leads packets to it, there are none.
func (d *Diagnosis) bringTunnelUp() string {
	if name, port := d.portHolder(); name != "" {
		return fmt.Sprintf("and cannot come up while %s has its UDP port %d. If %s is left of a former CNI, delete it "+
			"(ip link delete %s), then restart the CNI agent on %s", name, port, name, name, d.culpritName())
	}
	isBy := func(route evidence.Route) bool { return route.Dev == d.Args.Device }
	if d.Most(func(s *evidence.Snapshot) bool { return s.HasRead("routes") && !slices.ContainsFunc(s.Routes, isBy) }) {
		return "which carries pods' packets between nodes. Bring it up"
	}
	return "and everything that needs it went with it. Bring it up and restart the CNI agent on " + d.culpritName() +
		": routes and neighbours do not come back by themselves"
}

// portHolder names the VXLAN device that keeps a tunnel's device of the same node from its port: the kernel shares one
// among devices that all have a network of their own, or all take it from whoever hands them a packet, as Cilium's do.
func (d *Diagnosis) portHolder() (name string, port uint16) {
	s := d.Host(d.culprit())
	if s == nil || s.Link(d.Args.Device) == nil || s.Link(d.Args.Device).VXLAN == nil {
		return "", 0
	}
	own := s.Link(d.Args.Device).VXLAN
	for i := range s.Links {
		l := &s.Links[i]
		if l.Up && l.VXLAN != nil && l.VXLAN.Port == own.Port && (l.VXLAN.ID == 0) != (own.ID == 0) {
			return l.Name, l.VXLAN.Port
		}
	}
	return "", 0
}

// inIPv6 turns the commands and protocols that templates name into those of IPv6: the ones of IPv4 do not show it.
var inIPv6 = strings.NewReplacer(
	"ip route", "ip -6 route",
	"ip rule", "ip -6 rule",
	"ip neigh", "ip -6 neigh",
	"ip -s neigh", "ip -6 -s neigh",
	"iptables", "ip6tables",
	"grep icmp", "grep icmpv6",
	"show bgp ipv4", "show bgp ipv6",
	"gobgp global rib", "gobgp global rib -a ipv6",
	"net.ipv4.icmp_echo_ignore_all", "net.ipv6.icmp.echo_ignore_all",
	"arping -D -I {device} {address}", "ndisc6 {address} {device}",
	"arping -D the address", "ndisc6 the address",
	"port security, ARP inspection", "rules against ICMPv6, port security, ND inspection",
	"clear ARP", "clear the neighbour entries",
	"ARP", "neighbour discovery",
	"DHCP option 121", "router advertisements",
	"DHCP server", "DHCPv6 server",
	"ICMP fragmentation-needed", "ICMPv6 packet-too-big",
	"ICMP type 3 code 4", "ICMPv6 type 2",
)

// inFamily puts a template, or a command, into the words of the family that the reading is about.
func (d *Diagnosis) inFamily(text string) string {
	if d.Stats.Family == mesh.IPv6 {
		return inIPv6.Replace(text)
	}
	return text
}

// showAnnounced is that command on healthy nodes.
func (d *Diagnosis) showAnnounced() (command string) {
	for _, m := range d.Healthy {
		if command = d.Announced(d.Host(m)); command != "" {
			break
		}
	}
	return d.inFamily(command)
}

// absentWords say which programs do not run on the suspect node.
func (d *Diagnosis) absentWords() string {
	if len(d.absent) == 0 {
		return ""
	}
	var names []string
	for _, p := range d.absent {
		names = append(names, p.Name)
	}
	does, it := message.Plural(len(names), "does", "do"), message.Plural(len(names), "it does", "they do")
	if d.Result.Cause != causes.CauseUnknown { // it may be another matter
		return fmt.Sprintf(" Besides, %s %s not listen on %s, as %s on other nodes.",
			causes.Enumerate(names), does, d.Name(d.Node), it)
	}
	return fmt.Sprintf(
		" On %s %s %s not listen, on other nodes %s: look there first.",
		d.Name(d.Node), causes.Enumerate(names), does, it,
	)
}

// onBothNetworks says that a pair has lost both networks, where both are known.
func (d *Diagnosis) onBothNetworks() string {
	if d.Cells.Known[pp][locate.Out]+d.Cells.Known[pp][locate.In] > 0 {
		return ", on the host network or between pods"
	}
	return ""
}

// missingReports says that no agent of a node reports.
func (d *Diagnosis) missingReports() string {
	if d.reports.missing[mesh.Pod] || d.reports.missing[mesh.Host] {
		return "its agent does not report"
	}
	return "neither of its agents reports"
}

// signOfLife says what shows that the kernel of an agent that hangs lives.
func (d *Diagnosis) signOfLife() string {
	if pings, _ := d.Input.Facts.AnswersPing(locate.In); pings {
		return "address answers ping"
	}
	return "port accepts connections"
}

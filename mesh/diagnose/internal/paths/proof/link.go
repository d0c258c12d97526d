package proof

import (
	"cmp"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/internal/nodestate"
	"netchecker/mesh/diagnose/internal/rules"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/remedy"
	"netchecker/mesh/diagnose/walk"
	"netchecker/probe/evidence"
)

const (
	atNodeItself = atNodeCut | atHost

	sysctlDetail  = "{setting} is {got} ({want} {reference})."
	settingDetail = "The " + sysctlDetail
)

var linkRules = []Rule{
	{
		Kind: causes.NodeUnreachable, Symptoms: atNodeCut, Eval: answersPing, Remedy: remedy.OpenConsole,
		Title: "{node} answers ping and nothing else",
		Possible: []message.Possible{
			{Text: "programs that all hang (memory, disk)"},
			{Text: "a firewall that passes only ping", At: walk.Input, Step: remedy.ShowFilter},
		},
	},
	{
		Kind: causes.NodeUnreachable, Symptoms: atNodeCut, Eval: answersARP, Remedy: remedy.OpenConsole,
		Title: "{node} is down or cut off",
		Detail: "ARP for the address of {node} is still answered, by the node " +
			"or by a cloud's network in its place.",
	},
	{
		Cause: causes.NICDown, Symptoms: atNodeCut | atNodeIngress,
		Eval:   linkMaster.differs(onUplink, func(_ *Input, _, want string) bool { return want == "none" }),
		Title:  "Interface {device} of {node} has become a port of {got}",
		Detail: "{device} has the node's address, but {got} receives its packets.", Remedy: remedy.ReleaseUplink,
	},
	{
		Cause: causes.NeighborUnresolved, Kind: causes.NodeUnreachable, Symptoms: atNodeCut, Eval: neighborUnresolved,
		At:    walk.Uplink | walk.Network,
		Title: "ARP for {node} is not answered",
		Detail: "Other nodes lost the MAC address of {address} when the fault began. They would keep that of a " +
			"node that went down for several seconds.",
	},
	{
		Cause: causes.NICDown, Symptoms: atNodeCut | atNodeIngress, Eval: nicGone,
		Title:  "Interface {device} of {node} is gone",
		Detail: "{device} had the node's address before the fault. {found}",
	},

	{
		Cause: causes.NICDown, Symptoms: atNodeItself | atPair, Eval: nicDown, At: walk.Uplink,
		Title: "Interface {device} of {node} is down or has no carrier",
	},
	{
		Cause: causes.NICDown, Symptoms: atPods, Eval: firstOf(podCardDown, podNICDown), At: walk.Uplink | walk.Routes,
		Title:  "Interface {device} of {node} is down or has no carrier",
		Detail: "Pods reach other nodes through {device}.",
	},
	{
		Cause: causes.NeighborWrong, Symptoms: atDead, Eval: onDevices(onPath&^onTunnel, macChanged),
		Title: "Neighbours still use a former MAC address of {holder}", Detail: settingDetail,
	},
}

// unansweredRules follow those about addresses and routes, since nobody answers ARP where a wrong one leads.
var unansweredRules = []Rule{
	{
		Cause: causes.NeighborUnresolved, Symptoms: atNodeCut, Eval: requestsUnanswered,
		Title:  "ARP requests of {node} are not answered",
		Detail: "{node} receives packets of other nodes, but they receive none of its own ({what}: {got}).",
	},
}

// settingRules are about settings that stop packets on any device of their path.
var settingRules = []Rule{
	{
		Cause: causes.IPv6Off, Symptoms: atDead,
		Eval: firstOf(
			sysctl(mesh.IPv6, "net.ipv6.conf.DEV.disable_ipv6").normally(0).becomes(1, onPath),
			linkMTU.differs(onPath, func(in *Input, got, _ int) bool {
				return in.Stats.Family == mesh.IPv6 && got < minIPv6MTU
			})),
		Title: "IPv6 is off on {device} of {holder}", Detail: sysctlDetail,
	},
	{
		Cause: causes.NeighborUnresolved, Symptoms: atDead,
		Eval: firstOf(arpIgnore.normally(0).becomes(ignoresAllARP, onPath&^onTunnel),
			when((*Input).lacksNeighbor, arpIgnore.normally(0).absolute().becomes(ignoresAllARP, onUplink)),
			arpIgnore.becomes(ignoresOtherSubnets, onPodPort|onPodInterface),
			when(func(in *Input) bool { return !in.IsNode() || in.hasPodLink(in.Node) }, // or it has left a bridge
				sysctl(mesh.IPv4, "net.ipv4.conf.DEV.proxy_arp", "net.ipv4.conf.all.proxy_arp").becomes(0, onPodPort))),
		Title: "{device} of {holder} does not answer ARP requests", Detail: sysctlDetail,
	},
	{
		Cause: causes.SysctlWrong, Symptoms: atDead,
		Eval: firstOf(sysctl(mesh.IPv4, "net.ipv4.ip_default_ttl").normally(defaultTTL).differs(onPath, expiresEarly),
			sysctl(mesh.IPv6, "net.ipv6.conf.DEV.hop_limit").normally(defaultTTL).differs(onPath, expiresEarly)),
		Title: "Packets from {holder} expire on their way", Detail: sysctlDetail,
	},
	{
		Cause: causes.NeighborUnresolved, Symptoms: atDead, Eval: arpIsOff,
		Title: "ARP is switched off on {device} of {holder}", Detail: settingDetail,
	},
	{
		Cause: causes.TCFilter, Symptoms: ^rules.Symptoms(0), Eval: onTestedDevices(filterDrops),
		Title:  "A tc filter on {device} of {holder} drops packets",
		Detail: "The tc filters of {device} count the lost probes as dropped.",
		Cluster: message.Text{
			Title:  "tc filters drop packets across the cluster",
			Detail: "The filters of {device} count the lost probes on {holder}.",
		},
	},
}

// changeRules are about changes on the path that may be harmless. They apply if nothing else is proven.
var changeRules = []Rule{
	{
		Cause: causes.TCFilter, Symptoms: ^rules.Symptoms(0),
		Eval:   probably(firstOf(tcFilters.differs(onPath, isAttached), xdpProgram.differs(onPath, isAttached))),
		Title:  "A filter on {device} of {holder} probably takes packets",
		Detail: settingDetail,
	},
	{
		Cause: causes.RPFilterDrop, Symptoms: atCluster, At: walk.Forward,
		Eval:  when((*Input).refusesUntested, probably(rpFilter.becomes(1, onPath))),
		Title: "The reverse path filter (rp_filter) probably drops packets on {holder}", Detail: settingDetail,
	},
	{ // a tight shaper also delays the reports that an experiment needs
		Cause: causes.QueueShaped, Symptoms: atDead | atConnections | atSize, Eval: probably(queueShaped),
		Title: "A shaper on {device} of {holder} probably drops packets", Detail: settingDetail,
	},
}

const (
	absent = "does not exist"
	// minIPv6MTU is the smallest MTU of a link with IPv6.
	minIPv6MTU = 1280
	// These are values of arp_ignore. A pod with a /32 address shares no subnet with its node.
	ignoresOtherSubnets, ignoresAllARP = 2, 8
	// minTTL lets a packet pass two nodes and two routers.
	minTTL = 5
	// defaultTTL is that of Linux.
	defaultTTL = 64
)

// The settings of links.
var (
	linkState   = setting[string]{read: readLinkState, normal: new("up")}
	linkAddress = setting[string]{read: func(in *Input, s *evidence.Snapshot, dev string) (string, string) {
		if s.Link(dev) == nil || !s.HasAgentAddresses() {
			return "", ""
		}
		if in.isNumbered(s.Link(dev)) {
			return "address of " + dev, "one"
		}
		return "address of " + dev, "none"
	}}
	// linkMaster is the bridge or bond that takes the packets of a link with an address.
	linkMaster = setting[string]{read: func(in *Input, s *evidence.Snapshot, dev string) (string, string) {
		l := s.Link(dev)
		if l == nil || !in.isNumbered(l) {
			return "", ""
		}
		m := s.Link(l.Master)
		if m != nil && !in.isNumbered(m) && slices.Contains([]string{"bridge", "bond", "team"}, m.Kind) {
			return "master of " + dev, l.Master
		}
		return "master of " + dev, "none"
	}}
	linkMTU = setting[int]{by: allPeers, read: func(_ *Input, s *evidence.Snapshot, dev string) (string, int) {
		if l := s.Link(dev); l != nil && !isStandby(s, l) {
			return "MTU of " + dev, l.MTU
		}
		return "", 0
	}}

	arpFlag = setting[string]{read: func(_ *Input, s *evidence.Snapshot, dev string) (string, string) {
		l := s.Link(dev)
		if s.Control(dev) == nil || l == nil || walk.IsTunnel(l.Kind) && l.VXLAN == nil { // a VPN needs no ARP
			return "", ""
		}
		if s.Control(dev).NoARP {
			return "ARP flag of " + dev, "NOARP"
		}
		return "ARP flag of " + dev, "on"
	}}
	xdpProgram = ofControl("XDP program of %s", func(c *evidence.Control) string {
		if c.XDP {
			return "attached"
		}
		return "none"
	})
	tcFilters = ofControl("tc filter of %s", func(c *evidence.Control) string {
		var filters []string
		if c.Ingress != "" {
			filters = append(filters, "ingress "+c.Ingress)
		}
		if c.Egress != "" {
			filters = append(filters, "egress "+c.Egress)
		}
		return cmp.Or(message.Join(filters...), "none")
	})

	arpIgnore = sysctl(mesh.IPv4, "net.ipv4.conf.DEV.arp_ignore", "net.ipv4.conf.all.arp_ignore")
	rpFilter  = sysctl(mesh.IPv4, "net.ipv4.conf.DEV.rp_filter", "net.ipv4.conf.all.rp_filter")
)

func readLinkState(_ *Input, s *evidence.Snapshot, dev string) (name, state string) {
	switch l := s.Link(dev); {
	case l != nil && l.Up:
		return "link " + dev, "up"
	case l != nil:
		return "link " + dev, "down"
	case s.HasRead("links"):
		return "link " + dev, absent
	}
	return "", ""
}

// lacksNeighbor reports whether a walk ends at a next hop between nodes that does not answer.
func (in *Input) lacksNeighbor() bool {
	return in.anyHop(func(h walk.Hop) bool { return h.Name == walk.OuterRoute && h.Problem() == walk.NoNeighbor })
}

func isAttached(_ *Input, got, _ string) bool     { return got != "none" }
func expiresEarly(_ *Input, got, want int64) bool { return got < min(want, minTTL) }

// probably turns the results of an Eval into possible causes, unless a packet filter is proven.
func probably(eval func(*Input) *Result) func(*Input) *Result {
	return func(in *Input) *Result {
		v := eval(in)
		if v == nil || in.Proof >= causes.Answered {
			return nil
		}
		for _, filter := range rules.Matches(in.Symptom(), in, firewallRules, networkRules) {
			if filter.Proof == causes.Shown {
				return nil
			}
		}
		v.Proof, v.mayBeHarmless = causes.Eliminated, !v.countsDrops
		return v
	}
}

// filterDrops looks for tc filters that count the lost probes.
func filterDrops(in *Input, d device, _ *evidence.Snapshot) *Result {
	if in.cniDropOn(d.node) != nil { // before Linux 6.6, Cilium's programs are tc filters
		return nil
	}
	v := in.countedByLink(d, evidence.LinkFiltered, "packets dropped by tc filters of "+d.name)
	if attached := tcFilters.compare(in, d, isAttached); v != nil && attached != nil {
		v.Facts = append(attached.Facts, v.Facts...)
	}
	return v
}

// seemsDown reports whether the suspect is a silent node that was a part of the mesh before.
func (in *Input) seemsDown() bool { return in.Kind == causes.NodeDown && !in.IsUnjoined() }

// answersPing looks for a silent node whose kernel still answers.
func answersPing(in *Input) *Result {
	if ping, sure := in.Facts.AnswersPing(locate.In); !in.seemsDown() || !ping || !sure {
		return nil
	}
	return in.shown(in.Node, in.ProbeFact(in.Node, "ping from other nodes", "answered", "unanswered, if it were down"))
}

// The kernel keeps the entry of a neighbour that falls silent for 5 s and then probes it for 3 s. An entry that was
// just confirmed lasts up to 45 s longer.
const minNeighborLife, maxNeighborLife = 8 * time.Second, time.Minute

// neighborVotes counts the healthy nodes that read an entry for the suspect within a period after the fault began, and
// those whose entry has a state.
func (in *Input) neighborVotes(after, until time.Duration, is func(evidence.NeighborState) bool) (have, asked int) {
	for _, m := range in.Healthy {
		s, at := in.Snapshot(m, mesh.Host)
		nb, age := s.Neighbor(in.Addr(in.Node, mesh.Host), ""), at.Sub(in.began)
		if nb != nil && after < age && age <= until {
			if asked++; is(nb.State) {
				have++
			}
		}
	}
	return have, asked
}

func (in *Input) neighborResult(have, asked int, state, expected string) *Result {
	own := in.Addr(in.Node, mesh.Host).String()
	v := in.shown(in.Node, causes.Fact{
		Node: fmt.Sprintf("%d of %d nodes", have, asked), Fact: "neighbour " + own, Value: state, Expected: expected,
	})
	v.Args.Address = own
	return v
}

// answersARP looks for a silent node for which ARP is still answered.
func answersARP(in *Input) *Result {
	isReachable := func(s evidence.NeighborState) bool { return s == evidence.NeighborReachable }
	have, asked := in.neighborVotes(maxNeighborLife, math.MaxInt64, isReachable)
	if !in.seemsDown() || have < 2 || 2*have <= asked {
		return nil
	}
	return in.neighborResult(have, asked, "reachable", "failed, if it were down")
}

// neighborUnresolved looks for a node whose MAC address its neighbours lost sooner than if it were down.
func neighborUnresolved(in *Input) *Result {
	have, asked := in.neighborVotes(0, minNeighborLife, func(s evidence.NeighborState) bool { return !s.Good() })
	if have < 3 || have < asked || in.IsUnjoined() {
		return nil
	}
	return in.neighborResult(have, asked, "failed", "known for 8 s and more after a node goes down")
}

// requestsUnanswered looks for a node that receives packets but resolves no neighbour.
func requestsUnanswered(in *Input) *Result {
	if in.Lost != locate.OutOnly {
		return nil
	}
	return brokenAt{at: []string{walk.OuterRoute}, side: ownSide}.by(walk.NoNeighbor)(in)
}

func arpIsOff(in *Input) *Result {
	return arpFlag.normally("on").becomes("NOARP", onPath)(in).of(arpOff)
}

// macChanged looks for a device whose former MAC address is in more neighbour entries than its present one. Without a
// baseline, its link-local address tells which it had.
func macChanged(in *Input, d device, s *evidence.Snapshot) *Result {
	l := s.Link(d.name)
	if l == nil || l.Master != "" || !in.hasReadSince(d.node, d.network()) { // packets are not addressed to a port
		return nil
	}
	was := cmp.Or(in.BaselineOf(d.node, d.network()).Link(d.name), &evidence.Link{MAC: l.FirstMAC()}).MAC
	if was.IsZero() || was == l.MAC || in.entriesOf(was) <= in.entriesOf(l.MAC) {
		return nil
	}
	v := in.onDevice(d, "link address of "+d.name, l.MAC.String(), was.String())
	v.Args.Reference, v.defect = "formerly", newMAC
	if in.Symptom()&atNodeItself != 0 {
		v.Kind = causes.NodeUnreachable
	}
	return v
}

// entriesOf counts the neighbour entries of the address family with a MAC address.
func (in *Input) entriesOf(mac evidence.MAC) (count int) {
	has := func(nb evidence.Neighbor) bool { return nb.MAC == mac && nb.IP.Is4() == (in.Stats.Family == mesh.IPv4) }
	for _, n := range append(in.Suspects(), in.Healthy...) {
		for network := range mesh.Network(mesh.Networks) {
			if s, _ := in.Snapshot(n, network); s != nil {
				count += locate.Count(s.Neighbors, has)
			}
		}
	}
	return count
}

func podCardDown(in *Input) *Result {
	if !in.isFresh(in.Node) {
		return nil
	}
	return in.idleLink(in.Node, in.Host(in.Node).Link(in.podCard(in.Node)))
}

// nicGone looks for a suspect without the interface that had its address.
func nicGone(in *Input) *Result {
	v, was := linkState.own().becomes(absent, onUplink)(in), in.HostBaseline(in.Node)
	if v == nil || was.Link(v.Args.Device) == nil || !in.hasLost(in.Node) {
		return nil
	}
	for _, l := range in.Host(in.Node).Links {
		if !l.MAC.IsZero() && l.MAC == was.Link(v.Args.Device).MAC {
			v.Args.Found = "Its card is called " + l.Name + " now."
		}
	}
	return v
}

// nicDown looks at the interface that has the suspect's address. If none has it and no card is up, it looks at the
// interface that other nodes use. In a cluster of two nodes, either may be at fault.
func nicDown(in *Input) *Result {
	if in.Scope == locate.ScopePair && (len(in.Stats.All()) > 2 || in.Network != "host") {
		return nil
	}
	isDiverted := in.broken != nil && in.broken.Problem() == walk.WrongWay // to a second card
	if in.Cells.Known[hh][locate.Out] > 0 && in.Cells.At(hh, locate.Out) != locate.Broken && !isDiverted {
		return nil // it is up again
	}
	return in.onMost(func(n int) *Result {
		s, l := in.Host(n), in.Uplink(n)
		isCardUp := func(l evidence.Link) bool { return l.Kind == "" && !isIdle(&l) }
		if l == nil && !slices.ContainsFunc(in.Links(n, mesh.Host), isCardUp) {
			l = s.Link(in.UsualUplink())
		}
		v := cmp.Or(in.idleLink(n, l), in.idleLink(n, in.idleCard(n)))
		if v != nil && in.Symptom()&atHost != 0 {
			v.Kind = causes.NodeUnreachable
		}
		return v
	})
}

// idleCard returns a card below a node's uplink if none of them works. A bridge keeps its carrier by any other port.
func (in *Input) idleCard(n int) (idle *evidence.Link) {
	for _, l := range in.Uplinks(n) {
		switch {
		case l.Kind != "":
		case !isIdle(l):
			return nil
		default:
			idle = cmp.Or(idle, l)
		}
	}
	return idle
}

// idleLink returns a result if a link is down or has no carrier. It names the lowest link that lacks one.
func (in *Input) idleLink(n int, l *evidence.Link) *Result {
	switch {
	case l == nil:
	case !l.Up:
		return in.atLink(n, l.Name, in.NewFact(n, "link "+l.Name, "down", "up"))
	case !l.LowerUp && nodestate.HasCable(l):
		for range 4 { // a VLAN on a bond; more is a loop
			if lower := in.Host(n).Link(l.Lower); lower != nil && !lower.LowerUp {
				l = lower
			}
		}
		return in.atLink(n, l.Name, in.NewFact(n, "carrier of "+l.Name, "none", "a link partner"))
	}
	return nil
}

func isIdle(l *evidence.Link) bool { return !l.Up || !l.LowerUp }

// isNumbered reports whether a link has an address of the address family.
func (in *Input) isNumbered(l *evidence.Link) bool {
	return slices.ContainsFunc(l.Addrs, func(a netip.Prefix) bool {
		return a.Addr().Is4() == (in.Stats.Family == mesh.IPv4) && !a.Addr().IsLinkLocalUnicast()
	})
}

func (in *Input) atLink(n int, device string, facts ...causes.Fact) *Result {
	return in.shown(n, facts...).with(Args{Device: device})
}

// refusesUntested reports whether most nodes count drops by rp_filter, and no experiment has said of which packets.
func (in *Input) refusesUntested() bool {
	refuses := func(s *evidence.Snapshot) bool { return s.Rate(evidence.IPReversePathFilter) > 0 }
	return len(in.tests) == 0 && in.Most(refuses)
}

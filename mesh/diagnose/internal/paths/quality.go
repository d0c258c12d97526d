package paths

import (
	"cmp"
	"slices"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/nodestate"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/walk"
	"netchecker/probe/evidence"
)

var qualityRules = []Rule{
	{
		Cause: causes.QueueDrops, Kind: causes.PartialLoss,
		Symptoms: AtQuality | AtConnections | AtSize | atNodes | atPods | atHost | AtPair,
		Eval:     onDevices(onPath, queueDrops), Intermittent: true,
		Title:       "The queue of {device} drops packets on {holder}",
		Detail:      "Its qdisc {got} drops {what}, unlike on other nodes.",
		Remediation: "Find what sends so much, or what limits the rate.", Check: checkQueue,
	},
	{
		Cause: causes.QueueShaped, Symptoms: AtQuality, Eval: queueShaped, Intermittent: true,
		Title: "Traffic is shaped on {device} of {holder}", Detail: settingDetail,
		Remediation: "Find what set it. To remove it: tc qdisc del dev {device} root.", Check: checkQueue,
	},
	{
		Cause: causes.BacklogFull, Kind: causes.PartialLoss, Symptoms: AtQuality | AtConnections,
		Eval: onLossy(backlogFull), Intermittent: true, At: walk.Forward,
		Title:       "A CPU's backlog queue overflows on {node}",
		Detail:      "softnet.dropped grows, unlike on other nodes.",
		Remediation: "Raise net.core.netdev_max_backlog there, and spread the interfaces' interrupts over more CPUs.",
		Check:       "cat /proc/net/softnet_stat; sysctl net.core.netdev_max_backlog",
	},
	{
		Symptoms: AtQuality, Eval: bondLacksMember, Title: "Some flows of {node} are lost completely",
		Detail: deadFlows + " {others}, a member of {device}, has no carrier.",
		Remediation: "Check that {device} monitors its members (miimon is not 0), then the other members and the " +
			"switch (LACP).",
		Check: "cat /proc/net/bonding/{device}",
	},
	{
		Cause: causes.RouterLosesFlows, Symptoms: AtQuality, Eval: routerOf(causes.FlowBlackhole), At: walk.Network,
		Title: "Some flows are lost at or after router {address}", Detail: deadFlows + " {found}",
		Remediation: "Check its ECMP next hops.", Check: "on {address}: the counters of its ports",
	},
	{
		Cause: causes.RouterLinkLossy, Symptoms: AtQuality, Eval: lossyLink, At: walk.Network,
		Title:       "The link between routers {address} and {route} loses packets",
		Detail:      "{loss} packet loss {where} hits the traced flows that take this link, and no others.",
		Remediation: "Check its ports and cable.", Check: "on {address}: the counters of its port to {route}",
	},
	{
		Symptoms: AtQuality, Eval: hiddenByRouters, Title: "Some flows are lost completely",
		Detail:      deadFlows + " No router can be named, because some return no ICMP time exceeded.",
		Remediation: "Check the counters of the routers' ECMP and LAG groups.",
		Check:       "traceroute --sport=PORT PEER",
	},
	{
		Cause: causes.NICErrors, Symptoms: AtQuality, Eval: onLossy(nicErrors), Intermittent: true, At: walk.Uplink,
		Title: "Interface {device} of {node} counts errors", Detail: "Those of other nodes count far fewer.",
		Remediation: "Check cable, port, duplex, driver and ring size.",
		Check:       "ethtool -S {device}; ethtool -g {device}",
	},
}

const (
	checkQueue = "tc -s qdisc show dev {device}"
	deadFlows  = "Packets {where} are lost from some source ports, and pass from the others."
)

var qdisc = ofLink("queue of %s", peersUnlessOld, func(l *evidence.Link) (string, bool) {
	return cmp.Or(l.Qdisc, "noqueue"), true
})

// shapers are queues that delay or drop by order.
var shapers = []string{"netem", "tbf", "htb", "cake"}

// queueDrops looks for a queue that drops at least one packet in a hundred, unlike on healthy nodes. Only a shaper lets
// nothing through.
func queueDrops(in *Input, d device, s *evidence.Snapshot) *Result {
	here, usual := queueDropRate(s, d.name), queueDropRate(in.BaselineOf(d.node, d.network()), d.name)
	if here < 1 || in.Class == locate.Unreachable && !slices.Contains(shapers, s.Link(d.name).Qdisc) {
		return nil
	}
	for _, m := range in.Healthy {
		other, _ := in.Snapshot(m, d.network())
		usual = max(usual, queueDropRate(other, in.counterpart(d, m)))
	}
	v := in.onDevice(d, "packets dropped by the queue of "+d.name, nodestate.PerSecond(here),
		"at most "+nodestate.PerSecond(usual))
	v.Facts[0].Amount, v.Args.What, v.Args.Got = here, v.Args.Got, s.Link(d.name).Qdisc
	return choose(here >= 4*usual, v, nil)
}

func queueDropRate(s *evidence.Snapshot, name string) float64 {
	if l := s.Link(name); l != nil && s.Interval > 0 && l.HasQueue() && 100*l.TX.Dropped >= l.TX.Packets {
		return float64(l.TX.Dropped) / s.Interval.Seconds()
	}
	return 0
}

// queueShaped looks for a shaper on the path. A queue holds only what its device sends.
func queueShaped(in *Input) *Result {
	roles := choose(isNode(in) && in.Lost == locate.InOnly, onPodPort|onBridge, onPath)
	return qdisc.differs(roles, func(_ *Input, got, _ string) bool { return slices.Contains(shapers, got) })(in)
}

// bondLacksMember looks for a bond on the way of dead flows that has a member without a carrier.
func bondLacksMember(in *Input) *Result {
	if in.Node == none || in.Kind != causes.FlowBlackhole {
		return nil
	}
	for _, l := range in.Uplinks(in.Node) {
		bond := in.Host(in.Node).Link(l.Master)
		if bond == nil || bond.Kind != "bond" || !isIdle(l) {
			continue
		}
		v := in.result()
		v.Facts = []causes.Fact{in.NewFact(in.Node, "carrier of "+l.Name, "none", "a link partner")}
		return v.with(Args{Device: bond.Name, Others: l.Name})
	}
	return nil
}

// backlogFull looks for a suspect whose processors do not keep up with what it receives.
func backlogFull(in *Input, n int) *Result { return in.outlier(n, 1, evidence.SoftnetDropped) }

// onLossy returns the Eval that tries the suspects of a loss, as opposed to latency.
func onLossy(eval func(*Input, int) *Result) func(*Input) *Result {
	return when(func(in *Input) bool { return in.Kind != causes.HighLatency }, onSuspects(eval))
}

// nicErrors looks for an interface that counts errors as those of healthy nodes do not.
func nicErrors(in *Input, n int) *Result {
	here, device := in.errorsOf(n)
	most := 0.0
	for _, m := range in.Healthy {
		elsewhere, _ := in.errorsOf(m)
		most = max(most, elsewhere)
	}
	if here < 1 || here < 4*most {
		return nil
	}
	return in.atLink(n, device, in.RateFact(n, "errors of "+device, here, "at most "+nodestate.PerSecond(most)))
}

// errorsOf is how many errors a second the uplink of a node counts that counts most, and which one it is.
func (in *Input) errorsOf(n int) (rate float64, device string) {
	s := in.Host(n)
	if s == nil || s.Interval <= 0 {
		return 0, ""
	}
	for _, l := range in.Uplinks(n) {
		if errors := float64(l.RX.Errors+l.TX.Errors) / s.Interval.Seconds(); errors > rate {
			rate, device = errors, l.Name
		}
	}
	return rate, device
}

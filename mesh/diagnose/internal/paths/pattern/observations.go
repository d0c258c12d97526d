package pattern

import (
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/rules"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe"
)

// The observations that an entry of the table may need. Package proof tests the exported ones, which depend on
// snapshots or on the cause.
const (
	// agentReports show whether the late agents of a node are dead or hung, and allReports those of a whole network.
	agentReports rules.Observations = 1 << iota
	allReports
	// receipts show whether requests arrive, which clears a filter at their destination. hostReceipts do so where paths
	// between hosts fail from one end only.
	receipts
	hostReceipts
	// newFlows are UDP probes from new source ports, which tell a filter of new flows from one of TCP.
	newFlows
	// pings and hostProbes (ping and TCP between hosts) seem to pass until they have had their turn.
	pings
	hostProbes
	// remotePaths are those to other nodes, which established flows keep alive for longer than local ones.
	remotePaths
	// hostRows show whether hosts still reach the pods that other pods do not.
	hostRows

	// Connections are TCP probes since UDP has failed. If they pass, the cause is a filter.
	Connections
	// OwnerConnections are those to an address at which another agent answers. If they pass, the cause is NAT.
	OwnerConnections
	// HostConnections are those of all peers to the node itself. If they fail, a firewall covers the whole node.
	HostConnections
	// PeerConnections are those of other peers to a node of the pair that is already suspected.
	PeerConnections
	// TrackedFlows are new flows of a node with a full conntrack table, which established ones do not clear.
	TrackedFlows
	// TunnelPaths are the paths of a node itself through a tunnel that receives nothing.
	TunnelPaths
	// Witnesses are the paths of agents that are new or busy, which may show another part or clear the suspect.
	Witnesses
	// NodeReport is a report of a node that no other reaches, which tells it from one that is down.
	NodeReport
	// PairSnapshots may show that a pair is the first sign of a fault of one node, such as a full conntrack table.
	PairSnapshots
	// SenderSnapshot shows why a node's kernel refuses to send.
	SenderSnapshot
	// Lookups are the kernel's routes for the lost packets.
	Lookups
)

// receiptTime is how long after a fault began the receipts of its destinations may come.
const receiptTime = 6 * time.Second

var observations = []rules.Observation[*Pattern]{
	{Name: agentReports, IsMissing: func(p *Pattern) bool {
		if !p.IsCutOff() || p.place()&AtAgent == 0 || !p.ofAgents(p.Reports.Late) {
			return false
		}
		lives, isSure := p.lives()
		return !isAgentSilent(p) || !isRefusedIn(p) && lives && !isSure
	}},
	{Name: allReports, IsMissing: func(p *Pattern) bool {
		_, areOverdue := p.reporting(p.refusingNetwork())
		return !areOverdue
	}},
	{Name: receipts, IsMissing: func(p *Pattern) bool { return !p.Facts.IsDirected() && !isRefusedOut(p) }},
	{Name: hostReceipts, Unless: causes.Answered, IsMissing: func(p *Pattern) bool {
		isOneSided := p.losesReplies(locate.InOnly) || p.losesReplies(locate.OutOnly)
		return isOneSided && p.Lost == locate.Unclear && p.Stats.View.Generated.Sub(p.Began) < receiptTime
	}},
	{Name: newFlows, IsMissing: func(p *Pattern) bool {
		_, isSure := p.losesNew()
		return !isSure
	}},
	{Name: pings, IsMissing: func(p *Pattern) bool {
		_, isSure := p.Facts.AnswersPing(locate.Out)
		return !isSure
	}},
	{Name: hostProbes, IsMissing: func(p *Pattern) bool {
		_, isPingSure := p.Facts.Hosts.Pass(probe.ICMP)
		_, isTCPSure := p.Facts.Hosts.Pass(probe.TCP)
		return areHostsCut(p) && !(isPingSure && isTCPSure)
	}},
	{Name: remotePaths, IsMissing: (*Pattern).IsLocalPartOfMore},
	{Name: hostRows, IsMissing: func(p *Pattern) bool { return p.Cells.Known[hp][locate.Out] == 0 }},
}

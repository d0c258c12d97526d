package coverage

import (
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/matrix"
	"netchecker/probe"
)

// Checks is what the server knows of the checks that imitate applications.
type Checks struct {
	Disabled []mesh.CheckGroup
	// HasTargets is set if the server is told to have other services probed than the cluster's own.
	HasTargets bool
	// HasUpstreamZone is set if the check of external names has a zone from the user.
	HasUpstreamZone bool
	// MayLackTunnel is set unless pods are known to have a tunnel.
	MayLackTunnel bool
	Canary        Canary
}

// Canary is the state of the canary's rounds.
type Canary struct {
	// LacksService is set if its Service is known not to exist.
	LacksService bool
	// Appeared is when the last canary became ready; zero if none has.
	Appeared time.Time
	// HasAnswered is set once agents on other nodes have reached one, or that of the only node has.
	HasAnswered bool
	// LacksRecords is set if no DNS pod serves the names of endpoints.
	LacksRecords bool
	// RepeatsAddress is set if the last canaries had the same address.
	RepeatsAddress bool
	// Policy is that of the last canary, and HasTestedPolicy is set once an agent had a conclusive result.
	Policy          mesh.PolicyState
	HasTestedPolicy bool
}

// Note is something that is not watched by design, or not yet. It never changes a verdict.
type Note struct {
	// Subject is stable, for programs.
	Subject string `json:"subject"`
	Summary string `json:"summary"`
	// Setting is what adds it; empty if nothing does.
	Setting string `json:"setting,omitempty"`
}

// watches returns what a group of checks watches.
func watches(group mesh.CheckGroup) string {
	specs := probe.CheckSpecs()
	return specs[slices.IndexFunc(specs, func(s probe.CheckSpec) bool { return s.Group == string(group) })].Watches
}

// canaryPeriod is the time between two canaries.
const canaryPeriod = 5 * time.Minute

// canaryGap returns a gap if the canary should run and shows nothing.
func canaryGap(in Input) []observation {
	if in.Checks == nil || slices.Contains(in.Checks.Disabled, mesh.CanaryChecks) {
		return nil
	}
	c := &in.Checks.Canary
	o := observation{key: key{kind: NoCanary}, grace: 2 * canaryPeriod,
		remedy: "For the reason, run: kubectl -n " + in.Cluster.Namespace + " get cronjobs,jobs,pods,events."}
	const effect = ", so a node or DNS pod that stops applying changes goes unnoticed."
	switch {
	case c.LacksService:
		o.summary, o.remedy = "The Service netchecker-canary does not exist"+effect,
			"Apply the manifests of this version."
		o.grace = createGrace
	case c.Appeared.IsZero():
		o.summary = "No canary pod has become ready since the server started" + effect
	case in.Now.Sub(c.Appeared) > 2*canaryPeriod+time.Minute: // one may be evicted or meet an outage
		o.summary, o.grace = "No canary pod has become ready for over ten minutes"+effect, 0
	case !c.HasAnswered:
		o.summary = "No agent on another node has reached a canary pod" + effect
		o.remedy = "Allow traffic from the agents to pods with the label app=netchecker-canary."
	default:
		return nil
	}
	return []observation{o}
}

// notes lists what a verdict of ok does not cover. A mesh without pods has no applications to speak of.
func notes(in Input) (list []Note) {
	if in.NetworkName != "" {
		return []Note{{Subject: SecondNetwork, Summary: "Only the host network " + in.NetworkName + " is checked."}}
	}
	c, isPod := in.Checks, func(a matrix.AgentView) bool { return a.Network == mesh.Pod }
	if c == nil || in.Cluster == nil && !slices.ContainsFunc(in.Agents, isPod) {
		return nil
	}
	if !c.HasTargets {
		list = append(list, Note{"ingress_egress", "Ingress, load balancers and egress are not checked.",
			in.Installer.serverFlag("-services NAME=URL")})
	}
	for _, group := range mesh.CheckGroups() {
		if slices.Contains(c.Disabled, group) {
			list = append(list, Note{string(group), watches(group) + " is not checked.",
				in.Installer.enableCheck(group)})
		}
	}
	return slices.Concat(list, canaryNotes(in), agentNotes(in), upstreamNotes(in), commonPortNotes(in))
}

// SecondNetwork is the subject of the note that names the host network of a second mesh.
const SecondNetwork = "second_network"

// CommonPortPending is the subject of the note that the check of a common port has no result yet.
const CommonPortPending = "common_port_pending"

func commonPortNotes(in Input) []Note {
	if !in.Checks.MayLackTunnel || slices.Contains(in.Checks.Disabled, mesh.CommonPort) {
		return nil
	}
	pods := 0
	for i := range in.Agents {
		if in.Agents[i].Network == mesh.Pod && in.Agents[i].Report == mesh.Reporting {
			pods++
		}
	}
	hasResult := func(s *probe.Service) bool { return s.State != probe.Unknown || s.Code == probe.CodeOff }
	if tested, _ := nodesWhere(in.Agents, probe.CheckCommonPort, hasResult); len(tested) > 0 || pods < 2 {
		return nil
	}
	return []Note{{Subject: CommonPortPending, Summary: watches(mesh.CommonPort) +
		" is not known yet. The check starts once host agents show that pods have no tunnel."}}
}

// upstreamNotes qualifies a check of external names that passes with its default name.
func upstreamNotes(in Input) []Note {
	passing, _ := nodesWhere(in.Agents, probe.CheckUpstream, func(s *probe.Service) bool { return s.State == probe.OK })
	if len(passing) == 0 || in.Checks.HasUpstreamZone {
		return nil
	}
	return []Note{{Subject: "upstream_zone", Setting: in.Installer.serverFlag("-upstream-dns-zone ZONE"),
		Summary: "External names are not checked beyond a resolver that answers for .invalid itself, such as Unbound."}}
}

func canaryNotes(in Input) (list []Note) {
	if in.Cluster == nil || slices.Contains(in.Checks.Disabled, mesh.CanaryChecks) {
		return nil
	}
	c := &in.Checks.Canary
	if !c.HasAnswered {
		return []Note{{Subject: string(mesh.CanaryChecks),
			Summary: watches(mesh.CanaryChecks) +
				" is not known yet: no canary pod has answered. One runs every 5 minutes."}}
	}
	if c.RepeatsAddress {
		list = append(list, Note{Subject: "canary_address", Summary: watches(mesh.CanaryChecks) +
			" is checked only in part: the last canary pods had the same address, for which stale rules still work."})
	}
	if c.LacksRecords {
		list = append(list, Note{Subject: "dns_changes",
			Summary: "Whether DNS applies changes is not checked: no DNS pod serves the names of endpoints."})
	}
	if c.Policy != mesh.PolicyEnforced || !c.HasTestedPolicy {
		list = append(list, Note{Subject: probe.CheckCanaryPolicy,
			Summary: "Whether nodes admit what a NetworkPolicy allows is not checked: " + untestedPolicy[c.Policy]})
	}
	return list
}

// untestedPolicy has the reasons why the canary tests no policy.
var untestedPolicy = map[mesh.PolicyState]string{
	mesh.PolicyUnknown: "the server has not reached the canary, or cannot read its NetworkPolicy.",
	mesh.PolicyAbsent: "the canary has no port that a policy opens to the agents alone, as with older manifests or " +
		"images.",
	mesh.PolicyUnenforced: "the server reaches a port that the canary's policy opens only to agents. Policies are " +
		"not enforced on that node, or another one admits the server.",
	mesh.PolicyEnforced: "no agent has reached the canary's second port yet. If that lasts, look for a " +
		"cluster-wide policy that denies it.",
}

// agentNotes are about the checks from which agents cannot conclude anything.
func agentNotes(in Input) (list []Note) {
	for _, spec := range probe.CheckSpecs() {
		if spec.Undecided == "" {
			continue
		}
		nodes, all := nodesWhere(in.Agents, spec.Name, func(s *probe.Service) bool { return s.Code == probe.CodeOff })
		if len(nodes) == 0 || spec.IsShared && len(nodes) < all {
			continue
		}
		summary := spec.Watches + " is not checked"
		if !spec.IsShared {
			summary += " on " + enumerate(nodes)
		}
		note := Note{Subject: spec.Name, Summary: summary + ": " + spec.Undecided + "."}
		if spec.Setting != "" {
			note.Setting = in.Installer.serverFlag(spec.Setting)
		}
		list = append(list, note)
	}
	isPartial := func(s *probe.Service) bool { return s.Reason == probe.ReasonBranchPods }
	if nodes, _ := nodesWhere(in.Agents, probe.CheckLocalPods, isPartial); len(nodes) > 0 {
		list = append(list, Note{Subject: "pod_security_groups",
			Summary: "The routing of pods with security groups of their own is not checked on " +
				enumerate(nodes) + "."})
	}
	return list
}

// nodesWhere returns the nodes whose result of a check matches, and how many run it.
func nodesWhere(agents []matrix.AgentView, name string, matches func(*probe.Service) bool) (nodes []string, all int) {
	for i := range agents {
		for j := range agents[i].Checks {
			s := &agents[i].Checks[j]
			if s.Name != name || agents[i].Report != mesh.Reporting {
				continue
			}
			if all++; matches(s) {
				nodes = append(nodes, agents[i].Node)
			}
		}
	}
	return nodes, all
}

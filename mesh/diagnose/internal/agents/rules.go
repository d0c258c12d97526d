package agents

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"netchecker/internal/plural"
	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/internal/rules"
	"netchecker/mesh/diagnose/internal/standing"
	"netchecker/mesh/diagnose/remedy"
	"netchecker/mesh/roster"
	"netchecker/probe"
)

type rule = rules.Rule[*suspect, rules.Result]

const (
	silentFor    = 20 * time.Second
	doubtingFor  = 5 * time.Minute
	unstartedFor = 3 * time.Second

	doubtTitle  = "The {network} agent of {node} fails its self-check"
	doubtDetail = "The check that fails is {doubt}. {effect}"
	startTitle  = "The {network} agent's pod does not start on {node}"
	startDetail = "The node is ready, and the pod is waiting{reason}."

	refusedDetail = "Messages arrive, but they are signed with another [[master-key||secret]] than the server has."
)

// afterRest is how long a new server waits for a first update. It cannot wake an agent that it has not heard from.
const afterRest = mesh.LongestRested + silentFor

var ofSilence = []rules.Wait[*suspect]{{For: afterRest, If: (*suspect).mayStillRest}}

// mayStillRest reports whether an agent may have begun a rest under the server before this one.
func (s *suspect) mayStillRest() bool {
	return s.Now.Sub(s.Began) < afterRest && slices.ContainsFunc(s.agents, func(m *roster.Member) bool {
		i, _ := s.View.Find(m.Key)
		state, _ := s.View.Reported(i)
		return state == mesh.ReportAbsent
	})
}

// table has the rules in the order of evaluation. The first match counts.
var table = []rule{
	{
		Cause: causes.SignatureRefused, Kind: causes.ServerUnreachable, Symptoms: noReports | manySilent,
		Eval: signaturesRefused, For: 3 * time.Second,
		Title: "The server refuses the signatures of {refused}", Detail: refusedDetail,
	},
	{
		Cause: causes.SignatureRefused, Kind: causes.AgentUnhealthy, Symptoms: silent, Eval: signaturesRefused,
		For:   3 * time.Second,
		Title: "The server refuses the signatures of the {network} agent of {node}", Detail: refusedDetail,
	},
	{
		Cause: causes.ServerDown, Kind: causes.ServerUnreachable, Symptoms: noReports, For: 3 * time.Second,
		Eval:   rules.Always[*suspect](rules.Result{Severity: causes.Critical, Proof: causes.Eliminated}),
		Title:  "No agent reports to the server",
		Detail: "No agent has reported since {since}, so the state of the network is unknown.",
		Remedy: remedy.ReconnectAgents,
		Possible: []message.Possible{
			{Text: "a fault of the server's [[pod interface or node||host]]"},
			{Text: "a filter in front of the server"},
		},
	},
	{
		Cause: causes.NotReporting, Kind: causes.AgentUnhealthy, Symptoms: silent, For: silentFor, Longer: ofSilence,
		Eval:  rules.Always[*suspect](rules.Result{}),
		Title: "The {network} agent of {node} does not report", Detail: "It answers the probes of its peers.",
	},
	{
		Cause: causes.NotReporting, Kind: causes.ServerUnreachable, Symptoms: manySilent, For: silentFor,
		Longer: ofSilence,
		Eval:   rules.Always[*suspect](rules.Result{Confidence: 0.6}),
		Title:  "{count} agents do not report", Detail: "They run on {nodes}, and answer the probes of their peers.",
		Remedy: remedy.ReconnectAgents,
	},
	{
		Cause: causes.SelfDoubt, Kind: causes.AgentUnhealthy, Symptoms: doubting, Eval: loopbackFails, For: silentFor,
		Title: doubtTitle, Detail: doubtDetail + " Its UDP packets to itself do not come back.",
		Remedy: remedy.RepairLoopback,
	},
	{
		Cause: causes.SelfDoubt, Kind: causes.AgentUnhealthy, Symptoms: doubting, Eval: selfCheckFails,
		For:   doubtingFor,
		Title: doubtTitle, Detail: doubtDetail,
	},
	{
		Cause: causes.UnwantedPackets, Kind: causes.AgentUnhealthy, Symptoms: flooded, Eval: unwantedPackets,
		For:   10 * time.Second, // the rate is itself a mean over seconds
		Title: "The {network} agent of {node} receives unwanted packets",
		Detail: "Its probe port gets {rate} packets a second that it does not answer ({untagged} without a valid " +
			"tag, " +
			"{replayed} replayed), {sources}.",
		Possible: []message.Possible{
			{Text: "agents with another gossip key"}, {Text: "a NAT rule that redirects packets to it"},
			{Text: "an attacker"},
		},
	},
	{
		Cause: causes.PodNotStarted, Kind: causes.AgentUnhealthy, Symptoms: unstarted, Eval: podLacksNetwork,
		For: unstartedFor, Title: startTitle, Detail: startDetail,
		Possible: []message.Possible{{Text: "a CNI that gives new pods no network"}},
	},
	{
		Cause: causes.PodNotStarted, Kind: causes.AgentUnhealthy, Symptoms: unstarted | manyUnstarted, Eval: podWaits,
		For: unstartedFor, Title: startTitle, Detail: startDetail,
		Cluster: message.Text{
			Title:  "{count} agent pods do not start",
			Detail: "Their nodes ({nodes}) are ready, and the pods are waiting{reason}.",
		},
	},
	{
		Cause: causes.NICMTUHigh, Kind: causes.MTUMismatch, Symptoms: largestMTU, Eval: largerMTU,
		For:    15 * time.Second, // MTUs are changed node by node
		Title:  "{node} has a larger MTU than all other nodes",
		Detail: "Its interface has MTU {got}, those of the others {want}. They may drop its larger packets.",
	},
}

// arguments returns those that any template may name.
func (s *suspect) arguments() map[string]string {
	args := map[string]string{
		"since": s.since.UTC().Format(time.RFC3339), "count": fmt.Sprint(len(s.agents)),
		"nodes": causes.EnumerateNodes(nodesOf(s.agents)),
	}
	if len(s.agents) > 0 {
		args["node"], args["network"] = s.agents[0].Node, s.agents[0].Network.String()
	}
	return args
}

// signaturesRefused matches if most of the silent agents have sent messages with wrong signatures since their last
// report.
func signaturesRefused(s *suspect) *rules.Result {
	if s.RefusedAt == nil {
		return nil
	}
	isSuspect := map[*roster.Member]bool{}
	for _, m := range s.agents {
		isSuspect[m] = true
	}
	silent, refused := 0, 0
	for i := range s.View.Len() {
		_, last := s.View.Reported(i)
		if !s.Standings.Allows(i, standing.Member) || s.symptom != noReports && !isSuspect[s.View.Agent(i)] {
			continue
		}
		if silent++; s.RefusedAt(s.View.Agent(i).Name).After(last) {
			refused++
		}
	}
	if 2*refused <= silent {
		return nil
	}
	out := &rules.Result{Arguments: map[string]string{"refused": fmt.Sprint(refused, " ",
		message.Plural(refused, "agent", "agents"))}}
	if s.symptom == noReports {
		out.Severity = causes.Critical
	}
	return out
}

func loopbackFails(s *suspect) *rules.Result {
	if s.row.Doubt != probe.DoubtLoopback {
		return nil
	}
	out := selfCheckFails(s)
	if s.agents[0].Network == mesh.Pod {
		out.Advice.Remedy = remedy.RepairPodLoopback
	}
	return out
}

func selfCheckFails(s *suspect) *rules.Result {
	effect := "The bad paths that it reports are ignored."
	if s.row.EffectiveDoubt() == 0 {
		effect = "It lacks CPU time, and its results still count."
	}
	arguments := map[string]string{"doubt": s.row.Doubt.String(), "effect": effect}
	if s.row.Doubt&probe.DoubtDrops != 0 { // its losses cannot be told from the network's, which would hide a fault
		return &rules.Result{Severity: causes.Warning, Arguments: arguments}
	}
	return &rules.Result{Severity: causes.Info, Arguments: arguments}
}

func unwantedPackets(s *suspect) *rules.Result {
	u, sources := s.row.Unwanted, "from many addresses"
	values := remedy.Values{"port": remedy.Number(s.agents[0].ProbePort), "sender": remedy.Words("")}
	if u.From.IsValid() {
		values["sender"] = remedy.Words("and src host %s", remedy.Addr(u.From))
		sources = fmt.Sprintf("most of them with the source address %s, which may be forged", u.From)
	}
	return &rules.Result{Confidence: 1, Advice: remedy.Advice{Values: values}, Arguments: map[string]string{
		"rate": fmt.Sprint(u.Rate()), "untagged": fmt.Sprint(u.Bad),
		"replayed": fmt.Sprint(u.Replayed), "sources": sources,
	}}
}

// podLacksNetwork matches a pod of the pod network for which the kubelet gives no specific reason.
func podLacksNetwork(s *suspect) *rules.Result {
	p := &s.pods[0]
	if p.Network != mesh.Pod || !slices.Contains([]string{"", "ContainerCreating", "PodInitializing"}, p.Waiting) {
		return nil
	}
	return podWaits(s)
}

func podWaits(s *suspect) *rules.Result {
	p := &s.pods[0]
	return &rules.Result{
		Confidence: 1, Arguments: map[string]string{"reason": strings.TrimSuffix(" ("+p.Waiting+")", " ()")},
		Facts: []causes.Fact{
			{Node: p.Node, Fact: "pod " + p.Name, Value: cmp.Or(p.Waiting, "waiting"), Expected: "running", At: s.Now},
		},
	}
}

func largerMTU(s *suspect) *rules.Result {
	got, want := fmt.Sprint(s.agents[0].MTU), fmt.Sprint(s.controls[0].MTU)
	r := &rules.Result{Severity: causes.Info, Arguments: map[string]string{"got": got, "want": want}}
	r.Facts = []causes.Fact{{
		Node: s.agents[0].Node, Fact: "MTU of its interface", Value: got, At: s.Now,
		Expected: fmt.Sprintf("%s, as on %s", want, plural.Count(len(s.controls), "other node")),
	}}
	r.Advice.Values = remedy.Values{"mtu": remedy.Number(s.controls[0].MTU), "oldMTU": remedy.Number(s.agents[0].MTU)}
	i, _ := s.View.Find(s.agents[0].Key)
	packed, _ := s.Standings.EvidenceOf(i)
	if l := packed.Links().Holder(s.agents[0].Primary()); l != nil && l.MTU == int(s.agents[0].MTU) {
		r.Advice.Values["device"] = remedy.Device(l.Name)
	}
	return r
}

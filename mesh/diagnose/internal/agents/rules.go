package agents

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/internal/rules"
	"netchecker/mesh/diagnose/internal/standing"
	"netchecker/probe"
)

type rule = rules.Rule[*suspect, result]

// result is what a rule reports of a suspect. The default is a warning with a confidence of 0.8, whose cause is
// proven, since it is the symptom itself.
type result struct {
	proof      causes.Proof
	severity   causes.Severity
	confidence float64
	facts      []causes.Fact
	// args are the rule's own arguments of its templates.
	args map[string]string
}

const (
	silentFor    = 20 * time.Second
	doubtingFor  = 5 * time.Minute
	unstartedFor = 3 * time.Second

	doubtTitle  = "The {network} agent of {node} fails its self-check"
	doubtDetail = "The check that fails is {doubt}. The bad paths that it reports are ignored."
	startTitle  = "The {network} agent's pod does not start on {node}"
	startDetail = "The node is ready, and the pod is waiting{reason}."
	checkEvents = "kubectl get events -A --field-selector involvedObject.name={pod}"

	refusedDetail = "Messages arrive, but they are signed with another [[master-key||secret]] than the server has."
	refusedRemedy = "If [[the Secret netchecker-keys||-secret-file]] was changed, restore it or restart the agents."
	checkKeys     = "[[kubectl get pods -A -l app.kubernetes.io/part-of=netchecker||journalctl -u netchecker-agent]]"
	checkServer   = "[[kubectl get pods -A -o wide -l app=netchecker-server||systemctl status netchecker-server]]"
)

// table has the rules in the order of evaluation. The first match counts.
var table = []rule{
	{
		Cause: causes.SignatureRefused, Kind: causes.ServerUnreachable, Symptoms: noReports | manySilent,
		Eval: signaturesRefused, For: 3 * time.Second,
		Title: "The server refuses the signatures of {refused}", Detail: refusedDetail, Remediation: refusedRemedy,
		Check: checkKeys,
	},
	{
		Cause: causes.SignatureRefused, Kind: causes.AgentUnhealthy, Symptoms: silent, Eval: signaturesRefused,
		For:   3 * time.Second,
		Title: "The server refuses the signatures of the {network} agent of {node}", Detail: refusedDetail,
		Remediation: refusedRemedy, Check: checkKeys,
	},
	{
		Cause: causes.ServerDown, Kind: causes.ServerUnreachable, Symptoms: noReports, For: 3 * time.Second,
		Eval:   func(*suspect) *result { return &result{severity: causes.Critical, proof: causes.Eliminated} },
		Title:  "No agent reports to the server",
		Detail: "No agent has reported since {since}, so the state of the network is unknown.", Check: checkServer,
		Remediation: "Check that the agents run and that they can connect to the server.",
		Possible: []message.Possible{
			{Text: "a fault of the server's [[pod interface or node||host]]"},
			{Text: "a filter in front of the server"},
		},
	},
	{
		Cause: causes.NotReporting, Kind: causes.AgentUnhealthy, Symptoms: silent, For: silentFor,
		Eval:  func(*suspect) *result { return &result{} },
		Title: "The {network} agent of {node} does not report", Detail: "It answers the probes of its peers.",
		Remediation: "Check its log and its connection to the server ([[Service address, keys, " +
			"token||-serverendpoint, " +
			"the secret]]).",
		Check: "[[kubectl get pods -A -o wide --field-selector spec.nodeName={node}||on {node}: journalctl -u " +
			"netchecker-agent]]",
	},
	{
		Cause: causes.NotReporting, Kind: causes.ServerUnreachable, Symptoms: manySilent, For: silentFor,
		Eval:  func(*suspect) *result { return &result{confidence: 0.6} },
		Title: "{count} agents do not report", Detail: "They run on {nodes}, and answer the probes of their peers.",
		Remediation: "Check the server's load, [[its Service||its firewall]] and the agents' keys.", Check: checkServer,
	},
	{
		Cause: causes.SelfDoubt, Kind: causes.AgentUnhealthy, Symptoms: doubting, Eval: loopbackFails, For: silentFor,
		Title: doubtTitle, Detail: doubtDetail + " Its UDP packets to itself do not come back.",
		Remediation: "Check that lo is up there, and what filters UDP.", Check: "on {node}: ip link show lo",
	},
	{
		Cause: causes.SelfDoubt, Kind: causes.AgentUnhealthy, Symptoms: doubting, Eval: selfCheckFails,
		For:   doubtingFor,
		Title: doubtTitle, Detail: doubtDetail,
		Remediation: "Check the CPU of {node} and the agent's limits.", Check: "on {node}: cat /proc/pressure/cpu",
	},
	{
		Cause: causes.UnwantedPackets, Kind: causes.AgentUnhealthy, Symptoms: flooded, Eval: unwantedPackets,
		For:   10 * time.Second, // the rate is itself a mean over seconds
		Title: "The {network} agent of {node} receives unwanted packets",
		Detail: "Its probe port gets {rate} packets a second that it does not answer ({untagged} without a valid " +
			"tag, " +
			"{replayed} replayed), {sources}.",
		Remediation: "Capture some of them to find the sender.",
		Check:       "on {node}: tcpdump -eni any -c 20 udp port {port}",
		Possible: []message.Possible{
			{Text: "agents with another gossip key"}, {Text: "a NAT rule that redirects packets to it"},
			{Text: "an attacker"},
		},
	},
	{
		Cause: causes.PodNotStarted, Kind: causes.AgentUnhealthy, Symptoms: unstarted, Eval: podLacksNetwork,
		For: unstartedFor, Title: startTitle, Detail: startDetail, Remediation: "Read its events.", Check: checkEvents,
		Possible: []message.Possible{{Text: "a CNI that gives new pods no network"}},
	},
	{
		Cause: causes.PodNotStarted, Kind: causes.AgentUnhealthy, Symptoms: unstarted | manyUnstarted, Eval: podWaits,
		For: unstartedFor, Title: startTitle, Detail: startDetail, Remediation: "Read its events.", Check: checkEvents,
		Cluster: message.Text{
			Title: "{count} agent pods do not start", Remediation: "Read their events.",
			Detail: "Their nodes ({nodes}) are ready, and the pods are waiting{reason}.",
		},
	},
	{
		Cause: causes.NICMTUHigh, Kind: causes.MTUMismatch, Symptoms: largestMTU, Eval: largerMTU,
		For:         15 * time.Second, // MTUs are changed node by node
		Title:       "{node} has a larger MTU than all other nodes",
		Detail:      "Its interface has MTU {got}, those of the others {want}. They may drop its larger packets.",
		Remediation: "Align it with the network.", Check: "on {node}: ip link | grep mtu",
	},
}

// arguments returns those that any template may name.
func (s *suspect) arguments() map[string]string {
	args := map[string]string{
		"since": s.since.UTC().Format(time.RFC3339), "count": fmt.Sprint(len(s.agents)),
		"nodes": causes.Enumerate(nodesOf(s.agents)),
	}
	if len(s.agents) > 0 {
		args["node"], args["network"] = s.agents[0].Node, s.agents[0].Network.String()
	}
	return args
}

// signaturesRefused matches if most of the silent agents have sent messages with wrong signatures since their last
// report.
func signaturesRefused(s *suspect) *result {
	if s.RefusedAt == nil {
		return nil
	}
	isSuspect := map[*mesh.Member]bool{}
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
	out := &result{args: map[string]string{"refused": fmt.Sprint(refused, " ",
		message.Plural(refused, "agent", "agents"))}}
	if s.symptom == noReports {
		out.severity = causes.Critical
	}
	return out
}

func loopbackFails(s *suspect) *result {
	if s.row.Doubt != probe.DoubtLoopback {
		return nil
	}
	return selfCheckFails(s)
}

func selfCheckFails(s *suspect) *result {
	return &result{severity: causes.Info, args: map[string]string{"doubt": s.row.Doubt.String()}}
}

func unwantedPackets(s *suspect) *result {
	u, sources := s.row.Unwanted, "from many addresses"
	if u.From.IsValid() {
		sources = fmt.Sprintf("most of them with the source address %s, which may be forged", u.From)
	}
	return &result{confidence: 1, args: map[string]string{
		"rate": fmt.Sprint(u.Rate()), "port": fmt.Sprint(s.agents[0].ProbePort), "untagged": fmt.Sprint(u.Bad),
		"replayed": fmt.Sprint(u.Replayed), "sources": sources,
	}}
}

// podLacksNetwork matches a pod of the pod network for which the kubelet gives no specific reason.
func podLacksNetwork(s *suspect) *result {
	p := &s.pods[0]
	if p.Network != mesh.Pod || !slices.Contains([]string{"", "ContainerCreating", "PodInitializing"}, p.Waiting) {
		return nil
	}
	return podWaits(s)
}

func podWaits(s *suspect) *result {
	p := &s.pods[0]
	return &result{
		confidence: 1, args: map[string]string{"pod": p.Name, "reason": strings.TrimSuffix(" ("+p.Waiting+")", " ()")},
		facts: []causes.Fact{
			{Node: p.Node, Fact: "pod " + p.Name, Value: cmp.Or(p.Waiting, "waiting"), Expected: "running", At: s.Now},
		},
	}
}

func largerMTU(s *suspect) *result {
	got, want := fmt.Sprint(s.agents[0].MTU), fmt.Sprint(s.controls[0].MTU)
	return &result{severity: causes.Info, args: map[string]string{"got": got, "want": want}, facts: []causes.Fact{{
		Node: s.agents[0].Node, Fact: "MTU of its interface", Value: got, At: s.Now,
		Expected: fmt.Sprintf("%s, as on %d other nodes", want, len(s.controls)),
	}}}
}

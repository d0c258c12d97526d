package checks

import (
	"regexp"
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/inhibit"
	"netchecker/mesh/diagnose/internal/message"
)

// A pod keeps failing if the kubelet has said so this often, over this time. The CNI of a new node takes a while.
const failingFor, failingEvents = 2 * time.Minute, 3

// noAddress matches how the IPAM of common CNIs says that it has no address left.
var noAddress = regexp.MustCompile(`(?i)no (more )?(free |available )?(IP |IPv[46] )?(addresses|IPs)\b|range is full|` +
	`failed to assign an IP address|(pool|range|subnet) (is )?(exhausted|full)|assigned 0 out of`)

const (
	sandboxDetail = `The kubelet cannot set up the network of {pod}: "{reason}".`
	checkSandbox  = "kubectl get events -A --field-selector reason=FailedCreatePodSandBox"
)

var (
	addressesExhausted = rule{kind: causes.PodSetupFailing, cause: causes.PodAddressesExhausted, proof: causes.Answered,
		network: "pod", text: message.Text{
			Title: "New pods get no address on {nodes}", Detail: sandboxDetail, Check: checkSandbox,
			Remediation: "Release leaked addresses, enlarge the range or lower the node's maxPods.",
		}}
	pluginFails = rule{kind: causes.PodSetupFailing, cause: causes.CNIPluginFails, proof: causes.Answered,
		network: "pod", text: message.Text{
			Title: "New pods get no network on {nodes}", Detail: sandboxDetail, Check: checkSandbox + "; " + checkCNI,
			Remediation: "Check the CNI's agent and its configuration there.",
		}}
)

func lacksAddress(f mesh.SandboxFailure) bool { return noAddress.MatchString(f.Reason) }

// sandboxes returns one suspect for each reason why pods get no network. A single pod may have needs of its own.
func sandboxes(in *Input) (list []*suspect) {
	lasting := slices.DeleteFunc(slices.Clone(in.Sandboxes), func(f mesh.SandboxFailure) bool {
		return f.Count < failingEvents || f.Last.Sub(f.First) < failingFor || !in.IsInService(f.Node)
	})
	byCause := map[causes.Cause]*suspect{}
	for _, pods := range inhibit.GroupBy(lasting, func(f mesh.SandboxFailure) string { return f.Node }) {
		first, r := pods[0], pluginFails
		if at := slices.IndexFunc(pods, lacksAddress); at >= 0 {
			first, r = pods[at], addressesExhausted
		} else if len(pods) == 1 && !first.IsCanary {
			continue
		}
		s := byCause[r.cause]
		if s == nil {
			s = &suspect{rule: r, check: "sandboxes", subject: string(r.cause), since: first.First,
				args: map[string]string{"pod": first.Pod, "reason": first.Reason}}
			byCause[r.cause], list = s, append(list, s)
		}
		s.nodes = append(s.nodes, first.Node)
		s.facts = append(s.facts,
			causes.Fact{Node: first.Node, Fact: "Event about pod " + first.Pod, Value: first.Reason,
				IsExternal: true, At: first.Last})
	}
	return list
}

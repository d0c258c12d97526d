package checks

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/accept"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/inhibit"
	"netchecker/mesh/diagnose/internal/standing"
	"netchecker/mesh/diagnose/remedy"
)

// A pod keeps failing if the kubelet has said so this often, over this time. The CNI of a new node takes a while.
const failingFor, failingEvents = 2 * time.Minute, 3

// noAddress matches how the IPAM of common CNIs says that it has no address left.
var noAddress = regexp.MustCompile(`(?i)no (more )?(free |available )?(IP |IPv[46] )?(addresses|IPs)\b|range is full|` +
	`(pool|range|subnet) (is )?(exhausted|full)|assigned 0 out of`)

// notAssigned is what the Amazon VPC CNI says when it has no address, and also when a trunk or branch interface is
// missing.
const notAssigned = "failed to assign an IP address"

const sandboxDetail = `The kubelet cannot set up the network of {pod}: "{reason}".`

var (
	addressesExhausted = rule{
		Kind: causes.PodSetupFailing, Cause: causes.PodAddressesExhausted, Eval: always(causes.Answered),
		Title: "New pods get no address on {nodes}", Detail: sandboxDetail,
	}
	addressNotAssigned = rule{
		Kind: causes.PodSetupFailing, Cause: causes.PodAddressesExhausted, Eval: always(causes.Eliminated),
		Title: "Addresses for new pods have probably run out on {nodes}",
		Detail: sandboxDetail + " With security groups for pods, a missing trunk or branch interface gives the " +
			"same message.",
		Remedy: remedy.ReadIPAMLog,
	}
	pluginFails = rule{
		Kind: causes.PodSetupFailing, Cause: causes.CNIPluginFails, Eval: always(causes.Answered),
		Title: "New pods get no network on {nodes}", Detail: sandboxDetail,
	}
)

func lacksAddress(f mesh.SandboxFailure) bool { return noAddress.MatchString(f.Reason) }
func isUnassigned(f mesh.SandboxFailure) bool { return strings.Contains(f.Reason, notAssigned) }

// start is when a canary was first asked.
type start struct {
	uid string
	at  time.Time
}

func (h *History) noteStart(in *Input, c *mesh.Canary) {
	if h.started == nil {
		h.started = map[string]start{}
	}
	if h.started[c.Node].uid != c.UID {
		maps.DeleteFunc(h.started, func(_ string, s start) bool { return in.Now.Sub(s.at) > verdictLife })
		h.started[c.Node] = start{c.UID, in.Now}
	}
}

// isDisproved reports whether a canary has got on that node what a pod lacked earlier.
func (h *History) isDisproved(f mesh.SandboxFailure) bool {
	isLater := h.started[f.Node].at.Sub(f.Last) > mesh.CanarySettle
	return isLater && (f.IsCanary || lacksAddress(f) || isUnassigned(f))
}

// sandboxes returns one suspect for each reason why pods get no network. A single pod may have needs of its own.
func sandboxes(in *Input, h *History) (list []*suspect) {
	lasting := slices.DeleteFunc(slices.Clone(in.Sandboxes), func(f mesh.SandboxFailure) bool {
		lasted := min(f.Last.Sub(f.First), f.Last.Sub(in.Standings.TimesOf(f.Node).Since()))
		isBrief := f.Count < failingEvents || lasted < failingFor
		return isBrief || !in.Standings.OfNode(f.Node).Allows(standing.NewPods) || h.isDisproved(f)
	})
	bySubject := map[string]*suspect{}
	for _, pods := range inhibit.GroupBy(lasting, func(f mesh.SandboxFailure) string { return f.Node }) {
		first, r, subject := pods[0], pluginFails, string(causes.CNIPluginFails)
		if at := slices.IndexFunc(pods, lacksAddress); at >= 0 {
			first, r, subject = pods[at], addressesExhausted, string(causes.PodAddressesExhausted)
		} else if at := slices.IndexFunc(pods, isUnassigned); at >= 0 {
			first, r, subject = pods[at], addressNotAssigned, "unassigned"
		} else if len(pods) == 1 && !first.IsCanary {
			continue
		}
		s := bySubject[subject]
		if s == nil {
			s = &suspect{rule: r, check: accept.CheckSandboxes, subject: subject, since: first.First,
				args: map[string]string{"pod": first.Pod, "reason": first.Reason}}
			bySubject[subject], list = s, append(list, s)
		}
		s.nodes = append(s.nodes, first.Node)
		s.facts = append(s.facts,
			causes.Fact{Node: first.Node, Fact: "Event about pod " + first.Pod, Value: first.Reason,
				IsExternal: true, At: first.Last})
	}
	return list
}

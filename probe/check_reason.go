package probe

import "strings"

// Reason is what an application check has observed, where State and Code cannot express it. Rules read it instead of
// the Detail.
type Reason uint8

// The reasons. Their numbers travel in rows: append only.
const (
	ReasonNone Reason = iota
	// These are the defects that keep a local pod from its network.
	ReasonUnrouted
	ReasonMisrouted
	ReasonDetached
	ReasonRuleGone
	ReasonTableEmpty
	ReasonUplinkDown
	ReasonConfined
	// ReasonBranchPods means that pods with security groups of their own were left out.
	ReasonBranchPods
	// ReasonMasqueraded means that the destination saw another source address than that of the agent's pod.
	ReasonMasqueraded
)

var podDefects = map[Reason]PodDefect{
	ReasonUnrouted: PodUnrouted, ReasonMisrouted: PodMisrouted, ReasonDetached: PodDetached,
	ReasonRuleGone: PodRuleGone, ReasonTableEmpty: PodTableEmpty, ReasonUplinkDown: PodUplinkDown,
	ReasonConfined: PodConfined,
}

// PodDefect returns the name of a local pod's defect, or "" for another reason.
func (r Reason) PodDefect() PodDefect { return podDefects[r] }

// ReadReleasedDetail sets Reason and HasWorked in a result of release 2.1.0, which sent them only as text.
func (s *Service) ReadReleasedDetail() {
	if s.Name != CheckLocalPods || s.State != Failing {
		return
	}
	name, _ := ParsePodDefect(s.Detail)
	for reason, defect := range podDefects {
		if defect == name {
			s.Reason, s.HasWorked = reason, strings.HasSuffix(s.Detail, UnlikeBefore)
		}
	}
}

// PodDefect begins the Detail of a failing CheckLocalPods. Servers of release 2.1.0 read it from there.
type PodDefect string

// The defects.
const (
	PodUnrouted   PodDefect = "missing route"
	PodMisrouted  PodDefect = "wrong route"
	PodDetached   PodDefect = "detached link"
	PodRuleGone   PodDefect = "missing rule"
	PodTableEmpty PodDefect = "empty table"
	PodUplinkDown PodDefect = "interface down"
	PodConfined   PodDefect = "no way out"
)

// UnlikeBefore ends the Detail of a defect if the agent has seen the same pod without it.
const UnlikeBefore = ", unlike before"

// Describe returns the Detail for a defect and what was observed.
func (d PodDefect) Describe(observed string) string { return string(d) + ": " + observed }

// ParsePodDefect is the inverse of PodDefect.Describe.
func ParsePodDefect(detail string) (d PodDefect, observed string) {
	name, observed, _ := strings.Cut(detail, ": ")
	return PodDefect(name), observed
}

// WithoutBranchPods is the detail of an ok CheckLocalPods on a node with pods that it cannot judge.
const WithoutBranchPods = "pods with security groups of their own are not checked"

package oneshot

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"netchecker/cmd/internal/launch"
	"netchecker/internal/plural"
	"netchecker/mesh/diagnose"
)

// Status is the outcome of a check or of a run.
type Status string

// The statuses. A skipped check does not affect the run's status.
const (
	Passed  Status = "ok"
	Failed  Status = "failing"
	Unknown Status = "unknown"
	Skipped Status = "skipped"
)

// The names of the checks. They are the test cases of JUnit.
const (
	checkSetup       = "setup"
	checkNodes       = "nodes"
	checkPods        = "pods"
	checkReports     = "agent reports"
	checkPodNetwork  = "pod network"
	checkHostNetwork = "host network"
	checkMTU         = "MTU"
	checkDNS         = "DNS"
	checkClusterIP   = "ClusterIP"
	checkAPIServer   = "API server"
	checkNodePorts   = "NodePort"
	checkProxy       = "API server to pod"
	checkCoverage    = "coverage"
	checkWatch       = "interruptions"
	checkTimeout     = "timeout"
)

// The causes that do not come from a finding.
const (
	causeSetup         = "setup_failed"
	causeMissingRights = launch.CauseMissingRights
	causeNoNodes       = "no_nodes"
	causeNodeNotReady  = "node_not_ready"
	causeNotAdmitted   = launch.CauseNotAdmitted
	causeUnschedulable = launch.CauseUnschedulable
	causeImagePull     = launch.CauseImagePull
	causeCrash         = launch.CauseCrash
	causeNoPodNetwork  = "no_pod_network"
	causeProxy         = "apiserver_to_pod_blocked"
	causeUndiagnosed   = "undiagnosed"
	causePortInUse     = "port_in_use"
	causeNotOnNetwork  = "not_on_network"
	causeRequired      = "required_check_skipped"
	causeNothingTested = "nothing_tested"
	causeCoverageGap   = "coverage_gap"
	causeUnreachable   = "no_connection"
	causeTimeout       = launch.CauseTimeout
	causeInterrupted   = launch.CauseInterrupted
)

// Check is the result for one part of the network, or for one step of the test.
type Check struct {
	Name   string `json:"name"`
	Status Status `json:"status"`
	// Cause is empty unless the check fails or is unknown.
	Cause   string `json:"cause,omitempty"`
	Message string `json:"message"`

	// patience is how long status and cause must last to be final.
	patience time.Duration
	// isDiagnosed is set if the check stands for a finding, and rank is then its place among the findings.
	isDiagnosed bool
	rank        int
	// mayBeRevised is set for a finding that the server may still replace with a better one.
	mayBeRevised bool
}

func passed(name, message string) Check {
	return Check{Name: name, Status: Passed, Message: message, patience: steadyTime}
}

func skipped(name, message string) Check { return Check{Name: name, Status: Skipped, Message: message} }

func failed(name, cause, message string) Check {
	return Check{Name: name, Status: Failed, Cause: cause, Message: message, patience: silenceTime}
}

func unknown(name, cause, message string) Check {
	return Check{Name: name, Status: Unknown, Cause: cause, Message: message}
}

// waiting is a check that has no result yet.
func waiting(name, message string) Check { return unknown(name, causeTimeout, message).after(waitTime) }

func (c Check) after(patience time.Duration) Check {
	c.patience = patience
	return c
}

// Result is the outcome of a run.
type Result struct {
	// Status, Cause and Message are those of the check that decides the run.
	Status  Status    `json:"status"`
	Cause   string    `json:"cause,omitempty"`
	Message string    `json:"message"`
	Started time.Time `json:"started"`
	Seconds float64   `json:"seconds"`

	Checks        []Check            `json:"checks"`
	Findings      []diagnose.Finding `json:"findings"`
	Interruptions []Interruption     `json:"interruptions"`
	// Notes say what the test had to do without.
	Notes []string `json:"notes"`
	// Matrix is the text of netcheck matrix; empty if the mesh did not start.
	Matrix string `json:"matrix"`

	// Namespace is empty if nothing was created.
	Namespace string `json:"namespace"`
	Kept      bool   `json:"kept"`
	// Removal is the command that removes what is kept.
	Removal string `json:"-"`
	// Ports are the agents' probe and gossip ports.
	Ports []int `json:"ports,omitempty"`
	// Leftover says what the cleanup did not remove, and why.
	Leftover string `json:"leftover,omitempty"`
}

// NotStarted returns the result of a run that cannot begin.
func NotStarted(err error) *Result { return newResult(time.Now(), []Check{setupCheck(err)}) }

func newResult(began time.Time, checks []Check) *Result {
	r := &Result{Started: began.UTC().Truncate(time.Second), Checks: checks,
		Findings: []diagnose.Finding{}, Interruptions: []Interruption{}, Notes: []string{}}
	isTold := func(c Check) bool {
		return c.Cause != "" || c.Status == Passed && slices.Contains(networkChecks, c.Name)
	}
	if !slices.ContainsFunc(checks, isTold) {
		checks = append(checks, unknown(checkSetup, causeNothingTested, "No check of the network could run."))
		r.Checks = checks
	}
	decisive := slices.MinFunc(checks, func(a, b Check) int { return a.weight() - b.weight() })
	if decisive.Cause != "" {
		r.Status, r.Cause, r.Message = decisive.Status, decisive.Cause, decisive.Message
		if decisive.Cause == causeUndiagnosed || decisive.Cause == causeTimeout && decisive.Name != checkTimeout {
			r.Message = decisive.Name + ": " + r.Message
		}
		return r
	}
	var left []string
	for _, c := range checks {
		if c.Status == Skipped {
			left = append(left, c.Name)
		}
	}
	r.Status, r.Message = Passed, count(len(checks)-len(left), "check")+" passed"
	if len(left) > 0 {
		r.Message += "; skipped: " + strings.Join(left, ", ")
	}
	return r
}

// weight orders checks by how well they explain a run's status, the best first.
func (c *Check) weight() int {
	const step = 1 << 20 // more than there are findings
	switch {
	case c.isDiagnosed && c.Status == Failed:
		return c.rank
	case c.Status == Failed && c.Cause != causeUndiagnosed:
		return step
	case c.Status == Failed:
		return step + 1
	case c.Status == Unknown && c.Cause != causeTimeout:
		return step + 2
	case c.Status == Unknown:
		return step + 3
	}
	return step + 4
}

// setupError is an error with a cause of its own.
type setupError struct {
	cause string
	error
}

// Unwrap lets callers see the API server's status.
func (e *setupError) Unwrap() error { return e.error }

func setupCheck(err error) Check {
	if known, ok := errors.AsType[*setupError](err); ok {
		return unknown(checkSetup, known.cause, sentence(err.Error()))
	}
	return unknown(checkSetup, causeSetup, sentence(err.Error()))
}

// sentence capitalizes an error text, and ends it with a period unless it is a list.
func sentence(text string) string {
	if text != "" && text[0] >= 'a' && text[0] <= 'z' {
		text = strings.ToUpper(text[:1]) + text[1:]
	}
	if strings.Contains(text, "\n") {
		return text
	}
	return strings.TrimSuffix(text, ".") + "."
}

func count(n int, noun string) string { return plural.Count(n, noun) }

// enumerate names the first few items.
func enumerate(names []string) string {
	const few = 5
	if len(names) > few {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:few], ", "), len(names)-few)
	}
	return strings.Join(names, ", ")
}

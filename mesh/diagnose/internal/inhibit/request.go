package inhibit

import (
	"time"

	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/probe"
)

// Request is one agent's result for a service or an application check, with the way that its packets take.
type Request struct {
	finding.ResultID
	finding.Failure
	Route
	// Began is when the result's state began.
	Began time.Time
	// Lag is for how long after the end of a fault its failure may begin, and be reported.
	Lag time.Duration
	// Through are the results for what it depends on, such as the name server that resolves its target.
	Through []*probe.Service
}

// roundTrips are those of a probe, by its kind; one for the others.
var roundTrips = map[string]int{
	probe.ServiceTCP: 2, probe.ServiceDNSTCP: 2, probe.ServiceTLS: 3, probe.ServiceHTTP: 3,
}

// PacketsOf returns the probe of paths that has the protocol of a kind of service.
func PacketsOf(kind string) probe.Kind {
	switch kind {
	case probe.ServiceDNSUDP, probe.ServiceNTP:
		return probe.UDP
	case probe.ServiceICMP:
		return probe.ICMP
	}
	return probe.TCP
}

// FailureOf describes a result that is probed at an interval.
func FailureOf(s *probe.Service, interval time.Duration) finding.Failure {
	const (
		// A result turns bad after so many probes in a row, and its share is that of a window.
		inARow, window = 3, 20
		// A probe is late after the first time, and most have failed after the second.
		late, timeout = time.Second, 2500 * time.Millisecond
	)
	f := finding.Failure{
		Symptom: finding.NoAnswer, Packets: PacketsOf(s.Kind), RoundTrips: max(roundTrips[s.Kind], 1), Took: timeout,
		Share: shareOf(s), Probes: inARow + float64(s.Age/interval),
	}
	lost, _ := s.Loss.Ratio()
	isOnlySlow := s.Code == probe.CodeSlow && lost == 0
	switch {
	case s.State == probe.Failing:
	case f.Share < 1, isOnlySlow:
		f.Probes = min(f.Probes, window)
	default: // the age may be that of an earlier loss
		f.Probes, f.Took = inARow, late
	}
	if HasResponse(s) {
		f.Symptom = finding.Rejected
	} else if s.Code == probe.CodeSlow {
		f.Symptom, f.Took = finding.Late, max(s.RTT, late)
	}
	return f
}

// shareOf returns the share of a result's probes that now get no good answer.
func shareOf(s *probe.Service) float64 {
	if s.State >= probe.Degraded && s.Code != probe.CodeLoss {
		return 1
	}
	share, _ := s.Loss.Ratio()
	return share
}

// HasResponse reports whether a probe's result came from the service, or from the kernel in its place.
func HasResponse(s *probe.Service) bool {
	return s.Code == probe.CodeRefused || s.Code == probe.CodeReset || s.Code == probe.CodeBadAnswer
}

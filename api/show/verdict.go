package show

import (
	"netchecker/mesh/diagnose"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
)

// Verdict returns the state to show to a person. It includes the findings, because DNS can be down while every path
// is ok.
func Verdict(paths probe.State, open []diagnose.Finding) probe.State {
	if paths != probe.OK {
		return paths
	}
	for i := range open {
		if !open[i].Counts() {
			continue
		}
		switch open[i].Severity {
		case causes.Critical:
			return probe.Failing
		case causes.Warning:
			paths = probe.Degraded
		}
	}
	return paths
}

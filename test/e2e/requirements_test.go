package e2e

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"netchecker/test/oracle"
)

// requirement returns what the open findings lack, or "".
type requirement func(j *observed) string

// require makes a requirement that some finding must meet.
func require(name string, meets func(f *oracle.Finding) bool) requirement {
	return func(j *observed) string {
		if slices.ContainsFunc(j.open, func(f oracle.Finding) bool { return meets(&f) }) {
			return ""
		}
		return name
	}
}

// only requires a single finding, about node3 or about the cluster.
func only(scope string) requirement {
	return func(j *observed) string {
		if len(j.open) == 1 && j.open[0].Location.Scope == scope &&
			(scope == "cluster" || slices.Equal(j.open[0].Location.Nodes, []string{"node3"})) {
			return ""
		}
		return "a single finding of scope " + scope
	}
}

func hasCause(cause string) requirement {
	return require("the cause "+cause, func(f *oracle.Finding) bool { return f.Cause == cause })
}

func hasClaim(name string, meets func(c oracle.Claim) bool) requirement {
	return require(name, func(f *oracle.Finding) bool { return slices.ContainsFunc(f.Claims, meets) })
}

func checks(pattern string) requirement {
	return require("a check with "+pattern, func(f *oracle.Finding) bool {
		return regexp.MustCompile(pattern).MatchString(f.Check)
	})
}

func mentions(pattern string) requirement {
	return require("a summary with "+pattern, func(f *oracle.Finding) bool {
		return regexp.MustCompile(pattern).MatchString(f.Summary)
	})
}

func unless(holds bool, missing string) string {
	if holds {
		return ""
	}
	return missing
}

// isLocated also accepts a finding about a fault that breaks no path. The oracle then only rejects a wrong place.
func isLocated(j *observed) string {
	v := j.Verdict()
	return unless(v.Located || !v.Broke && len(j.open) > 0, "the place")
}

func isNamed(j *observed) string { return unless(j.Verdict().Named, "the cause") }

func isSilent(j *observed) string {
	return unless(len(j.report) == 0 && j.state == "ok" && !j.IsDisturbed(), "all ok, and never a finding")
}

// concludesAt requires a proven cause at one hop and no other.
func concludesAt(hop string) requirement {
	return hasClaim("a conclusion at "+hop, func(c oracle.Claim) bool {
		return c.Grade == "concluded" && slices.Equal(c.Hops, []string{hop})
	})
}

// neverReports requires that no finding has had a text in its kind, cause, summary or check.
func neverReports(text string) requirement {
	return func(j *observed) string {
		return unless(!strings.Contains(strings.Join(j.report, "\n"), text), "findings without "+text)
	}
}

// fails requires that UDP fails on a path.
func fails(path, source, destination string) requirement {
	probe := oracle.Selector{Path: path, Source: source, Destination: destination, Family: "ipv4", Probe: "udp"}
	return func(j *observed) string {
		isFailing := func(r oracle.Result) bool { return r.Selector == probe && r.State == "failing" }
		return unless(slices.ContainsFunc(j.results, isFailing), "a failing "+path+" path from "+source)
	}
}

// advises requires a remedy that matches a pattern, in its commands or its words.
func advises(pattern string) requirement {
	return require("a remedy with "+pattern, func(f *oracle.Finding) bool {
		return regexp.MustCompile(pattern).MatchString(fmt.Sprint(f.Remedy))
	})
}

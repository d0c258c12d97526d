package main

import (
	"fmt"

	"github.com/grafana/grafana-foundation-sdk/go/common"
)

// Every server exports the same series, and one that has just started reports all paths as unknown. Queries
// therefore take the max over servers, or the min for unknown.
const (
	pathState = "max by (source, destination, path, family) (netchecker_path_state)"
	allNodes  = "node:netchecker_node_info:topk"
	findings  = "netchecker_finding_since_timestamp_seconds"
)

// unaccepted counts the paths or agents in some states that no accepted finding accounts for.
func unaccepted(what, states string) string {
	all := fmt.Sprintf(`netchecker_%s{state=~"%s"}`, what, states)
	return fmt.Sprintf("(%s - netchecker_%s_accepted or %[1]s)", all, what)
}

func pathCounts() []query {
	return []query{
		{"failing", `sum(max by (path) (` + unaccepted("paths", "failing") + `))`},
		{"degraded", `sum(max by (path) (` + unaccepted("paths", "degraded") + `))`},
		{"unknown", `sum(min by (path) (` + unaccepted("paths", "unknown") + `))`},
	}
}

func overviewBoard() board {
	return board{
		name: "overview", title: "overview",
		description: "The state of the cluster's network: findings, nodes, services, latency and the server.",
		rows: []row{
			{"Now", currentPanels()}, {"Nodes and services", nodeListPanels()}, {"Over time", trendPanels()},
			{"Server", serverPanels()},
		},
	}
}

func currentPanels() []panel {
	gaps := func(blocking bool) string {
		return fmt.Sprintf(`count(max by (kind, subject) (netchecker_coverage_gap{blocking="%t"}))`+
			` or 0 * max(netchecker_paths)`, blocking)
	}
	return []panel{
		statPanel("State", "The worst state of all paths. If none is bad, it is unknown while some have no recent "+
			"report or a coverage gap is blocking. If all are ok, an open warning makes it degraded, and a critical "+
			"finding failing.",
			query{"State", `3 * group(` + unaccepted("paths", "failing") + ` > 0)` +
				` or 2 * group(` + unaccepted("paths", "degraded") + ` > 0)` +
				` or 0 * group(netchecker_coverage_gap{blocking="true"})` +
				` or (sum(min by (path) (` + unaccepted("paths", "unknown") + `)) == bool 0)` +
				` * (sum(netchecker_paths{state="ok"}) > bool 0)` +
				` * (3 * group(` + findings + `{severity="critical"})` +
				` or 2 * group(` + findings + `{severity="warning"}) or vector(1))`}).
			Mappings(mappings(pathStates)).ColorMode(common.BigValueColorModeBackground),
		statPanel("Paths", "The number of paths in each state, without accepted ones and those of absent nodes.",
			append(pathCounts(), query{"ok", `sum(max by (path) (netchecker_paths{state="ok"}))`})...).
			OverrideByName("failing", whenPositive("text", red)).
			OverrideByName("degraded", whenPositive("text", yellow)).
			OverrideByName("ok", whenPositive("text", green)).Span(7),
		countPanel("Open findings", "Diagnosed faults that have not ended.", red,
			"count(max by (kind, node, peer, network, cause) (netchecker_finding)) or 0 * max(netchecker_paths)"),
		countPanel("Agents not reporting", "Agents that should exist and have no recent report.", red,
			`sum(min by (network, state) (`+unaccepted("agents", "stale|absent")+`))`),
		statPanel("Coverage gaps", "What netchecker should watch and does not. A blocking gap can hide a fault; the "+
			"others delay detection or hide a cause. Run netcheck matrix for the list and the remedies.",
			query{"blocking", gaps(true)}, query{"other", gaps(false)}).
			OverrideByName("blocking", whenPositive("text", red)).OverrideByName("other", whenPositive("text", yellow)),
		statPanel("Rules", "Whether Prometheus evaluates netchecker's rules, which the tables of nodes need.",
			query{"Rules", "group(" + allNodes + ") or 0 * group(netchecker_node_info)"}).
			Mappings(mappings([]state{{"not loaded", red}, {"loaded", green}})).Span(3),
		findingsTable(findings),
	}
}

func nodeListPanels() []panel {
	const services = "min by (node, network, service, kind) (netchecker_service_up)"
	// Below detail=full, a service that works has no series for each agent.
	const agents = "(max by (service, kind) (netchecker_service_agents) or count by (service, kind) (" + services + "))"
	return []panel{
		nodesTable(allNodes).Span(15),
		tablePanel("Services", "DNS, the API server and the targets of -services: how many agents get no answer, "+
			"of those that have a recent result.",
			column{title: "Service", label: "service"},
			column{title: "Kind", label: "kind"},
			column{title: "Failing", expr: "sum by (service, kind) (1 - " + services + ") or 0 * " + agents,
				style: countCell(red)},
			column{title: "Agents", expr: agents},
		).SortBy(descending("Failing")).Span(9).Height(10),
	}
}

func trendPanels() []panel {
	const traffic = "rate(netchecker_agent_traffic_bytes_total[$__rate_interval])"
	return []panel{
		graphPanel("Paths that are not ok", "The number of paths in each state.", "none", pathStates, pathCounts()...),
		graphPanel("Bad paths by kind", "The number of degraded and failing paths. If host-to-host stays at zero, "+
			"the fault is in the pod network.", "none", pathKinds,
			query{"{{path}}", `sum by (path) (max by (path, state) (netchecker_paths{state=~"degraded|failing"}))`}),
		graphPanel("Round-trip time", "The mean of all UDP probes over five minutes."+needsAgents, "s", pathKinds,
			query{"{{path}}", `path_probe:netchecker_agent_rtt_seconds:mean5m{probe="udp"}`}),
		graphPanel("Probes lost", "The share of all probes that failed over five minutes."+needsAgents,
			"percentunit", nil, query{"{{probe}}", "probe:netchecker_agent_probes_lost:ratio_rate5m"}),
		graphPanel("Loss by network", "The share of regular probes between nodes that got no answer.",
			"percentunit", nil, query{"{{network}}", lostShare("zone", "", "network")}),
		graphPanel("Loss by service", "The share of regular probes that failed, for the 20 worst services.",
			"percentunit", nil, query{"{{service}} {{kind}} {{network}}",
				ranked("topk", 20, lostShare("service", "", "service, kind, network"))}),
		graphPanel("Latency of services", "The time until DNS, the API server and the other targets answer, over five "+
			"minutes. A timeout counts with the time waited, and the scale ends at 2.5 s. A quick error, such as a "+
			"refusal or SERVFAIL, shows only in Loss by service."+needsAgents, "s", nil,
			quantiles("{{service}} {{kind}} {{network}}",
				"service_kind_network_le:netchecker_service_duration_seconds_bucket:rate5m")...).Span(24),
		graphPanel("Traffic per node", "The mean of what a node's agents send and get in reply, by kind."+needsAgents,
			"Bps", nil, query{"{{kind}}", "sum by (kind) (" + traffic + ") / scalar(count(count by (node) (" +
				"netchecker_agent_info)))"}),
		graphPanel("Traffic by zone", "The traffic of all agents, by the zone of its other end. Cloud providers may "+
			"charge for other."+needsAgents, "Bps", nil, query{"{{zone}}", "sum by (zone) (" + traffic + ")"}),
	}
}

func serverPanels() []panel {
	return []panel{
		timelinePanel("Server health", "Whether each server can write reports and history, and has a current list of "+
			"the agents that should exist.", upStates,
			query{"store {{instance}}", "min by (instance) (netchecker_store_up)"},
			query{"history {{instance}}", "min by (instance) (netchecker_history_up)"},
			query{"agent list {{instance}}", "min by (instance) (netchecker_pods_current)"}).Span(10),
		graphPanel("Rejected messages", "Rows and reports that the servers rejected, by reason.", "cps", nil,
			query{"{{reason}}", "sum by (reason) (rate(netchecker_rows_refused_total[$__rate_interval])" +
				" + rate(netchecker_reports_refused_total[$__rate_interval]))"}).Span(10),
		statPanel("Not exported", "Bad paths and findings beyond the server's limit on series, which for paths "+
			"is 0 with detail=nodes. Above zero, the tables are incomplete.",
			query{"bad paths", "max(netchecker_paths_without_series)"},
			query{"findings", "max(netchecker_findings_without_series)"}).
			OverrideByFieldType("number", whenPositive("text", yellow)).Height(8),
	}
}

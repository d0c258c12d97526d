package main

import (
	"fmt"

	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
)

const selectedNodes = allNodes + `{zone=~"$zone",node=~"$node"}`

// onSelected keeps the series whose label names a selected node.
func onSelected(label, expr string) string {
	nodes := selectedNodes
	if label != "node" {
		nodes = fmt.Sprintf(`label_replace(%s, %q, "$1", "node", "(.*)")`, nodes, label)
	}
	return fmt.Sprintf("(%s and on (%s) %s)", expr, label, nodes)
}

// byAgent sums an agent's own series, which have no node label, for each selected agent and the further labels.
func byAgent(expr, labels string) string {
	return fmt.Sprintf("sum by (node, network%s) (%s * on (job, instance) group_left (node, network) %s)",
		labels, expr, onSelected("node", "netchecker_agent_info"))
}

// ranked keeps the n series with the highest (topk) or lowest (bottomk) mean over the displayed time. Ranking each
// point by itself would draw fragments of any number of series.
func ranked(rank string, n int, expr string) string {
	return fmt.Sprintf("%s and %s(%d, avg_over_time((%[1]s)[$__range:$__interval] @ end()))", expr, rank, n)
}

// withZones gives nodes without a zone a placeholder, because Grafana makes no column for a missing label.
func withZones(expr string, labels ...string) string {
	for _, label := range labels {
		expr = fmt.Sprintf(`label_replace(%s, %q, "no zone", %[2]q, "")`, expr, label)
	}
	return expr
}

func nodesBoard() board {
	return board{
		name: "nodes", title: "zones and nodes",
		description: "Paths between zones and between nodes, and the findings, services and agents of selected nodes.",
		variables: []*dashboard.QueryVariableBuilder{
			multiVariable("zone", "Zone", "netchecker_node_info", "zone"),
			multiVariable("node", "Node", `netchecker_node_info{zone=~"$zone"}`, "node"),
		},
		rows: []row{{"Zones", zonePanels()}, {"Nodes", nodePanels()}, {"Services and agents", agentPanels()}},
	}
}

func zonePanels() []panel {
	nodes := withZones(allNodes+`{zone=~"$zone"}`, "zone")
	paths := func(aggregation, state string) string {
		return fmt.Sprintf(`sum by (zone) (%s by (node, network) (netchecker_node_paths{state=%q})`+
			` * on (node) group_left (zone) %s)`, aggregation, state, nodes)
	}
	roundTrips := quantiles("{{source_zone}} → {{destination_zone}} {{network}}",
		`source_zone_destination_zone_network_le:netchecker_zone_rtt_seconds_bucket:rate5m{source_zone=~"$zone"}`)
	for i, q := range roundTrips {
		roundTrips[i].expr = withZones(ranked("topk", 20, "("+q.expr+" >= 0)"), "source_zone", "destination_zone")
	}
	return []panel{
		tablePanel("Zones", "The number of nodes in each zone, and of the paths from them in each state.",
			column{title: "Zone", label: "zone"},
			column{title: "Nodes", expr: "count by (zone) (" + nodes + ")"},
			column{title: "Failing", expr: paths("max", "failing"), style: countCell(red)},
			column{title: "Degraded", expr: paths("max", "degraded"), style: countCell(yellow)},
			column{title: "Unknown", expr: paths("min", "unknown"), style: countCell(grey)},
			column{title: "OK", expr: paths("max", "ok")},
		).SortBy(descending("Failing", "Degraded", "Unknown")),
		matrixPanel("Zone to zone", "The worst path from each zone (rows) to each zone (columns)."+perPath,
			"source_zone", "destination_zone",
			withZones(`source_zone_destination_zone:netchecker_path_state:worst{source_zone=~"$zone"}`,
				"source_zone", "destination_zone")),
		graphPanel("Round-trip time between zones", "The 99th percentile and the median over five minutes, for the 20 "+
			"slowest pairs. Above 6 zones, * stands for all others."+needsAgents, "s", nil, roundTrips...),
		graphPanel("Loss between zones", "The share of regular probes without an answer, for the 20 worst pairs.",
			"percentunit", nil, query{"{{source_zone}} → {{destination_zone}} {{network}}",
				withZones(ranked("topk", 20,
					lostShare("zone", `{source_zone=~"$zone"}`, "source_zone, destination_zone, network")),
					"source_zone", "destination_zone")}),
	}
}

func nodePanels() []panel {
	const worst = "source_destination:netchecker_path_state:worst"
	const pairs = "(" + worst + `{source_zone=~"$zone",source=~"$node"} or ` +
		worst + `{destination_zone=~"$zone",destination=~"$node"})`
	const pairState = `netchecker_pair_state{network_name=""}`
	all := "max by (source, destination) (" + onSelected("source", pairState) + " or " +
		onSelected("destination", pairState) + " or on (source, destination) " + pairs + ")"
	// One dead node among 5,000 would otherwise make a table of 25 million cells. The rank is the distance from
	// ok, which is 1, since unknown is 0.
	matrix := fmt.Sprintf("%s and on (source) topk(50, sum by (source) ((%[1]s - 1) ^ 2))"+
		" and on (destination) topk(50, sum by (destination) ((%[1]s - 1) ^ 2))", all)
	count := func(condition string) string {
		return fmt.Sprintf("sum by (source, destination) ((%s > 1) %s) and on (source, destination) %s",
			pathState, condition, pairs)
	}
	const pair = "var-source=${__data.fields.From}&var-destination="
	return []panel{
		findingsTable(onSelected("node", findings) + " or " + onSelected("peer", findings) +
			" or " + findings + `{node=""}`),
		matrixPanel("Node to node", "The worst path from each node (rows) to each node (columns), for the 50 worst "+
			"of both."+perPath, "source", "destination", matrix,
			links("Show this pair", "pair", pair+"${__field.name}")).Span(24).Height(12),
		graphPanel("Loss by node", "The share of regular probes from and to a node without an answer, for the 20 "+
			"worst.", "percentunit", nil, query{"{{node}} {{network}}",
			ranked("topk", 20, onSelected("node", lostShare("node", "", "node, network")))}).Span(24),
		nodesTable(selectedNodes).Span(15),
		tablePanel("Bad pairs", "Pairs with degraded or failing paths from or to the selected nodes.",
			column{title: "From", label: "source", style: []property{nodeLink()}},
			column{title: "To", label: "destination",
				style: []property{links("Show this pair", "pair", pair+"${__value.raw}")}},
			column{title: "Failing", expr: count("== bool 3"), style: countCell(red)},
			column{title: "Degraded", expr: count("== bool 2"), style: countCell(yellow)},
		).SortBy(descending("Failing", "Degraded")).NoValue("None, or detail=nodes").Span(9).Height(10),
	}
}

func agentPanels() []panel {
	const agent = "{{node}}/{{network}}"
	rate := func(selector string) string { return "rate(" + selector + "[$__rate_interval])" }
	mean := func(histogram, by string) string {
		name := "netchecker_" + histogram + "_seconds"
		return fmt.Sprintf("(sum by (%s) (%s) / (sum by (%[1]s) (%[3]s) > 0))",
			by, rate(name+"_sum"), rate(name+"_count"))
	}
	return []panel{
		timelinePanel("Services", "The 40 service probes that failed most. A gap has no recent result, or "+
			"below detail=full it may be ok.", upStates,
			query{agent + " {{service}} {{kind}}", ranked("bottomk", 40,
				"min by (node, network, service, kind) "+onSelected("node", "netchecker_service_up"))},
		).PerPage(20).Span(24).Height(12),
		graphPanel("Latency of services by agent", "The mean time until a service answers or times out, for the 20 "+
			"slowest."+needsAgents, "s", nil, query{agent + " {{service}} {{kind}}",
			ranked("topk", 20, onSelected("node", mean("service_duration", "node, network, service, kind")))}),
		graphPanel("Round-trip time by agent", "The mean to all other nodes, for the 20 slowest."+needsAgents, "s", nil,
			query{agent, ranked("topk", 20, onSelected("node", mean("zone_rtt", "node, network")))}),
		graphPanel("Bad paths by node", "Degraded and failing paths from each of the 20 worst nodes.", "none", nil,
			query{"{{node}}", ranked("topk", 20, "sum by (node) (max by (node, network, state) "+
				onSelected("node", `netchecker_node_paths{state=~"degraded|failing"}`)+")")}),
		graphPanel("Probes lost by agent", "The share of failed probes of the 20 worst agents."+needsAgents,
			"percentunit", nil, query{agent, ranked("topk", 20, byAgent(rate("netchecker_agent_probes_lost_total"), "")+
				" / ("+byAgent(rate("netchecker_agent_probes_sent_total"), "")+" > 0)")}),
		graphPanel("Agents that fail their self-check", "Agents that lose loopback probes, lack CPU time or overflow "+
			"their buffers. Their bad paths count as unknown."+needsAgents, "none", nil,
			query{"{{reason}}", "sum by (reason) (" + byAgent("netchecker_agent_doubt", ", reason") + ")"}),
		graphPanel("Messages not delivered directly", "Rows and reports that a peer relayed or that reached no "+
			"server, for the 20 worst agents."+needsAgents, "cps", nil,
			query{agent + " {{way}}", ranked("topk", 20,
				byAgent(rate(`netchecker_agent_deliveries_total{way=~"relayed|failed"}`), ", way"))}),
	}
}

package main

import (
	"fmt"

	"github.com/grafana/grafana-foundation-sdk/go/common"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
)

// direction is one of the two ordered pairs of the selected nodes.
type direction struct{ from, to string }

func (d direction) title(what string) string { return what + " from " + d.from + " to " + d.to }

func (d direction) series(metric, matchers string) string {
	return fmt.Sprintf(`%s{source=%q,destination=%q,path=~"$path"%s}`, metric, d.from, d.to, matchers)
}

// ofPair returns a metric of detail=pairs, which covers all kinds of path.
func (d direction) ofPair(metric string) string {
	return fmt.Sprintf(`max(%s{network_name="",source=%q,destination=%q})`, metric, d.from, d.to)
}

// bothWays puts a panel and that of the opposite direction side by side.
func bothWays(build func(direction) panel) []panel {
	return []panel{build(direction{"$source", "$destination"}), build(direction{"$destination", "$source"})}
}

func pairBoard() board {
	const either = `=~"$source|$destination"}`
	return board{
		name: "pair", title: "pair",
		description: "State, loss, round-trip time and probes from one node to another, and back.",
		variables: []*dashboard.QueryVariableBuilder{
			variable("source", "From", "netchecker_node_info", "node"),
			variable("destination", "To", "netchecker_node_info", "node"),
			multiVariable("path", "Path", "netchecker_paths", "path"),
		},
		rows: []row{
			{"State", append(bothWays(statePanel), findingsTable(findings+"{node"+either+" or "+
				findings+"{peer"+either+" or "+findings+`{node=""}`))},
			{"Loss and round-trip time", append(bothWays(lossPanel), bothWays(rttPanel)...)},
			{"Probes", append(bothWays(probesPanel), bothWays(lostProbesPanel)...)},
			{"Both nodes", endPanels()},
		},
	}
}

func statePanel(d direction) panel {
	return timelinePanel(d.title("State"), "The state of each path."+perPath, pathStates,
		query{"{{path}} {{family}}", "max by (path, family) (" + d.series("netchecker_path_state", "") + ")"},
		query{"all paths", d.ofPair("netchecker_pair_state")}).NoValue(noSeries)
}

func lossPanel(d direction) panel {
	dashed := func(pattern ...float64) []property {
		style := common.LineStyle{Fill: new(common.LineStyleFillDash), Dash: pattern}
		return []property{{Id: "custom.lineStyle", Value: style}}
	}
	return graphPanel(d.title("Loss"), "The share of UDP probes lost on the way there (forward), on the way back "+
		"(return) and in all (round_trip)."+perPath, "percentunit", pathKinds,
		query{"{{path}} {{family}} {{direction}}",
			"max by (path, family, direction) (" + d.series("netchecker_path_loss_ratio", `,probe="udp"`) + ")"},
		query{"all paths and probes over 5 min", d.ofPair("netchecker_pair_loss_ratio")}).NoValue(noSeries).
		OverrideByRegexp(".* forward", dashed(10, 10)).OverrideByRegexp(".* return", dashed(2, 6))
}

func lostProbesPanel(d direction) panel {
	return graphPanel(d.title("Probes lost"), "The share of regular probes without an answer."+
		perPath+" Above 100 nodes this panel is empty.", "percentunit", pathKinds,
		query{"{{path}} {{family}}", lostShare("path", d.series("", ""), "path, family")},
		query{"all paths over 5 min", d.ofPair("netchecker_pair_loss_ratio")}).NoValue(noSeries)
}

func rttPanel(d direction) panel {
	return graphPanel(d.title("Round-trip time"), "Of the UDP probes. A failing path has none. That of the pod "+
		"network is the slowest of its three kinds of path."+perPath, "s", pathKinds,
		query{"{{path}} {{family}}",
			"avg by (path, family) (" + d.series("netchecker_path_rtt_seconds", `,probe="udp"`) + ")"},
		query{"{{network}} network", d.ofPair("netchecker_pair_rtt_seconds") + " by (network)"}).NoValue(noSeries)
}

func probesPanel(d direction) panel {
	return timelinePanel(d.title("Probes"), "Whether each kind of probe is answered. If udp fails, the path is "+
		"failing; if only mtu or tcp fails, it is degraded; icmp does not count."+perPath, upStates,
		query{"{{path}} {{family}} {{probe}}",
			"min by (path, family, probe) (" + d.series("netchecker_path_up", "") + ")"},
		query{"all paths", d.ofPair("netchecker_pair_state") + " == 1"}).NoValue(noSeries).Height(12)
}

// endPanels show what exists at every detail and size.
func endPanels() []panel {
	const either = `{node=~"$source|$destination"}`
	const buckets = "netchecker_zone_rtt_seconds_bucket" + either
	return []panel{
		graphPanel("Loss of both nodes", "The share of regular probes without an answer, from and to all other nodes.",
			"percentunit", nil, query{"{{node}} {{network}}", lostShare("node", either, "node, network")}),
		graphPanel("Round-trip time of both nodes", "The 99th percentile and the median to all other nodes."+
			needsAgents, "s", nil, quantiles("{{node}} {{network}}",
			"sum by (node, network, le) (rate("+buckets+"[$__rate_interval]))")...),
	}
}

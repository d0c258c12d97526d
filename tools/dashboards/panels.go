package main

import (
	"fmt"

	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/cog/variants"
	"github.com/grafana/grafana-foundation-sdk/go/common"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/prometheus"
	"github.com/grafana/grafana-foundation-sdk/go/stat"
	"github.com/grafana/grafana-foundation-sdk/go/statetimeline"
	"github.com/grafana/grafana-foundation-sdk/go/timeseries"
)

// Sentences for the descriptions of panels that can be empty for a reason other than health.
const (
	needsAgents = " Needs the agents' metrics."
	perPath     = " Degraded and failing paths have series, and up to 100 nodes all paths are summed up by pair. " +
		"A missing one is ok or unknown. With detail=full every path has series up to 30 nodes, and with " +
		"detail=nodes none has."
)

// noSeries stands in an empty panel of pairs or paths.
const noSeries = "No series at this detail or size"

// quantiles returns the 99th percentile and the median of the rates of buckets.
func quantiles(legend, buckets string) []query {
	return []query{
		{legend + " p99", "histogram_quantile(0.99, " + buckets + ")"},
		{legend + " median", "histogram_quantile(0.5, " + buckets + ")"},
	}
}

// query is a PromQL expression and the name of its series.
type query struct{ legend, expr string }

// lostShare returns the share of lost probes by some labels, from the counters of a subject such as node. Servers and
// agents count the same probes, which leaves the share as it is.
func lostShare(subject, matchers, by string) string {
	rate := func(what string) string {
		return fmt.Sprintf("sum by (%s) (rate(netchecker_%s_probes_%s_total%s[$__rate_interval]))",
			by, subject, what, matchers)
	}
	return fmt.Sprintf("(%s / (%s > 0))", rate("lost"), rate("sent"))
}

// mode is how Grafana runs a query and shapes its result.
type mode int

const (
	overTime mode = iota
	// instant keeps the last value of a server that has gone from looking current.
	instant
	// instantTable also turns labels into columns.
	instantTable
)

func refID(i int) string { return string(rune('A' + i)) }

func targets(m mode, queries []query) []cog.Builder[variants.Dataquery] {
	var out []cog.Builder[variants.Dataquery]
	for i, q := range queries {
		target := prometheus.NewDataqueryBuilder().Datasource(datasource()).RefId(refID(i)).Expr(q.expr).
			EditorMode(prometheus.QueryEditorModeCode).Instant()
		switch m {
		case overTime:
			target.Range().LegendFormat(q.legend)
		case instant:
			target.LegendFormat(q.legend)
		case instantTable:
			target.Format(prometheus.PromQueryFormatTable)
		}
		out = append(out, target)
	}
	return out
}

// statPanel shows current values, in grey unless a mapping or an override gives them a colour.
func statPanel(title, description string, queries ...query) *stat.PanelBuilder {
	return stat.NewPanelBuilder().Title(title).Description(description).Span(4).Height(4).
		Targets(targets(instant, queries)).Unit("none").NoValue("unknown").ColorScheme(fixedColor(grey)).
		GraphMode(common.BigValueGraphModeNone).Orientation(common.VizOrientationAuto).
		ReduceOptions(common.NewReduceDataOptionsBuilder().Calcs([]string{"lastNotNull"}))
}

// countPanel shows one count, in a colour if it is not zero.
func countPanel(title, description, color, expr string) *stat.PanelBuilder {
	return statPanel(title, description, query{title, expr}).Span(3).
		OverrideByName(title, whenPositive("text", color))
}

func legend() *common.VizLegendOptionsBuilder {
	return common.NewVizLegendOptionsBuilder().ShowLegend(true).
		DisplayMode(common.LegendDisplayModeList).Placement(common.LegendPlacementBottom)
}

// graphPanel draws series over time. A series whose name contains a state or a kind of path has that colour.
func graphPanel(title, description, unit string, colors []state, queries ...query) *timeseries.PanelBuilder {
	p := timeseries.NewPanelBuilder().Title(title).Description(description).Span(12).Height(8).
		Targets(targets(overTime, queries)).Unit(unit).Min(0).Legend(legend()).
		Tooltip(common.NewVizTooltipOptionsBuilder().Mode(common.TooltipDisplayModeMulti).
			Sort(common.SortOrderDescending)).
		ColorScheme(dashboard.NewFieldColorBuilder().Mode(dashboard.FieldColorModeIdPaletteClassic))
	for _, s := range colors {
		p.OverrideByRegexp(".*"+s.name+".*", []property{colored(s.color)})
	}
	return p
}

// timelinePanel draws states over time. The colour mode must be fixed: with thresholds, which are the default,
// Grafana replaces each value with its threshold's label and ignores the mappings.
func timelinePanel(title, description string, states []state, queries ...query) *statetimeline.PanelBuilder {
	return statetimeline.NewPanelBuilder().Title(title).Description(description).Span(12).Height(8).
		Targets(targets(overTime, queries)).ColorScheme(fixedColor(grey)).Mappings(mappings(states)).
		MergeValues(true).ShowValue(common.VisibilityModeAuto).Legend(legend()).
		Tooltip(common.NewVizTooltipOptionsBuilder().Mode(common.TooltipDisplayModeSingle).Sort(common.SortOrderNone))
}

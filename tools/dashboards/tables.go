package main

import (
	"fmt"

	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/common"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/table"
)

// column shows either a label or the values of a query. Rows of several queries are merged by their labels, so
// each query must return a series for every row.
type column struct {
	title, label, expr string
	style              []property
}

// The options of Grafana's transformations, for which the SDK has no types.
type (
	mergeOptions    struct{}
	organizeOptions struct {
		Include map[string]bool   `json:"includeByName,omitempty"`
		Index   map[string]int    `json:"indexByName,omitempty"`
		Rename  map[string]string `json:"renameByName"`
	}
	sortField struct {
		Field string `json:"field"`
	}
	sortOptions struct {
		Sort []sortField `json:"sort"`
	}
	matrixOptions struct {
		Row    string `json:"rowField"`
		Column string `json:"columnField"`
		Value  string `json:"valueField"`
		Empty  string `json:"emptyValue"`
	}
)

type transformation = dashboard.DataTransformerConfig

type sortOrder = []cog.Builder[common.TableSortByFieldState]

func ascending(title string) sortOrder {
	return sortOrder{common.NewTableSortByFieldStateBuilder().DisplayName(title)}
}

func descending(titles ...string) (out sortOrder) {
	for _, title := range titles {
		out = append(out, common.NewTableSortByFieldStateBuilder().DisplayName(title).Desc(true))
	}
	return out
}

func emptyTable(title, description string) *table.PanelBuilder {
	return table.NewPanelBuilder().Title(title).Description(description).Span(12).Height(8).
		ColorScheme(fixedColor("transparent")).MinWidth(80).
		Footer(common.NewTableFooterOptionsBuilder().Reducer([]string{"sum"}))
}

func tablePanel(title, description string, columns ...column) *table.PanelBuilder {
	var queries []query
	for _, c := range columns {
		if c.expr != "" {
			queries = append(queries, query{expr: c.expr})
		}
	}
	p := emptyTable(title, description).Targets(targets(instantTable, queries)).
		NoValue("None reported").OverrideByFieldType("string", []property{{Id: "noValue", Value: ""}})
	organize := organizeOptions{Include: map[string]bool{}, Index: map[string]int{}, Rename: map[string]string{}}
	values := 0
	for i, c := range columns {
		field := c.label
		if c.expr != "" {
			if field = "Value"; len(queries) > 1 {
				field += " #" + refID(values)
			}
			values++
		}
		organize.Include[field], organize.Index[field], organize.Rename[field] = true, i, c.title
		if len(c.style) > 0 {
			p.OverrideByName(c.title, c.style)
		}
	}
	return p.WithTransformation(transformation{Id: "merge", Options: mergeOptions{}}).
		WithTransformation(transformation{Id: "organize", Options: organize})
}

// matrixPanel shows path states with one row for each value of the label from, and one column for each of to.
func matrixPanel(title, description, from, to, expr string, cell ...property) *table.PanelBuilder {
	cell = append(cell, cellBackground(), property{Id: "mappings", Value: mappings(pathStates)})
	return emptyTable(title, description).Targets(targets(instantTable, []query{{expr: expr}})).
		NoValue(noSeries).OverrideByFieldType("number", []property{{Id: "noValue", Value: ""}}).
		WithTransformation(transformation{Id: "sortBy", Options: sortOptions{[]sortField{{to}}}}).
		WithTransformation(transformation{Id: "groupingToMatrix", Options: matrixOptions{from, to, "Value", "null"}}).
		WithTransformation(transformation{Id: "organize", Options: organizeOptions{
			Rename: map[string]string{from + `\` + to: "From"},
		}}).
		SortBy(ascending("From")).Align(common.FieldTextAlignmentCenter).
		OverrideByFieldType("number", cell).OverrideByName("From", []property{width(220)})
}

// findingsTable lists the findings that an expression over netchecker_finding_since_timestamp_seconds selects.
func findingsTable(selected string) *table.PanelBuilder {
	// The prefix makes the column sort by rank; the mapping hides it.
	expr := "1000 * min by (severity, kind, node, peer, network, cause, summary) (" + selected + ")"
	ranks := map[string]dashboard.ValueMappingResult{}
	for i, s := range []state{{"critical", red}, {"warning", yellow}, {"info", skyBlue}} {
		rank := fmt.Sprintf("%d %s", i+1, s.name)
		expr = fmt.Sprintf(`label_replace(%s, "severity", %q, "severity", %q)`, expr, rank, s.name)
		ranks[rank] = dashboard.ValueMappingResult{Text: &s.name, Color: &s.color}
	}
	return tablePanel("Findings", "Open findings. The cause is empty if the evidence does not prove one.",
		column{title: "Severity", label: "severity",
			style: []property{{Id: "mappings", Value: valueMap(ranks)}, cellBackground(), width(90)}},
		column{title: "Since", expr: expr, style: []property{{Id: "unit", Value: "dateTimeFromNow"}, width(140)}},
		column{title: "Node", label: "node", style: []property{nodeLink(), width(160)}},
		column{title: "Peer", label: "peer", style: []property{nodeLink(), width(160)}},
		column{title: "Kind", label: "kind", style: []property{width(160)}},
		column{title: "Cause", label: "cause", style: []property{width(190)}},
		column{title: "Summary", label: "summary", style: longText()},
	).SortBy(ascending("Severity")).Span(24).Height(7)
}

// longText lets the reader open a cell whose text is cut off.
func longText() []property { return []property{{Id: "custom.inspect", Value: true}} }

// nodesTable counts the paths of the nodes that a selector of node:netchecker_node_info:topk matches.
func nodesTable(nodes string) *table.PanelBuilder {
	count := func(title, color, expr string) column {
		expr = fmt.Sprintf("(%s) * on (node) group_left (zone) %s or 0 * %[2]s", expr, nodes)
		return column{title: title, expr: expr, style: countCell(color)}
	}
	inbound := count("Bad inbound", red,
		`count by (node) (label_replace(`+pathState+` > 1, "node", "$1", "destination", "(.*)"))`)
	inbound.expr = "(" + inbound.expr + `) unless on () netchecker_detail_info{detail="nodes"}` // or it would be 0
	return tablePanel("Nodes",
		"Paths from each node by state, and degraded or failing paths to it. Host is host-to-host, pod the three "+
			"other kinds. The paths from a node whose agents do not report are unknown, as are those from and to "+
			"a node that joins, is in maintenance or leaves. With detail=nodes, the paths to a node are not counted.",
		column{title: "Node", label: "node", style: []property{nodeLink(), width(220)}},
		column{title: "Zone", label: "zone"},
		count("Failing (host)", red, `max by (node) (netchecker_node_paths{state="failing",network="host"})`),
		count("Failing (pod)", red, `max by (node) (netchecker_node_paths{state="failing",network="pod"})`),
		count("Degraded", yellow, `sum by (node) (max by (node, network) (netchecker_node_paths{state="degraded"}))`),
		count("Unknown", grey, `sum by (node) (min by (node, network) (netchecker_node_paths{state="unknown"}))`),
		inbound,
	).SortBy(descending("Failing (host)", "Failing (pod)", "Degraded", "Unknown")).Height(10)
}

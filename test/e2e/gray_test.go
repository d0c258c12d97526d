//go:build lab

package e2e

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/test/lab"
	"netchecker/test/support/stall"
)

// grayRow is a case of TestGrayFaults. One without faults must stay ok.
type grayRow struct {
	name   string
	faults []lab.Gray
	// blockedTunnel is a node that also drops the tunnel's packets.
	blockedTunnel int
	// mustBeCheap limits the traffic while the fault is known.
	mustBeCheap bool
}

// grayRows begins with those that take longest.
func grayRows() []grayRow {
	const ms = time.Millisecond
	row := func(name string, f lab.Gray) grayRow { return grayRow{name: name, faults: []lab.Gray{f}} }
	lossTo := func(node int, share float64) lab.Gray {
		return lab.Gray{Sort: lab.PacketLoss, Node: node, Direction: lab.Inbound, Share: share}
	}
	return []grayRow{
		row("dns", lab.Gray{Sort: lab.QueryLoss, Share: 0.02}),
		row("corruption", lab.Gray{Sort: lab.Corruption, Node: 7, Direction: lab.Inbound, Share: 0.02}),
		row("node-0.3", lossTo(7, 0.003)),
		row("size", lab.Gray{Sort: lab.LossBySize, Node: 7, Direction: lab.BothWays, Share: 0.05}),
		row("outages", lab.Gray{Sort: lab.Outages, Node: 7, Length: 1500 * ms, Period: 30 * time.Second}),
		row("node-1", lossTo(7, 0.01)),
		{name: "quiet"},
		{name: "three", faults: []lab.Gray{lossTo(7, 0.1), lossTo(10, 0.02)}, blockedTunnel: 4},
		row("rack", lab.Gray{Sort: lab.PacketLoss, Rack: 2, Direction: lab.BothWays, Share: 0.01}),
		{name: "member", faults: []lab.Gray{{Sort: lab.FlowLoss, Rack: 2, Direction: lab.BothWays, Share: 0.125}},
			mustBeCheap: true},
		row("stalls", lab.Gray{Sort: lab.Stalls, Node: 7, Length: 150 * ms, Period: 2 * time.Second}),
		row("speed", lab.Gray{Sort: lab.SlowLink, Node: 7}),
	}
}

// chosenRows returns the rows of a list of names, which may repeat.
func chosenRows(t *testing.T, list string) (rows []grayRow) {
	all := grayRows()
	if list == "all" {
		return all
	}
	var names []string
	for _, row := range all {
		names = append(names, row.name)
	}
	for name := range strings.SplitSeq(list, ",") {
		at := slices.Index(names, name)
		if at < 0 {
			t.Fatalf("no row %q: want all, or some of %s", name, strings.Join(names, ","))
		}
		rows = append(rows, all[at])
	}
	return rows
}

// TestGrayFaults runs the rows that NETCHECKER_GRAY names, each in a lab of 12 nodes in three racks, NETCHECKER_LABS at
// a time. The quiet row lasts NETCHECKER_QUIET minutes.
func TestGrayFaults(t *testing.T) {
	list, isSet := os.LookupEnv("NETCHECKER_GRAY")
	if !isSet {
		t.Skip("make gray runs it")
	}
	rows := chosenRows(t, list)
	table := make([]string, len(rows))
	inLabs(numberFrom(t, "NETCHECKER_LABS", 1), len(rows), func(i int) {
		var figures string
		passed := t.Run(rows[i].name, func(t *testing.T) {
			stall.RetryOnce(t, func(t *testing.T) []string {
				run := startGray(t, rows[i])
				run.try()
				figures = run.figures()
				return run.finish()
			})
		})
		table[i] = fmt.Sprintf("TABLE | %s | %v | %s |", rows[i].name, passed, cmp.Or(figures, "did not finish"))
	})
	fmt.Println("TABLE | row | passed | s to open | s to name | s to close | s not ok while healthy | " +
		"kB/s a node, healthy | with the fault | findings |")
	fmt.Println(strings.Join(table, "\n"))
}

//go:build lab

package e2e

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"netchecker/test/lab"
)

// The names of several faults.
const (
	// allFaults are all that the chosen data plane has.
	allFaults = "all"
	// beyondFaults and planesFaults are those of the tables beyond and planeFaults.
	beyondFaults, planesFaults = "beyond", "planes"
)

// choice is what make faults tries, of each table.
type choice struct {
	named    []verdict
	reported []reportedFault
	onPlanes map[lab.Plane][]planeFault
	// hasWholeTables is set if no fault was picked by its name. Only then is a rate meaningful.
	hasWholeTables bool
}

// chosenFaults returns the faults of NETCHECKER_FAULTS on NETCHECKER_PLANE, or nil if the former is unset.
func chosenFaults(t *testing.T) *choice {
	if _, isSet := os.LookupEnv("NETCHECKER_FAULTS"); !isSet {
		return nil
	}
	c, err := choose(listFrom("NETCHECKER_FAULTS"), os.Getenv("NETCHECKER_PLANE"))
	if err != nil {
		t.Fatal("wrong: ", err)
	}
	return c
}

// choose returns an error if a name selects nothing. Without a plane, each fault is tried wherever a table has it.
func choose(names []string, plane string) (*choice, error) {
	var cfg lab.Config
	if err := cfg.SetPlane(plane); err != nil {
		return nil, err
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("no fault is chosen: want %s, or some names", allFaults)
	}
	used := map[string]bool{}
	isChosen := func(fault string, sets ...string) (is bool) {
		for _, name := range append(sets, fault, allFaults) {
			if slices.Contains(names, name) {
				used[name], is = true, true
			}
		}
		return is
	}
	c := &choice{onPlanes: map[lab.Plane][]planeFault{}}
	c.named = slices.Concat(
		filter(verdicts, func(v verdict) bool { return v.isOn(cfg) && isChosen(v.fault) }),
		filter(beyond, func(v verdict) bool { return v.isOn(cfg) && isChosen(v.fault, beyondFaults) }))
	if plane == "" { // each of these has its own
		c.reported = filter(reportedFaults(), func(r reportedFault) bool { return isChosen(r.fault) })
	}
	for on, faults := range planeFaults {
		if plane != "" && string(on) != cfg.Network() {
			continue
		}
		if chosen := filter(faults, func(p planeFault) bool { return isChosen(p.fault, planesFaults) }); chosen != nil {
			c.onPlanes[on] = chosen
		}
	}
	for _, name := range names {
		if !used[name] {
			return nil, fmt.Errorf("no table of test/e2e has the fault %q for the data plane %q", name, plane)
		}
	}
	c.hasWholeTables = slices.Contains(names, allFaults) || slices.Equal(names, []string{planesFaults})
	return c, nil
}

// least returns the percentage that a rate must reach, or noRate if the faults were picked.
func (c *choice) least(percent int) int {
	if c == nil || !c.hasWholeTables {
		return noRate
	}
	return percent
}

func filter[T any](list []T, keep func(T) bool) (kept []T) {
	for _, item := range list {
		if keep(item) {
			kept = append(kept, item)
		}
	}
	return kept
}

// isOn reports whether a fault can be injected on the data plane of a configuration. Those of agents are not the lab's.
func (v *verdict) isOn(cfg lab.Config) bool {
	cfg.Nodes = max(v.least, 3)
	f, err := lab.FindFault(v.fault)
	return err != nil || f.On(cfg)
}

func TestChoose_RejectsANameThatSelectsNothing(t *testing.T) {
	for _, c := range []struct{ names, plane string }{
		{"", ""}, {"typo", ""}, {"node-dead typo", ""}, {"all typo", ""}, {"node-dead", "typo"},
		{"fw-8472-in", "calico-bgp"}, {"acl-port-range", "calico-bgp"}, {"planes", "calico-ipip"},
	} {
		if got, err := choose(strings.Fields(c.names), c.plane); err == nil {
			t.Errorf("%q on %q chooses %+v", c.names, c.plane, got)
		}
	}
}

func TestChoose_AllIsEveryRowOfEveryTable(t *testing.T) {
	c, err := choose([]string{allFaults}, "")
	if err != nil {
		t.Fatal(err)
	}
	hasAllRows := maps.EqualFunc(c.onPlanes, planeFaults, func(a, b []planeFault) bool { return len(a) == len(b) })
	if len(c.named) != len(verdicts)+len(beyond) || len(c.reported) != len(reportedFaults()) || !hasAllRows {
		t.Errorf("%d named and %d reported faults; all rows of planes: %t", len(c.named), len(c.reported), hasAllRows)
	}
	for plane := range planeFaults {
		var cfg lab.Config
		if err := cfg.SetPlane(string(plane)); err != nil || cfg.Network() != string(plane) {
			t.Errorf("planeFaults has %s, which is called %s (%v)", plane, cfg.Network(), err)
		}
	}
}

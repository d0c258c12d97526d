package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"netchecker/mesh"
	"netchecker/mesh/diagnose"
	"netchecker/probe"
	"netchecker/test/lab"
	"netchecker/test/oracle"
	"netchecker/test/replay"
)

const capturesDir = "testdata/kernels"

func (r *kernelRow) captureFile(kernel string) string {
	return fmt.Sprintf("%s_%s_%s.zst", kernel, r.plane, r.fault)
}

// TestReplay_KernelRows judges the rows of make test-kernels by what agents sent in the guest.
func TestReplay_KernelRows(t *testing.T) {
	for _, r := range kernelRows() {
		for _, kernel := range []string{linux61, linux510} {
			if !r.hasCapture(kernel) {
				continue
			}
			t.Run(kernel+"/"+r.plane+"/"+r.fault, func(t *testing.T) {
				t.Logf("recorded by: make test-kernels RECORD=1 KERNEL=%s PLANE=%s FAULTS=%s", kernel, r.plane, r.fault)
				j := r.replay(t, kernel)
				for _, failure := range failuresOf(j.Verdict()) {
					t.Error(failure)
				}
				for _, text := range r.lacks(j) {
					t.Error("lacks", text)
				}
			})
		}
	}
}

// hasCapture holds for every row on Linux 6.1, and for the faults that pass on another kernel.
func (r *kernelRow) hasCapture(kernel string) bool {
	return kernel == linux61 || r.fault != healthy && slices.Contains(r.passesOn, kernel)
}

func (r *kernelRow) replay(t *testing.T, kernel string) *observed {
	capture, err := replay.Load(filepath.Join(capturesDir, r.captureFile(kernel)))
	if err != nil {
		t.Fatal(err)
	}
	playback, err := capture.Play(diagnose.Input{NodePort: lab.ServerNodePort})
	if err != nil {
		t.Fatal(err)
	}
	j := &observed{Trial: oracle.Trial{Nodes: strings.Fields(allNodes), Server: "node1", DNS: "node2"}}
	if r.fault != healthy {
		j.Damage = []oracle.Damage{r.truth}
	}
	for _, round := range playback.Rounds {
		if round.At < capture.Fault {
			continue
		}
		var open []oracle.Finding
		text, err := json.Marshal(round.Findings)
		if err := errors.Join(err, json.Unmarshal(text, &open)); err != nil {
			t.Fatal(err)
		}
		j.state, j.results = round.View.State().String(), resultsIn(round.View)
		j.Observe(round.At, j.results, open)
		j.noteFindings(round.At - capture.Fault)
	}
	t.Logf("%v; %d experiments were not in the capture\n%s",
		j.Verdict(), playback.Unanswered, strings.Join(j.report, "\n"))
	return j
}

// resultsIn is resultsOf for a view.
func resultsIn(v *mesh.View) (list []oracle.Result) {
	add := func(s oracle.Selector, state probe.State, loss probe.Loss) {
		hasLoss := loss != 0 && loss != probe.LossUnknown
		list = append(list, oracle.Result{Selector: s, State: state.String(), HasLoss: hasLoss})
	}
	for p := range v.Paths(mesh.Filter{}) {
		for kind, status := range p.Probes {
			add(oracle.Selector{Path: p.Kind().String(), Source: p.Source.Node, Destination: p.Destination.Node,
				Family: p.Family.String(), Probe: probe.Kind(kind).String()}, status.State, status.Loss)
		}
	}
	for i := range v.Len() {
		row, _ := v.RowOf(i)
		if row == nil {
			continue
		}
		for _, s := range row.Services {
			add(oracle.Selector{Path: oracle.Service, Source: row.Source.Node, Destination: s.Name,
				Probe: row.Source.Network.String()}, s.State, s.Loss)
		}
	}
	return list
}

//go:build lab

package e2e

import (
	"fmt"
	"sync"
	"testing"

	"netchecker/test/lab"
	"netchecker/test/lab/cluster"
	"netchecker/test/support/stall"
)

// commonFaults cover every part of a node and of the network between nodes. They are injected at node3 and node4 of
// five. With paths, in the notation of expect, the matrix must show the fault on exactly those.
var commonFaults = []struct{ fault, paths string }{
	{"fw-8472-in", "PP,HP 3<>* failing"},
	// Only the server's own node reaches it then, and its agents relay for the others.
	{"fw-8472-all", "PP,HP *>* failing"},
	{"ip-forward-0", "PP 3<>* failing; HP *>3 failing; PH 3>* failing"},
	{"sg-pair", "HH,PP,HP,PH 3<>4 failing"},
	// Chance decides whether three of these losses stand in a row.
	{"loss", "HH,PP,HP,PH 3<>4 degraded|failing"},
	{"mtu-fabric-low", "HH,PP,HP 3<>* degraded"},
	{"mtu-flannel-low", "PP,HP 3>* degraded"},
	// TCP stalls where what it sends must pass the low link: the 8 KiB echo of node3's pods and of those who ask them.
	{"mtu-pmtud-blackhole", "PP,HP 3>* degraded; PP,HP *>3 degraded|ok"},
	{"tcp-syn-drop", "HH,PP,HP,PH *>3 degraded"},
	{"agent-dead", "PP,HP *>3 failing; HPL 3 failing; PP,PH 3>* unknown; PHL 3 unknown"},
	{"node-dead", "HH,PP,HP,PH *>3 failing; HH,PP,HP,PH 3>* unknown; HPL,PHL 3 unknown"},
	{fault: "dup-podcidr-sameip"},
	{fault: "docker0-overlaps-nodenet"},
	{fault: "firewalld"},
	{fault: "kubeproxy-rules-gone"},
}

// tryCommonFaults injects each common fault once, and judges both its finding and its paths. Faults follow each other
// in one lab, as in an operator's drill. There are two labs, since each finding of such a series stays for a minute.
func tryCommonFaults(t *testing.T, scores map[string][]score) {
	const labs = 2
	var mu sync.Mutex
	cfg := lab.Config{Nodes: 5}
	inLabs(labs, labs, func(i int) {
		t.Run(fmt.Sprint("lab", i+1), func(t *testing.T) {
			c := startBusy(t, cfg)
			for _, f := range commonFaults[i*len(commonFaults)/labs : (i+1)*len(commonFaults)/labs] {
				t.Run(f.fault, func(t *testing.T) {
					s := tryCommonFault(t, c, f.fault, f.paths)
					mu.Lock()
					defer mu.Unlock()
					scores[f.fault] = append(scores[f.fault], s)
				})
			}
		})
	})
}

func tryCommonFault(t *testing.T, c *cluster.Cluster, fault, wantPaths string) score {
	var paths expectation
	if wantPaths != "" {
		var err error
		if paths, err = expect(c.Lab.Nodes(), wantPaths); err != nil {
			t.Fatal(err)
		}
	}
	return scoreTrial(t, func(t *testing.T) score {
		return judgeWithPaths(t, c, verdictOf(fault), []int{3, 4}, patience, paths)
	})
}

// scoreTrial fails the test unless the fault gets a full score, and returns the score that counts.
func scoreTrial(t *testing.T, try func(*testing.T) score) (s score) {
	isScored := false
	stall.RetryOnce(t, func(t *testing.T) []string {
		s = try(t)
		isScored = true
		return s.failures()
	})
	if !isScored { // the fault could not be injected, and the trial has reported why
		t.SkipNow()
	}
	return s
}

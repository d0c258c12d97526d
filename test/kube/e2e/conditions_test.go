package e2e

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"
)

// nodeConditions switches the conditions of nodes on, breaks the network of one node and of all, and switches them
// off again.
func nodeConditions(t *testing.T, w *world) {
	m := w.pager(t, w.serverNode(t))
	w.redeploy(t, "NODE_CONDITIONS=true", "ALERTMANAGER_URLS="+m.url)
	t.Logf("True on all nodes %.1f s after the server was ready", w.awaitNetworks(t, "True", "").Seconds())

	victim := w.victim(t)
	cutOverlay(t, w, victim)
	t.Logf("False after %.1f s", w.awaitNetworks(t, "True", victim.Name).Seconds())
	described := w.kubectl(t, "describe", "node", victim.Name)
	_, conditions, _ := strings.Cut(described, "Conditions:\n")
	conditions, _, _ = strings.Cut(conditions, "Addresses:")
	t.Logf("kubectl describe node %s:\n%s", victim.Name, conditions)
	if !strings.Contains(conditions, "OverlayBroken") {
		t.Error("a person does not see the reason")
	}
	w.sameSentence(t, m, victim.Name)
	mend(t, w, victim)
	await(t, "no alert", func() error {
		if alerts, err := m.alerts(t.Context()); err != nil || strings.TrimSpace(alerts) != "[]" {
			return fmt.Errorf("%s %w", alerts, err)
		}
		return nil
	})
	w.kubectl(t, "wait", "--for=condition=NetcheckerNetworkReady", "node/"+victim.Name, "--timeout=3m")
	w.awaitAllOK(t)

	for _, n := range w.Nodes {
		cutOverlay(t, w, n)
	}
	w.neverFalse(t)
	for _, n := range w.Nodes {
		mend(t, w, n)
	}
	w.awaitAllOK(t)
	w.awaitNetworks(t, "True", "")

	w.redeploy(t)
	w.awaitNetworks(t, "", "")
}

// redeploy runs the script again with other variables.
func (w *world) redeploy(t *testing.T, env ...string) {
	t.Helper()
	if _, err := w.script(t.Context(), env...); err != nil {
		t.Fatal(err)
	}
	w.rolledOut(t)
	w.awaitAllOK(t)
}

// networks is the status of each node's condition, "" for none.
func (w *world) networks(t *testing.T) map[string]string {
	t.Helper()
	out := w.kubectl(t, "get", "nodes", "-o",
		`jsonpath={range `+
			`.items[*]}{.metadata.name}={.status.conditions[?(@.type=="NetcheckerNetworkReady")].status}{"\n"}{end}`)
	by := map[string]string{}
	for line := range strings.Lines(out) {
		node, status, _ := strings.Cut(strings.TrimSpace(line), "=")
		by[node] = status
	}
	return by
}

// awaitNetworks waits until all nodes have a status, but for the broken one, which must be False.
func (w *world) awaitNetworks(t *testing.T, status, broken string) time.Duration {
	t.Helper()
	want := map[string]string{}
	for _, n := range w.Nodes {
		want[n.Name] = status
	}
	if broken != "" {
		want[broken] = "False"
	}
	return await(t, "conditions", func() error {
		if got := w.networks(t); !maps.Equal(got, want) {
			return fmt.Errorf("conditions %v, want %v", got, want)
		}
		return nil
	})
}

// neverFalse wants no node to be False until the server has said that too many are broken, nor for a while after.
func (w *world) neverFalse(t *testing.T) {
	t.Helper()
	check := func() {
		t.Helper()
		if now := w.networks(t); slices.Contains(slices.Collect(maps.Values(now)), "False") {
			t.Errorf("while the network of all nodes is broken: %v", now)
		}
	}
	took := await(t, "the Event", func() error {
		check()
		if w.kubectl(t, "get", "events", "-A", "--field-selector=reason=TooManyNodes", "-o", "name") == "" {
			return errors.New("no Event says that too many nodes are broken")
		}
		return nil
	})
	t.Logf("said after %.1f s", took.Seconds())
	for range 20 {
		check()
		time.Sleep(500 * time.Millisecond)
	}
}

package oneshot

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"

	"netchecker/api/client"
	"netchecker/mesh/coverage"
	"netchecker/mesh/diagnose"
)

// overview is the answer of /api/v1/overview.
type overview struct {
	Paths map[string]client.Counts
	Nodes []struct {
		Name      string
		Pod, Host struct{ State string }
	}
	Findings []diagnose.Finding
	Coverage coverage.Report
}

// service is an entry of /api/v1/services.
type service struct {
	Name, Kind string
	Pod, Host  client.Counts
	Problems   []struct{ Node, Network, Address, State, Error, Detail string }
}

// meshState is one observation of the running mesh.
type meshState struct {
	overview
	Services []service

	nodes *nodeSet
	// agents are those that run on ready nodes, and silent those of them without a current report.
	agents, silent []workload
	hostRefusal    string
	probes         probeCounts
	proxy          Check
}

// checkServer passes once the server runs.
func (r *run) checkServer(ctx context.Context) []Check {
	pods, err := r.listPods(ctx)
	if err != nil {
		return lostContact(err)
	}
	server := workload{app: serverApp}
	c, running := pods.check([]workload{server})
	if len(running) > 0 {
		r.install.server, c = pods.pods[server], c.after(0)
	}
	return []Check{c}
}

// checkMesh observes the cluster and the mesh once.
func (r *run) checkMesh(ctx context.Context) []Check {
	nodes, err := r.listNodes(ctx)
	if err != nil {
		return lostContact(err)
	}
	pods, err := r.listPods(ctx)
	if err != nil {
		return lostContact(err)
	}
	m := &meshState{nodes: nodes, hostRefusal: r.install.hostRefusal}
	var wanted []workload
	for _, node := range nodes.ready {
		wanted = append(wanted, workload{podAgentApp, node})
		if m.hostRefusal == "" {
			wanted = append(wanted, workload{hostAgentApp, node})
		}
	}
	started, running := pods.check(wanted)
	checks := []Check{nodes.check(), started}
	if m.agents = running; len(running) == 0 {
		return checks
	}
	if err := r.readMesh(ctx, m); err != nil {
		return append(checks, lostContact(err)...)
	}
	m.proxy, r.last = r.checkProxy(ctx, pods, running), m
	return append(checks, m.judge()...)
}

func (r *run) readMesh(ctx context.Context, m *meshState) (err error) {
	if err := r.readJSON(ctx, "/api/v1/overview", nil, &m.overview); err != nil {
		return err
	}
	if err := r.readJSON(ctx, "/api/v1/services", nil, &struct{ Services *[]service }{&m.Services}); err != nil {
		return err
	}
	reporting := map[workload]bool{}
	for _, n := range m.Nodes {
		reporting[workload{podAgentApp, n.Name}] = n.Pod.State == "reporting"
		reporting[workload{hostAgentApp, n.Name}] = n.Host.State == "reporting"
	}
	m.silent = slices.DeleteFunc(slices.Clone(m.agents), func(w workload) bool { return reporting[w] })
	if m.probes, err = r.countProbes(ctx, m); err != nil || r.watch == nil {
		return err
	}
	return r.readHistory(ctx, m.nodes)
}

func (r *run) read(ctx context.Context, path string, query url.Values) (*bytes.Buffer, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	body := &bytes.Buffer{}
	return body, r.server.Get(ctx, path, query, body)
}

func (r *run) readJSON(ctx context.Context, path string, query url.Values, into any) error {
	body, err := r.read(ctx, path, query)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(body.Bytes(), into); err != nil {
		return fmt.Errorf("answer of %s: %w", path, err)
	}
	return nil
}

// describe adds the findings, interruptions and matrix to a result.
func (r *run) describe(ctx context.Context, result *Result) {
	if r.watch != nil {
		result.Interruptions = r.watch.interruptions()
	}
	if r.last == nil {
		return
	}
	result.Findings = append(result.Findings, r.last.Findings...)
	ctx, cancel := context.WithTimeout(ctx, requestTimeout/3)
	defer cancel()
	if text, err := r.read(ctx, "/api/v1/matrix", url.Values{"format": {"text"}}); err == nil {
		result.Matrix = text.String() // the checks stand without it
	}
}

func lostContact(err error) []Check {
	return []Check{unknown(checkSetup, causeUnreachable, sentence("no results: "+err.Error())).after(silenceTime)}
}

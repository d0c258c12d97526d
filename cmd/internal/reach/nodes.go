package reach

import (
	"bytes"
	"context"
	"encoding/json"
	"net/url"
	"slices"
	"time"

	"netchecker/api/client"
	"netchecker/api/show"
	"netchecker/mesh"
)

// meshLimit bounds all questions to an installed server.
const meshLimit = 3 * time.Second

// askMesh reads what an installed server knows of the ways to the endpoints' nodes.
func (r *run) askMesh(ctx context.Context) {
	f := r.facts
	ctx, cancel := context.WithTimeout(ctx, meshLimit)
	defer cancel()
	for _, path := range f.nodePaths() {
		var text bytes.Buffer
		var e show.Explanation
		query := url.Values{"source": {f.source.Spec.NodeName}, "destination": {path.to}}
		err := r.Server.Get(ctx, "/api/v1/explain", query, &text)
		if err == nil {
			err = json.Unmarshal(text.Bytes(), &e)
		}
		if err != nil {
			f.noMesh = err.Error()
			return
		}
		path.state, path.findings = f.stateOf(path, e.Pairs), e.Findings
		f.nodes = append(f.nodes, path)
	}
}

// nodePaths returns the paths of the mesh that the connections share, those of failing endpoints first.
func (f *facts) nodePaths() (list []nodePath) {
	network := func(isHost bool) mesh.Network {
		if isHost {
			return mesh.Host
		}
		return mesh.Pod
	}
	for _, e := range slices.Concat(f.failing(), f.endpoints) {
		from, to := network(f.source.Spec.HostNetwork), network(e.pod == nil || e.pod.Spec.HostNetwork)
		kind, isProbed := mesh.KindOf(from, to), e.node != "" && (e.node != f.source.Spec.NodeName || from != to)
		if isProbed && !slices.ContainsFunc(list, func(p nodePath) bool { return p.to == e.node }) {
			list = append(list, nodePath{to: e.node, kind: kind.String()})
		}
	}
	return list[:min(len(list), maxEndpoints)]
}

// stateOf returns the worst state of a path in the families that were tried.
func (f *facts) stateOf(path nodePath, pairs []json.RawMessage) string {
	order := []string{"ok", "unknown", "degraded", "failing"}
	worst := -1
	for _, text := range pairs {
		var p client.Pair
		if json.Unmarshal(text, &p) != nil || p.Source != f.source.Spec.NodeName || p.Path != path.kind {
			continue
		}
		isTried := func(e endpoint) bool { return e.addr.Addr().Is4() == (p.Family == mesh.IPv4.String()) }
		if slices.ContainsFunc(f.endpoints, isTried) {
			worst = max(worst, slices.Index(order, p.State))
		}
	}
	if worst < 0 {
		return "unknown"
	}
	return order[worst]
}

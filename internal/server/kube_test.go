package server

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"netchecker/api/original"
	"netchecker/internal/server/frontend"
	"netchecker/internal/server/store"
	"netchecker/internal/server/trust"
	"netchecker/mesh"
	"netchecker/mesh/matrix"
	"netchecker/mesh/roster"
)

func member(node string, life roster.Life) roster.Member {
	return roster.Member{Agent: mesh.Agent{Name: "netchecker-agent-" + node, Key: mesh.Key{Node: node}}, Life: life}
}

func TestVouchedRoster_IsTheSameForRequestsThatComeTogether(t *testing.T) {
	all := &roster.Roster{Agents: slices.Repeat([]roster.Member{member("made-up", roster.Alive)}, 10000)}
	var cache vouchedRoster
	var requests sync.WaitGroup
	got := make([]*roster.Roster, 32)
	for i := range got {
		requests.Go(func() { got[i] = cache.get(func() *roster.Roster { return all }) })
	}
	requests.Wait()
	if distinct := len(slices.Compact(got)); distinct != 1 {
		t.Errorf("%d copies of one roster", distinct)
	}
}

func TestVouchedFor_LeavesOutStrangers(t *testing.T) {
	named, proven := member("named", roster.Alive), member("proven", roster.Alive)
	named.Vouched, proven.Badge.Proof = true, roster.Proven
	told := vouchedFor(&roster.Roster{Agents: []roster.Member{member("made-up", roster.Alive), named, proven}})
	if len(told.Agents) != 2 || told.Agents[0].Node != "named" || told.Agents[1].Node != "proven" {
		t.Errorf("agents are told of %v", told.Agents)
	}
}

// staleCluster has no pods, and that list is outdated while err is set.
type staleCluster struct {
	frontend.PodsOnly
	err error
}

func (*staleCluster) Expected(time.Time) ([]original.ExpectedPod, error) { return nil, nil }
func (c *staleCluster) PodsStale(time.Time) error                        { return c.err }

func TestAnswersSayThatThePodsAreTheLastKnown(t *testing.T) {
	cluster := &staleCluster{}
	face, err := frontend.New(frontend.Config{
		Store: store.NewMemory(), Matrix: matrix.New(), Auth: trust.AuthNone, Log: slog.New(slog.DiscardHandler),
		Cluster: cluster,
	})
	if err != nil {
		t.Fatal(err)
	}
	handler := face.API.Handler()
	get := func(path string) *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, httptest.NewRequestWithContext(context.Background(), http.MethodGet, path, nil))
		return w
	}
	for _, path := range []string{"/api/v1/agents/", "/api/v1/connectivity_check"} {
		if said := get(path).Header().Get(original.KubernetesErrorHeader); said != "" {
			t.Errorf("%s with a current list: %q", path, said)
		}
	}
	cluster.err = errors.New("pods are those of 10:00 (5m0s ago): connection refused")
	for _, path := range []string{"/api/v1/agents/", "/api/v1/connectivity_check"} {
		if said := get(path).Header().Get(original.KubernetesErrorHeader); said != cluster.err.Error() {
			t.Errorf("%s: %q", path, said)
		}
	}
	if w := get("/readyz"); w.Code != http.StatusOK || !strings.Contains(w.Body.String(), cluster.err.Error()) {
		t.Errorf("/readyz: %d %s", w.Code, w.Body)
	}
}

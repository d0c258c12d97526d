package agent

import (
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"netchecker/api/client"
	"netchecker/api/wire"
	"netchecker/mesh"
	core "netchecker/mesh/agent"
	"netchecker/probe/evidence"
)

// For minutes, gossip may hear a server that has died. Meanwhile the other one got the evidence of all agents again
// with each row, whether it wanted any or not.
func TestAServerIsNotToldWhatAnotherHasNotHeard(t *testing.T) {
	codec, tables := mesh.NewCodec(), mesh.Tables{}
	var told []bool
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		row, err := codec.Decode(body, &tables)
		if err != nil {
			t.Error(err)
			return
		}
		if told = append(told, row.Evidence != nil); row.Evidence != nil && row.EvidenceAge < time.Minute {
			t.Errorf("told as %v old, was read a minute ago", row.EvidenceAge)
		}
		json.NewEncoder(w).Encode(wire.RowAnswer{HoldEvidence: true})
	}))
	defer s.Close()
	dead := httptest.NewServer(nil)
	dead.Close()
	self := mesh.Agent{
		Name: "a", Key: mesh.Key{Node: "node1"}, IPv4: netip.MustParseAddr("10.0.0.1"), ProbePort: 8095, Boot: 1,
	}
	p, err := core.NewPlan(&mesh.Roster{Agents: []mesh.Member{{Agent: self}}}, self)
	if err != nil {
		t.Fatal(err)
	}
	a := &Agent{log: slog.New(slog.DiscardHandler), codec: codec, client: client.New(client.Config{Name: self.Name}),
		evidenceNews: make(chan struct{}, 1), identity: &identity{}}
	defer a.client.Close()
	a.plan.Store(p)
	a.packed.Store(&core.Reading{Packed: evidence.Pack(&evidence.Snapshot{}), At: time.Now().Add(-time.Minute)})
	states := map[string]*serverState{s.URL: {}, dead.URL: {}}
	for i := range 3 {
		row := mesh.NewRow(self, p.Table)
		row.Sequence, row.Interval = uint64(i+1), mesh.MinRowInterval
		row.Seal()
		for url, state := range states {
			took := a.postRow(t.Context(), strings.TrimPrefix(url, "http://"), state, nil, row)
			if took != (url == s.URL) {
				t.Errorf("taken by %s: %v", url, took)
			}
		}
	}
	if len(told) != 3 || !told[0] || told[1] || told[2] {
		t.Errorf("rows that told what was read: %v", told)
	}
}

func TestNoRowGoesEarlyForADeadServer(t *testing.T) {
	news := &core.Reading{}
	a := &Agent{serverStates: map[string]*serverState{"alive": {}, "dead": {}}}
	a.serverStates["alive"].Told(news, "", time.Now())
	a.packed.Store(news)
	a.answering.Store(&[]string{"alive"})
	if a.wantsEvidence() {
		t.Error("a row is sent for evidence that only a dead server lacks")
	}
	a.answering.Store(&[]string{})
	if !a.wantsEvidence() {
		t.Error("no server answers, and none is told as soon as it could be")
	}
}

package client_test

import (
	"errors"
	"net/http"
	"testing"
	"time"

	"netchecker/api/client"
	"netchecker/api/wire"
	"netchecker/mesh"
)

func newUpdate(t *testing.T, sequence uint64) (*mesh.Update, *mesh.Index) {
	dest := mesh.Dest{Key: mesh.Key{Node: "node2"}}.ID()
	change := mesh.Change{Dest: dest, Cell: mesh.Cell{States: 1}}
	return &mesh.Update{
		Head: mesh.Row{Source: newRow(t, sequence).Source, Sequence: sequence, Interval: time.Second},
		Base: sequence - 1, Changes: []mesh.Change{change}, Digest: change.Digest(),
	}, mesh.NewIndex([]mesh.DestID{dest})
}

// The server has no roster, so it knows no index.
func TestPostUpdate_IsRelayedAndGuessesAnIndexOnce(t *testing.T) {
	s, at := newServer(t)
	_, peer := newPeer(t, "node2", at)
	c := newClient(t)
	breakWay(t, c, at, false)
	for sequence := uint64(1); sequence <= 3; sequence++ {
		u, index := newUpdate(t, sequence)
		answer, way, err := c.PostUpdate(t.Context(), at, []string{peer}, u, index, 0)
		if err != nil || way.Via != peer || !answer.Authentic || answer.Ack.Sequence != sequence {
			t.Fatalf("update %d %s: %+v, %v", sequence, way, answer, err)
		}
	}
	if got := s.Rows(); got.Relayed != 3 || got.Refused[wire.UnknownTable] != 1 {
		t.Errorf("%+v", got)
	}
}

func TestPostUpdate_Errors(t *testing.T) {
	for _, tt := range []struct {
		name      string
		status    int
		isRelayed bool
		want      error
		after     time.Duration
	}{
		{"a server that knows only rows", http.StatusBadRequest, false, client.ErrNoUpdates, 0},
		{"one that knows only reports", http.StatusNotFound, false, client.ErrNoRows, 0},
		{"one that is behind", http.StatusServiceUnavailable, false, client.ErrBusy, 9 * time.Second},
		{"a relay that says so", http.StatusServiceUnavailable, true, client.ErrBusy, time.Second},
	} {
		t.Run(tt.name, func(t *testing.T) {
			at := listen(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				if tt.after > 0 {
					w.Header().Set("Retry-After", "9")
				}
				w.WriteHeader(tt.status)
			}))
			_, peer := newPeer(t, "node2", at)
			c := newClient(t, func(c *client.Config) { c.Keys = nil })
			if tt.isRelayed {
				breakWay(t, c, at, false)
			}
			u, index := newUpdate(t, 1)
			_, _, err := c.PostUpdate(t.Context(), at, []string{peer}, u, index, 0)
			if !errors.Is(err, tt.want) || client.RetryAfter(err) != tt.after {
				t.Errorf("got %v and a wait of %v, want %v and %v", err, client.RetryAfter(err), tt.want, tt.after)
			}
		})
	}
}

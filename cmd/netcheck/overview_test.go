package main

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"netchecker/mesh"
)

// asReleased returns the URL of a proxy that removes the verdict from the server's answers.
func (w *world) asReleased() string {
	proxy := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		res, err := http.Get(w.url + r.URL.RequestURI())
		if err != nil {
			w.t.Error(err)
			return
		}
		defer res.Body.Close()
		var answer map[string]json.RawMessage
		if err := json.NewDecoder(res.Body).Decode(&answer); err != nil {
			w.t.Error(err)
		}
		maps.DeleteFunc(answer, func(key string, _ json.RawMessage) bool { return strings.HasPrefix(key, "verdict") })
		out.Header().Set("Content-Type", "application/json")
		out.WriteHeader(res.StatusCode)
		json.NewEncoder(out).Encode(answer)
	}))
	w.t.Cleanup(proxy.Close)
	return proxy.URL
}

func TestCheck_ShowsTheNotes(t *testing.T) {
	w := newWorld(t)
	w.pass(false)
	w.matrix.SetAcceptance(mesh.Acceptance{
		ReloadNote: "Typo\n\x1b", Entries: []mesh.AcceptedEntry{{State: mesh.EntryMatched, Note: "Wide"}},
	})
	w.says("check", 0, "ok: 30 paths between 3 nodes note: Typo?? note: Wide")
	w.says("check -o json", 0, `"verdict":"ok","notes":["Typo??","Wide"]`)
	w.says("check --server "+w.asReleased(), 0, "ok: 30 paths between 3 nodes note: Wide")
}

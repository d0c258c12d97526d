package server

import (
	"log/slog"
	"testing"

	"netchecker/mesh"
	"netchecker/mesh/diagnose"
)

func TestDiagnosis_NotifiesOnceAnEntryHasExpired(t *testing.T) {
	opened, known := 0, map[string]bool{}
	d := &diagnosis{s: &Server{log: slog.New(slog.DiscardHandler)}}
	d.listeners = append(d.listeners, func(f diagnose.Finding) {
		if f.Accepted == nil {
			opened++
		}
	})
	for want, entry := range []*mesh.AcceptedEntry{{Number: 1}, nil} {
		for range 2 {
			d.publish([]diagnose.Finding{{ID: "same", Accepted: entry}}, known)
		}
		if len(d.findings()) != 1 || len(d.unaccepted()) != want || opened != want {
			t.Errorf("with the entry %v: %d to notify of, opened %d times", entry, len(d.unaccepted()), opened)
		}
	}
}

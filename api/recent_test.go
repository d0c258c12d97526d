package api_test

import (
	"testing"
	"time"

	"netchecker/mesh"
)

func TestOnlyALargeMeshIsShownAsItWasAMomentAgo(t *testing.T) {
	for nodes, isShared := range map[int]bool{499: false, 500: true} {
		f := serve(t, nil)
		registry := mesh.NewRegistry(time.Hour, time.Hour)
		for n := range nodes {
			registry.Alive(testAgent(n, mesh.Pod), epoch)
			registry.Alive(testAgent(n, mesh.Host), epoch)
		}
		f.matrix.SetRoster(registry.Roster(), epoch)
		before := f.server.View().Len()
		registry.Alive(testAgent(nodes, mesh.Pod), epoch)
		f.matrix.SetRoster(registry.Roster(), epoch)
		if isOld := f.server.View().Len() == before; isOld != isShared {
			t.Errorf("%d nodes: the view is the one from before the change: %v, want %v", nodes, isOld, isShared)
		}
		f.pass(50 * time.Millisecond)
		if got := f.server.View().Len(); got != before+1 {
			t.Errorf("%d nodes: %d agents after 50 ms, want %d", nodes, got, before+1)
		}
	}
}

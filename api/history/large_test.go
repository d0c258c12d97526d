package history

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"netchecker/api"
	"netchecker/api/store"
	"netchecker/mesh"
)

func TestTheLargestMeshWithTheLongestNamesCanBeReadBack(t *testing.T) {
	const nodes = 5000
	prefix := strings.Repeat("n", mesh.MaxName-len("0000-0"))
	roster := &mesh.Roster{}
	for n := range nodes {
		for network := range mesh.Network(mesh.Networks) {
			roster.Agents = append(roster.Agents, mesh.Member{Agent: mesh.Agent{
				Name: fmt.Sprintf("%s%04d-%d", prefix, n, network),
				Key:  mesh.Key{Node: fmt.Sprintf("%s%04d-n", prefix, n), Network: network},
			}})
		}
	}
	matrix := mesh.NewMatrix()
	h, _ := open(t, &store.MemoryLog{})
	h.Record(matrix.View(epoch), nil, epoch)
	now := epoch.Add(time.Second)
	matrix.SetRoster(roster, now)
	h.Record(matrix.View(now), nil, now)

	if v, err := h.View(t.Context(), now); err != nil || v.Len() != len(roster.Agents) {
		t.Errorf("the matrix is not read back: %v", err)
	}
	last := mesh.Filter{Source: roster.Agents[len(roster.Agents)-1].Node}
	page, err := h.Changes(t.Context(), api.ChangeQuery{Since: epoch, Until: now, Limit: 10, Filter: last})
	if err != nil || len(page.Agents) != mesh.Networks || page.LeftOut {
		t.Errorf("%d agents of the last node appeared, left out: %v, error: %v", len(page.Agents), page.LeftOut, err)
	}
}

package api_test

import (
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
	"netchecker/probe/evidence"
	"netchecker/test/support/model"
)

// bigMesh is a server of a mesh in which agents are held back. It wants to hear of some that have few bad paths, but
// they have used up all places.
func bigMesh(t *testing.T) (*face, *cluster) {
	f, c := serve(t, nil), newCluster(t, 201)
	f.setRoster(c.registry.Roster())
	for _, a := range c.agents[100:] {
		if isHeld(t, f, c, a, deadNode(7)) {
			return f, c
		}
	}
	t.Fatal("nobody is held back")
	return nil, nil
}

// isHeld posts a row and reports whether its agent is to keep to itself what it reads.
func isHeld(t *testing.T, f *face, c *cluster, a mesh.Agent, say verdict, changes ...func(*model.Row)) bool {
	t.Helper()
	row := c.row(a, say)
	for _, change := range changes {
		change(row)
	}
	_, body := f.post(rowPath(a), string(c.encode(row, true)))
	return answerOf(t, body).HoldEvidence
}

// deadNode is what others say of a node that does not answer.
func deadNode(n int) verdict {
	node := testAgent(n, mesh.Pod).Node
	return func(to mesh.Key) [probe.Kinds]probe.Status {
		if to.Node == node {
			return lost(time.Second)
		}
		return good()
	}
}

// A broken overlay costs a node half of its paths less one, those to the pods of others.
func TestANodeWithoutItsOverlayIsNoWitnessOfMany(t *testing.T) {
	f, c := bigMesh(t)
	for _, a := range c.agents[:2] {
		if isHeld(t, f, c, a, func(to mesh.Key) [probe.Kinds]probe.Status {
			if to.Network == mesh.Pod && to.Node != a.Node {
				return lost(time.Second)
			}
			return good()
		}) {
			t.Errorf("%s has lost all pods of other nodes, and is not to tell what it reads", a.Key)
		}
	}
}

// What a node reads may say why it receives nothing or reaches no Service, though it reaches all other nodes.
func TestAnAgentWithoutBadPathsMayHaveMuchToTell(t *testing.T) {
	f, c := serve(t, nil), newCluster(t, 201)
	f.setRoster(c.registry.Roster())
	for _, x := range []struct {
		name   string
		change func(*model.Row)
		isHeld bool
	}{
		{"nothing is wrong", func(*model.Row) {}, true},
		{"it hears no new connections", func(r *model.Row) {
			r.SetHeard(20,
				&probe.Heard{State: [probe.Kinds]probe.HeardState{probe.HeardOK, probe.HeardOK, probe.HeardSilent}})
		}, false},
		{"it reaches no DNS", func(r *model.Row) {
			r.Services = []probe.Service{
				{Name: "dns", Kind: probe.ServiceDNSUDP, State: probe.Failing, Code: probe.CodeTimeout},
			}
		}, false},
		{"a service is off", func(r *model.Row) {
			r.Services = []probe.Service{{Name: "dns", Kind: probe.ServiceDNSUDP, Code: probe.CodeOff}}
		}, true},
	} {
		if got := isHeld(t, f, c, c.agents[0], nil, x.change); got != x.isHeld {
			t.Errorf("%s: held back: %v", x.name, got)
		}
	}
}

// What an agent sends first may be from before the fault.
func TestAnAgentIsAskedAgainAfterAnOldReading(t *testing.T) {
	f, c := serve(t, nil), newCluster(t, 201)
	f.setRoster(c.registry.Roster())
	for _, age := range []time.Duration{0, 20 * time.Second} {
		isHeld := isHeld(t, f, c, c.agents[0], deadNode(7), func(r *model.Row) {
			r.Evidence, r.EvidenceAge = evidence.Pack(&evidence.Snapshot{}), age
		})
		if isHeld != (age == 0) {
			t.Errorf("after a reading that was %v old: held back: %v", age, isHeld)
		}
	}
}

// The result of a measurement comes with what its agent reads, and somebody waits for it.
func TestAnAgentThatMeasuresIsNotHeldBack(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 201)
	f := reporting(t, c)
	from := c.agents[0]
	asked := make(chan int, 1)
	go func() {
		status, _ := f.post(measureURL, "")
		asked <- status
	}()
	o := ordered(t, f, c, from)
	if isHeld(t, f, c, from, nil) {
		t.Error("the agent is to keep the result to itself")
	}
	result := func(r *model.Row) {
		r.Evidence = evidence.Pack(&evidence.Snapshot{
			At: epoch, Throughput: &probe.Throughput{ID: o.ID, Err: "refused"},
		})
	}
	isHeld(t, f, c, from, nil, result)
	if status := <-asked; status != 502 {
		t.Error(status)
	}
}

// Whoever holds the key of one agent could keep the server from hearing all others.
func TestOneAgentCannotTakeThePlacesOfOthers(t *testing.T) {
	f, c := serve(t, nil), newCluster(t, 201)
	f.setRoster(c.registry.Roster())
	for range 250 {
		f.post(rowPath(c.agents[0]), string(c.encode(c.row(c.agents[0], deadNode(7)), true)))
	}
	if isHeld(t, f, c, c.agents[1], deadNode(7)) {
		t.Error("one agent has used up the places of all")
	}
}

// Somebody on the way may send the same row again and again.
func TestCopiesOfARowTakeNoPlaceOfItsAgent(t *testing.T) {
	f, c := serve(t, nil), newCluster(t, 201)
	f.setRoster(c.registry.Roster())
	a := c.agents[0]
	row := string(c.encode(c.row(a, deadNode(7)), true))
	for range 20 {
		f.post(rowPath(a), row)
	}
	if isHeld(t, f, c, a, deadNode(7)) {
		t.Error("the agent is not to tell what it reads")
	}
}

package agent

import (
	"fmt"
	"testing"
	"time"

	"netchecker/mesh"
)

func TestARestartedServerIsToldOfTheNodeAgain(t *testing.T) {
	read, again := &Reading{}, &Reading{At: time.Unix(1, 0)}
	var s Telling
	for i, c := range []struct {
		told    *Reading
		session string
		knows   *Reading
	}{
		{nil, "first", nil}, // nothing has been read yet
		{read, "first", read},
		{nil, "first", read},
		{nil, "second", nil},
		{read, "second", read},
		{again, "third", again}, // told in the same breath
	} {
		if s.Told(c.told, c.session, time.Time{}); s.told != c.knows {
			t.Errorf("row %d: knows %p, want %p", i, s.told, c.knows)
		}
	}
}

func TestAServerThatHoldsEvidenceBackIsToldSeldom(t *testing.T) {
	read, again := &Reading{}, &Reading{At: time.Unix(1, 0)}
	now := time.Unix(1000, 0)
	s := NewTelling(now, 0, mesh.AllTell+1)
	if s.Wants(read, now) || !s.Wants(read, now.Add(mesh.HeldEvidence)) {
		t.Error("all agents of a large mesh tell a server at once when they start")
	}
	s = NewTelling(now, 0, mesh.AllTell)
	if s.Wants(nil, now) || !s.Wants(read, now) {
		t.Error("a small mesh keeps what it reads to itself")
	}
	s.Told(read, "first", now)
	if s.Wants(read, now) || !s.Wants(again, now) {
		t.Error("a server is to be told what is new, and nothing twice")
	}
	s.Hold(true, mesh.AllTell+1)
	if s.Wants(again, now.Add(mesh.HeldEvidence-time.Second)) || !s.Wants(again, now.Add(mesh.HeldEvidence)) {
		t.Errorf("a server that holds evidence back is to be told after %s", mesh.HeldEvidence)
	}
	if s.Hurries(again, now.Add(mesh.HeldEvidence)) {
		t.Error("evidence that is held back gets a row of its own")
	}
	if s.Told(nil, "second", now.Add(time.Second)); s.Wants(read, now.Add(2*time.Second)) {
		t.Error("when a server has restarted, ten thousand agents tell it at once")
	}
}

func TestInAHugeMeshOnlyNewLinksAreToldSoon(t *testing.T) {
	const nodes = 5000
	now := time.Unix(1000, 0)
	s := NewTelling(now, 0, nodes)
	s.Told(&Reading{Links: 1}, "first", now)
	if same := (&Reading{Links: 1}); s.Wants(same, now.Add(3*time.Minute)) || !s.Wants(same, now.Add(4*time.Minute)) {
		t.Error("a node that stays the same is not told of after three to four minutes")
	}
	if other := (&Reading{Links: 2}); s.Wants(other, now) || !s.Wants(other, now.Add(mesh.HeldEvidence)) {
		t.Errorf("other links are not told of after %s", mesh.HeldEvidence)
	}
	if !s.Wants(&Reading{Links: 1, HasFailingCNI: true}, now.Add(mesh.HeldEvidence)) {
		t.Errorf("a failing CNI is not reported after %s", mesh.HeldEvidence)
	}
	if s.Hold(false, nodes); !s.Hurries(&Reading{Links: 1}, now) {
		t.Error("a server that asks has to wait")
	}
}

func TestARestartedServerHearsOfNodesOneAfterTheOther(t *testing.T) {
	const nodes = 5000
	now, told := time.Unix(1000, 0), 0
	for n := range nodes {
		s := NewTelling(now.Add(-time.Hour), mesh.Key{Node: fmt.Sprint("node", n)}.ID(), nodes)
		if s.Told(nil, "second", now); s.Wants(&Reading{}, now.Add(time.Minute)) {
			told++
		}
	}
	if told < nodes/10 || told > nodes/3 {
		t.Errorf("%d of %d agents tell within a minute", told, nodes)
	}
}

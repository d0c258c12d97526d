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
	s := NewTelling(mesh.AllTell+1, now)
	if s.Wants(read, now) || !s.Wants(read, now.Add(mesh.HeldEvidence)) {
		t.Error("all agents of a large mesh tell a server at once when they start")
	}
	s = NewTelling(mesh.AllTell, now)
	if s.Wants(nil, now) || !s.Wants(read, now) {
		t.Error("a small mesh keeps what it reads to itself")
	}
	s.Told(read, "first", now)
	if s.Wants(read, now) || !s.Wants(again, now) {
		t.Error("a server is to be told what is new, and nothing twice")
	}
	s.Holds = true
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

func TestOnlySmallTablesAreSentUnasked(t *testing.T) {
	for size, want := range map[int]bool{ownTable: true, ownTable + 1: false} {
		dests := make([]mesh.Dest, size)
		for i := range dests {
			dests[i].Node = fmt.Sprint("node", i)
		}
		table, err := mesh.NewTable(dests)
		if err != nil {
			t.Fatal(err)
		}
		if got := SendsTable(table, mesh.TableHash{}); got != want || SendsTable(table, table.Hash()) {
			t.Errorf("%d destinations: sent when it is new: %v, want %v, and never again", size, got, want)
		}
	}
}

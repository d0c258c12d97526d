package kube

import (
	"fmt"
	"log/slog"
	"slices"
	"testing"

	"k8s.io/client-go/kubernetes/fake"
)

// TestOneNodeUsesUpNobodysEvents has many findings of one sort about one node, as an agent can make them up.
func TestOneNodeUsesUpNobodysEvents(t *testing.T) {
	r := (&Access{client: fake.NewClientset()}).Recorder("server", slog.New(slog.DiscardHandler))
	for i := range 1000 {
		r.Record(Event{Node: "node1", Reason: "Finding", Topic: "service_broken", Text: fmt.Sprint("made-up-", i)})
	}
	r.Record(Event{Node: "node2", Reason: "Finding", Topic: "service_broken"})
	r.Record(Event{Node: "node1", Reason: "Finding", Topic: "overlay_broken"})
	var taken []string
	for len(r.queue) > 0 {
		e := <-r.queue
		taken = append(taken, e.Node+" "+e.Topic)
	}
	want := []string{"node1 service_broken", "node2 service_broken", "node1 overlay_broken"}
	if !slices.Equal(taken, want) {
		t.Errorf("Events %q, want %q", taken, want)
	}
}

// TestOneNodeLeavesEventsToOthers has findings of many sorts about one node and each other one.
func TestOneNodeLeavesEventsToOthers(t *testing.T) {
	r := (&Access{client: fake.NewClientset()}).Recorder("server", slog.New(slog.DiscardHandler))
	for i := range 100 {
		for _, kind := range []string{"pair_broken", "one_way", "partial_loss"} {
			peer := fmt.Sprint("peer", i)
			r.Record(Event{Node: "liar", Reason: "Finding", Topic: kind, With: []string{peer}})
			r.Record(Event{Node: peer, Reason: "Finding", Topic: kind, With: []string{"liar"}})
		}
	}
	r.Record(Event{Node: "peer0", Reason: "Finding", Topic: "node_down"})
	last := Event{}
	for len(r.queue) > 0 {
		last = <-r.queue
	}
	if last.Topic != "node_down" {
		t.Errorf("the last Event is %+v", last)
	}
}

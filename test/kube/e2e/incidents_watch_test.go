package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"netchecker/mesh/diagnose"
)

func counts(f diagnose.Finding) bool { return f.Counts() }

func clockOf(at time.Time) string { return at.UTC().Format("15:04:05.0") }

func describeFindings(all []diagnose.Finding) string {
	var parts []string
	for _, f := range all {
		parts = append(parts, fmt.Sprintf("[%s %s %s/%s observed=%t %q]",
			f.ID, f.Label(), f.Kind, f.Cause, f.LastObserved.IsZero(), f.Title))
	}
	return strings.Join(parts, " ")
}

// watchIncident logs each change of the verdict and the findings until stop is called. It fails the test if the
// verdict is ok, or if the findings that count are not exactly the one with this ID.
func (w *world) watchIncident(t *testing.T, id string) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var done sync.WaitGroup
	done.Go(func() {
		last, readings := "", 0
		for ; ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
			var answer struct {
				Verdict  string
				Findings []diagnose.Finding
			}
			status, body, err := w.getVia(ctx, w.Nodes[0], "/api/v1/matrix?detail=full")
			if err != nil || status != http.StatusOK || json.Unmarshal([]byte(body), &answer) != nil {
				continue // the server is restarting
			}
			readings++
			seen := answer.Verdict + " " + describeFindings(answer.Findings)
			if seen == last {
				continue
			}
			last = seen
			t.Log(clockOf(time.Now()), seen)
			counting := slices.DeleteFunc(answer.Findings, func(f diagnose.Finding) bool { return !f.Counts() })
			if answer.Verdict == "" || answer.Verdict == "ok" || len(counting) != 1 || counting[0].ID != id {
				t.Errorf("want only %s, and a verdict that is not ok; findings: %+v", id, counting)
			}
		}
		if readings < 20 {
			t.Errorf("%d readings are too few to prove anything", readings)
		}
	})
	return func() { cancel(); done.Wait() }
}

// followServerLogs collects the log of each server's container, which ends with its pod. stop prints them if the test
// has failed.
func (w *world) followServerLogs(t *testing.T) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	pods := w.Client().CoreV1().Pods("netchecker")
	var done sync.WaitGroup
	var logs []*strings.Builder
	follow := func(pod string) bool {
		stream, err := pods.GetLogs(pod, &corev1.PodLogOptions{Follow: true}).Stream(ctx)
		if err != nil {
			return false
		}
		log := &strings.Builder{}
		fmt.Fprintf(log, "log of %s:\n", pod)
		logs = append(logs, log)
		done.Go(func() {
			defer stream.Close()
			_, _ = io.Copy(log, stream)
		})
		return true
	}
	done.Go(func() {
		isFollowed := map[string]bool{}
		for ; ctx.Err() == nil; time.Sleep(time.Second) {
			list, err := pods.List(ctx, metav1.ListOptions{LabelSelector: "app=netchecker-server"})
			if err != nil {
				continue
			}
			for _, p := range list.Items {
				for _, c := range p.Status.ContainerStatuses {
					if c.State.Running != nil && !isFollowed[c.ContainerID] {
						isFollowed[c.ContainerID] = follow(p.Name)
					}
				}
			}
		}
	})
	return func() {
		cancel()
		done.Wait()
		if t.Failed() {
			t.Log(logs)
		}
	}
}

// webhook records the events that it receives.
type webhook struct {
	url string

	mu     sync.Mutex // guards events
	events []webhookEvent
}

type webhookEvent struct {
	Event   string
	Key     string
	Finding diagnose.Finding
	id      string
	at      time.Time
}

func serveWebhook(t *testing.T, w *world) *webhook {
	l, err := w.Listen(beside + ":0")
	if err != nil {
		t.Fatal(err)
	}
	h := &webhook{url: "http://" + l.Addr().String()}
	server := &http.Server{Handler: h}
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() { server.Close() })
	return h
}

func (h *webhook) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	e := webhookEvent{id: r.Header.Get("webhook-id"), at: time.Now()}
	if err := json.NewDecoder(r.Body).Decode(&e); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.events = append(h.events, e)
}

func (h *webhook) since(began time.Time) []webhookEvent {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(h.events), func(e webhookEvent) bool { return e.at.Before(began) })
}

func (h *webhook) count(began time.Time, id, event string) (n int) {
	for _, e := range h.since(began) {
		if e.Finding.ID == id && e.Event == event {
			n++
		}
	}
	return n
}

// wantOneIncident allows no repeat, since no server is killed just after an opening or a close.
func (h *webhook) wantOneIncident(t *testing.T, began time.Time, id string) {
	for _, e := range h.since(began) {
		t.Logf("%s webhook %s: %s", clockOf(e.at), e.id, e.Finding.Headline())
		if e.Finding.ID != id && e.Finding.Counts() {
			t.Errorf("the webhook got a further finding, %s", e.Finding.ID)
		}
	}
	for _, event := range []string{"opened", "closed"} {
		if n := h.count(began, id, event); n != 1 {
			t.Errorf("the webhook got %q for %s %d times, want once", event, id, n)
		}
	}
}

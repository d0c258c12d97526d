//go:build lab

package e2e

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"testing"

	"netchecker/test/lab/cluster"
)

// witness asks the server again and again until it is closed, and keeps everything bad that it was told.
type witness struct {
	seeks string // what it looks for, in words
	stop  context.CancelFunc
	done  sync.WaitGroup
	mu    sync.Mutex
	bad   map[string]int
	read  int
}

// newWitness starts a witness. look makes one reading, and reports whether the server answered.
func newWitness(t *testing.T, seeks string, look func(context.Context) (bad []string, ok bool)) *witness {
	ctx, cancel := context.WithCancel(t.Context())
	w := &witness{seeks: seeks, stop: cancel, bad: map[string]int{}}
	w.done.Go(func() {
		for ; ctx.Err() == nil; pause(ctx) {
			bad, ok := look(ctx)
			if !ok {
				continue
			}
			w.mu.Lock()
			w.read++
			for _, text := range bad {
				w.bad[text]++
			}
			w.mu.Unlock()
		}
	})
	return w
}

// watch keeps every path that is failing or degraded.
func watch(t *testing.T, c *cluster.Cluster) *witness {
	return newWitness(t, "path failing or degraded", func(ctx context.Context) (bad []string, ok bool) {
		m, err := c.Matrix(ctx, nil)
		if err != nil {
			return nil, false
		}
		for _, p := range m.Pairs {
			if p.State == "failing" || p.State == "degraded" {
				bad = append(bad, fmt.Sprintf("%s>%s %s %s%s", p.Source, p.Destination, p.Path, p.State, why(p)))
			}
		}
		return bad, true
	})
}

// listen keeps every finding.
func listen(t *testing.T, c *cluster.Cluster) *witness {
	return newWitness(t, "finding", func(ctx context.Context) (bad []string, ok bool) {
		if code, _, err := c.Get(ctx, "/api/v1/ping"); err != nil || code != http.StatusOK {
			return nil, false // the server is just being restarted
		}
		for _, f := range findings(t, c) {
			bad = append(bad, fmt.Sprintf("said %s/%s %v: %s", f.Kind, f.Cause, f.Location.Nodes, f.Summary))
		}
		return bad, true
	})
}

func (w *witness) close() {
	w.stop()
	w.done.Wait()
}

// nothing fails the test for each of the witness's failures.
func (w *witness) nothing(t *testing.T) {
	t.Helper()
	for _, failure := range w.failures(t) {
		t.Error(failure)
	}
}

// failures lists what was bad since the last call. A server that never answered is a failure too.
func (w *witness) failures(t *testing.T) (list []string) {
	t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.read == 0 {
		list = append(list, "no reading succeeded that could show a "+w.seeks)
	}
	for text, times := range w.bad {
		list = append(list, fmt.Sprintf("%s in %d of %d readings", text, times, w.read))
	}
	if len(list) == 0 {
		t.Logf("FIGURE no %s in %d readings", w.seeks, w.read)
	}
	clear(w.bad)
	w.read = 0
	return list
}

package compat

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// checkpointStore is one of the places for a checkpoint.
type checkpointStore struct {
	name string
	// open returns the flags of a server for a store with some content, or an empty store for "". read returns its
	// present content.
	open func(t *testing.T, content string) (flags []string, read func() string)
}

var checkpointStores = []checkpointStore{{"file", openFile}, {"etcd", openEtcd}, {"configmap", openConfigMap}}

// What a release's archive holds of each store.
func (s checkpointStore) contentFile() string { return "checkpoint-" + s.name }
func (s checkpointStore) answersFile() string { return "checkpoint-" + s.name + "-answers.txt" }

func openFile(t *testing.T, content string) (flags []string, read func() string) {
	const name = "checkpoint.json.gz"
	dir := t.TempDir()
	if content != "" {
		check(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	return []string{"-data-dir", dir}, func() string { return readFile(t, os.DirFS(dir), name) }
}

func openEtcd(t *testing.T, content string) (flags []string, read func() string) {
	values := map[string][]byte{}
	if content != "" {
		check(t, json.Unmarshal([]byte(content), &values))
	}
	etcd := serveEtcd(t, values)
	return []string{"-etcd-endpoints", etcd.address}, func() string {
		text, err := json.Marshal(etcd.below("/checkpoints/"))
		check(t, err)
		return string(text)
	}
}

func openConfigMap(t *testing.T, content string) (flags []string, read func() string) {
	s := serveAgents(t, "")
	if content != "" {
		stored := &corev1.ConfigMap{}
		check(t, json.Unmarshal([]byte(content), stored))
		s.checkpoint.Store(stored)
	}
	return []string{"-kubeproxyinit", s.kubeconfigFlag(t)}, func() string {
		text, err := json.Marshal(s.checkpoint.Load())
		check(t, err)
		return string(text)
	}
}

// webhook keeps the events that it accepts.
type webhook struct {
	flags  []string
	isDown atomic.Bool

	mu     sync.Mutex // guards events
	events map[string]string
}

// serveWebhook is the proxy of the cluster's server. A checkpoint's deliveries hold only for the same URL, which
// therefore cannot have the port of a test.
func (c *cluster) serveWebhook() *webhook {
	t := c.t
	hook := &webhook{events: map[string]string{}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil || hook.isDown.Load() {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		hook.mu.Lock()
		defer hook.mu.Unlock()
		hook.events[r.Header.Get("webhook-id")] = string(body)
	}))
	t.Cleanup(server.Close)
	c.server.env = []string{"HTTP_PROXY=" + server.URL}
	hook.flags = []string{"-webhook-url", "http://webhook.invalid/events",
		fileFlag(t, "-webhook-secret-file", "the secret of a webhook")}
	return hook
}

// want returns the events that open or close a finding, and an error unless there are so many of each.
func (w *webhook) want(openings, closes int) (map[string]string, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	events := maps.Clone(w.events)
	maps.DeleteFunc(events, func(id, _ string) bool { return strings.Contains(id, "-changed") })
	ids := strings.Join(slices.Sorted(maps.Keys(events)), " ")
	if strings.Count(ids, "-opened") != openings || strings.Count(ids, "-closed") != closes {
		return nil, fmt.Errorf("the webhook has %q, want %d openings and %d closes", ids, openings, closes)
	}
	return events, nil
}

// record returns a checkpoint of a version with two open findings. One has reached a second node. The opening of the
// other is undelivered, and so is the close of a third. All are of different kinds, or they would be one incident.
func (s checkpointStore) record(t *testing.T, v version) string {
	c := newCluster(t, 12, secretFlag(t))
	hook := c.serveWebhook()
	flags, read := s.open(t, "")
	c.startServer(v, slices.Concat(flags, hook.flags)...)
	c.startAgents(v, c.agents...)
	c.await("all paths", func() error {
		m, err := c.matrix()
		if err == nil && len(m.Pairs) != 12*11 {
			err = fmt.Errorf("%d are ok", len(m.Pairs))
		}
		return err
	})
	awaitOpenings := func(n int) {
		c.await(fmt.Sprint(n, " openings"), func() error {
			_, err := hook.want(n, 0)
			return err
		})
	}
	c.agents[5].kill()
	awaitOpenings(1)
	c.agents[7].kill()
	c.await("a finding of two nodes", func() error {
		if _, body := c.get("/api/v1/findings"); !strings.Contains(body, `"nodes":["node3","node4"]`) {
			return errors.New(body)
		}
		return nil
	})
	c.agents[2].kill()
	awaitOpenings(2)
	hook.isDown.Store(true)
	c.startAgents(v, c.agents[2])
	c.awaitFindings(1)
	c.agents[8].kill()
	c.agents[9].kill()
	c.awaitFindings(2)
	time.Sleep(3 * time.Second) // a new finding reaches the outbox only after its checkpoint
	c.stopServer()
	for _, agent := range c.agents {
		agent.kill()
	}
	return read()
}

// datedValues depend on how old the checkpoint is.
var datedValues = regexp.MustCompile(`\.(summary|detail|generated_at) = `)

// answers returns what a server without agents says of a checkpoint's findings, and the events that it delivers.
func (s checkpointStore) answers(t *testing.T, v version, content string) lines {
	c := newCluster(t, 0)
	hook := c.serveWebhook()
	flags, _ := s.open(t, content)
	c.startServer(v, slices.Concat(flags, hook.flags, []string{"-gossip-port=0"})...)
	var documents map[string]string
	c.await("the undelivered events, and no others", func() (err error) {
		documents, err = hook.want(1, 1)
		return err
	})
	_, documents["findings"] = c.get("/api/v1/findings")
	values := lines{}
	for name, text := range documents {
		values.addDocument(t, name, text)
	}
	maps.DeleteFunc(values, func(line string, _ bool) bool { return datedValues.MatchString(line) })
	return values
}

func TestCheckpoint_OpensWhole(t *testing.T) {
	t.Parallel()
	for _, r := range releases {
		if r.noCheckpoint {
			continue
		}
		for _, s := range checkpointStores {
			t.Run(r.commit+" "+s.name, func(t *testing.T) {
				t.Parallel()
				got := s.answers(t, tree(t), r.file(t, s.contentFile()))
				wantAll(t, got, parseLines(r.file(t, s.answersFile())))
			})
		}
	}
}

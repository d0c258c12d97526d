package fakekube

import (
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"sync"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
)

type object interface {
	runtime.Object
	metav1.Object
}

// resource stores and serves the objects of one kind. Stored objects are immutable.
type resource[T object] struct {
	emptyList runtime.Object

	mu    sync.Mutex // guards what follows
	items map[string]runtime.Object
	// events has the change to resource version i+2 at index i. changed is closed by the next one.
	events  []event
	changed chan struct{}
}

type event struct {
	Type   watch.EventType `json:"type"`
	Object runtime.Object  `json:"object"`
}

func newResource[T object](emptyList runtime.Object) *resource[T] {
	return &resource[T]{emptyList: emptyList, items: map[string]runtime.Object{}, changed: make(chan struct{})}
}

// create adds an object, unless one of its name exists.
func (r *resource[T]) create(item T) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.items[item.GetName()] == nil {
		r.record(watch.Added, item)
	}
}

// update changes an object, if it exists.
func (r *resource[T]) update(name string, change func(T)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if old := r.items[name]; old != nil {
		item := old.DeepCopyObject().(T)
		change(item)
		r.record(watch.Modified, item)
	}
}

func (r *resource[T]) delete(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if old := r.items[name]; old != nil {
		r.record(watch.Deleted, old.DeepCopyObject().(T))
		delete(r.items, name)
	}
}

// record stores the next version of an object and wakes the watches. The caller holds mu.
func (r *resource[T]) record(change watch.EventType, item T) {
	item.SetResourceVersion(strconv.Itoa(len(r.events) + 2))
	r.items[item.GetName()] = item
	r.events = append(r.events, event{change, item})
	close(r.changed)
	r.changed = make(chan struct{})
}

func (r *resource[T]) serveItem(w http.ResponseWriter, q *http.Request) {
	r.mu.Lock()
	item := r.items[q.PathValue("name")]
	r.mu.Unlock()
	if item == nil {
		http.NotFound(w, q)
		return
	}
	writeObject(w, item)
}

func (r *resource[T]) serveList(w http.ResponseWriter, q *http.Request) {
	if q.URL.Query().Has("watch") {
		r.serveWatch(w, q)
		return
	}
	list := r.emptyList.DeepCopyObject()
	r.mu.Lock()
	list.(metav1.ListInterface).SetResourceVersion(strconv.Itoa(len(r.events) + 1))
	items := slices.Collect(maps.Values(r.items))
	r.mu.Unlock()
	if err := meta.SetList(list, items); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	writeObject(w, list)
}

func (r *resource[T]) serveWatch(w http.ResponseWriter, q *http.Request) {
	version, _ := strconv.Atoi(q.URL.Query().Get("resourceVersion"))
	w.Header().Set("Content-Type", runtime.ContentTypeJSON)
	for sent := max(version-1, 0); ; {
		r.mu.Lock()
		events, changed := r.events[sent:], r.changed
		r.mu.Unlock()
		for _, e := range events {
			json.NewEncoder(w).Encode(e) // a client that has gone ends the request's context
		}
		sent += len(events)
		http.NewResponseController(w).Flush()
		select {
		case <-q.Context().Done():
			return
		case <-changed:
		}
	}
}

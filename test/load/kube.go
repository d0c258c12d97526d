package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"sync"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes/scheme"

	"netchecker/mesh"
)

const namespace = "netchecker"

// apiServer is as much of Kubernetes as a server needs: nodes, the agents' pods with a watch, and token reviews. A
// pod's token is its name. All other lists are empty. A nil *apiServer ignores pods.
type apiServer struct {
	*httptest.Server
	kubeconfig string
	nodes      corev1.NodeList

	mu   sync.Mutex // guards what follows
	pods map[string]*corev1.Pod
	// events has the change to resource version i+2 at index i. changed is closed by the next one.
	events  []podEvent
	changed chan struct{}
}

type podEvent struct {
	Type   watch.EventType `json:"type"`
	Object *corev1.Pod     `json:"object"`
}

// startAPIServer serves a cluster of so many nodes, and writes a kubeconfig for it into a directory.
func startAPIServer(nodes int, dir string) (*apiServer, error) {
	s := &apiServer{kubeconfig: filepath.Join(dir, "kubeconfig"), pods: map[string]*corev1.Pod{},
		changed: make(chan struct{})}
	s.nodes.TypeMeta, s.nodes.ResourceVersion = metav1.TypeMeta{APIVersion: "v1", Kind: "NodeList"}, "1"
	ready := []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
	for n := range nodes {
		s.nodes.Items = append(s.nodes.Items, corev1.Node{ObjectMeta: metaOf(nodeName(n)),
			Spec:   corev1.NodeSpec{PodCIDRs: []string{podNet(n).String()}},
			Status: corev1.NodeStatus{Conditions: ready}})
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /api/v1/namespaces/"+namespace+"/pods", s.listPods)
	mux.HandleFunc("GET /api/v1/namespaces/"+namespace+"/pods/{name}", s.getPod)
	mux.HandleFunc("POST /apis/authentication.k8s.io/v1/tokenreviews", reviewToken)
	mux.HandleFunc("/", s.serveRest)
	s.Server = httptest.NewServer(withoutWatchList(mux))
	config := fmt.Sprintf(`{apiVersion: v1, kind: Config, current-context: load,
  clusters: [{name: load, cluster: {server: %q}}], contexts: [{name: load, context: {cluster: load, namespace: %s}}]}`,
		s.URL, namespace)
	return s, os.WriteFile(s.kubeconfig, []byte("---\n"+config), 0o600)
}

func metaOf(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Name: name, UID: types.UID("uid-" + name), CreationTimestamp: metav1.Now()}
}

func (s *apiServer) createPod(a mesh.Agent) {
	if s == nil {
		return
	}
	pod := corev1.Pod{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"}, ObjectMeta: metaOf(a.Name),
		Spec: corev1.PodSpec{NodeName: a.Node, HostNetwork: a.Network == mesh.Host},
		Status: corev1.PodStatus{Phase: corev1.PodRunning, StartTime: new(metav1.Now()),
			PodIPs: []corev1.PodIP{{IP: a.IPv4.String()}}}}
	pod.Namespace, pod.Labels = namespace, map[string]string{"app": appOf(a.Network)}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pods[a.Name] = s.record(watch.Added, pod)
}

func (s *apiServer) deletePod(name string) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.record(watch.Deleted, *s.pods[name])
	delete(s.pods, name)
}

// record tells the watches of a change, and returns the pod with its version. The caller holds mu.
func (s *apiServer) record(change watch.EventType, pod corev1.Pod) *corev1.Pod {
	pod.ResourceVersion = strconv.Itoa(len(s.events) + 2)
	s.events = append(s.events, podEvent{change, &pod})
	close(s.changed)
	s.changed = make(chan struct{})
	return &pod
}

func (s *apiServer) getPod(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	pod := s.pods[r.PathValue("name")]
	s.mu.Unlock()
	if pod == nil {
		http.NotFound(w, r)
		return
	}
	writeObject(w, pod)
}

func (s *apiServer) listPods(w http.ResponseWriter, r *http.Request) {
	if r.URL.Query().Has("watch") {
		s.watchPods(w, r)
		return
	}
	list := &corev1.PodList{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "PodList"}}
	s.mu.Lock()
	list.ResourceVersion = strconv.Itoa(len(s.events) + 1)
	for _, pod := range s.pods {
		list.Items = append(list.Items, *pod)
	}
	s.mu.Unlock()
	writeObject(w, list)
}

func (s *apiServer) watchPods(w http.ResponseWriter, r *http.Request) {
	version, _ := strconv.Atoi(r.URL.Query().Get("resourceVersion"))
	w.Header().Set("Content-Type", runtime.ContentTypeJSON)
	for sent := max(version-1, 0); ; {
		s.mu.Lock()
		events, changed := s.events[sent:], s.changed
		s.mu.Unlock()
		for _, e := range events {
			json.NewEncoder(w).Encode(e) // a client that has gone ends the request's context
		}
		sent += len(events)
		http.NewResponseController(w).Flush()
		select {
		case <-r.Context().Done():
			return
		case <-changed:
		}
	}
}

func reviewToken(w http.ResponseWriter, r *http.Request) {
	review := &authenticationv1.TokenReview{}
	body, err := io.ReadAll(r.Body)
	if err == nil {
		err = runtime.DecodeInto(scheme.Codecs.UniversalDeserializer(), body, review)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	pod := metaOf(review.Spec.Token)
	review.TypeMeta = metav1.TypeMeta{APIVersion: "authentication.k8s.io/v1", Kind: "TokenReview"}
	review.Status = authenticationv1.TokenReviewStatus{Authenticated: true, Audiences: review.Spec.Audiences,
		User: authenticationv1.UserInfo{Username: "system:serviceaccount:" + namespace + ":netchecker-agent",
			Extra: map[string]authenticationv1.ExtraValue{
				"authentication.kubernetes.io/pod-name": {pod.Name},
				"authentication.kubernetes.io/pod-uid":  {string(pod.UID)},
			}}}
	writeObject(w, review)
}

// serveRest lists the nodes, keeps watches open, and accepts what is written, such as Events.
func (s *apiServer) serveRest(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", runtime.ContentTypeJSON)
	switch {
	case r.URL.Query().Has("watch"):
		http.NewResponseController(w).Flush()
		<-r.Context().Done()
	case r.URL.Path == "/api/v1/nodes":
		writeObject(w, &s.nodes)
	default:
		io.WriteString(w, `{"metadata": {"resourceVersion": "1"}}`)
	}
}

// withoutWatchList refuses watches that begin with all objects, as an API server without that feature does.
func withoutWatchList(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("sendInitialEvents") {
			http.Error(w, "sendInitialEvents is not supported", http.StatusUnprocessableEntity)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func writeObject(w http.ResponseWriter, object runtime.Object) {
	w.Header().Set("Content-Type", runtime.ContentTypeProtobuf)
	protobuf.NewSerializer(scheme.Scheme, scheme.Scheme).Encode(object, w) // a client that has gone needs no error
}

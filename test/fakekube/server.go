// Package fakekube is as much of an API server as netchecker's server needs in labs and the load test: Nodes and the
// agents' pods with watches, token reviews, the Lease and the checkpoint. A pod's token is its name. All other lists
// are empty. No controller runs: tests call the methods that write what the kubelet and the controllers would.
package fakekube

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"

	authenticationv1 "k8s.io/api/authentication/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	"k8s.io/client-go/kubernetes/scheme"
)

// Namespace is that of the pods.
const Namespace = "netchecker"

// Server is a running API server. It is safe for concurrent use.
type Server struct {
	// Kubeconfig is the name of a file that any user may read. It has no credentials.
	Kubeconfig string

	http  *httptest.Server
	nodes *resource[*corev1.Node]
	pods  *resource[*corev1.Pod]

	checkpoint singleObject
}

// Start serves an empty cluster, and writes a kubeconfig for it into a directory. It takes over the listener.
func Start(listener net.Listener, dir string) (*Server, error) {
	s := &Server{
		Kubeconfig: filepath.Join(dir, "kubeconfig"),
		nodes:      newResource[*corev1.Node](&corev1.NodeList{TypeMeta: coreType("NodeList")}),
		pods:       newResource[*corev1.Pod](&corev1.PodList{TypeMeta: coreType("PodList")}),
	}
	config := fmt.Sprintf(`{apiVersion: v1, kind: Config, current-context: fake,
  clusters: [{name: fake, cluster: {server: %q}}], contexts: [{name: fake, context: {cluster: fake, namespace: %s}}]}`,
		"http://"+listener.Addr().String(), Namespace)
	if err := os.WriteFile(s.Kubeconfig, []byte("---\n"+config), 0o644); err != nil {
		listener.Close()
		return nil, err
	}
	s.ClearCheckpoint()
	mux := http.NewServeMux()
	mux.HandleFunc("GET /api/v1/nodes", s.nodes.serveList)
	mux.HandleFunc("GET /api/v1/namespaces/"+Namespace+"/pods", s.pods.serveList)
	mux.HandleFunc("GET /api/v1/namespaces/"+Namespace+"/pods/{name}", s.pods.serveItem)
	mux.HandleFunc("POST /apis/authentication.k8s.io/v1/tokenreviews", reviewToken)
	mux.Handle("/api/v1/namespaces/"+Namespace+"/configmaps/netchecker-checkpoint", &s.checkpoint)
	mux.Handle("/apis/coordination.k8s.io/v1/namespaces/"+Namespace+"/leases/netchecker-server", &singleObject{
		object: &coordinationv1.Lease{
			TypeMeta:   metav1.TypeMeta{APIVersion: "coordination.k8s.io/v1", Kind: "Lease"},
			ObjectMeta: metav1.ObjectMeta{Name: "netchecker-server"},
		},
	})
	mux.HandleFunc("/", serveRest)
	s.http = &httptest.Server{Listener: listener, Config: &http.Server{Handler: withoutWatchList(mux)}}
	s.http.Start()
	return s, nil
}

// ClearCheckpoint empties the checkpoint's ConfigMap.
func (s *Server) ClearCheckpoint() {
	s.checkpoint.mu.Lock()
	defer s.checkpoint.mu.Unlock()
	s.checkpoint.object = &corev1.ConfigMap{
		TypeMeta: coreType("ConfigMap"), ObjectMeta: metav1.ObjectMeta{Name: "netchecker-checkpoint"},
	}
}

// Close ends all watches and stops the server.
func (s *Server) Close() {
	s.http.CloseClientConnections()
	s.http.Close()
}

func coreType(kind string) metav1.TypeMeta { return metav1.TypeMeta{APIVersion: "v1", Kind: kind} }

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
	pod := review.Spec.Token
	review.TypeMeta = metav1.TypeMeta{APIVersion: "authentication.k8s.io/v1", Kind: "TokenReview"}
	review.Status = authenticationv1.TokenReviewStatus{Authenticated: true, Audiences: review.Spec.Audiences,
		User: authenticationv1.UserInfo{Username: "system:serviceaccount:" + Namespace + ":netchecker-agent",
			Extra: map[string]authenticationv1.ExtraValue{
				"authentication.kubernetes.io/pod-name": {pod},
				"authentication.kubernetes.io/pod-uid":  {string(podUID(pod))},
			}}}
	writeObject(w, review)
}

// serveRest answers with empty lists, keeps watches open, and accepts what is written, such as Events.
func serveRest(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", runtime.ContentTypeJSON)
	switch {
	case r.URL.Query().Has("watch"):
		http.NewResponseController(w).Flush()
		<-r.Context().Done()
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

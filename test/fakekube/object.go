package fakekube

import (
	"io"
	"net/http"
	"strconv"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
)

// singleObject serves get and update of one object, and rejects the update of an outdated version.
type singleObject struct {
	mu      sync.Mutex
	object  runtime.Object
	version int
}

// ServeHTTP implements http.Handler.
func (s *singleObject) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body) // a part does not decode
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.Method == http.MethodPut {
		next, kind, err := scheme.Codecs.UniversalDeserializer().Decode(body, nil, nil)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		if next.(metav1.Object).GetResourceVersion() != strconv.Itoa(s.version) {
			http.Error(w, "the object has been modified", http.StatusConflict)
			return
		}
		next.GetObjectKind().SetGroupVersionKind(*kind)
		s.object, s.version = next, s.version+1
	}
	s.object.(metav1.Object).SetResourceVersion(strconv.Itoa(s.version))
	writeObject(w, s.object)
}

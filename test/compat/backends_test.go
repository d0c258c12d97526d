package compat

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
)

// The fakes in this file only carry bytes between a release and the tree. test/kube/stores tests the stores against a
// real etcd and API server.

type etcdPair struct {
	Key   string
	Value json.RawMessage
}

// fakeEtcd accepts every write.
type fakeEtcd struct {
	pb.UnimplementedKVServer
	pb.UnimplementedLeaseServer
	pb.UnimplementedWatchServer
	address string

	mu     sync.Mutex // guards values
	values map[string][]byte
}

func serveEtcd(t *testing.T, values map[string][]byte) *fakeEtcd {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	e, server := &fakeEtcd{address: listener.Addr().String(), values: values}, grpc.NewServer()
	pb.RegisterKVServer(server, e)
	pb.RegisterLeaseServer(server, e)
	pb.RegisterWatchServer(server, e)
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	return e
}

// below returns the values whose keys have a directory, such as "/agents/".
func (e *fakeEtcd) below(directory string) map[string][]byte {
	e.mu.Lock()
	defer e.mu.Unlock()
	values := maps.Clone(e.values)
	maps.DeleteFunc(values, func(key string, _ []byte) bool { return !strings.Contains(key, directory) })
	return values
}

func etcdHeader() *pb.ResponseHeader { return &pb.ResponseHeader{Revision: 1} }

func (e *fakeEtcd) Range(_ context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	response := &pb.RangeResponse{Header: etcdHeader()}
	for key, value := range e.below("/") {
		if key == string(r.Key) || string(r.Key) <= key && key < string(r.RangeEnd) {
			response.Kvs = append(response.Kvs, &mvccpb.KeyValue{Key: []byte(key), Value: value, ModRevision: 1})
		}
	}
	return response, nil
}

func (e *fakeEtcd) Txn(_ context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, op := range r.Success {
		if put := op.GetRequestPut(); put != nil {
			e.values[string(put.Key)] = put.Value
		}
	}
	return &pb.TxnResponse{Header: etcdHeader(), Succeeded: true}, nil
}

func (e *fakeEtcd) LeaseKeepAlive(stream pb.Lease_LeaseKeepAliveServer) error {
	for {
		r, err := stream.Recv()
		if err == nil {
			err = stream.Send(&pb.LeaseKeepAliveResponse{Header: etcdHeader(), ID: r.ID, TTL: 60})
		}
		if err != nil {
			return err
		}
	}
}

func (e *fakeEtcd) LeaseGrant(_ context.Context, r *pb.LeaseGrantRequest) (*pb.LeaseGrantResponse, error) {
	return &pb.LeaseGrantResponse{Header: etcdHeader(), ID: 1, TTL: r.TTL}, nil
}

// Watch confirms the watch and sends no event.
func (e *fakeEtcd) Watch(stream pb.Watch_WatchServer) error {
	for {
		r, err := stream.Recv()
		if err == nil && r.GetCreateRequest() != nil {
			err = stream.Send(&pb.WatchResponse{Header: etcdHeader(), Created: true})
		}
		if err != nil {
			return err
		}
	}
}

// fakeAPIServer serves Agent objects of v1 and the checkpoint in the namespace netchecker, and forbids everything else.
type fakeAPIServer struct {
	url        string
	created    atomic.Pointer[[]byte]
	checkpoint atomic.Pointer[corev1.ConfigMap]
}

func (s *fakeAPIServer) kubeconfigFlag(t *testing.T) string {
	return fileFlag(t, "-kubeconfig", `{apiVersion: v1, kind: Config, current-context: c,
  contexts: [{name: c, context: {cluster: c, namespace: netchecker}}],
  clusters: [{name: c, cluster: {server: "`+s.url+`"}}]}`)
}

func (s *fakeAPIServer) serveCheckpoint(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodPut {
		written := &corev1.ConfigMap{}
		body, err := io.ReadAll(r.Body)
		if err == nil {
			err = runtime.DecodeInto(scheme.Codecs.UniversalDeserializer(), body, written)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		s.checkpoint.Store(written)
	}
	json.NewEncoder(w).Encode(s.checkpoint.Load()) // a client that has gone needs no error
}

// serveAgents lists the object, or none for "".
func serveAgents(t *testing.T, object string) *fakeAPIServer {
	s := &fakeAPIServer{}
	s.checkpoint.Store(&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "netchecker-checkpoint"}})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch query := r.URL.Query(); {
		case r.URL.Path == "/api/v1/namespaces/netchecker/configmaps/netchecker-checkpoint":
			s.serveCheckpoint(w, r)
		case r.URL.Path != "/apis/network-checker.ext/v1/namespaces/netchecker/agents", query.Has("sendInitialEvents"):
			w.WriteHeader(http.StatusForbidden)
		case r.Method == http.MethodPost:
			if body, err := io.ReadAll(r.Body); err == nil {
				s.created.Store(&body)
				w.Write(body)
			}
		case query.Has("watch"):
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		default:
			fmt.Fprintf(w, `{"apiVersion":"network-checker.ext/v1","kind":"AgentList",
				"metadata":{"resourceVersion":"1"},"items":[%s]}`, object)
		}
	}))
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	s.url = server.URL
	return s
}

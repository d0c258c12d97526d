package kube

import (
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"
)

// An agent can make up findings about its node, alone or with any other.
func TestRecorder_OneNodeLeavesEventsToOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, admitted := (&Access{}).Recorder("server", slog.New(slog.DiscardHandler)), 0
		for i := range 100 {
			for _, nodes := range [][]string{{"liar"}, {"peer0", "liar"}, {"liar", fmt.Sprint("peer", i)}} {
				if r.Admit(nodes) {
					admitted++
				}
			}
		}
		if admitted != 2*eventShare || !r.Admit([]string{"peer0"}) {
			t.Errorf("admitted %d, want %d and room for peer0", admitted, 2*eventShare)
		}
		time.Sleep(eventAgain)
		if !r.Admit([]string{"liar"}) {
			t.Error("the share is not renewed")
		}
	})
}

func TestRecorder_WritesEachTopicOnce(t *testing.T) {
	client := fake.NewClientset()
	r := (&Access{client: client}).Recorder("server", slog.New(slog.DiscardHandler))
	for i, topic := range []string{"first", "second", "first"} {
		e := Event{Node: "node1", Reason: "Finding", Topic: topic, At: time.Now().AddDate(0, 0, i)}
		if err := r.Write(t.Context(), e); err != nil {
			t.Fatal(err)
		}
	}
	list, err := client.CoreV1().Events("default").List(t.Context(), metav1.ListOptions{})
	if err != nil || len(list.Items) != 2 {
		t.Errorf("Events %v, %v; want two", list, err)
	}
}

func TestRecorder_ReturnsOnlyTemporaryErrors(t *testing.T) {
	cause := errors.New("cause")
	for failure, isReturned := range map[error]bool{
		cause: true, apierrors.NewInternalError(cause): true,
		apierrors.NewForbidden(corev1.Resource("events"), "", cause): false,
	} {
		client := fake.NewClientset()
		client.PrependReactor("create", "events", func(clienttesting.Action) (bool, runtime.Object, error) {
			return true, nil, failure
		})
		r := (&Access{client: client}).Recorder("server", slog.New(slog.DiscardHandler))
		if err := r.Write(t.Context(), Event{Node: "node1"}); (err != nil) != isReturned {
			t.Errorf("%v: Write returned %v", failure, err)
		}
	}
}

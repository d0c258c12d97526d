package kube

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
)

// outcome is a transport that sends nothing. It fails with its error, or else responds with an empty object.
type outcome struct{ err error }

func (o *outcome) RoundTrip(*http.Request) (*http.Response, error) {
	if o.err != nil {
		return nil, o.err
	}
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader("{}")),
		Header: http.Header{"Content-Type": {"application/json"}}}, nil
}

func TestAccess_RecordsOnlyFailuresOfTheNetwork(t *testing.T) {
	network := &outcome{}
	a, err := newAccess(&rest.Config{Host: "http://apiserver", Transport: network}, "netchecker")
	if err != nil {
		t.Fatal(err)
	}
	timeout := &net.OpError{Op: "dial", Net: "tcp", Err: os.ErrDeadlineExceeded}
	for _, c := range []struct {
		err       error
		isFailing bool
	}{{errors.New("x509: unknown authority"), false}, {context.Canceled, false}, {timeout, true}, {nil, false}} {
		network.err = c.err
		w, err := a.client.CoreV1().Pods("netchecker").Watch(t.Context(), metav1.ListOptions{})
		if err == nil {
			w.Stop()
		}
		if state := a.State(); (err != nil) != (c.err != nil) || state.FailingSince.IsZero() == c.isFailing {
			t.Errorf("with %v the watch returns %v, and the state is %+v", c.err, err, state)
		}
	}
}

func TestClusterIPTargets_NeedTheFormOfTheServiceKubernetes(t *testing.T) {
	for host, want := range map[string]string{
		"https://10.96.0.1:443": "10.96.0.1:443", "https://[fd00:96::1]:443": "[fd00:96::1]:443",
		"https://10.200.0.1:6443": "", "https://192.0.2.10": "", "https://127.0.0.1:443": "",
		"https://api.example.org:443": "",
	} {
		got := ""
		if list := (&Access{config: &rest.Config{Host: host}}).ClusterIPTargets(); len(list) > 0 {
			got = list[0].Address
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", host, got, want)
		}
	}
}

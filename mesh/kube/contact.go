package kube

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"netchecker/internal/role"
	"netchecker/mesh"
)

// contact records whether requests reach the API server. It is safe for concurrent use.
type contact struct {
	mu sync.Mutex
	// answered is the time of the last response.
	answered time.Time
	// failure is nil unless all requests that began after that have failed, the first of them at failingSince.
	failure      error
	failingSince time.Time
}

// record notes the result of a request that began at a time.
func (c *contact) record(began time.Time, failure error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case failure == nil:
		c.answered, c.failure, c.failingSince = time.Now(), nil, time.Time{}
	case began.Before(c.answered):
	case c.failure == nil:
		c.failure, c.failingSince = failure, began
	default:
		c.failure = failure
	}
}

// observedTransport passes the results of its requests to a contact.
type observedTransport struct {
	next    http.RoundTripper
	contact *contact
}

// RoundTrip implements http.RoundTripper. Its errors are no timeouts to client-go, which would retry a watch for
// minutes and then return an empty one as a success.
func (t observedTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	began := time.Now()
	response, err := t.next.RoundTrip(request)
	if err == nil {
		t.contact.record(began, nil)
		return response, nil
	}
	_, isOfNetwork := errors.AsType[net.Error](err)
	if !isOfNetwork || errors.Is(err, context.Canceled) { // such as a certificate that is not trusted
		return nil, err
	}
	t.contact.record(began, err)
	return nil, fmt.Errorf("%w", err)
}

// WrappedRoundTripper lets client-go close idle connections.
func (t observedTransport) WrappedRoundTripper() http.RoundTripper { return t.next }

// clusterIP returns the API server's address if it has the form of the Service kubernetes: port 443 of the first
// address in a range, which has at least eight. Some clusters give pods a name or a node's address instead.
func (a *Access) clusterIP() netip.AddrPort {
	at := role.Target{Address: a.Host()}.AddrPort()
	if at.Port() != 443 || !at.Addr().IsGlobalUnicast() || at.Addr().As16()[15]%8 != 1 {
		return netip.AddrPort{}
	}
	return at
}

// ClusterIPTargets returns the targets at the API server's ClusterIP, which need no list of Services; none if the
// server uses another address.
func (a *Access) ClusterIPTargets() []Target {
	at := a.clusterIP()
	if !at.IsValid() {
		return nil
	}
	return apiTargets("vip", ways{{address: at.Addr(), port: int32(at.Port()), tcp: true}})
}

// State returns the state of the connection, without the fields Node and IsListed.
func (a *Access) State() mesh.APIAccess {
	state := mesh.APIAccess{URL: a.Host(), ClusterIP: a.clusterIP()}
	a.contact.mu.Lock()
	defer a.contact.mu.Unlock()
	if a.contact.failure != nil {
		state.FailingSince, state.Failure = a.contact.failingSince, a.contact.failure.Error()
	}
	return state
}

//go:build compat

package compat

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
)

// upgrade is a healthy mesh of the last release, with a secret and a data directory.
type upgrade struct {
	*cluster
	next        version
	serverFlags []string
}

func TestUpgrade_FromTheLastRelease(t *testing.T) {
	last, next := releases[len(releases)-1].build(t), tree(t)
	newUpgrade := func(t *testing.T) *upgrade {
		return &upgrade{newCluster(t, 6, secretFlag(t)), next, []string{"-data-dir", t.TempDir()}}
	}
	start := func(u *upgrade) {
		u.startServer(last, u.serverFlags...)
		u.startAgents(last, u.agents...)
		u.awaitHealthy("the release alone")
	}
	t.Run("server first", func(t *testing.T) {
		t.Parallel()
		u := newUpgrade(t)
		start(u)
		u.replaceServer()
		u.awaitHealthy("the new server")
		u.replaceAgents()
		u.wantFindingsEver()
	})
	t.Run("agents first", func(t *testing.T) {
		t.Parallel()
		u := newUpgrade(t)
		start(u)
		u.replaceAgents()
		u.replaceServer()
		u.awaitHealthy("the new server")
		u.wantFindingsEver()
	})
	t.Run("during a fault", func(t *testing.T) {
		t.Parallel()
		u := newUpgrade(t)
		start(u)
		dead, others := u.agents[5], u.agents[:5]
		dead.kill()
		id := u.awaitFindings(1)[0]
		u.replaceServer()
		u.awaitReporting(others...)
		if open := u.awaitFindings(1); open[0] != id {
			t.Errorf("the finding %s has become %s", id, open[0])
		}
		u.startAgents(next, dead)
		u.awaitHealthy("the repair")
		u.wantFindingsEver(id)
	})
	// After a 400 or an unsigned answer, an agent of the last release posts whole rows until it is asked for an
	// update.
	for _, status := range []int{http.StatusBadRequest, http.StatusOK} {
		t.Run(fmt.Sprint("after a proxy's ", status), func(t *testing.T) {
			t.Parallel()
			u := newUpgrade(t)
			u.serverFlags = append(u.serverFlags, "-gossip-port=0") // agents must not learn the server's own address
			proxy := u.interpose()
			start(u)
			u.stopServer()
			proxy.answerWith(status)
			u.await("a whole row of each agent", func() error { return proxy.wantWholeRows(len(u.agents)) })
			proxy.answerWith(0)
			u.startServer(next, u.serverFlags...)
			u.awaitHealthy("the new server")
			u.wantFindingsEver()
		})
	}
}

func (u *upgrade) replaceServer() {
	u.stopServer()
	u.startServer(u.next, u.serverFlags...)
}

// replaceAgents replaces one agent at a time.
func (u *upgrade) replaceAgents() {
	for _, agent := range u.agents {
		u.stop(agent)
		u.startAgents(u.next, agent)
		u.awaitReporting(agent)
	}
	u.awaitHealthy("the new agents")
}

// wantFindingsEver checks the IDs of all findings, open or closed, that any of the servers has had.
func (u *upgrade) wantFindingsEver(want ...string) {
	u.t.Helper()
	got, err := u.findings("?since=1h")
	check(u.t, err)
	if !slices.Equal(got, want) {
		_, body := u.get("/api/v1/findings?since=1h")
		u.t.Errorf("findings %q, want %q: %s", got, want, body)
	}
}

// proxy stands between the agents and the server.
type proxy struct {
	mu     sync.Mutex // guards the following
	status int
	// wholeRows has the paths to which one was posted.
	wholeRows map[string]bool
}

// interpose makes the agents that start later post through a proxy.
func (c *cluster) interpose() *proxy {
	p := &proxy{wholeRows: map[string]bool{}}
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: c.endpoint()})
	forward.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) {
		w.WriteHeader(http.StatusBadGateway)
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if status := p.statusFor(r); status != 0 {
			http.Error(w, "{}", status)
			return
		}
		forward.ServeHTTP(w, r)
	}))
	c.t.Cleanup(server.Close)
	c.postTo = server.Listener.Addr().String()
	return p
}

// answerWith makes the proxy answer updates itself, or with 0 forward them.
func (p *proxy) answerWith(status int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.status = status
}

// statusFor returns 0 for a request that goes to the server.
func (p *proxy) statusFor(r *http.Request) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.status == 0 || !strings.HasSuffix(r.URL.Path, "/row") {
		return 0
	}
	if body, err := io.ReadAll(r.Body); err == nil && bytes.HasPrefix(body, []byte("NCR\x01")) {
		p.wholeRows[r.URL.Path] = true
	}
	return p.status
}

func (p *proxy) wantWholeRows(agents int) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.wholeRows) < agents {
		return fmt.Errorf("only %v", p.wholeRows)
	}
	return nil
}

func (c *cluster) awaitReporting(agents ...*slot) {
	c.t.Helper()
	c.await("updates", func() error {
		m, err := c.matrix()
		if err != nil {
			return err
		}
		return m.reporting(agents...)
	})
}

// Package oneshot implements netcheck test. It installs the chart in a namespace of its own, observes the mesh until
// the result is steady, and removes the installation.
//
// Run has these steps: review the user's rights (rights.go), create a namespace that expires (install.go, expiry.go),
// start the server and then the agents (manifests.go), repeat observe and judge until settle.go accepts the result,
// and clean up.
package oneshot

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"time"

	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"netchecker/internal/images"
	"netchecker/mesh/kube"
)

const (
	// requestTimeout bounds one request to the API server or to the temporary server.
	requestTimeout = 15 * time.Second
	// pollInterval is the least pause between two observations.
	pollInterval = time.Second
)

// Server reads the API of the temporary server.
type Server interface {
	Get(ctx context.Context, path string, query url.Values, to io.Writer) error
}

// Config describes a run.
type Config struct {
	Cluster   kube.Config
	UserAgent string
	Images    images.Set
	// Selector chooses the nodes to test.
	Selector Selector
	// Timeout bounds the run, apart from Duration and the cleanup.
	Timeout time.Duration
	// Duration is how long to watch for interruptions after the first result.
	Duration time.Duration
	// Keep leaves the installation in the cluster, without a deadline.
	Keep bool
	// Connect returns the server of a namespace.
	Connect func(namespace string) (Server, error)
	// Progress receives the current activity, repeatedly.
	Progress func(status string)
}

// run is the state of one call of Run.
type run struct {
	Config
	client  kubernetes.Interface
	dynamic dynamic.Interface
	began   time.Time

	install  installation
	nodes    nodeTracker
	server   Server
	measured measurements
	// proxied holds the result of the API server's request to each agent pod, by pod name; nil is success.
	proxied map[string]error
	watch   *watcher
	// last is the latest observation that includes the mesh.
	last *meshState
}

// Run tests the cluster's network. Whatever goes wrong is part of the result. When ctx ends, it still cleans up.
func Run(ctx context.Context, c Config) *Result {
	r := &run{Config: c, began: time.Now(), proxied: map[string]error{}}
	bounded, cancel := context.WithTimeout(ctx, c.Timeout+c.Duration)
	checks, err := r.test(bounded)
	cancel()
	switch {
	case ctx.Err() != nil:
		checks = append([]Check{unknown(checkSetup, causeInterrupted, "The test was interrupted.")}, checks...)
	case err != nil:
		checks = append(checks, setupCheck(err))
	}
	result := newResult(r.began, checks)
	ctx = context.WithoutCancel(ctx)
	r.describe(ctx, result)
	if r.install.namespace != nil {
		result.Namespace, result.Kept = r.install.name, c.Keep
		if !c.Keep {
			result.Leftover = r.cleanUp(ctx)
		}
	}
	result.Seconds = time.Since(r.began).Round(100 * time.Millisecond).Seconds()
	return result
}

func (r *run) test(ctx context.Context) ([]Check, error) {
	first, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	if err := r.prepare(first); err != nil {
		return nil, err
	}
	if err := r.installServer(first); err != nil {
		return nil, err
	}
	if checks := r.await(first, &settler{}, time.Time{}, r.checkServer); r.install.server == nil {
		return checks, nil
	}
	err := r.installAgents(first)
	if err == nil {
		r.server, err = r.Connect(r.install.name)
	}
	if err != nil {
		return nil, err
	}
	steady := &settler{}
	checks := r.await(first, steady, time.Time{}, r.checkMesh)
	if r.Duration == 0 || r.last == nil || first.Err() != nil {
		return checks, nil
	}
	r.watch, steady.isWatching = newWatcher(), true
	checks = r.await(ctx, steady, time.Now().Add(r.Duration), r.checkMesh)
	return append(checks, r.watch.check()), nil
}

// prepare does all that comes before the first write.
func (r *run) prepare(ctx context.Context) (err error) {
	config := rest.CopyConfig(r.Cluster.REST)
	config.UserAgent, config.Timeout, config.QPS = r.UserAgent, requestTimeout, -1
	config.WarningHandler = rest.NoWarnings{}
	if r.client, err = kubernetes.NewForConfig(config); err != nil {
		return err
	}
	if r.dynamic, err = dynamic.NewForConfig(config); err != nil {
		return err
	}
	r.Progress("checking rights and nodes at " + config.Host)
	apis, err := r.apiVersions(ctx)
	if err != nil {
		return fmt.Errorf("API server %s: %w", config.Host, err)
	}
	r.install.settings = settings{
		name: namespaceName(1), slot: 1, apis: apis, images: r.Images, selector: r.Selector, hasStandby: r.Duration > 0,
	}
	plan, err := r.install.render()
	if err != nil {
		return err
	}
	if err := r.reviewRights(ctx, plan); err != nil {
		return err
	}
	r.nodes = newNodeTracker(plan.podAgents, r.Selector)
	nodes, err := r.listNodes(ctx)
	if err != nil {
		return err
	}
	if len(nodes.ready) == 0 {
		return &setupError{causeNoNodes, errors.New("no node can be tested: " + nodes.whyNone())}
	}
	r.install.seeds = nodes.seeds
	return nil
}

// await repeats check until its result is steady and notBefore has passed, or until ctx ends.
func (r *run) await(ctx context.Context, s *settler, notBefore time.Time, check func(context.Context) []Check) []Check {
	for {
		began := time.Now()
		checks := check(ctx)
		if ctx.Err() != nil { // this observation was cut short
			checks = s.abandon(time.Now())
			if errors.Is(ctx.Err(), context.DeadlineExceeded) {
				checks = append(checks, unknown(checkTimeout, causeTimeout, "No steady result within --timeout."))
			}
			return checks
		}
		now := time.Now()
		if s.add(checks, now) && !now.Before(notBefore) {
			return s.result()
		}
		if now.Before(notBefore) {
			r.Progress(fmt.Sprintf("watching for %v: %s so far", r.Duration,
				count(len(r.watch.interruptions()), "interruption")))
		} else {
			r.Progress(s.status())
		}
		select {
		case <-ctx.Done():
		case <-time.After(max(pollInterval, min(now.Sub(began), requestTimeout/3))): // a large cluster is asked less
		}
	}
}

package reach

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/metadata"

	"netchecker/cmd/internal/oneshot"
	"netchecker/mesh/kube"
	trial "netchecker/probe/reach"
)

// requestLimit bounds a request to the API server.
const requestLimit = 10 * time.Second

// Config describes a run.
type Config struct {
	Cluster   kube.Config
	UserAgent string
	Source    Object
	Target    Target
	// Image is the agent's.
	Image   string
	NoProbe bool
	// Timeout bounds the wait for the container, with the pull of its image.
	Timeout time.Duration
	// Confirm asks whether the pod may be changed.
	Confirm func(question string) bool
	// Server is an installed netchecker's. Its errors end nothing.
	Server oneshot.Server
}

type run struct {
	Config
	client   kubernetes.Interface
	metadata metadata.Interface
	facts    *facts
	notes    []string
	// container is the name of the one that was added.
	container string
	// unsettled is how long to wait until a failing Service address says something about the node.
	unsettled time.Duration

	namespaces     map[string]*namespace
	services       []corev1.Service
	hasAllServices bool
}

// Run tries a target from a pod, and judges what it sees.
func Run(ctx context.Context, c Config) *Result {
	began := time.Now()
	r := &run{Config: c, facts: &facts{target: c.Target}, namespaces: map[string]*namespace{}}
	if err := r.gather(ctx); err != nil {
		return NotStarted(err)
	}
	result := judge(r.facts)
	result.Started, result.Seconds = began.UTC().Truncate(time.Second),
		time.Since(began).Round(time.Millisecond).Seconds()
	result.Notes, result.Container = append(result.Notes, r.notes...), r.container
	return result
}

func (r *run) gather(ctx context.Context) (err error) {
	f, config := r.facts, oneshot.Bounded(r.Cluster.REST, r.UserAgent, requestLimit)
	if r.client, err = kubernetes.NewForConfig(config); err != nil {
		return err
	}
	if r.metadata, err = metadata.NewForConfig(config); err != nil {
		return err
	}
	if f.source, err = r.findSource(ctx); err != nil {
		return err
	}
	if err := r.findDestination(ctx); err != nil {
		return err
	}
	if f.absent != "" {
		return nil
	}
	f.request = f.plan()
	switch {
	case f.protocol != corev1.ProtocolTCP:
		f.untried = untried(causeNotProbed, fmt.Sprintf("port %d is %s, and only TCP is tried", f.port, f.protocol), "")
	case r.NoProbe:
		f.untried = untried(causeNotProbed, "--no-probe was given", "")
	default:
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(r.unsettled):
		}
		f.tried, f.untried = r.try(ctx)
	}
	r.explain(ctx)
	return ctx.Err()
}

// plan returns what to try from the pod.
func (f *facts) plan() trial.Request {
	request := trial.Request{
		Host: f.host, Port: f.port, Addrs: slices.Clone(f.addrs),
		IPv4: f.sourceAddr(netip.IPv4Unspecified()).IsValid(), IPv6: f.sourceAddr(netip.IPv6Unspecified()).IsValid(),
	}
	for _, e := range f.endpoints {
		request.Addrs = append(request.Addrs, e.addr)
	}
	request.Addrs = append(request.Addrs, f.declared...)
	if f.target.URL != nil {
		request.URL = f.target.URL.String()
	}
	return request
}

// explain reads what may account for the observations.
func (r *run) explain(ctx context.Context) {
	f := r.facts
	if f.service == nil || f.unread != "" {
		for _, addr := range f.resolved() {
			if !slices.Contains(f.addrs, addr) {
				f.endpoints = append(f.endpoints, r.identify(ctx, addr))
			}
		}
	}
	if f.host != "" && (f.tried == nil || f.tried.Lookup.Failure != "") {
		var servers []netip.Addr
		if f.tried != nil {
			servers = f.tried.Resolvers
		}
		if r.findResolvers(ctx, servers); f.service == nil && len(f.aliases) == 0 {
			f.similar = r.suggest(ctx, serviceNames(f.host, f.source.Namespace))
		}
	}
	r.evaluate(ctx, f.endpoints, f.protocol)
	f.otherPolicies = r.findOtherPolicies(ctx)
	r.askMesh(ctx)
}

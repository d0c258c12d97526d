package oneshot

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

const (
	// proxyTimeout bounds the API server's request to a pod. Webhooks get 10 s by default.
	proxyTimeout = 5 * time.Second
	// proxyBatch is how many pods are requested in one observation.
	proxyBatch = 100
)

// checkProxy has the API server connect to the pod agent of each node, as it does to a webhook. A pod that has answered
// is not asked again.
func (r *run) checkProxy(ctx context.Context, pods *podSet, agents []workload) Check {
	var targets []workload
	var due []string
	for _, w := range agents {
		if w.app != podAgentApp {
			continue
		}
		targets = append(targets, w)
		if err, asked := r.proxied[pods.pods[w].Name]; (!asked || err != nil) && len(due) < proxyBatch {
			due = append(due, pods.pods[w].Name)
		}
	}
	results := make([]error, len(due))
	var g errgroup.Group
	for i, pod := range due {
		g.Go(func() error {
			results[i] = r.requestPod(ctx, pod)
			return nil
		})
	}
	_ = g.Wait() // the errors are in results
	for i, pod := range due {
		r.proxied[pod] = results[i]
	}
	return r.judgeProxy(pods, targets)
}

func (r *run) requestPod(ctx context.Context, pod string) error {
	ctx, cancel := context.WithTimeout(ctx, proxyTimeout)
	defer cancel()
	err := r.client.CoreV1().RESTClient().Get().Namespace(r.install.name).Resource("pods").
		Name(pod + ":" + strconv.Itoa(r.install.probePort())).SubResource("proxy").Suffix("healthz").
		MaxRetries(0).Do(ctx).Error()
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("no answer within %v", proxyTimeout)
	}
	return err
}

func (r *run) judgeProxy(pods *podSet, targets []workload) Check {
	var unreached []workload
	var reason error
	answered := 0
	for _, w := range targets {
		switch err, asked := r.proxied[pods.pods[w].Name]; {
		case apierrors.IsForbidden(err):
			return skipped(checkProxy, sentence("not tested: "+err.Error()))
		case err != nil:
			if unreached = append(unreached, w); reason == nil {
				reason = err
			}
		case asked:
			answered++
		}
	}
	switch {
	case reason != nil:
		return failed(checkProxy, causeProxy, fmt.Sprintf("The API server does not reach the pods on %s (%s), so "+
			"webhooks and aggregated APIs there fail. Check the control plane's route or tunnel to the pod network, "+
			"and that it may connect to port %d.", nodesOf(unreached),
			strings.TrimPrefix(reason.Error(), "error trying to reach service: "), r.install.probePort())).
			after(2 * retryTime)
	case answered < max(len(targets), 1):
		return waiting(checkProxy, "The API server has not connected to a pod on every node yet.")
	}
	return passed(checkProxy, "It reaches a pod on "+count(answered, "node")+".")
}

package server

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"netchecker/api"
	"netchecker/mesh"
	"netchecker/mesh/lifecycle"
)

// lifecycleShare limits the steps between two rounds of diagnosis to about 1 % of a core.
const lifecycleShare = 100

// nodeLifecycle steps the lifecycle of nodes, and passes the result to the matrix, gossip and the agents.
type nodeLifecycle struct {
	// cluster is nil without Kubernetes.
	cluster atomic.Pointer[lifecycle.Cluster]
	status  atomic.Pointer[lifecycle.Status]
	// moved receives a token when the status has changed.
	moved chan struct{}

	mu      sync.Mutex // guards the tracker
	tracker *lifecycle.Tracker
}

// current returns the last status, which is empty without Kubernetes.
func (l *nodeLifecycle) current() *lifecycle.Status {
	if status := l.status.Load(); status != nil {
		return status
	}
	return &lifecycle.Status{}
}

// followLifecycle steps until ctx ends. Each round of diagnosis and each change in Kubernetes makes a step too.
func (s *Server) followLifecycle(ctx context.Context, face *api.Server) error {
	for {
		began := time.Now()
		pause := s.stepLifecycle(face)
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(rest(pause, lifecycleShare, began)):
		}
	}
}

// stepLifecycle makes one step, and returns the pause before the next.
func (s *Server) stepLifecycle(face *api.Server) time.Duration {
	l := &s.kube.nodes
	l.mu.Lock()
	defer l.mu.Unlock()
	cluster := l.cluster.Load()
	if cluster == nil {
		return time.Second
	}
	view, before := s.matrix.View(time.Now()), l.current()
	status, news := l.tracker.Step(lifecycle.Input{
		View: view, Cluster: cluster, Findings: s.diagnosis.findings(), IsOriginal: s.kube.isOriginal,
	})
	if status != before {
		s.matrix.SetAbsences(status.Absences, time.Now())
		l.status.Store(status)
		s.logPhases(before.Absences.Nodes, status.Absences.Nodes)
		select {
		case l.moved <- struct{}{}:
		default:
		}
	}
	if len(news.Gone)+len(news.Back)+len(news.Unjoined) > 0 {
		s.spread(face, news)
	}
	return l.tracker.Pause()
}

func (s *Server) spread(face *api.Server, news lifecycle.News) {
	face.NodesGone(news.Gone...)
	face.NodeBack(news.Back...)
	if s.gossip != nil {
		s.gossip.Gone(news.Gone)
		s.gossip.Back(news.Back)
		s.gossip.Hint(news.Unjoined)
	}
}

func (s *Server) logPhases(before, now map[string]mesh.Absence) {
	for node, a := range now {
		if a.Phase != before[node].Phase {
			s.log.Info("node is not judged", "node", node, "phase", a.Phase.String(), "reason", a.Reason)
		}
	}
	for node, a := range before {
		if _, isAbsent := now[node]; !isAbsent && a.Phase != mesh.PhaseGone {
			s.log.Info("node's expected absence ended", "node", node, "phase", a.Phase.String(),
				"after", time.Since(a.Since).Round(time.Second))
		}
	}
}

// isOriginal reports whether a pod's last report is that of the original agent.
func (k *kubernetes) isOriginal(pod string) bool {
	record, err := k.store.Get(context.Background(), pod)
	return err == nil && record != nil && record.Network == ""
}

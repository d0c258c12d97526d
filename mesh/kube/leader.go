package kube

import (
	"bytes"
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"

	"netchecker/mesh/coverage"
)

const (
	// leaseName is the Lease that servers compete for, in their own namespace.
	leaseName = "netchecker-server"
	// leaseTime, renewTime and tryEvery are those of Kubernetes' own components. A leader that vanishes is replaced
	// after leaseTime, one that stops at once.
	leaseTime, renewTime, tryEvery = 15 * time.Second, 10 * time.Second, 2 * time.Second
)

// Leader takes part in an election among the servers of a namespace. The one that leads does what must be done only
// once, however many servers there are.
type Leader struct {
	elector *leaderelection.LeaderElector
	lock    *loudLock
}

// Leader returns a candidate by a name that no other server has. It can be elected only while Run runs.
func (a *Access) Leader(name string, log *slog.Logger) (*Leader, error) {
	lock := &resourcelock.LeaseLock{
		LeaseMeta:  metav1.ObjectMeta{Namespace: a.namespace, Name: leaseName},
		Client:     a.election.CoordinationV1(),
		LockConfig: resourcelock.ResourceLockConfig{Identity: name},
	}
	loud := &loudLock{Interface: lock, log: log, access: a}
	elector, err := leaderelection.NewLeaderElector(leaderelection.LeaderElectionConfig{
		Lock:            loud,
		LeaseDuration:   leaseTime,
		RenewDeadline:   renewTime,
		RetryPeriod:     tryEvery,
		ReleaseOnCancel: true,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(context.Context) {},
			OnStoppedLeading: func() {},
			OnNewLeader:      func(leader string) { log.Info("servers have a leader", "leader", leader) },
		},
	})
	if err != nil {
		return nil, err
	}
	return &Leader{elector: elector, lock: loud}, nil
}

// Run takes part until ctx ends, and then makes room for another server.
func (l *Leader) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		l.elector.Run(ctx) // returns when the lease is lost, too
	}
	return nil
}

// Leads reports whether this server leads now. A lease that could not be renewed counts until it expires, since
// nobody else can have it before.
func (l *Leader) Leads() bool { return l.elector.IsLeader() && l.elector.Check(0) == nil }

// MayLead reports whether no other server is known to lead. While the API server is down, it stays true for the one
// that led last, and for all that have started since. It is true for all while an expired lease cannot be written.
func (l *Leader) MayLead() bool {
	return l.elector.IsLeader() || l.elector.GetLeader() == "" || l.lock.isVacant.Load()
}

// loudLock is a lock that says in the log when it is forbidden: client-go mentions it for debugging only.
type loudLock struct {
	resourcelock.Interface
	log    *slog.Logger
	said   bool
	access *Access
	// read is the lease as it was last read. isVacant is set if this server has failed to take that one, which it tries
	// only if no other server holds it.
	read     []byte
	isVacant atomic.Bool
}

// Get implements resourcelock.Interface, as do the methods below.
func (l *loudLock) Get(ctx context.Context) (*resourcelock.LeaderElectionRecord, []byte, error) {
	record, raw, err := l.Interface.Get(ctx)
	if err == nil && !bytes.Equal(raw, l.read) {
		l.read = raw
		l.isVacant.Store(false)
	}
	return record, raw, l.heed(err)
}

// Create makes the lease.
func (l *loudLock) Create(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	return l.heed(l.Interface.Create(ctx, record))
}

// Update renews the lease, or takes it over.
func (l *loudLock) Update(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	err := l.Interface.Update(ctx, record)
	l.isVacant.Store(err != nil && !apierrors.IsConflict(err))
	return l.heed(err)
}

func (l *loudLock) heed(err error) error {
	l.access.denied.record(coverage.Denial{Verb: "get, create or update", Resource: "leases",
		Namespace: l.access.namespace,
		Effect:    "no server is elected to write node conditions and call the webhook"}, err)
	if apierrors.IsForbidden(err) && !l.said {
		l.said = true
		l.log.Warn("lease is forbidden: no server writes conditions of nodes, and each calls the webhook; "+
			"allow the server to get, create and update leases in its namespace", "lease", l.Describe(), "error", err)
	}
	return err
}

package kube

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"
)

// longestTry is the longest pause between two tries for the lease: the library adds up to 120 % at random.
const longestTry = tryEvery * 22 / 10

// candidate is a server that takes part in an election until stop is called.
type candidate struct {
	*Leader
	stop func()
}

func stands(t *testing.T, client *fake.Clientset, name string, log *slog.Logger) candidate {
	t.Helper()
	l, err := (&Access{election: client, namespace: "netchecker"}).Leader(name, log)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- l.Run(ctx) }()
	return candidate{l, func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}}
}

func TestOneOfAllServersLeads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, log := fake.NewClientset(), slog.New(slog.DiscardHandler)
		a := stands(t, client, "a", log)
		synctest.Wait()
		b := stands(t, client, "b", log)
		for range 60 {
			time.Sleep(time.Second)
			if !a.Leads() || b.Leads() {
				t.Fatalf("a leads: %t, b leads: %t", a.Leads(), b.Leads())
			}
		}
		a.stop()
		if a.Leads() {
			t.Error("a leads although it has stopped")
		}
		time.Sleep(longestTry)
		synctest.Wait()
		if !b.Leads() {
			t.Error("b does not take over from one that stopped")
		}
		b.stop()
	})
}

// TestALeaderThatCannotRenewItsLeaseGivesWay has one server lose the API server, and get it back.
func TestALeaderThatCannotRenewItsLeaseGivesWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, cut := fake.NewClientset(), fake.NewClientset()
		var isAway atomic.Bool
		cut.PrependReactor("*", "leases", func(action clienttesting.Action) (bool, runtime.Object, error) {
			if isAway.Load() {
				return true, nil, syscall.ECONNREFUSED
			}
			object, err := client.Invokes(action, nil)
			return true, object, err
		})
		log := slog.New(slog.DiscardHandler)
		a := stands(t, cut, "a", log)
		synctest.Wait()
		b := stands(t, client, "b", log)
		time.Sleep(time.Minute)
		isAway.Store(true)
		for range 60 {
			time.Sleep(time.Second)
			if a.Leads() && b.Leads() {
				t.Fatal("two servers lead")
			}
		}
		if !b.Leads() {
			t.Error("nobody took over")
		}
		isAway.Store(false)
		time.Sleep(time.Minute)
		if a.Leads() || !b.Leads() {
			t.Errorf("after a is back: a leads: %t, b leads: %t", a.Leads(), b.Leads())
		}
		b.stop()
		time.Sleep(longestTry)
		synctest.Wait()
		if !a.Leads() {
			t.Error("a does not stand again")
		}
		a.stop()
	})
}

// TestSomebodyMayLeadWithoutTheAPIServer has the API server vanish, and another server start meanwhile.
func TestSomebodyMayLeadWithoutTheAPIServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, log := fake.NewClientset(), slog.New(slog.DiscardHandler)
		var isAway atomic.Bool
		client.PrependReactor("*", "leases", func(clienttesting.Action) (bool, runtime.Object, error) {
			return isAway.Load(), nil, syscall.ECONNREFUSED
		})
		a := stands(t, client, "a", log)
		synctest.Wait()
		b := stands(t, client, "b", log)
		time.Sleep(time.Minute)
		isAway.Store(true)
		c := stands(t, client, "c", log)
		time.Sleep(time.Minute)
		if a.Leads() || b.Leads() || c.Leads() {
			t.Error("a server leads without a lease")
		}
		if !a.MayLead() || b.MayLead() || !c.MayLead() {
			t.Errorf("a may lead: %t, b: %t, c: %t, want the last leader and one that knows of none",
				a.MayLead(), b.MayLead(), c.MayLead())
		}
		for _, server := range []candidate{a, b, c} {
			server.stop()
		}
	})
}

func TestAForbiddenLeaseIsSaidOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, said := fake.NewClientset(), &bytes.Buffer{}
		client.PrependReactor("*", "leases", func(clienttesting.Action) (bool, runtime.Object, error) {
			return true, nil,
				apierrors.NewForbidden(schema.GroupResource{Resource: "leases"}, leaseName, errors.New("no"))
		})
		a := stands(t, client, "a", slog.New(slog.NewTextHandler(said, nil)))
		time.Sleep(time.Minute)
		if a.Leads() {
			t.Error("it leads without a lease")
		}
		a.stop()
		if n := strings.Count(said.String(), "lease is forbidden"); n != 1 {
			t.Errorf("said %d times: %s", n, said)
		}
	})
}

// A full etcd answers reads, so the Lease goes on naming a dead server.
func TestLeader_MayLeadWhileAnExpiredLeaseCannotBeTaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, log := fake.NewClientset(), slog.New(slog.DiscardHandler)
		var writer atomic.Value
		writer.Store("dead")
		client.PrependReactor("update", "leases", func(action clienttesting.Action) (bool, runtime.Object, error) {
			lease := action.(clienttesting.UpdateAction).GetObject().(*coordinationv1.Lease)
			return *lease.Spec.HolderIdentity != writer.Load(), nil, errors.New("database space exceeded")
		})
		dead := stands(t, client, "dead", log)
		synctest.Wait()
		dead.stop()
		a, b := stands(t, client, "a", log), stands(t, client, "b", log)
		defer a.stop()
		defer b.stop()
		time.Sleep(time.Minute)
		if a.Leads() || !a.MayLead() {
			t.Errorf("without writes: a leads: %t, may lead: %t", a.Leads(), a.MayLead())
		}
		writer.Store("b")
		time.Sleep(time.Minute)
		if a.MayLead() || !b.Leads() {
			t.Errorf("afterwards: a may lead: %t, b leads: %t", a.MayLead(), b.Leads())
		}
	})
}

package fakekube

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/kube"
)

func TestServer_IsFollowedByTheRealClient(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s, err := Start(listener, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	machine := Machine{Name: "node1", Addr: netip.MustParseAddr("127.0.0.2")}
	machine.PodCIDR = netip.MustParsePrefix("127.1.0.0/24")
	s.AddOldNode(machine)
	s.CreatePod("agent", mesh.Key{Node: machine.Name, Network: mesh.Host})
	access, err := kube.Connect(s.Kubeconfig, "test")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	cluster := access.Follow(slog.New(slog.DiscardHandler), kube.DNS{})
	var following sync.WaitGroup
	following.Go(func() { cluster.Run(ctx) })
	defer following.Wait()
	defer cancel()
	await := func(want string, holds func(kube.Node, kube.Pod) bool) {
		for {
			nodes, _, _ := cluster.Nodes()
			pod, _ := cluster.Pod("agent")
			if holds(nodes[machine.Name], pod) {
				return
			}
			select {
			case <-cluster.Changed():
			case <-ctx.Done():
				t.Fatalf("got %+v and %+v, want %s", nodes, pod, want)
			}
		}
	}

	await("a Ready node and a pending pod", func(n kube.Node, p kube.Pod) bool {
		return n.UID != "" && !n.NotReady && !p.Taken.IsZero()
	})
	s.RunPod("agent", machine.Addr)
	s.MarkUnreachable(machine.Name)
	await("a lost node and a running pod", func(n kube.Node, p kube.Pod) bool { return n.Lost && !p.Running.IsZero() })
	if id, err := access.Review(ctx, "agent", "netchecker"); err != nil || id.Node != machine.Name {
		t.Errorf("the pod's token is that of %+v: %v", id, err)
	}
	s.DeleteNode(machine.Name)
	s.DeletePod("agent")
	await("neither", func(n kube.Node, p kube.Pod) bool { return n.UID == "" && p.Name == "" })
}

//go:build lab

package e2e

import (
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/test/fakekube"
	"netchecker/test/lab"
	"netchecker/test/oracle"
)

// enrolment is how long a server waits for an agent to report, before it has the address of its pod probed.
const enrolment = 20 * time.Second

// machinesOf returns the Nodes of a lab. Those of a VPC have no podCIDR.
func machinesOf(l *lab.Lab) (machines []fakekube.Machine) {
	for i := 1; i <= l.Nodes(); i++ {
		m := registrationOf(l, i)
		if l.Config().Plane == lab.AWSVPC {
			m.PodCIDR = netip.Prefix{}
		}
		machines = append(machines, m)
	}
	return machines
}

// installOnDamage starts all programs in a lab that is broken already. A fake API server declares the nodes and the
// agents' pods, since a fault of all nodes may keep most agents from ever reporting.
func installOnDamage(t *testing.T, l *lab.Lab, logs string, nodes []fakekube.Machine, truth ...oracle.Damage) *judged {
	listener, err := l.Listen(l.ServerPod().Namespace, "tcp", "127.0.0.1:0")
	must(t, err)
	kube, err := fakekube.Start(listener, logs)
	must(t, err)
	t.Cleanup(kube.Close)
	for _, m := range nodes {
		kube.AddOldNode(m)
	}
	programs := trial(l.Config())
	programs.ServerArgs = append(programs.ServerArgs, "-kubeconfig="+kube.Kubeconfig)
	programs.OnStart = podsIn(kube)
	j := newJudged(t, launch(t, l, logs, programs))
	j.broke(truth...)
	for time.Since(j.damaged) < meeting {
		j.poll()
	}
	if !j.haveAllReported() {
		j.notBefore = j.damaged.Add(enrolment + meeting)
	}
	return j
}

// podsIn returns a function that gives an agent a running pod, in place of that of its predecessor.
func podsIn(kube *fakekube.Server) func(string, lab.Endpoint, mesh.Network) {
	var mu sync.Mutex
	names := map[mesh.Key]string{}
	return func(name string, at lab.Endpoint, network mesh.Network) {
		mu.Lock()
		defer mu.Unlock()
		key := mesh.Key{Node: at.NodeName, Network: network}
		kube.DeletePod(names[key])
		names[key] = name
		kube.CreatePod(name, key, "-reportinterval=5")
		kube.RunPod(name, at.Addr)
	}
}

// haveAllReported reports whether both agents of every node have sent results.
func (j *judged) haveAllReported() bool {
	for _, node := range j.Nodes {
		for _, path := range []string{"pod-to-host", "host-to-pod"} {
			isOwn := func(r oracle.Result) bool { return r.Source == node && r.Path == path && r.State != "unknown" }
			if !slices.ContainsFunc(j.results, isOwn) {
				return false
			}
		}
	}
	return true
}

package e2e

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/api/show"
	"netchecker/mesh/diagnose"
	"netchecker/mesh/diagnose/causes"
	"netchecker/test/kube/cluster"
)

// TestCilium_AdviceEndsFaultsForApplications installs the chart without values where Cilium replaces kube-proxy. Only
// the steps of the findings repair its faults, and an application's pod judges that.
func TestCilium_AdviceEndsFaultsForApplications(t *testing.T) {
	config := cluster.Config{Network: cluster.Cilium, ProxyMode: cluster.NoProxy}
	needsRequest(t, config)
	w := bringUp(t, config)
	w.helm(t, "install", "netchecker", w.chart(), "--create-namespace")
	w.rolledOut(t)
	w.kubectl(t, "create", "namespace", "tenant")
	w.startPod(t, "tenant", "app", w.victim(t), "/pause")
	// A command that selects Cilium's pods by their label must spare this one.
	w.kubectl(t, "-n", "tenant", "label", "pod", "app", "k8s-app=cilium")
	w.try(t, []part{
		{"AllWorks", func(t *testing.T, w *world) { w.awaitRepair(t) }},
		{"APolicyForgetsUDP", policyForgetsUDP},
		{"TheNATTableIsFlushed", natTableIsFlushed},
		{"TheSocketLoadBalancerIsDetached", socketBalancerIsDetached},
		{"ANodeIsBanned", nodeIsBanned},
	})
}

const dnsOnlyOverTCP = `
apiVersion: cilium.io/v2
kind: CiliumNetworkPolicy
metadata: {name: only-dns, namespace: kube-system}
spec:
  endpointSelector: {matchLabels: {k8s-app: kube-dns}}
  ingress: [{fromEntities: [cluster], toPorts: [{ports: [{port: "53", protocol: TCP}]}]}]
`

// policyForgetsUDP has no command for its fix, since only the policy's owner knows whom it should admit.
func policyForgetsUDP(t *testing.T, w *world) {
	node := w.dnsNode(t).Name
	w.apply(t, dnsOnlyOverTCP)
	defer w.kubectl(t, "-n", "kube-system", "delete", "ciliumnetworkpolicy", "only-dns")
	f := w.awaitAdvice(t, node, "Cilium on "+node+` counts the lost requests as "Policy denied" (ingress).`)
	if strings.Contains(f.Check, "-inspect") {
		t.Errorf("a node's firewall is to be checked: %s", f.Check)
	}
	printed := w.follow(t, &f)
	for _, want := range []string{"only-dns", "Policy denied"} {
		if !strings.Contains(printed, want) {
			t.Errorf("no check prints %q", want)
		}
	}
	if !strings.Contains(f.Remediation, "In the policy that selects the service's pods, admit UDP port 53") {
		t.Fatalf("the fix is: %s", f.Remediation)
	}
	w.apply(t, strings.Replace(dnsOnlyOverTCP, "TCP}", `TCP}, {port: "53", protocol: UDP}`, 1))
	w.awaitRepair(t)
}

func natTableIsFlushed(t *testing.T, w *world) {
	victim := w.victim(t)
	onNode(t, victim, "iptables -t nat -F")
	f := w.awaitAdvice(t, victim.Name, "Likely causes include missing masquerading")
	w.follow(t, &f)
	w.awaitRepair(t)
}

// socketBalancerIsDetached removes the pins of its links, which detaches its programs from the node's cgroup.
func socketBalancerIsDetached(t *testing.T, w *world) {
	victim := w.victim(t)
	onNode(t, victim, "rm /sys/fs/bpf/cilium/socketlb/links/cgroup/*")
	f := w.awaitAdvice(t, victim.Name, "Service rules are")
	w.follow(t, &f)
	w.awaitRepair(t)
}

// nodeIsBanned has the rules that fail2ban writes.
func nodeIsBanned(t *testing.T, w *world) {
	victim, banned := w.victim(t), w.dnsNode(t)
	nft(t, victim, "set addr-set-sshd { type ipv4_addr; elements = { "+banned.Address+" }; }\n"+
		"chain f2b-chain { type filter hook input priority -1; ip saddr @addr-set-sshd reject; }")
	defer mend(t, w, victim)
	askKubelet := func() error {
		_, err := banned.Exec(t.Context(), "curl", "-sk", "-m", "3", "https://"+victim.Address+":10250/healthz")
		return err
	}
	if askKubelet() == nil {
		t.Fatal("the ban spares the kubelet's port")
	}
	f := w.awaitAdvice(t, victim.Name, "The host firewall of "+victim.Name)
	if want := banned.Address + " is in the set addr-set-sshd."; !strings.Contains(w.follow(t, &f), want) {
		t.Errorf("no step prints %q", want)
	}
	if err := askKubelet(); err != nil {
		t.Errorf("the kubelet's port stays closed: %v", err)
	}
	w.awaitRepair(t)
}

func (w *world) nodeNamed(t *testing.T, name string) *cluster.Node {
	t.Helper()
	at := slices.IndexFunc(w.Nodes, func(n *cluster.Node) bool { return n.Name == name })
	if at < 0 {
		t.Fatalf("no node %q", name)
	}
	return w.Nodes[at]
}

func (w *world) dnsNode(t *testing.T) *cluster.Node {
	return w.nodeNamed(t, w.kubectl(t, "-n", "kube-system", "get", "pods", "-l=k8s-app=kube-dns",
		"-o=jsonpath={.items[0].spec.nodeName}"))
}

// askAsApplication needs DNS, a ClusterIP and masquerading: the API server is outside the cluster.
func (w *world) askAsApplication(t *testing.T) error {
	_, err := w.Kubectl(t.Context(), "", "-n", "tenant", "exec", "app", "--",
		"/usr/bin/curl", "-sSk", "-m", "3", "https://kubernetes.default.svc.cluster.local./version")
	return err
}

func (w *world) awaitRepair(t *testing.T) {
	t.Helper()
	took := await(t, "the application works", func() error { return w.askAsApplication(t) })
	t.Logf("FIGURE the application works after %.0f s, and all is ok %.0f s later", took.Seconds(),
		w.awaitAllOK(t).Seconds())
}

// awaitAdvice returns the only finding once it says something. It must be critical, blame one node and have no
// placeholder.
func (w *world) awaitAdvice(t *testing.T, culprit, says string) (f diagnose.Finding) {
	t.Helper()
	began := time.Now()
	await(t, "the application fails", func() error {
		if w.askAsApplication(t) == nil {
			return errors.New("it works")
		}
		return nil
	})
	await(t, "a finding that says "+says, func() error {
		open, err := w.findings(t)
		if len(open) > 0 && open[0].Summary != f.Summary {
			f = open[0]
			t.Logf("after %.0f s, %s: %s", time.Since(began).Seconds(), f.Severity, f.Summary)
		}
		if len(open) != 1 || !strings.Contains(f.Summary, says) {
			return fmt.Errorf("found %+v, %v", open, err)
		}
		f = open[0]
		return nil
	})
	t.Log("\n" + show.Steps(f.Remedy, ""))
	if f.Severity != causes.Critical {
		t.Errorf("the severity is %s", f.Severity)
	}
	if f.Location.Culprit != culprit {
		t.Errorf("the finding is at %+v, want %s", f.Location, culprit)
	}
	for _, s := range f.Remedy {
		if s.Command != "" && !s.Ready || s.Fallback.Command != "" && !s.Fallback.Ready {
			t.Errorf("a placeholder in %+v", s)
		}
	}
	return f
}

// follow runs the commands of a finding as they are printed, and returns what its checks and inspections print.
func (w *world) follow(t *testing.T, f *diagnose.Finding) (printed string) {
	t.Helper()
	for _, s := range f.Remedy {
		if s.Action == causes.Fix && s.Fallback.Command != "" { // before the restart, while the pod is there
			if _, err := w.runStep(t, s, s.Fallback.Command); err != nil {
				t.Error(err)
			}
		}
		if s.Command == "" {
			continue
		}
		out, err := w.runStep(t, s, s.Command)
		switch {
		case s.Action == causes.Check: // grep and timeout also fail when they have done their work
			printed += out
		case err != nil:
			t.Fatal(err)
		case s.Action == causes.Identify:
			printed += out
			applyInspection(t, w.nodeNamed(t, s.Nodes[0]), out)
		}
	}
	return printed
}

func (w *world) runStep(t *testing.T, s causes.Step, command string) (out string, err error) {
	if s.Place == causes.Anywhere {
		out, err = person{w, t, w.Kubeconfig}.runs(t.Context(), "sh", "-c", command)
	} else {
		out, err = w.nodeNamed(t, s.Nodes[0]).Exec(t.Context(), "sh", "-c", command)
	}
	t.Logf("$ %s\n%.1500s", command, out)
	return out, err
}

// applyInspection runs the commands below each heading "To fix it" of a report.
func applyInspection(t *testing.T, n *cluster.Node, report string) {
	isFix := false
	for line := range strings.Lines(report) {
		if strings.HasPrefix(line, "To ") {
			isFix = strings.HasPrefix(line, "To fix it:")
		}
		if isFix && strings.HasPrefix(line, "    ") {
			onNode(t, n, strings.TrimSpace(line))
		}
	}
}

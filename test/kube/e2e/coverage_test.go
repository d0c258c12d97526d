package e2e

import (
	"fmt"
	"strings"
	"testing"
)

// gapsAreReported has PodSecurity reject the host agents, and gives DNS labels by which the server cannot find it.
// Both happen at once, so that their grace periods overlap.
func gapsAreReported(t *testing.T, w *world) {
	admin := person{w, t, w.Kubeconfig}
	prints := func(command, want string, succeeds bool) {
		t.Helper()
		await(t, "netcheck "+command, func() error {
			out, err := admin.runs(t.Context(), "kubectl", "netcheck", command)
			if !strings.Contains(out, want) || (err == nil) != succeeds {
				return fmt.Errorf("want %q, got %v: %s", want, err, out)
			}
			return nil
		})
	}
	configure := func(level, dns string) {
		w.kubectl(t, "label", "--overwrite", "namespace/netchecker", "pod-security.kubernetes.io/enforce="+level)
		w.kubectl(t, "-n", "kube-system", "label", "--overwrite", "service/kube-dns", "k8s-app="+dns)
	}
	prints("check", "ok: ", true)
	configure("baseline", "another-dns")
	w.kubectl(t, "-n", "netchecker", "delete", "pods", "-l", "app=netchecker-agent-hostnet", "--wait=false")
	prints("check", "unknown: No agent runs in the host network", false)
	prints("matrix", "LIMITED  No DNS Service was found", true)

	scaleDNS(0)(t, w, nil)
	prints("check", "failing: DNS is down", false)
	prints("findings", "Requests from all nodes to 10.96.0.10:53", true)

	scaleDNS(1)(t, w, nil)
	configure("privileged", "kube-dns")
	// A change ends the DaemonSet controller's backoff.
	w.kubectl(t, "-n", "netchecker", "annotate", "daemonset/netchecker-agent-hostnet", "retry=now")
	w.awaitAllOK(t)
	prints("check", "ok: ", true)
}

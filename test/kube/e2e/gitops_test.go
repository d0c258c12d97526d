package e2e

import (
	"encoding/json"
	"path/filepath"
	"testing"
)

func (w *world) helm(t *testing.T, args ...string) string {
	t.Helper()
	out, err := w.Exec(t.Context(), "helm", append([]string{"--namespace=netchecker"}, args...)...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func (w *world) chart() string { return filepath.Join(w.root, "deploy", "helm", "netchecker") }

// helmAnswersAtOnce installs with reports once an hour, so that only a request of the server brings one. It leaves
// the release for the next part.
func helmAnswersAtOnce(t *testing.T, w *world) {
	w.helm(t, "install", "netchecker", w.chart(), "--create-namespace", "--set=agent.reportInterval=3600", "--wait")
	took := await(t, "connectivity_check", func() error { return w.connectivityCheck(t) })
	t.Logf("FIGURE connectivity_check answers 200 %.1f s after helm install --wait", took.Seconds())
	w.awaitAllOK(t)
}

// argoSyncsTwice applies what helm template renders, over a release and again. Then a node is scaled down, and the
// keys are replaced by hand.
func argoSyncsTwice(t *testing.T, w *world) {
	const secret = "secret/netchecker-keys"
	keys := func() string {
		return w.kubectl(t, "-n", "netchecker", "get", secret, "secret/netchecker-password",
			"-o=jsonpath={.items[*].data}")
	}
	sync := func() {
		w.apply(t, w.helm(t, "template", "netchecker", w.chart(), "--skip-tests", "--set=agent.reportInterval=3600"))
		w.kubectl(t, "-n", "netchecker", "wait", "job/netchecker-keys", "--for=condition=Complete", "--timeout=120s")
		w.kubectl(t, "-n", "netchecker", "delete", "job/netchecker-keys")
	}
	before, x := keys(), w.watch(t)
	sync()
	sync()
	if x.end(t); keys() != before {
		t.Error("a sync has changed the keys or the password")
	}
	t.Run("AScaleDownIsSilent", func(t *testing.T) { scaleDown(t, w) })
	t.Run("NewKeysAreNamed", func(t *testing.T) {
		w.kubectl(t, "-n", "netchecker", "delete", secret, "secret/netchecker-password")
		sync()
		keys() // the Job has created both
		// A change of the pod makes the kubelet read the Secret now.
		w.kubectl(t, "-n", "netchecker", "annotate", "pods", "--all", "keys=new")
		fault{finding: "server_unreachable", says: "The server refuses the signatures of"}.awaitFinding(t, w)
	})
	w.helm(t, "uninstall", "netchecker", "--wait")
	w.kubectl(t, "delete", "namespace", "netchecker")
}

// scaleDown does what Karpenter does: it taints a node and ends its machine without evicting the agents.
func scaleDown(t *testing.T, w *world) {
	w.awaitAllOK(t)
	victim := w.victim(t)
	w.kubectl(t, "taint", "node", victim.Name, "karpenter.sh/disrupted:NoSchedule")
	powerOff(victim)
	w.kubectl(t, "wait", "node", victim.Name, "--for=condition=Ready=Unknown", "--timeout=180s")
	if err := w.isOnlyAbsent(t, victim, "leaving"); err != nil {
		t.Error(err)
	}
	_, history, err := w.get(t.Context(), "/api/v1/findings?since=10m")
	if err != nil || hasFindings(t, history) {
		t.Errorf("%v: %s", err, history)
	}
	boot(t, w, victim)
	w.kubectl(t, "taint", "node", victim.Name, "karpenter.sh/disrupted-")
	w.awaitAllOK(t)
}

func hasFindings(t *testing.T, body string) bool {
	var answer struct{ Findings []struct{ Kind string } }
	if err := json.Unmarshal([]byte(body), &answer); err != nil {
		t.Fatal(err)
	}
	return len(answer.Findings) > 0
}

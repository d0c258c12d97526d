package e2e

import (
	"fmt"
	"strings"
	"testing"

	"netchecker/mesh/diagnose/causes"
)

// printedRestartEndsFault deletes a node's tunnel and keeps flannel from restoring it. The only repair is the kubectl
// command of the finding, which must replace no other node's pod.
func printedRestartEndsFault(t *testing.T, w *world) {
	victim := w.victim(t)
	otherPods := func() string {
		return w.kubectl(t, "-n", "kube-system", "get", "pods", "-o=name",
			"--field-selector=spec.nodeName!="+victim.Name)
	}
	before := otherPods()
	signalProgram(t, victim, "^/flannel ", "STOP")
	if _, err := victim.Exec(t.Context(), "ip", "link", "delete", "flannel.1"); err != nil {
		t.Fatal(err)
	}
	command := w.awaitCommand(t, causes.Fix, "kubectl ")
	person{w, t, w.Kubeconfig}.reads("deleted", "sh", "-c", command)
	w.awaitAllOK(t)
	w.awaitFindings(t, patience)
	if after := otherPods(); after != before {
		t.Errorf("the pods of other nodes have changed from\n%s\nto\n%s", before, after)
	}
}

// printedInspectionEndsFault closes a node's tunnel port. The finding's kubectl debug must name that rule from the
// agents' image, whose user is not root, and the command that it prints must end the fault.
func printedInspectionEndsFault(t *testing.T, w *world) {
	victim := w.victim(t)
	nft(t, victim, "chain c { type filter hook input priority 5; udp dport 8472 drop; }")
	defer mend(t, w, victim)
	command := w.awaitCommand(t, causes.Identify, "kubectl debug node/"+victim.Name+" ")
	report, err := person{w, t, w.Kubeconfig}.runs(t.Context(), "sh", "-c", command)
	t.Log(report)
	const rule = "Rule: inet fault c, rule 1: -p udp --dport 8472 -j drop"
	if err != nil || !strings.Contains(report, "nftables drops UDP 8472 from ") || !strings.Contains(report, rule) {
		t.Fatalf("error %v, or no %q", err, rule)
	}
	_, fix, _ := strings.Cut(report, "\n    ")
	fix, _, _ = strings.Cut(fix, "\n")
	if _, err := victim.Exec(t.Context(), "sh", "-c", strings.TrimSpace(fix)); err != nil {
		t.Fatal(err)
	}
	w.awaitAllOK(t)
	w.awaitFindings(t, patience)
}

// inspectionPassesClosedKubelet closes the kubelet's port with the tunnel's. The report must then be in the status of
// the debugger's pod, and its commands must open both.
func inspectionPassesClosedKubelet(t *testing.T, w *world) {
	victim := w.victim(t)
	// kube-proxy rejects what goes to a Service without endpoints, which the report must not take for this traffic.
	w.kubectl(t, "create", "service", "nodeport", "empty", "--tcp=80")
	defer w.kubectl(t, "delete", "service", "empty")
	nft(t, victim, "chain c { type filter hook input priority 5; th dport { 8472, 10250 } reject; }")
	defer mend(t, w, victim)
	step := w.awaitStep(t, causes.Identify, "kubectl debug node/"+victim.Name+" ")
	operator := person{w, t, w.Kubeconfig}
	if out, _ := operator.runs(t.Context(), "sh", "-c", step.Command); strings.Contains(out, "To fix it") {
		t.Fatalf("the kubelet's port is open: %s", out)
	}
	var report string
	await(t, "the report in the pod's status", func() (err error) {
		report, err = operator.runs(t.Context(), "sh", "-c", step.Fallback.Command)
		if !strings.Contains(report, "10250") {
			return fmt.Errorf("got %q, %v", report, err)
		}
		return nil
	})
	fixes, _, _ := strings.Cut(report, "To make the fix last")
	for _, fix := range strings.Split(fixes, "\n    ")[1:] {
		if _, err := victim.Exec(t.Context(), "sh", "-c", strings.TrimSpace(fix)); err != nil {
			t.Fatal(err)
		}
	}
	operator.reads("Found no rule", "sh", "-c", step.Command)
	w.awaitAllOK(t)
	w.awaitFindings(t, patience)
}

// awaitCommand returns the first command of a finding that is ready and begins with a prefix.
func (w *world) awaitCommand(t *testing.T, action causes.Action, prefix string) string {
	return w.awaitStep(t, action, prefix).Command
}

func (w *world) awaitStep(t *testing.T, action causes.Action, prefix string) (step causes.Step) {
	await(t, "a finding with the command "+prefix, func() error {
		open, err := w.findings(t)
		for _, f := range open {
			for _, s := range f.Remedy {
				if s.Action == action && s.Ready && strings.HasPrefix(s.Command, prefix) {
					step = s
					return nil
				}
			}
		}
		return fmt.Errorf("found %+v, %v", open, err)
	})
	t.Log(step.Command)
	return step
}

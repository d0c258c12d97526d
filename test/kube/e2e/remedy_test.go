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
	var command string
	await(t, "a finding with a kubectl command that is ready", func() error {
		open, err := w.findings(t)
		for _, f := range open {
			for _, s := range f.Remedy {
				if s.Action == causes.Fix && s.Ready && strings.HasPrefix(s.Command, "kubectl ") {
					command = s.Command
					return nil
				}
			}
		}
		return fmt.Errorf("found %+v, %v", open, err)
	})
	t.Log(command)
	person{w, t, w.Kubeconfig}.reads("deleted", "sh", "-c", command)
	w.awaitAllOK(t)
	w.awaitFindings(t, patience)
	if after := otherPods(); after != before {
		t.Errorf("the pods of other nodes have changed from\n%s\nto\n%s", before, after)
	}
}

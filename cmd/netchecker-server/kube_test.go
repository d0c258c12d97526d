package main

import (
	"flag"
	"io"
	"slices"
	"strings"
	"testing"
)

func TestNamespacesAreListedOnceAndInOrder(t *testing.T) {
	for list, want := range map[string]string{"": "", "kube-system": "kube-system",
		"kube-system, calico-system,kube-system": "calico-system kube-system"} {
		if got, err := namespaces("-read-pods-in", list); err != nil || !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%q: %v, %v", list, got, err)
		}
	}
	for _, bad := range []string{"kube_system", "a,b_c", "a/b", "-a", strings.Repeat("a", 64)} {
		if _, err := namespaces("-read-pods-in", bad); err == nil || !strings.HasPrefix(err.Error(), "-read-pods-in ") {
			t.Errorf("%q: %v", bad, err)
		}
	}
}

func TestConditionsWantKubernetesAndDiagnosis(t *testing.T) {
	for args, want := range map[string]string{
		"-node-conditions":                   "-node-conditions: want a pod with a service account, or -kubeconfig",
		"-node-conditions -diagnose=false":   "-node-conditions: want -diagnose too",
		"-tolerated-loss 0.01":               `invalid value "0.01" for flag -tolerated-loss: want a percentage`,
		"-tolerated-loss 6%":                 `invalid value "6%" for flag -tolerated-loss: want 0.05% to 5%`,
		"-node-conditions-max 0":             "-node-conditions-max 0: want 1 to 100",
		"-node-leave-limit 0":                `invalid value "0" for flag -node-leave-limit: want at least 1s`,
		"-node-conditions-max 101":           "-node-conditions-max 101: want 1 to 100",
		"-node-conditions-max 101%":          "-node-conditions-max 101: want 1 to 100",
		"-node-conditions -kubeconfig /no/x": "-kubeconfig: kubeconfig: stat /no/x",
	} {
		fs := flag.NewFlagSet("netchecker-server", flag.ContinueOnError)
		fs.SetOutput(io.Discard)
		err := run(t.Context(), fs, strings.Fields(args), func(string) string { return "" })
		if err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: %v, want %s", args, err, want)
		}
	}
}

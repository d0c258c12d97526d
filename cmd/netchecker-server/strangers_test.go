package main

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// kubeconfig returns the file of a cluster that no test asks.
func kubeconfig(t *testing.T) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "kubeconfig")
	text := `{"current-context": "a", "contexts": [{"name": "a", "context": {"cluster": "a"}}],
		"clusters": [{"name": "a", "cluster": {"server": "https://127.0.0.1:1"}}]}`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestExcludeStrangers_RefusesAnOpenServer(t *testing.T) {
	for _, c := range []struct{ args, environment string }{
		{"", ""},
		{"", "MY_POD_NAME=server"}, // without a service account nothing lists the pods
		{"-endpoint [::]:8081", ""},
		{"-endpoint 192.0.2.1:8081", ""},
		{"-endpoint localhost.example.org:8081", ""},
		{"-etcd-endpoints 127.0.0.1:1", ""},
		{"-kubeconfig " + kubeconfig(t), ""},
		{"-endpoint 127.0.0.1:8081 -advertise 192.0.2.1 -join 192.0.2.2", ""},
	} {
		_, err := configOf(c.args, "HOME="+t.TempDir(), c.environment)
		if err == nil || !regexp.MustCompile("-secret-file.*-auth none").MatchString(err.Error()) {
			t.Errorf("%s %s: got %v, want an error that names both flags", c.environment, c.args, err)
		}
	}
}

func TestExcludeStrangers_RestrictsWhatStarts(t *testing.T) {
	type limits struct{ listedPods, reports, loopbackGossip, closedGossip bool }
	cluster := "-kubeconfig " + kubeconfig(t)
	for _, c := range []struct {
		args, environment string
		want              limits
	}{
		{"-auth none", "", limits{}},
		{"-auth none " + cluster, "MY_POD_NAME=server", limits{}},
		{"-kubeproxyinit " + cluster, "MY_POD_NAME=server", limits{listedPods: true}},
		{"-endpoint 127.0.0.1:8081 -advertise 127.0.0.1", "", limits{loopbackGossip: true}},
		{"-endpoint [::1]:8081 -advertise 192.0.2.1", "", limits{closedGossip: true}},
		{"-endpoint localhost:8081 -gossip-port 0", "", limits{}},
		{"-allow-unauthenticated-reports -advertise 192.0.2.1", "", limits{reports: true, closedGossip: true}},
	} {
		cfg, err := configOf(c.args, "HOME="+t.TempDir(), c.environment)
		got := limits{cfg.ListedPodsOnly, cfg.ReportsOnly, cfg.BindAdvertised, cfg.ClosedGossip}
		if err != nil || got != c.want {
			t.Errorf("%s %s: got %+v, %v; want %+v", c.environment, c.args, got, err, c.want)
		}
	}
}

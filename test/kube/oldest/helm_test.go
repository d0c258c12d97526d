package oldest_test

import (
	"strings"
	"testing"
)

func (c *cluster) helm(t *testing.T, args ...string) string {
	t.Helper()
	return c.run(t, append([]string{"helm", "--namespace=netchecker"}, args...)...)
}

// startWithNamespace starts a cluster that has the namespace of the manual.
func startWithNamespace(t *testing.T) *cluster {
	c := startCluster(t)
	c.run(t, "kubectl", "apply", "-f", current+"/base/namespace.yaml")
	return c
}

func TestHelm_KeepsThePasswordWhoeverMadeIt(t *testing.T) {
	t.Parallel()
	c := startWithNamespace(t)
	const read = "kubectl -n netchecker get secret netchecker-password -o jsonpath='{.data.password}' | base64 -d"
	if notes := c.helm(t, "install", "netchecker", current+chart); !strings.Contains(notes, read) {
		t.Errorf("the notes do not say how to read it:\n%s", notes)
	}
	generated := c.run(t, "sh", "-c", read)
	c.helm(t, "upgrade", "netchecker", current+chart)
	if got := c.run(t, "sh", "-c", read); len(generated) != 32 || got != generated {
		t.Errorf("an upgrade has changed the password from %q to %q", generated, got)
	}

	c.run(t, "kubectl", "-n", "netchecker", "delete", "secret", "netchecker-password")
	c.run(t, "kubectl", "-n", "netchecker", "create", "secret", "generic", "netchecker-password",
		"--from-literal=password=mine")
	for _, step := range [][]string{
		{"upgrade", "netchecker", current + chart},
		{"uninstall", "netchecker"},
		{"install", "netchecker", current + chart},
	} {
		c.helm(t, step...)
		if got := c.run(t, "sh", "-c", read); got != "mine" {
			t.Errorf("after helm %s, the password is %q", step[0], got)
		}
	}
}

func TestHelm_LeavesAFullNodeItsWorkload(t *testing.T) {
	t.Parallel()
	c := startWithNamespace(t)
	await(t, func() []string {
		return strings.Fields(c.run(t, "kubectl", "get", "sa", "default", "--ignore-not-found", "-o", "name"))
	}, "serviceaccount/default")
	c.run(t, "kubectl", "run", "large", "--image=large:v1", "--labels=app=large", `--overrides={"spec": {
		"nodeName": "node2",
		"containers": [{"name": "large", "image": "large:v1", "resources": {"requests": {"cpu": "3999m"}}}]}}`)
	c.helm(t, "install", "netchecker", current+chart)
	// The coverage gap quotes these words of the scheduler.
	await(t, func() (reasons []string) {
		messages := c.run(t, "kubectl", "-n", "netchecker", "get", "pods", "-o",
			`jsonpath={range .items[*]}{.status.conditions[?(@.reason=="Unschedulable")].message}{"\n"}{end}`)
		for message := range strings.Lines(messages) {
			if strings.Contains(message, "Insufficient cpu") && strings.Contains(message, "preemptionPolicy=Never") {
				reasons = append(reasons, "no room")
			}
		}
		return reasons
	}, "no room", "no room")
	c.run(t, "kubectl", "get", "pod", "large")
}

func TestHelm_UpgradesAllOtherNodesWhileOneIsDead(t *testing.T) {
	t.Parallel()
	c := startWithNamespace(t)
	c.helm(t, "install", "netchecker", current+chart, "--set=server.node=node1")
	c.awaitPods(t, allPods("v3.0.0", "node1.example.org")...)
	c.run(t, "kubectl", "patch", "node", "node2", "--subresource=status", "-p",
		`{"status":{"conditions":[{"type":"Ready","status":"Unknown"}]}}`)
	c.helm(t, "upgrade", "netchecker", current+chart, "--reuse-values",
		"--set=images.server.tag=next,images.agent.tag=next")
	c.awaitPods(t, "netchecker-server next node1.example.org",
		"netchecker-agent next node1.example.org", "netchecker-agent-hostnet next node1.example.org",
		"netchecker-agent v3.0.0 node2", "netchecker-agent-hostnet v3.0.0 node2")
}

func TestHelm_TakesOverNoOtherRelease(t *testing.T) {
	t.Parallel()
	c := startWithNamespace(t)
	c.helm(t, "install", "netchecker", current+chart)
	out, err := c.try(t, "helm", "install", "netchecker", current+chart, "--namespace=default")
	if err == nil || !strings.Contains(out, "cannot be imported") {
		t.Errorf("a second release: %v\n%s", err, out)
	}
	c.awaitRights(t, "netchecker")
}

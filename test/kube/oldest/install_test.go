package oldest_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const (
	script  = current + "/deploy.sh"
	dnsRole = "kube-system/netchecker-server-dns"
	apiRole = "default/netchecker-server-api"
	// systemEventsRole is in kube-system wherever the server is.
	systemEventsRole = "kube-system/netchecker-server-system-events"
)

func usualRoles(namespace string) []string {
	own := namespace + "/netchecker-server"
	return []string{own, own + "-events", systemEventsRole, dnsRole, apiRole}
}

func TestScript_InstallsChangesAndPurges(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	c.run(t, "READ_PODS_IN=kube-system,default", script)
	keys := c.keys(t, "netchecker")

	upgrade := []string{"IMAGE_TAG=next", "READ_PODS_IN=default", "SERVER_NODE=node1.example.org", script}
	if out := c.run(t, upgrade...); !strings.Contains(out, "curl 'http://192.0.2.11:31081/") {
		t.Errorf("the hints do not name the first real node:\n%s", out)
	}
	c.awaitPods(t, allPods("next", "node1.example.org")...)
	c.wantRoles(t, append(usualRoles("netchecker"), "default/netchecker-server-pods")...)
	c.awaitRights(t, "netchecker")
	if c.keys(t, "netchecker") != keys {
		t.Error("the upgrade replaced the keys")
	}

	// A new server that cannot start must get no requests. The hostname label selects its node too.
	c.run(t, "IMAGE_TAG=next", "SERVER_IMAGE_TAG="+brokenTag, "READ_PODS_IN=default", "SERVER_NODE=node1", script)
	await(t, func() (endpoints []string) {
		list, err := c.Client().DiscoveryV1().EndpointSlices("netchecker").List(t.Context(),
			metav1.ListOptions{LabelSelector: "kubernetes.io/service-name=netchecker-service"})
		must(t, err)
		for _, slice := range list.Items {
			for _, e := range slice.Endpoints {
				endpoints = append(endpoints, fmt.Sprint(e.Addresses[0], " ready=", *e.Conditions.Ready))
			}
		}
		return endpoints
	}, "10.244.0.1 ready=true", "10.244.0.2 ready=false")

	c.run(t, "PURGE=true", script)
	c.awaitRemoval(t)
}

func TestScript_InstallsInExistingNamespaces(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	// The controller may create the service account first.
	if err := c.Namespace(t.Context(), "tools"); !apierrors.IsAlreadyExists(err) {
		must(t, err)
	}
	if out, err := c.try(t, script, "tools"); err == nil || !strings.Contains(out, "enforces PodSecurity baseline") {
		t.Fatalf("where baseline is the default: %v\n%s", err, out)
	}
	c.wantRoles(t)

	c.run(t, script, "kube-system")
	c.awaitPods(t, allPods("v3.0.0", anyNode)...)
	c.awaitRights(t, "kube-system")
	c.run(t, "HOST_AGENTS=false", "IMAGE_TAG=next", script, "kube-system")
	c.awaitPods(t, slices.DeleteFunc(allPods("next", anyNode), func(pod string) bool {
		return strings.Contains(pod, "hostnet")
	})...)
	c.wantRoles(t, usualRoles("kube-system")...)
}

func TestHelmAndKustomize_Install(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	helm := func(t *testing.T, namespace string, args ...string) string {
		t.Helper()
		return c.run(t, append([]string{"helm", "--namespace", namespace}, args...)...)
	}
	t.Run("Helm", func(t *testing.T) {
		helm(t, "netchecker", "install", "netchecker", current+chart, "--create-namespace")
		keys := c.keys(t, "netchecker")
		notes := helm(t, "netchecker", "upgrade", "netchecker", current+chart, "--reuse-values",
			"--set=images.server.tag=next,images.agent.tag=next")
		// The namespace has no label, so the host agents run only after the commands of the notes.
		_, remedy, _ := strings.Cut(notes, "so run:\n")
		remedy, _, _ = strings.Cut(remedy, "\n\n")
		c.run(t, "sh", "-ec", remedy)
		c.awaitPods(t, allPods("next", anyNode)...)
		c.wantRoles(t, usualRoles("netchecker")...)
		c.awaitRights(t, "netchecker")
		if c.keys(t, "netchecker") != keys {
			t.Error("the upgrade replaced the keys")
		}
		helm(t, "netchecker", "uninstall", "netchecker")
		c.awaitRemoval(t)
	})
	t.Run("HelmInKubeSystem", func(t *testing.T) {
		helm(t, "kube-system", "install", "netchecker", current+chart, "--set=server.node=node1.example.org")
		c.awaitPods(t, allPods("v3.0.0", "node1.example.org")...)
		c.awaitRights(t, "kube-system")
		helm(t, "kube-system", "uninstall", "netchecker")
		c.awaitRemoval(t)
	})
	t.Run("Kustomize", func(t *testing.T) {
		// The namespace is Helm's, which kubectl apply would warn of.
		c.run(t, "kubectl", "replace", "--save-config", "-f", current+"/base/namespace.yaml")
		c.run(t, "kubectl", "apply", "-k", current+"/base")
		c.awaitPods(t, allPods("v3.0.0", anyNode)...)
		c.awaitRights(t, "netchecker")
		c.run(t, "kubectl", "-n", "netchecker", "create", "configmap", "mine")
		c.run(t, "kubectl", "delete", "-k", current+"/base")
		c.awaitRemoval(t)
		c.run(t, "kubectl", "-n", "netchecker", "get", "configmap", "mine")
	})
}

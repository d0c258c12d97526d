package cluster

import (
	"context"
	_ "embed"
	"fmt"
	"strings"

	"netchecker/test/kube/programs"
)

var (
	//go:embed flannel.yaml
	flannelManifest string
	//go:embed kube-router.yaml
	kubeRouterManifest string
	//go:embed calico.yaml
	calicoManifest string
	//go:embed cilium.yaml
	ciliumManifest string
)

// The DaemonSets in kube-system that connect the pods of all nodes. A cluster has one of them.
const (
	Flannel    = "kube-flannel-ds"
	KubeRouter = "kube-router"
	Calico     = "calico-node"
	Cilium     = "cilium"
)

// NetworkLabel is on all nodes. One without it has no pod of the DaemonSet that connects the pods.
const NetworkLabel = "network"

// NoProxy is the ProxyMode of a cluster in which Cilium replaces kube-proxy.
const NoProxy = "none"

// network says how a cluster gets one of them.
type network struct {
	// name is that of its image, and what node.sh knows it by.
	name      string
	daemonSet string
	manifest  string
	// build builds it and returns the manifest that its project publishes; nil where every store has it.
	build func(*programs.Store, context.Context) ([]byte, error)
}

func networkOf(daemonSet, proxyMode string) (network, error) {
	buildCilium := (*programs.Store).Cilium
	if proxyMode == NoProxy {
		if daemonSet != Cilium {
			return network{}, fmt.Errorf("network %q needs kube-proxy: only %s replaces it", daemonSet, Cilium)
		}
		buildCilium = (*programs.Store).CiliumAsProxy
	}
	for _, n := range []network{
		{"flannel", Flannel, flannelManifest, nil},
		{"kube-router", KubeRouter, kubeRouterManifest, (*programs.Store).KubeRouter},
		{"calico-node", Calico, calicoManifest, (*programs.Store).Calico},
		{"cilium", Cilium, ciliumManifest, buildCilium},
	} {
		if n.daemonSet == daemonSet {
			return n, nil
		}
	}
	return network{}, fmt.Errorf("network %q: want %s, %s, %s or %s", daemonSet, Flannel, KubeRouter, Calico, Cilium)
}

// buildNetwork builds what the network consists of and adds what its project publishes to its manifest.
func (c *Cluster) buildNetwork(ctx context.Context) error {
	if c.network.build == nil {
		return nil
	}
	published, err := c.network.build(c.store, ctx)
	if err != nil {
		return err
	}
	c.network.manifest = withoutPods(string(published)) + "\n---\n" + c.network.manifest
	return nil
}

// withoutPods leaves accounts, roles and definitions of a manifest: there is no registry for the images of its pods.
func withoutPods(manifest string) string {
	var kept []string
	for document := range strings.SplitSeq(manifest, "\n---\n") {
		if !strings.Contains(document, "\n      containers:\n") {
			kept = append(kept, document)
		}
	}
	return strings.Join(kept, "\n---\n")
}

package programs

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
)

const cilium = "github.com/cilium/cilium"

// ciliumPrograms are the names by which the one binary is called; ciliumSources lead to the programs for the kernel,
// which the agent compiles on each node.
var ciliumPrograms = []string{"cilium-agent", "cilium-cni", "cilium-dbg", "cilium-health-responder"}

const ciliumSources = "cilium-bpf"

// ciliumValues say how these clusters differ from what the chart is for: there are no Envoy and no certificates.
const ciliumValues = "ipam.mode=kubernetes,l7Proxy=false,envoy.enabled=false,hubble.enabled=false,cni.customConf=true"

// Cilium builds Cilium's programs and their image unless they are there, and returns what the project's chart installs,
// and the definitions of types that the operator would make. Only clusters whose pods it connects need it.
func (s *Store) Cilium(ctx context.Context) (manifest []byte, err error) {
	return s.cilium(ctx, "kubeProxyReplacement=false")
}

// CiliumAsProxy is Cilium for a cluster without kube-proxy. Its metrics are on, as on GKE's Dataplane V2.
func (s *Store) CiliumAsProxy(ctx context.Context) (manifest []byte, err error) {
	return s.cilium(ctx, "kubeProxyReplacement=true,prometheus.enabled=true")
}

func (s *Store) cilium(ctx context.Context, values string) (manifest []byte, err error) {
	err = s.locked(func() error {
		if err := s.build(ctx, "cilium", ".", ""); err != nil {
			return err
		}
		for _, name := range ciliumPrograms {
			if err := s.link("cilium", name); err != nil {
				return err
			}
		}
		return s.images("cilium")
	})
	if err != nil {
		return nil, err
	}
	source, err := s.sourceOf(ctx, "cilium", cilium)
	if err != nil {
		return nil, err
	}
	if err := s.link(filepath.Join(source, "bpf"), ciliumSources); err != nil {
		return nil, err
	}
	chart := filepath.Join(source, "install", "kubernetes", "cilium")
	cmd := exec.CommandContext(ctx, filepath.Join(s.Bin(), "helm"), "template", "cilium", chart,
		"--namespace=kube-system", "--kube-version="+s.Version, "--set="+ciliumValues, "--set="+values)
	if manifest, err = cmd.Output(); err != nil {
		return nil, withStderr(err)
	}
	definitions, err := filepath.Glob(filepath.Join(source, "pkg/k8s/apis/cilium.io/client/crds/*/*.yaml"))
	for _, name := range definitions {
		text, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		manifest = append(append(manifest, "\n---\n"...), text...)
	}
	return manifest, err
}

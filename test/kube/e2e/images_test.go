package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"netchecker/test/kube/child"
)

// pinImages makes the script name the images by tag and digest, as a release does, and imports them as the manual
// says. containerd looks such an image up as NAME@DIGEST, a name that a plain import does not create.
func (w *world) pinImages(t *testing.T) {
	t.Helper()
	for _, program := range []string{"server", "agent"} {
		archive := filepath.Join(w.root, "bin", "images", "netchecker-"+program+".tar")
		text, err := exec.CommandContext(t.Context(), "tar", "-xOf", archive, "index.json").Output()
		if err != nil {
			t.Fatal(err)
		}
		var index struct {
			Manifests []struct {
				Digest      string
				Annotations map[string]string
			}
		}
		if err := json.Unmarshal(text, &index); err != nil {
			t.Fatal(err)
		}
		image := index.Manifests[0]
		name, tag, _ := strings.Cut(image.Annotations["io.containerd.image.name"], ":")
		if err := w.ImportImage(t.Context(), archive, "--digests", "--base-name", name); err != nil {
			t.Fatal(err)
		}
		w.env = append(w.env, strings.ToUpper(program)+"_IMAGE_TAG="+tag+"@"+image.Digest)
	}
}

// registryAddress is the one from which the nodes pull without TLS.
const registryAddress = beside + ":5000"

// startRegistry runs Debian's docker-registry beside the nodes.
func (w *world) startRegistry(t *testing.T) {
	t.Helper()
	config := fmt.Appendf(nil, "version: 0.1\nstorage: {filesystem: {rootdirectory: %q}}\nhttp: {addr: %q}\n",
		w.Path("registry"), registryAddress)
	if err := os.WriteFile(w.Path("registry.yaml"), config, 0o600); err != nil {
		t.Fatal(err)
	}
	registry := &child.Daemon{
		Name: "docker-registry", Log: w.Path("registry.log"),
		Command: append(w.Enter(), "docker-registry", "serve", w.Path("registry.yaml")),
		Ready: func(ctx context.Context) error {
			conn, err := w.Dial(ctx, "tcp", registryAddress)
			if err != nil {
				return err
			}
			return conn.Close()
		},
	}
	if err := registry.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(registry.Kill)
}

// publish runs make push to a new registry, and returns its REGISTRY. bin/images stays as other tests need it.
func (w *world) publish(t *testing.T) string {
	t.Helper()
	w.startRegistry(t)
	// Go cannot download modules from the cluster's network.
	download := exec.CommandContext(t.Context(), "go", "-C", filepath.Join(w.root, "tools"), "list", "-deps", "./push")
	if out, err := download.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	const registry = registryAddress + "/team"
	_, err := w.Exec(t.Context(), "make", "-C", w.root, "push", "REGISTRY=http://"+registry,
		"PLATFORMS="+runtime.GOARCH, "IMAGE_DIR="+w.Path("pushed"))
	if err != nil {
		t.Fatal(err)
	}
	return registry
}

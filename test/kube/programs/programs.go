// Package programs installs or builds what a Kubernetes cluster consists of. It keeps all in the user's cache
// directory, so that only the first run on a machine pays for it. Kubernetes, etcd and Helm come from conda-forge or
// from their Go modules, CoreDNS and the CNIs from their Go modules, and the container runtime from Debian.
package programs

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// components are the programs of Kubernetes. Built from source, they are links to one binary.
var components = []string{
	"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kube-proxy", "kubectl",
}

// sources decide what is built: a change of any of them makes a new folder in the cache.
var sources = []string{
	"kubernetes/go.mod", "kubernetes/go.sum", "kubernetes/main.go",
	"coredns/go.mod", "coredns/go.sum", "coredns/main.go",
	"flannel/go.mod", "flannel/go.sum", "flannel/main.go", "pause/main.go",
	"helm/go.mod", "helm/go.sum",
	"kube-router/go.mod", "kube-router/go.sum", "calico/go.mod", "calico/go.sum",
	"cilium/go.mod", "cilium/go.sum", "cilium/main.go",
}

// Store is a folder in the cache.
type Store struct {
	// Dir is the folder.
	Dir string
	// Version is that of its Kubernetes.
	Version string

	source string // the folder of this package
	log    io.Writer
}

// Open finds the folder for the sources and the Go version of today. Nothing is built yet. What
// takes long is said on log.
func Open(ctx context.Context, log io.Writer) (*Store, error) {
	out, err := exec.CommandContext(ctx, "go", "list", "-f", "{{.Dir}}", "netchecker/test/kube/programs").Output()
	if err != nil {
		return nil, fmt.Errorf("find the sources of the programs: %w", withStderr(err))
	}
	s := &Store{source: strings.TrimSpace(string(out)), log: log}
	if s.Version, err = chooseVersion(); err != nil {
		return nil, err
	}
	hash := sha256.New()
	fmt.Fprintln(hash, runtime.Version(), runtime.GOARCH, linkerFlags(), s.Version, packaged.helm)
	for _, name := range sources {
		text, err := os.ReadFile(filepath.Join(s.source, name))
		if err != nil {
			return nil, err
		}
		hash.Write(text)
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return nil, fmt.Errorf("folder to keep the programs in: %w", err)
	}
	s.Dir = filepath.Join(cache, "netchecker", "kube-"+hex.EncodeToString(hash.Sum(nil)[:8]))
	if err := os.MkdirAll(s.Bin(), 0o755); err != nil {
		return nil, err
	}
	now := time.Now()
	return s, os.Chtimes(s.Dir, now, now) // in use: not for dropOld
}

// Bin holds etcd, the Kubernetes components, coredns, flannel, pause and helm.
func (s *Store) Bin() string { return filepath.Join(s.Dir, "bin") }

// Debian is the root of the unpacked Debian packages: containerd, runc and the CNI plugins.
func (s *Store) Debian() string { return filepath.Join(s.Dir, "debian") }

// Images holds an archive for each container image of the cluster's own.
func (s *Store) Images() string { return filepath.Join(s.Dir, "images") }

// Kubernetes installs or builds etcd and the Kubernetes components unless they are there.
func (s *Store) Kubernetes(ctx context.Context) error {
	return s.locked(func() error { return s.kubernetes(ctx) })
}

// All builds and fetches whatever a whole cluster needs unless it is there.
func (s *Store) All(ctx context.Context) error {
	return s.locked(func() error {
		if err := s.kubernetes(ctx); err != nil {
			return err
		}
		if err := s.helm(ctx); err != nil {
			return err
		}
		for _, name := range []string{"coredns", "flannel", "pause"} {
			if err := s.build(ctx, name, ".", ""); err != nil {
				return err
			}
		}
		if err := s.debian(ctx); err != nil {
			return err
		}
		return s.images("pause", "flannel", "coredns")
	})
}

// locked runs fn while no other process builds in the same folder.
func (s *Store) locked(fn func() error) error {
	f, err := os.OpenFile(s.Dir+".lock", os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return err
	}
	defer f.Close()
	if unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB) != nil {
		fmt.Fprintln(s.log, "waiting for another process that builds in", s.Dir)
		if err := unix.Flock(int(f.Fd()), unix.LOCK_EX); err != nil {
			return err
		}
	}
	return fn()
}

func (s *Store) kubernetes(ctx context.Context) error {
	if s.Version == PackagedVersion {
		return s.linkPackaged(ctx, components...)
	}
	if err := s.build(ctx, "kubernetes", ".", linkerFlags()); err != nil {
		return err
	}
	for _, name := range components {
		if err := s.link("kubernetes", name); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) helm(ctx context.Context) error {
	if s.Version == PackagedVersion {
		return s.linkPackaged(ctx, "helm")
	}
	return s.build(ctx, "helm", "helm.sh/helm/v4/cmd/helm", "")
}

// link gives a program a name in Bin.
func (s *Store) link(program, name string) error {
	if err := os.Symlink(program, filepath.Join(s.Bin(), name)); !os.IsExist(err) {
		return err
	}
	return nil
}

// linkerFlags stamp the version, which Kubernetes otherwise has as v0.0.0-master+$Format: its own
// clients cannot parse that.
func linkerFlags() string {
	number := strings.Split(strings.TrimPrefix(NewestVersion, "v"), ".")
	var flags strings.Builder
	for _, value := range []string{
		"gitVersion=" + NewestVersion, "gitMajor=" + number[0], "gitMinor=" + number[1],
		"gitTreeState=clean", "gitCommit=0", "buildDate=1970-01-01T00:00:00Z",
	} {
		flags.WriteString(" -X k8s.io/component-base/version." + value)
	}
	return flags.String()
}

// build makes a program in bin from a package path in one of this package's folders. It has the name that go build
// would give it. A file is there only when it is whole.
func (s *Store) build(ctx context.Context, folder, path, ldflags string) error {
	dir := filepath.Join(s.source, folder)
	name := filepath.Base(filepath.Join(dir, path))
	target := filepath.Join(s.Bin(), name)
	if _, err := os.Stat(target); err == nil {
		return nil
	}
	if err := s.dropOld(); err != nil {
		return err
	}
	fmt.Fprintf(s.log, "building %s for %s (kept for later runs; this can take many minutes)\n", name, s.Dir)
	began := time.Now()
	part := target + ".part"
	// As in the Makefile, the compiler makes no debug information for the linker to drop, and trades memory for time.
	cmd := exec.CommandContext(ctx, "go", "build", "-trimpath", "-gcflags=all=-dwarf=false -c=1",
		"-ldflags", "-s -w"+ldflags, "-o", part, path)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOWORK=off", "GOFLAGS=", "GOGC=800", "GOMEMLIMIT=3GiB")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build %s: %w: %s", name, err, out)
	}
	fmt.Fprintf(s.log, "built %s in %.0f s\n", name, time.Since(began).Seconds())
	return os.Rename(part, target)
}

// unused is how long a folder of other sources is kept: two clones of different age take turns.
const unused = 30 * 24 * time.Hour

// dropOld removes the folders of other sources that nobody has used for long: each is 0.5 GB.
func (s *Store) dropOld() error {
	dirs, err := filepath.Glob(filepath.Join(filepath.Dir(s.Dir), "kube-*"))
	if err != nil {
		return err
	}
	for _, dir := range dirs {
		info, err := os.Stat(dir)
		if err != nil || !info.IsDir() || time.Since(info.ModTime()) < unused {
			continue
		}
		if err := os.RemoveAll(dir); err != nil {
			return err
		}
	}
	return nil
}

// published reads a file of the module that a folder of this package builds from, such as a manifest.
func (s *Store) published(ctx context.Context, folder, module string, path ...string) ([]byte, error) {
	source, err := s.sourceOf(ctx, folder, module)
	if err != nil {
		return nil, err
	}
	return os.ReadFile(filepath.Join(append([]string{source}, path...)...))
}

// sourceOf returns the folder of that module.
func (s *Store) sourceOf(ctx context.Context, folder, module string) (string, error) {
	cmd := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}", module)
	cmd.Dir = filepath.Join(s.source, folder)
	cmd.Env = append(os.Environ(), "GOWORK=off", "GOFLAGS=")
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("find the sources of %s: %w", folder, withStderr(err))
	}
	return strings.TrimSpace(string(out)), nil
}

// withStderr adds what a program wrote to the error of its run.
func withStderr(err error) error {
	if exit, ok := err.(*exec.ExitError); ok {
		return fmt.Errorf("%w: %s", err, strings.TrimSpace(string(exit.Stderr)))
	}
	return err
}

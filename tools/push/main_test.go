package main

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/validate"
	"golang.org/x/crypto/bcrypt"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// startRegistry runs Debian's docker-registry on loopback with the login user:password, and returns its address.
func startRegistry(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	hash, err := bcrypt.GenerateFromPassword([]byte("password"), bcrypt.MinCost)
	check(t, err)
	check(t, os.WriteFile(filepath.Join(dir, "htpasswd"), fmt.Appendf(nil, "user:%s\n", hash), 0o600))
	check(t, os.WriteFile(filepath.Join(dir, "config.yml"), []byte(`version: 0.1
storage: {filesystem: {rootdirectory: `+dir+`}}
http: {addr: "127.0.0.1:0"}
auth: {htpasswd: {realm: test, path: htpasswd}}
log: {accesslog: {disabled: true}}
`), 0o600))
	cmd := exec.CommandContext(t.Context(), "docker-registry", "serve", "config.yml")
	cmd.Dir = dir
	log, err := cmd.StderrPipe()
	check(t, err)
	if err := cmd.Start(); err != nil {
		t.Fatalf("%v (test/setup.sh installs it)", err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test's context kills it
	listening := regexp.MustCompile(`listening on ([0-9.:]+)`)
	for lines := bufio.NewScanner(log); lines.Scan(); {
		if m := listening.FindStringSubmatch(lines.Text()); m != nil {
			go io.Copy(io.Discard, log)
			return m[1]
		}
		t.Log(lines.Text())
	}
	t.Fatal("docker-registry ended")
	return ""
}

// archiveOf writes an archive with two images under one name, and returns it with their common digest.
func archiveOf(t *testing.T, image string) (string, v1.Hash) {
	t.Helper()
	platforms, err := random.Index(1024, 1, 2)
	check(t, err)
	digest, err := platforms.Digest()
	check(t, err)
	dir, err := layout.Write(t.TempDir(), empty.Index)
	check(t, err)
	check(t, dir.AppendIndex(platforms,
		layout.WithAnnotations(map[string]string{"org.opencontainers.image.ref.name": image})))
	archive := filepath.Join(t.TempDir(), "image.tar")
	check(t, exec.CommandContext(t.Context(), "tar", "-cf", archive, "-C", string(dir), ".").Run())
	return archive, digest
}

func TestPush_NeedsALoginAndKeepsTheDigest(t *testing.T) {
	registry, config := startRegistry(t), filepath.Join(t.TempDir(), "config.json")
	t.Setenv("HOME", t.TempDir())
	t.Setenv("DOCKER_CONFIG", filepath.Dir(config))
	image := registry + "/team/agent:v1"
	archive, digest := archiveOf(t, image)

	check(t, os.WriteFile(config, []byte("{}"), 0o600))
	err := run(t.Context(), []string{archive}, io.Discard)
	if err == nil || !strings.Contains(err.Error(), "docker login or podman login "+registry) {
		t.Errorf("without a login: %v", err)
	}

	login := base64.StdEncoding.EncodeToString([]byte("user:password"))
	check(t, os.WriteFile(config, fmt.Appendf(nil, `{"auths": {%q: {"auth": %q}}}`, registry, login), 0o600))
	var out strings.Builder
	check(t, run(t.Context(), []string{archive}, &out))
	if want := image + "@" + digest.String() + "\n"; out.String() != want {
		t.Errorf("printed %q, want %q", out.String(), want)
	}

	tag, err := name.NewTag(image)
	check(t, err)
	pulled, err := remote.Index(tag, remote.WithAuthFromKeychain(authn.DefaultKeychain))
	check(t, err)
	check(t, validate.Index(pulled))
	if got, err := pulled.Digest(); got != digest {
		t.Errorf("the registry has %s (%v), want %s", got, err, digest)
	}
}

func TestPush_UsesPodmansLoginBesideAnEmptyOneOfDocker(t *testing.T) {
	registry, home, runtime := startRegistry(t), t.TempDir(), t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("DOCKER_CONFIG", home)
	t.Setenv("XDG_RUNTIME_DIR", runtime)
	check(t, os.WriteFile(filepath.Join(home, "config.json"), []byte("{}"), 0o600))
	check(t, os.Mkdir(filepath.Join(runtime, "containers"), 0o700))
	login := base64.StdEncoding.EncodeToString([]byte("user:password"))
	check(t, os.WriteFile(filepath.Join(runtime, "containers", "auth.json"),
		fmt.Appendf(nil, `{"auths": {%q: {"auth": %q}}}`, registry, login), 0o600))
	archive, _ := archiveOf(t, registry+"/team/agent:v1")
	check(t, run(t.Context(), []string{archive}, io.Discard))
}

func TestLogins_TakeTheLongestPathThatPodmanHas(t *testing.T) {
	file := filepath.Join(t.TempDir(), "auth.json")
	var entries []string
	for _, key := range []string{"example.org", "example.org/team", "example.org/team/own", "docker.io/team"} {
		login := base64.StdEncoding.EncodeToString([]byte(key + ":password"))
		entries = append(entries, fmt.Sprintf(`%q: {"auth": %q}`, key, login))
	}
	check(t, os.WriteFile(file, []byte(`{"auths": {`+strings.Join(entries, ",")+`}}`), 0o600))
	for image, want := range map[string]string{
		"example.org/team/agent": "example.org/team", "example.org/team/own": "example.org/team/own",
		"example.org/teams/agent": "example.org", "docker.io/team/agent": "docker.io/team", "docker.io/other/agent": "",
	} {
		repository, err := name.NewRepository(image)
		check(t, err)
		login, err := authFile(file).Resolve(repository)
		check(t, err)
		got, err := login.Authorization()
		check(t, err)
		if got.Username != want {
			t.Errorf("%s: the login of %q, want that of %q", image, got.Username, want)
		}
	}
}

func TestPush_NamesWhatIsWrong(t *testing.T) {
	for want, args := range map[string][]string{
		"want one or more OCI archives": nil,
		"No such file":                  {filepath.Join(t.TempDir(), "missing.tar")},
	} {
		if err := run(t.Context(), args, io.Discard); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %s", args, err, want)
		}
	}
}

func TestIsUnqualified_KnowsNamesWithoutARegistry(t *testing.T) {
	for image, want := range map[string]bool{
		"docker.io/library/agent:v1": true, "docker.io/team/agent:v1": false, "example.org/library/agent:v1": false,
	} {
		tag, err := name.NewTag(image)
		check(t, err)
		if got := isUnqualified(tag); got != want {
			t.Errorf("%s: %v, want %v", image, got, want)
		}
	}
}

package main

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"sigs.k8s.io/yaml"

	"netchecker/tools/internal/pack"
)

const chartDir = "../../deploy/helm/netchecker"

func startRegistryAndLogIn(t *testing.T) string {
	registry, home := startRegistry(t), t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("DOCKER_CONFIG", home)
	check(t, os.WriteFile(filepath.Join(home, "config.json"),
		fmt.Appendf(nil, `{"auths": {%q: {"username": "user", "password": "password"}}}`, registry), 0o600))
	return registry
}

func programArchive(t *testing.T, program, image string) (file, digest string) {
	archive, hash := archiveOf(t, image)
	file = filepath.Join(t.TempDir(), program+".tar")
	check(t, os.Rename(archive, file))
	return file, hash.String()
}

func chartVersions(t *testing.T) (v versions) {
	metadata, err := os.ReadFile(chartDir + "/Chart.yaml")
	check(t, err)
	check(t, yaml.Unmarshal(metadata, &v))
	return v
}

// pullChart returns the packed chart. Helm itself installs one in test/kube/e2e.
func pullChart(t *testing.T, reference string) []byte {
	tag, err := name.NewTag(reference)
	check(t, err)
	artifact, err := remote.Image(tag, remote.WithAuthFromKeychain(logins()))
	check(t, err)
	layers, err := artifact.Layers()
	check(t, err)
	content, err := layers[0].Compressed()
	check(t, err)
	defer content.Close()
	archive, err := io.ReadAll(content)
	check(t, err)
	return archive
}

func TestPush_PinsThePushedImagesInTheChart(t *testing.T) {
	registry, v := startRegistryAndLogIn(t), chartVersions(t)
	for tag, version := range map[string]string{v.App: v.Chart, "try_1.02": v.Chart + "-tag-try-1-02"} {
		server, serverDigest := programArchive(t, "netchecker-server", registry+"/team/s:"+v.App)
		agent, agentDigest := programArchive(t, "netchecker-agent", registry+"/other/a:"+tag)
		check(t, run(t.Context(), []string{"-chart", chartDir, agent, server}, io.Discard))

		extract := exec.CommandContext(t.Context(), "tar", "-xzO", "netchecker/values.yaml")
		extract.Stdin = bytes.NewReader(pullChart(t, registry+"/team/netchecker:"+version))
		text, err := extract.Output()
		check(t, err)
		type imageValues struct {
			Registry      string
			Server, Agent pack.Image
		}
		var got struct{ Images imageValues }
		check(t, yaml.Unmarshal(text, &got))
		want := imageValues{registry + "/team", pack.Image{Name: "s", Tag: v.App + "@" + serverDigest},
			pack.Image{Name: registry + "/other/a", Tag: tag + "@" + agentDigest}}
		if got.Images != want {
			t.Errorf("got %+v, want %+v", got.Images, want)
		}
	}
}

func TestPush_LeavesAReleasedChartUnchanged(t *testing.T) {
	registry, file := startRegistryAndLogIn(t), filepath.Join(t.TempDir(), "chart.tgz")
	check(t, pack.Archive(file, chartDir, chartName, time.Unix(1, 0)))
	server, _ := programArchive(t, "netchecker-server", registry+"/server:v1")
	agent, _ := programArchive(t, "netchecker-agent", registry+"/agent:v1")
	check(t, run(t.Context(), []string{"-chart", file, server, agent}, io.Discard))
	want, err := os.ReadFile(file)
	check(t, err)
	if !bytes.Equal(pullChart(t, registry+"/netchecker:"+chartVersions(t).Chart), want) {
		t.Error("the registry has another chart than the release's checksums cover")
	}
}

func TestPush_ReplacesNoImageWithTheChart(t *testing.T) {
	registry := startRegistryAndLogIn(t)
	server, _ := programArchive(t, "netchecker-server", registry+"/netchecker:v1")
	agent, _ := programArchive(t, "netchecker-agent", registry+"/agent:v1")
	err := run(t.Context(), []string{"-chart", chartDir, server, agent}, io.Discard)
	if err == nil || !strings.Contains(err.Error(), "an image has the chart's name") {
		t.Errorf("got %v", err)
	}
}

package main

import (
	"os"
	"path/filepath"
	"strconv"
	"time"

	"netchecker/tools/internal/pack"
)

// deployment writes what installs the release: the folder deploy, and the chart alone as Helm wants it. In
// both the images are those of this release by their digests, whatever becomes of their tags.
func (b *build) deployment() error {
	server, agent := b.tag("netchecker-server"), b.tag("netchecker-agent")
	serverName, agentName := b.images["netchecker-server"], b.images["netchecker-agent"]
	pinned := func(program string) string { return b.imageName(program) + ":" + b.tag(program) }
	base := func(program string) change {
		return change{"image: " + program + ":" + b.version + " ", "image: " + pinned(program) + " "}
	}
	changes := map[string][]change{
		"base/server.yaml":        {base("netchecker-server")},
		"base/agent.yaml":         {base("netchecker-agent")},
		"base/agent-hostnet.yaml": {base("netchecker-agent")},
		"base/canary.yaml":        {base("netchecker-agent")},
		"deploy.sh": {
			{"${REGISTRY-}", "${REGISTRY-" + b.registry + "}"},
			{"${SERVER_IMAGE_NAME:-netchecker-server}", "${SERVER_IMAGE_NAME:-" + serverName + "}"},
			{"${AGENT_IMAGE_NAME:-netchecker-agent}", "${AGENT_IMAGE_NAME:-" + agentName + "}"},
			// The default of one tag for both comes after: it would hide the digests.
			{"IMAGE_TAG=${IMAGE_TAG:-" + b.version +
				"}\nSERVER_IMAGE_TAG=${SERVER_IMAGE_TAG:-$IMAGE_TAG}\nAGENT_IMAGE_TAG=${AGENT_IMAGE_TAG:-$IMAGE_TAG}\n",
				"SERVER_IMAGE_TAG=${SERVER_IMAGE_TAG:-${IMAGE_TAG:-" + server + "}}\n" +
					"AGENT_IMAGE_TAG=${AGENT_IMAGE_TAG:-${IMAGE_TAG:-" + agent + "}}\n" +
					"IMAGE_TAG=${IMAGE_TAG:-" + b.version + "}\n"},
		},
	}
	folder := filepath.Join(b.source, "deploy")
	for file, list := range changes {
		if err := edit(filepath.Join(folder, file), list); err != nil {
			return err
		}
	}
	chartDir := filepath.Join(folder, "helm", "netchecker")
	err := pack.SetImages(chartDir, b.registry,
		pack.Image{Name: serverName, Tag: server}, pack.Image{Name: agentName, Tag: agent})
	if err != nil {
		return err
	}
	if err := b.annotate(); err != nil {
		return err
	}
	images := pinned("netchecker-server") + "\n" + pinned("netchecker-agent") + "\n"
	if err := os.WriteFile(filepath.Join(b.out, "images.txt"), []byte(images), 0o644); err != nil {
		return err
	}
	at, err := b.at()
	if err != nil {
		return err
	}
	whole := filepath.Join(b.out, "netchecker-deploy-"+b.version+".tar.gz")
	if err := pack.Archive(whole, folder, "deploy", at); err != nil {
		return err
	}
	chart := filepath.Join(b.out, "netchecker-"+b.version[1:]+".tgz")
	return pack.Archive(chart, chartDir, "netchecker", at)
}

// at is the time of the commit, which files in archives have.
func (b *build) at() (time.Time, error) {
	seconds, err := strconv.ParseInt(b.epoch, 10, 64)
	return time.Unix(seconds, 0), err
}

// change is a text and what stands in its place in the release.
type change struct{ from, to string }

func edit(file string, changes []change) error {
	for _, c := range changes {
		if err := pack.ReplaceOnce(file, c.from, c.to); err != nil {
			return err
		}
	}
	return nil
}

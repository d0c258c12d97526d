package main

import (
	"archive/tar"
	"compress/gzip"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"time"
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
	value := func(program, name string) change {
		return change{"    name: " + program + "\n", "    name: " + name + "\n"}
	}
	changes := map[string][]change{
		"base/server.yaml":        {base("netchecker-server")},
		"base/agent.yaml":         {base("netchecker-agent")},
		"base/agent-hostnet.yaml": {base("netchecker-agent")},
		"base/canary.yaml":        {base("netchecker-agent")},
		"helm/netchecker/values.yaml": {value("netchecker-server", serverName), value("netchecker-agent", agentName),
			{`  registry: ""`, "  registry: " + strconv.Quote(b.registry)},
			{"[SERVER_IMAGE_TAG]\n    tag: \"\"", "[SERVER_IMAGE_TAG]\n    tag: " + server},
			{"[AGENT_IMAGE_TAG]\n    tag: \"\"", "[AGENT_IMAGE_TAG]\n    tag: " + agent}},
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
	if err := archive(whole, folder, "deploy", at); err != nil {
		return err
	}
	chart := filepath.Join(b.out, "netchecker-"+b.version[1:]+".tgz")
	return archive(chart, filepath.Join(folder, "helm", "netchecker"), "netchecker", at)
}

// at is the time of the commit, which files in archives have.
func (b *build) at() (time.Time, error) {
	seconds, err := strconv.ParseInt(b.epoch, 10, 64)
	return time.Unix(seconds, 0), err
}

// change is a text and what stands in its place in the release.
type change struct{ from, to string }

// edit makes changes in a file. A text that is not there once is an error: an image would keep its tag alone.
func edit(file string, changes []change) error {
	content, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	text := string(content)
	for _, c := range changes {
		if n := strings.Count(text, c.from); n != 1 {
			return fmt.Errorf("%s: %q is there %d times, want once", file, c.from, n)
		}
		text = strings.Replace(text, c.from, c.to, 1)
	}
	info, err := os.Stat(file)
	if err != nil {
		return err
	}
	return os.WriteFile(file, []byte(text), info.Mode())
}

// archive writes the files below a folder, in order of their names and with nothing of this machine in the headers.
func archive(file, folder, prefix string, at time.Time) (err error) {
	out, err := os.Create(file)
	if err != nil {
		return err
	}
	defer func() {
		if e := out.Close(); err == nil {
			err = e
		}
	}()
	zipped := gzip.NewWriter(out)
	w := tar.NewWriter(zipped)
	err = filepath.WalkDir(folder, func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		return add(w, folder, name, prefix, at)
	})
	if err != nil {
		return err
	}
	if err := w.Close(); err != nil {
		return err
	}
	return zipped.Close()
}

func add(w *tar.Writer, folder, name, prefix string, at time.Time) error {
	info, err := os.Stat(name)
	if err != nil {
		return err
	}
	rel, err := filepath.Rel(folder, name)
	if err != nil {
		return err
	}
	mode := int64(0o644)
	if info.Mode()&0o111 != 0 {
		mode = 0o755
	}
	if err := w.WriteHeader(&tar.Header{Name: path.Join(prefix, filepath.ToSlash(rel)), Mode: mode, Size: info.Size(),
		ModTime: at, Format: tar.FormatUSTAR}); err != nil {
		return err
	}
	in, err := os.Open(name)
	if err != nil {
		return err
	}
	defer in.Close() // it is only read
	_, err = io.Copy(w, in)
	return err
}

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"go.yaml.in/yaml/v3"

	"netchecker/tools/internal/pack"
)

// pluginFile is the manifest by which krew, the package manager of kubectl's plugins, installs netcheck.
const pluginFile = "netcheck.yaml"

// manifest is a plugin as krew describes it.
type manifest struct {
	APIVersion string `yaml:"apiVersion"`
	Kind       string `yaml:"kind"`
	Metadata   struct {
		Name string `yaml:"name"`
	} `yaml:"metadata"`
	Spec struct {
		Version          string     `yaml:"version"`
		ShortDescription string     `yaml:"shortDescription"`
		Description      string     `yaml:"description"`
		Caveats          string     `yaml:"caveats"`
		Platforms        []platform `yaml:"platforms"`
	} `yaml:"spec"`
}

// platform is one archive, and the machines that it is for.
type platform struct {
	Selector struct {
		MatchLabels map[string]string `yaml:"matchLabels"`
	} `yaml:"selector"`
	URI    string `yaml:"uri"`
	SHA256 string `yaml:"sha256"`
	Bin    string `yaml:"bin"`
}

// plugin packs netcheck with its licences, which krew demands, and writes the manifest.
func (b *build) plugin() error {
	at, err := b.at()
	if err != nil {
		return err
	}
	m := manifest{APIVersion: "krew.googlecontainertools.github.com/v1alpha2", Kind: "Plugin"}
	m.Metadata.Name = "netcheck"
	m.Spec.Version = b.version
	m.Spec.ShortDescription = "Show which nodes cannot talk, and why"
	m.Spec.Description = "Says which pairs of nodes fail, on which network and in which direction, and names the\n" +
		"broken part and the cause: kubectl netcheck findings. It asks the netchecker server in the cluster.\n"
	m.Spec.Caveats = "The cluster needs netchecker, installed with its Helm chart or deploy.sh.\n"
	for _, t := range b.netcheckTargets() {
		p := platform{Bin: "netcheck" + t.extension()}
		p.Selector.MatchLabels = map[string]string{"os": t.os, "arch": t.arch}
		folder := filepath.Join(b.source, "bin", "plugin", t.os, t.arch)
		if err := link(b.built("netcheck", t), filepath.Join(folder, p.Bin)); err != nil {
			return err
		}
		if err := b.linkLicenses(folder); err != nil {
			return err
		}
		file := b.stem("netcheck", t) + ".tar.gz"
		if err := pack.Archive(filepath.Join(b.out, file), folder, "", at); err != nil {
			return err
		}
		if p.SHA256, err = sumOf(filepath.Join(b.out, file)); err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
		p.URI = file // enough for krew install --archive
		if b.url != "" {
			p.URI = strings.TrimSuffix(b.url, "/") + "/" + file
		}
		m.Spec.Platforms = append(m.Spec.Platforms, p)
	}
	text, err := yaml.Marshal(m)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(b.out, pluginFile), text, 0o644)
}

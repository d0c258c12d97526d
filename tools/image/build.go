package main

import (
	"archive/tar"
	"bytes"
	"debug/elf"
	"encoding/binary"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// user is who the binary runs as: nobody's, and the same as in the manifests.
const user = "65532:65532"

const licenseDir = "licenses/"

// spec is one image on several platforms.
type spec struct {
	name, version string
	tag           name.Tag
	created       time.Time
	contents      []content
	licenses      []entry
}

// content is the binaries of one platform. The first is the entrypoint.
type content struct {
	platform v1.Platform
	files    []string
}

func newSpec(image, version string, created time.Time, args []string) (spec, error) {
	tag, err := name.NewTag(image)
	if err != nil {
		return spec{}, fmt.Errorf("-name %q: %w", image, err)
	}
	s := spec{name: image, version: version, tag: tag, created: created}
	for _, arg := range args {
		text, file, ok := strings.Cut(arg, "=")
		platform, err := v1.ParsePlatform(text)
		if !ok || err != nil || platform.OS == "" || platform.Architecture == "" || file == "" {
			return spec{}, fmt.Errorf("%q: want OS/ARCHITECTURE=FILE", arg)
		}
		if i := slices.IndexFunc(s.contents, func(c content) bool { return c.platform.Equals(*platform) }); i >= 0 {
			s.contents[i].files = append(s.contents[i].files, file)
		} else {
			s.contents = append(s.contents, content{*platform, []string{file}})
		}
	}
	if len(s.contents) == 0 {
		return spec{}, errors.New("no binary: want OS/ARCHITECTURE=FILE for each platform")
	}
	return s, nil
}

// build returns the index over the images, and the compressed size of each in bytes.
func build(s spec) (v1.ImageIndex, []int64, error) {
	images := mutate.IndexMediaType(empty.Index, types.OCIImageIndex)
	var sizes []int64
	for _, b := range s.contents {
		image, size, err := imageOf(s, b)
		if err != nil {
			return nil, nil, fmt.Errorf("%s %s: %w", s.name, b.platform, err)
		}
		platform := v1.Descriptor{Platform: &b.platform}
		images = mutate.AppendManifests(images, mutate.IndexAddendum{Add: image, Descriptor: platform})
		sizes = append(sizes, size)
	}
	// containerd takes the name from the first, podman and skopeo from the second. Docker Hub has a
	// second name in this library, which containerd and the kubelet do not know.
	full := strings.Replace(s.tag.Name(), name.DefaultRegistry+"/", "docker.io/", 1)
	names := v1.Descriptor{Annotations: map[string]string{
		"io.containerd.image.name":          full,
		"org.opencontainers.image.ref.name": full,
	}}
	outer := mutate.IndexMediaType(empty.Index, types.OCIImageIndex)
	return mutate.AppendManifests(outer, mutate.IndexAddendum{Add: images, Descriptor: names}), sizes, nil
}

func imageOf(s spec, b content) (v1.Image, int64, error) {
	var programs []entry
	for _, file := range b.files {
		data, err := os.ReadFile(file)
		if err != nil {
			return nil, 0, err
		}
		if err := static(data, b.platform.Architecture); err != nil {
			return nil, 0, fmt.Errorf("%s: %w", file, err)
		}
		programs = append(programs, entry{path.Base(file), 0o755, data})
	}
	program := "/" + programs[0].name
	layer, err := layerOf(slices.Concat(s.licenses, programs), s.created)
	if err != nil {
		return nil, 0, err
	}
	base := mutate.MediaType(mutate.ConfigMediaType(empty.Image, types.OCIConfigJSON), types.OCIManifestSchema1)
	image, err := mutate.AppendLayers(base, layer)
	if err != nil {
		return nil, 0, err
	}
	config, err := image.ConfigFile()
	if err != nil {
		return nil, 0, err
	}
	config = config.DeepCopy()
	config.OS, config.Architecture, config.Variant = b.platform.OS, b.platform.Architecture, b.platform.Variant
	config.Created = v1.Time{Time: s.created}
	config.Config = v1.Config{Entrypoint: []string{program}, User: user, WorkingDir: "/", Labels: map[string]string{
		"org.opencontainers.image.title": programs[0].name, "org.opencontainers.image.version": s.version}}
	if image, err = mutate.ConfigFile(image, config); err != nil {
		return nil, 0, err
	}
	size, err := layer.Size()
	return image, size, err
}

// machines are the architectures as an ELF file names them.
var machines = map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64}

// static refuses what cannot run in an image that holds nothing else.
func static(content []byte, arch string) error {
	file, err := elf.NewFile(bytes.NewReader(content))
	if err != nil {
		return err
	}
	if want, known := machines[arch]; known && file.Machine != want {
		return fmt.Errorf("is for %s", file.Machine)
	}
	libraries, err := file.ImportedLibraries()
	if err == nil && len(libraries) > 0 {
		err = fmt.Errorf("needs %s: build it with CGO_ENABLED=0", strings.Join(libraries, ", "))
	}
	return err
}

const agentProgram = "netchecker-agent"

// inspectionCapabilities returns a struct vfs_cap_data that permits what -inspect needs to read the firewall and its
// files: kubectl debug cannot change the image's user. They are not effective, so the program also starts in a
// container that lacks them.
func inspectionCapabilities() string {
	const revision2, readAnyFile, netAdmin = 0x02000000, 1 << 2, 1 << 12
	data := make([]byte, 20)
	binary.LittleEndian.PutUint32(data, revision2)
	binary.LittleEndian.PutUint32(data[4:], readAnyFile|netAdmin)
	return string(data)
}

// entry is a file of an image, or a directory if its name ends in a slash.
type entry struct {
	name    string
	mode    int64
	content []byte
}

// layerOf is the whole file system: the files, and the roots that https in -probeurls is checked
// against. They come from a Go module and not from the machine, so that all machines make the same.
func layerOf(files []entry, created time.Time) (v1.Layer, error) {
	var roots bytes.Buffer
	for root := range bundle.Roots() {
		if root.Constraint != nil {
			continue // trusted in part only, which a file of roots cannot say
		}
		if err := pem.Encode(&roots, &pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate}); err != nil {
			return nil, err
		}
	}
	var layer bytes.Buffer
	w := tar.NewWriter(&layer)
	for _, e := range append([]entry{
		{"etc/", 0o755, nil},
		{"etc/ssl/", 0o755, nil},
		{"etc/ssl/certs/", 0o755, nil},
		{"etc/ssl/certs/ca-certificates.crt", 0o644, roots.Bytes()},
		{licenseDir, 0o755, nil},
	}, files...) {
		header := &tar.Header{
			Name:     e.name,
			Mode:     e.mode,
			Size:     int64(len(e.content)),
			ModTime:  created,
			Typeflag: tar.TypeReg,
			Format:   tar.FormatUSTAR,
		}
		if strings.HasSuffix(e.name, "/") {
			header.Typeflag = tar.TypeDir
		}
		if e.name == agentProgram {
			header.Format = tar.FormatPAX
			header.PAXRecords = map[string]string{"SCHILY.xattr.security.capability": inspectionCapabilities()}
		}
		if err := w.WriteHeader(header); err != nil {
			return nil, err
		}
		if _, err := w.Write(e.content); err != nil {
			return nil, err
		}
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(layer.Bytes())), nil }
	return tarball.LayerFromOpener(open, tarball.WithMediaType(types.OCILayer))
}

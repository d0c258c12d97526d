package main

import (
	"context"
	"encoding/json"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/partial"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"sigs.k8s.io/yaml"
)

// Helm's media types for Chart.yaml as JSON, and for the packed chart.
const (
	helmConfig  = "application/vnd.cncf.helm.config.v1+json"
	helmContent = "application/vnd.cncf.helm.chart.content.v1.tar+gzip"
)

// uploadChart stores a chart as helm push does, but with the same logins as the images.
func uploadChart(ctx context.Context, tag name.Tag, metadata, archive []byte) error {
	config, err := yaml.YAMLToJSON(metadata)
	if err != nil {
		return err
	}
	options := []remote.Option{remote.WithContext(ctx), remote.WithAuthFromKeychain(logins())}
	var blobs []v1.Descriptor
	for _, blob := range []v1.Layer{static.NewLayer(config, helmConfig), static.NewLayer(archive, helmContent)} {
		if err := remote.WriteLayer(tag.Context(), blob, options...); err != nil {
			return err
		}
		descriptor, err := partial.Descriptor(blob)
		if err != nil {
			return err
		}
		blobs = append(blobs, *descriptor)
	}
	manifest, err := json.Marshal(v1.Manifest{
		SchemaVersion: 2, MediaType: types.OCIManifestSchema1, Config: blobs[0], Layers: blobs[1:],
	})
	if err != nil {
		return err
	}
	return remote.Put(tag, ociManifest(manifest), options...)
}

type ociManifest []byte

// RawManifest implements remote.Taggable.
func (m ociManifest) RawManifest() ([]byte, error) { return m, nil }

// MediaType gives remote.Put the request's content type.
func (ociManifest) MediaType() (types.MediaType, error) { return types.OCIManifestSchema1, nil }

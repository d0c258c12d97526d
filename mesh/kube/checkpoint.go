package kube

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	typedv1 "k8s.io/client-go/kubernetes/typed/core/v1"
)

// CheckpointName is the ConfigMap that holds the checkpoint. The manifests create it without data, so that the server
// needs no right to create ConfigMaps, no upgrade resets it, and an uninstall removes it.
const CheckpointName = "netchecker-checkpoint"

// Checkpoint stores the server's checkpoint in a ConfigMap. It is not safe for concurrent use.
type Checkpoint struct {
	api typedv1.ConfigMapInterface
	key string
	// last is the object as it was last read or written.
	last *corev1.ConfigMap
}

// Checkpoint returns the store for one key of the ConfigMap in the server's namespace.
func (a *Access) Checkpoint(key string) *Checkpoint {
	return &Checkpoint{api: a.election.CoreV1().ConfigMaps(a.namespace), key: key}
}

// String names the store.
func (c *Checkpoint) String() string { return "ConfigMap " + CheckpointName }

// Load returns the checkpoint, or nil if there is none.
func (c *Checkpoint) Load(ctx context.Context) ([]byte, error) {
	object, err := c.api.Get(ctx, CheckpointName, metav1.GetOptions{})
	if err != nil {
		return nil, withManifestHint(err)
	}
	c.last = object
	return object.BinaryData[c.key], nil
}

// Save replaces the checkpoint, unless it has changed since the last Load or Save. A Load must have succeeded before.
func (c *Checkpoint) Save(ctx context.Context, data []byte) error {
	object := c.last.DeepCopy()
	if object.BinaryData == nil {
		object.BinaryData = map[string][]byte{}
	}
	object.BinaryData[c.key] = data
	delete(object.Data, c.key) // the API server rejects a key that is in both
	object, err := c.api.Update(ctx, object, metav1.UpdateOptions{FieldManager: "netchecker-server"})
	if err != nil {
		return withManifestHint(err)
	}
	c.last = object
	return nil
}

func withManifestHint(err error) error {
	if apierrors.IsForbidden(err) || apierrors.IsNotFound(err) {
		return fmt.Errorf("%w (apply the manifests of this release)", err)
	}
	return err
}

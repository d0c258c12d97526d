package kube

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
)

// KeysSecret is the Secret with the keys that agents and servers share.
const KeysSecret = "netchecker-keys"

// keepInArgoCD keeps Argo CD from pruning a Secret that an earlier chart rendered and this one does not.
const keepInArgoCD = `{"metadata": {"annotations": {
	"argocd.argoproj.io/sync-options": "Prune=false", "argocd.argoproj.io/compare-options": "IgnoreExtraneous"}}}`

// EnsureKeys creates KeysSecret in the configuration's namespace, unless it exists. It never changes a key.
func EnsureKeys(ctx context.Context, c Config) (isNew bool, err error) {
	client, err := typedcorev1.NewForConfig(c.REST)
	if err != nil {
		return false, err
	}
	secrets := client.Secrets(c.Namespace)
	_, err = secrets.Create(ctx, &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Name: KeysSecret, Labels: map[string]string{
			"app.kubernetes.io/name": "netchecker", "app.kubernetes.io/part-of": "netchecker",
		}},
		StringData: map[string]string{"gossip-key": randomKey(), "master-key": randomKey()},
	}, metav1.CreateOptions{})
	if isNew = err == nil; apierrors.IsAlreadyExists(err) {
		_, err = secrets.Patch(ctx, KeysSecret, types.MergePatchType, []byte(keepInArgoCD), metav1.PatchOptions{})
	}
	if err != nil {
		return false, fmt.Errorf("secret %s/%s: %w", c.Namespace, KeysSecret, err)
	}
	return isNew, nil
}

func randomKey() string {
	key := make([]byte, 32)
	rand.Read(key)
	return base64.StdEncoding.EncodeToString(key)
}

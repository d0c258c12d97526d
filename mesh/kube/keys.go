package kube

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/hex"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
)

const (
	// KeysSecret is the Secret with the keys that agents and servers share.
	KeysSecret = "netchecker-keys"
	// PasswordSecret is the Secret with the password of the server's readers.
	PasswordSecret = "netchecker-password"
)

// keepInArgoCD keeps Argo CD from pruning a Secret that a release rendered with a cluster has, and its render lacks.
const keepInArgoCD = `{"metadata": {"annotations": {
	"argocd.argoproj.io/sync-options": "Prune=false", "argocd.argoproj.io/compare-options": "IgnoreExtraneous"}}}`

// EnsureKeys creates KeysSecret in the configuration's namespace, unless it exists. It never changes a key.
func EnsureKeys(ctx context.Context, c Config) (isNew bool, err error) {
	client, err := typedcorev1.NewForConfig(c.REST)
	if err != nil {
		return false, err
	}
	secrets := client.Secrets(c.Namespace)
	keys := map[string]string{"gossip-key": randomKey(), "master-key": randomKey()}
	_, err = secrets.Create(ctx, newSecret(KeysSecret, keys), metav1.CreateOptions{})
	if isNew = err == nil; apierrors.IsAlreadyExists(err) {
		_, err = secrets.Patch(ctx, KeysSecret, types.MergePatchType, []byte(keepInArgoCD), metav1.PatchOptions{})
	}
	if err != nil {
		return false, fmt.Errorf("secret %s/%s: %w", c.Namespace, KeysSecret, err)
	}
	return isNew, nil
}

// EnsurePassword creates PasswordSecret in the configuration's namespace, unless it exists. It needs only the right to
// create Secrets.
func EnsurePassword(ctx context.Context, c Config) (isNew bool, err error) {
	client, err := typedcorev1.NewForConfig(c.REST)
	if err != nil {
		return false, err
	}
	password := make([]byte, 16)
	rand.Read(password)
	secret := newSecret(PasswordSecret, map[string]string{"password": hex.EncodeToString(password)})
	_, err = client.Secrets(c.Namespace).Create(ctx, secret, metav1.CreateOptions{})
	if err != nil && !apierrors.IsAlreadyExists(err) {
		return false, fmt.Errorf("secret %s/%s: %w", c.Namespace, PasswordSecret, err)
	}
	return err == nil, nil
}

func newSecret(name string, data map[string]string) *corev1.Secret {
	labels := map[string]string{"app.kubernetes.io/name": "netchecker", "app.kubernetes.io/part-of": "netchecker"}
	return &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: labels}, StringData: data}
}

func randomKey() string {
	key := make([]byte, 32)
	rand.Read(key)
	return base64.StdEncoding.EncodeToString(key)
}

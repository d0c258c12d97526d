package oneshot

import (
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
)

// cleanupTimeout bounds the wait for the namespace to disappear.
const cleanupTimeout = 45 * time.Second

// cleanUp removes the installation and waits until it is gone. It returns what is left and why, or "".
func (r *run) cleanUp(ctx context.Context) string {
	in := &r.install
	r.Progress("removing namespace " + in.name)
	var isDeleted bool
	var reason error
	err := wait.PollUntilContextTimeout(ctx, pollInterval/2, cleanupTimeout, true,
		func(ctx context.Context) (bool, error) {
			var err error
			if !isDeleted {
				err = r.deleteAll(ctx)
				isDeleted = err == nil
			}
			if isDeleted {
				err = r.namespaceGone(ctx)
			}
			if ctx.Err() == nil || reason == nil {
				reason = err
			}
			return err == nil, nil
		})
	switch {
	case err == nil:
		return ""
	case isDeleted:
		return fmt.Sprintf("Namespace %s is deleted but still terminating: %v.", in.name, reason)
	}
	return fmt.Sprintf("Namespace %s is not deleted: %v. The cluster removes it %v after its creation; or run: "+
		"kubectl delete namespace %[1]s", in.name, reason, r.lifetime())
}

// deleteAll deletes the objects outside the namespace too, because the garbage collector would wait for the namespace,
// which stays terminating while an aggregated API server is unreachable.
func (r *run) deleteAll(ctx context.Context) error {
	in := &r.install
	// The precondition protects a later run that has taken the name after this namespace expired.
	err := r.client.CoreV1().Namespaces().Delete(ctx, in.name, *metav1.NewPreconditionDeleteOptions(
		string(in.namespace.UID)))
	if err != nil && !apierrors.IsNotFound(err) && !apierrors.IsConflict(err) {
		return err
	}
	for _, o := range in.outside {
		err := r.dynamic.Resource(resourceOf(o)).Namespace(o.GetNamespace()).Delete(ctx, o.GetName(),
			metav1.DeleteOptions{})
		if err != nil && !apierrors.IsNotFound(err) {
			return err
		}
	}
	return nil
}

// namespaceGone returns nil if the namespace is gone, or else what it waits for.
func (r *run) namespaceGone(ctx context.Context) error {
	namespace, err := r.client.CoreV1().Namespaces().Get(ctx, r.install.name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) || err == nil && namespace.UID != r.install.namespace.UID {
		return nil
	}
	if err != nil {
		return err
	}
	for _, c := range namespace.Status.Conditions {
		if c.Status == corev1.ConditionTrue {
			return errors.New(c.Message)
		}
	}
	return errors.New("the namespace controller has not finished")
}

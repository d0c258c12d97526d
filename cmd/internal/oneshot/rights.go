package oneshot

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
	authorizationv1 "k8s.io/api/authorization/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// right is one permission.
type right = authorizationv1.ResourceAttributes

// neededRights lists what a run does, and what its roles grant: RBAC lets a user grant only rights that they hold.
func neededRights(m *manifests, namespace string) []right {
	list := []right{
		{Verb: "create", Resource: "namespaces"},
		{Verb: "list", Resource: "nodes"},
		{Verb: "get", Resource: "services", Namespace: metav1.NamespaceDefault, Name: "kubernetes"},
	}
	for _, r := range []right{
		{Verb: "patch", Resource: "namespaces"}, {Verb: "delete", Resource: "namespaces"},
		{Verb: "create", Group: "batch", Resource: "jobs"}, {Verb: "list", Resource: "events"},
		{Verb: "create", Resource: "pods"}, {Verb: "get", Resource: "pods", Subresource: "proxy"},
		{Verb: "create", Resource: "pods", Subresource: "portforward"},
	} {
		r.Namespace = namespace
		list = append(list, r)
	}
	for _, o := range append([]object{m.service, m.server, m.podAgents}, m.others...) {
		resource := resourceOf(o)
		r := right{Verb: "create", Group: resource.Group, Resource: resource.Resource, Namespace: o.GetNamespace()}
		list = append(list, r)
		if r.Namespace != namespace {
			r.Verb = "delete"
			list = append(list, r)
		}
		switch role := o.(type) {
		case *rbacv1.Role:
			list = append(list, granted(role.Rules, role.Namespace)...)
		case *rbacv1.ClusterRole:
			list = append(list, granted(role.Rules, "")...)
		}
	}
	return list
}

func granted(rules []rbacv1.PolicyRule, namespace string) (list []right) {
	for _, rule := range rules {
		names := rule.ResourceNames
		if len(names) == 0 {
			names = []string{""}
		}
		for _, resource := range rule.Resources {
			for _, name := range names {
				for _, verb := range rule.Verbs {
					list = append(list, right{
						Verb: verb, Group: rule.APIGroups[0], Resource: resource, Name: name, Namespace: namespace,
					})
				}
			}
		}
	}
	return list
}

// reviewRights returns an error that lists every missing right.
func (r *run) reviewRights(ctx context.Context, m *manifests) error {
	needed := neededRights(m, r.install.name)
	allowed := make([]bool, len(needed))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(8)
	for i := range needed {
		g.Go(func() error {
			review, err := r.client.AuthorizationV1().SelfSubjectAccessReviews().Create(ctx,
				&authorizationv1.SelfSubjectAccessReview{
					Spec: authorizationv1.SelfSubjectAccessReviewSpec{ResourceAttributes: &needed[i]},
				}, metav1.CreateOptions{})
			allowed[i] = err == nil && review.Status.Allowed
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return fmt.Errorf("review rights: %w", err)
	}
	var missing []right
	for i := range needed {
		if !allowed[i] {
			missing = append(missing, needed[i])
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return &setupError{causeMissingRights,
		fmt.Errorf("nothing was created, because these rights are missing:\n%s", listRights(missing, r.install.name))}
}

// listRights returns a line for each resource and scope. The run's own namespace does not exist yet, so rights in it
// can only be granted for the whole cluster. A right that a wider one includes is left out.
func listRights(rights []right, ownNamespace string) string {
	for i := range rights {
		if rights[i].Namespace == ownNamespace {
			rights[i].Namespace = ""
		}
	}
	verbs := map[string][]string{}
	for _, r := range rights {
		wide := r
		if wide.Namespace, wide.Name = "", ""; wide != r && slices.Contains(rights, wide) {
			continue
		}
		target := strings.TrimSuffix(r.Resource+"."+r.Group, ".")
		if r.Subresource != "" {
			target += "/" + r.Subresource
		}
		if r.Name != "" {
			target += " named " + r.Name
		}
		if r.Namespace != "" {
			target += " in namespace " + r.Namespace
		}
		if !slices.Contains(verbs[target], r.Verb) {
			verbs[target] = append(verbs[target], r.Verb)
		}
	}
	var lines []string
	for _, target := range slices.Sorted(maps.Keys(verbs)) {
		lines = append(lines, target+": "+strings.Join(verbs[target], ", "))
	}
	return strings.Join(lines, "\n")
}

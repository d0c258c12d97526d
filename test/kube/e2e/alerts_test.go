package e2e

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"netchecker/test/kube/cluster"
)

var holds = regexp.MustCompile(`(?m)^( +for: ).*$`)

func withShortHolds(text string) string {
	return holds.ReplaceAllString(strings.ReplaceAll(text, "interval: 15s", "interval: 3s"), "${1}5s")
}

// everyAlertFires runs a copy of the shipped rules in which each condition needs to hold for 5 s
// only, scraped every 3 s: the expressions are the shipped ones.
func everyAlertFires(t *testing.T, w *world) {
	p := w.prometheus(t, "prometheus-fast", withShortHolds)
	await(t, "targets", func() error { return p.scrapes(t.Context(), 1, len(w.Nodes)) })
	p.quiet(t)
	for _, f := range []struct {
		name        string
		begin, heal func(*testing.T, *world, *cluster.Node)
		alerts      []string
	}{
		{"DNSIsGone", scaleDNS(0), scaleDNS(1), []string{"NetCheckerFindingOpen"}},
		{"ANodeIsDead", kill, boot, []string{"NetCheckerFindingOpen"}},
		{"ReportsCannotBeKept", mayWriteReports(false), mayWriteReports(true), []string{"NetCheckerStoreFailing"}},
		{"TheServerIsGone", scaleServer(0), scaleServer(1), []string{"NetCheckerServerDown"}},
	} {
		t.Run(f.name, func(t *testing.T) {
			victim := w.victim(t)
			f.begin(t, w, victim)
			defer func() {
				f.heal(t, w, victim)
				w.rolledOut(t)
				w.awaitAllOK(t)
				p.quiet(t)
			}()
			took := await(t, "alerts", func() error {
				alerts, err := p.firing(t.Context())
				if err != nil {
					return err
				}
				for _, want := range f.alerts {
					if !slices.ContainsFunc(alerts, func(a string) bool { return strings.HasPrefix(a, want) }) {
						return fmt.Errorf("no %s among %q", want, alerts)
					}
				}
				return nil
			})
			t.Logf("%q after %.1f s", f.alerts, took.Seconds())
		})
	}
}

// mayWriteReports gives the server the right to write its reports as the manifests do, or takes it.
func mayWriteReports(may bool) func(*testing.T, *world, *cluster.Node) {
	return func(t *testing.T, w *world, _ *cluster.Node) {
		if may {
			w.kubectl(t, "apply", "-f", filepath.Join(w.kube, "netchecker-rbac.yml"))
			return
		}
		roles := w.Client().RbacV1().Roles("netchecker")
		role, err := roles.Get(t.Context(), "netchecker-server", metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		at := slices.IndexFunc(role.Rules, func(r rbacv1.PolicyRule) bool {
			return slices.Contains(r.Resources, "agents")
		})
		role.Rules[at].Verbs = []string{"get", "list", "watch"}
		if _, err := roles.Update(t.Context(), role, metav1.UpdateOptions{}); err != nil {
			t.Fatal(err)
		}
	}
}

func scaleServer(replicas int) func(*testing.T, *world, *cluster.Node) {
	return func(t *testing.T, w *world, _ *cluster.Node) {
		_, err := w.Kubectl(t.Context(), "", "-n", "netchecker", "scale", "deployment/netchecker-server",
			fmt.Sprintf("--replicas=%d", replicas))
		if err != nil {
			t.Fatal(err)
		}
	}
}

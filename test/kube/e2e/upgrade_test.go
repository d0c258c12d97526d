package e2e

import (
	"cmp"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"netchecker/mesh/diagnose"
	"netchecker/mesh/diagnose/causes"
	"netchecker/test/kube/cluster"
)

// firstWithCheckpoints is the commit of release 2.3.0.
const firstWithCheckpoints = "16e0f20a"

// TestIncidents_OutliveAnUpgrade upgrades from 2.3.0 during a fault, rolls back and upgrades again.
func TestIncidents_OutliveAnUpgrade(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("needs root: namespaces, mounts and cgroups")
	}
	released := buildRelease(t, firstWithCheckpoints)
	w := bringUp(t, cluster.Config{})
	for _, image := range []string{"netchecker-server.tar", "netchecker-agent.tar"} {
		if err := w.ImportImage(t.Context(), filepath.Join(released, "bin", "images", image)); err != nil {
			t.Fatal(err)
		}
	}
	hook := serveWebhook(t, w)
	w.kubectl(t, "create", "namespace", "netchecker")
	w.kubectl(t, "-n", "netchecker", "create", "secret", "generic", "webhook", "--from-literal=secret=0123456789abcdef")
	install := func(t *testing.T, chart string) {
		w.helm(t, "upgrade", "--install", "netchecker", chart, "--set=server.node="+w.Nodes[0].Name,
			"--set=notifications.webhook.url="+hook.url, "--set=notifications.webhook.secretName=webhook")
	}
	install(t, filepath.Join(released, "deploy", "helm", "netchecker"))
	w.rolledOut(t)
	w.awaitAllOK(t)

	victim, began := w.victim(t), time.Now()
	cutOverlay(t, w, victim)
	heal := sync.OnceFunc(func() { mend(t, w, victim) })
	defer heal()
	id := lastingFault{kind: causes.OverlayBroken}.awaitOpening(t, w)
	defer hook.wantOneIncident(t, began, id)
	time.Sleep(afterDisruption)
	before := w.finding(t, id)
	before.Key = hook.since(began)[0].Key // 2.3.0 has it only in alerts and events

	upgrade := func(t *testing.T, w *world) { install(t, w.chart()) }
	rollback := func(t *testing.T, w *world) { w.helm(t, "rollback", "netchecker") }
	for _, p := range []part{{"Upgrade", upgrade}, {"Rollback", rollback}, {"UpgradeAgain", upgrade}} {
		t.Run(p.name, func(t *testing.T) {
			defer w.watchIncident(t, id)()
			p.run(t, w)
			w.rolledOut(t)
			time.Sleep(afterDisruption)
			w.awaitObserved(t)
			f := w.finding(t, id)
			if cmp.Or(f.Key, before.Key) != before.Key ||
				f.AlertLabels() != before.AlertLabels() || !f.Since.Equal(before.Since) {
				t.Errorf("the alert %s %v since %v has become %s %v since %v",
					before.Key, before.AlertLabels(), before.Since, f.Key, f.AlertLabels(), f.Since)
			}
		})
	}
	heal()
	w.awaitAllOK(t)
	await(t, "the close", func() error {
		if hook.count(began, id, "closed") == 0 {
			return errors.New("the webhook has none")
		}
		return nil
	})
}

// buildRelease returns a directory with the source and the images of a commit.
func buildRelease(t *testing.T, commit string) string {
	dir := t.TempDir()
	for _, command := range [][]string{
		{"git", "-C", "../../..", "archive", "-o", filepath.Join(dir, "source.tar"), commit},
		{"tar", "-C", dir, "-xf", filepath.Join(dir, "source.tar")},
		{"make", "-C", dir, "image", "PLATFORMS=" + runtime.GOARCH, "VERSION=" + commit},
	} {
		if out, err := exec.CommandContext(t.Context(), command[0], command[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", command, err, out)
		}
	}
	return dir
}

func (w *world) finding(t *testing.T, id string) diagnose.Finding {
	t.Helper()
	open, err := w.findings(t)
	at := slices.IndexFunc(open, func(f diagnose.Finding) bool { return f.ID == id })
	if at < 0 {
		t.Fatalf("%s is not open: %s, %v", id, describeFindings(open), err)
	}
	return open[at]
}

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const (
	goodList     = `[{"kind": "partition", "nodeSelector": "pool=dmz", "reason": "reloaded"}]`
	misspeltKind = `[{"kind": "partiton", "nodeSelector": "pool=dmz", "reason": "misspelt"}]`
	misspeltKey  = `[{"kind": "partition", "nodeSelecter": "pool=dmz", "reason": "misspelt"}]`
)

// TestAClusterWithAChangingList changes the accepted findings in each way to install.
func TestAClusterWithAChangingList(t *testing.T) {
	shared := bringUpPools(t)
	with := func(run func(*separation)) func(*testing.T, *world) {
		return func(t *testing.T, _ *world) {
			s := *shared
			s.t = t
			run(&s)
		}
	}
	shared.try(t, []part{
		{"Script", with(func(s *separation) { s.restartsNoPod(s.setByScript, misspeltKind) })},
		{"AServerStartsWithABadList", with((*separation).startsWithBadList)},
		{"AnOpenFaultFollowsTheList", with((*separation).faultFollowsList)},
		{"Kustomize", with(func(s *separation) { s.restartsNoPod(s.setByKustomize, misspeltKind) })},
		{"Helm", with((*separation).reloadsWithHelm)},
	})
}

// restartsNoPod installs without a list, and then adds, misspells and removes an entry.
func (s *separation) restartsNoPod(set func(list string), misspelt string) {
	set("")
	s.rolledOut(s.t)
	s.awaitList(0, true)
	before := s.containers()

	set(goodList)
	s.awaitList(1, true)
	set(misspelt)
	s.awaitList(1, false)
	s.reportsBadList("the last good list stays in use")
	set("")
	s.awaitList(0, true)

	if after := s.containers(); !slices.Equal(before, after) {
		s.t.Errorf("pods have restarted:\nbefore %q\nafter  %q", before, after)
	}
}

func (s *separation) startsWithBadList() {
	s.setByScript(misspeltKind)
	s.awaitList(0, false)
	s.restartServer()
	s.awaitList(0, false)
	s.reportsBadList("nothing in the file is accepted")
	s.setByScript("")
	s.awaitList(0, true)
}

func (s *separation) faultFollowsList() {
	s.awaitAllOK(s.t)
	cutOverlay(s.t, s.world, s.apart)
	s.prints("check", 2, "8472") // the finding is open
	s.setByScript(goodList)
	s.prints("check", 0, "accepted findings: 1")
	s.setByScript("")
	s.prints("check", 2, "failing: ")
	mend(s.t, s.world, s.apart)
	s.awaitAllOK(s.t)
}

func (s *separation) reloadsWithHelm() {
	if _, err := s.script(s.t.Context(), "PURGE=true"); err != nil {
		s.t.Fatal(err)
	}
	upgrade := func(list string) []string {
		values := s.write("values.yaml", "server:\n  acceptedFindings: "+list+"\n")
		return []string{"upgrade", "--install", "netchecker", s.chart(), "--create-namespace", "--values", values}
	}
	s.restartsNoPod(func(list string) { s.helm(s.t, upgrade(list)...) }, misspeltKey)
	out, err := s.Exec(s.t.Context(), "helm", append(upgrade(misspeltKind), "--namespace=netchecker")...)
	if err == nil || !strings.Contains(out+err.Error(), `kind "partiton" is unknown`) {
		s.t.Errorf("want Helm to refuse the kind, got %v: %s", err, out)
	}
}

// setByKustomize takes over the script's installation, whose Secret it needs.
func (s *separation) setByKustomize(list string) {
	overlay := s.Path("overlay")
	if err := os.RemoveAll(overlay); err != nil {
		s.t.Fatal(err)
	}
	if err := os.CopyFS(filepath.Join(overlay, "base"), os.DirFS(filepath.Join(s.root, "deploy", "base"))); err != nil {
		s.t.Fatal(err)
	}
	text := "resources: [base]\n"
	if list != "" {
		s.write("overlay/accepted.yaml", list)
		text += `configMapGenerator: [{name: netchecker-accepted-findings, namespace: netchecker, behavior: merge,
  files: [accepted.yaml], options: {disableNameSuffixHash: true}}]`
	}
	s.write("overlay/kustomization.yaml", text)
	s.kubectl(s.t, "apply", "-k", overlay)
}

// awaitList waits until the metrics show so many entries, and whether the last reload succeeded.
func (s *separation) awaitList(entries int, isLoaded bool) {
	s.t.Helper()
	want := "\nnetchecker_accepted_findings_last_reload_successful 0\n"
	if isLoaded {
		want = "\nnetchecker_accepted_findings_last_reload_successful 1\n"
	}
	took := await(s.t, "the list", func() error {
		_, text, err := s.get(s.t.Context(), "/metrics")
		got := strings.Count(text, "\nnetchecker_accepted_entry{")
		if err == nil && (got != entries || !strings.Contains(text, want)) {
			return fmt.Errorf("%d entries, want %d and %q", got, entries, want)
		}
		return err
	})
	s.t.Logf("%d entries, loaded %t, after %.1f s", entries, isLoaded, took.Seconds())
}

// reportsBadList looks for a text in the verdict's notes, and once in the log.
func (s *separation) reportsBadList(text string) {
	s.t.Helper()
	s.prints("check", 0, text)
	log := s.kubectl(s.t, "-n", "netchecker", "logs", "deployment/netchecker-server")
	if strings.Count(log, text) != 1 {
		s.t.Errorf("want %q once in the log:\n%s", text, log)
	}
}

// containers identifies the containers of the server and the agents, in the pods that are not being deleted.
func (s *separation) containers() (list []string) {
	for _, app := range []string{"netchecker-server", "netchecker-agent", "netchecker-agent-hostnet"} {
		for _, p := range s.pods(s.t, app) {
			for _, c := range p.Status.ContainerStatuses {
				if p.DeletionTimestamp == nil {
					list = append(list, p.Name+" "+c.ContainerID)
				}
			}
		}
	}
	if want := 1 + 2*len(s.Nodes); len(list) != want {
		s.t.Errorf("containers %q, want %d", list, want)
	}
	slices.Sort(list)
	return list
}

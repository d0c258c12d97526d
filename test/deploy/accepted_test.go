package deploy

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

const acceptedList = "  - kind: partition\n    nodeSelector: pool=dmz\n\n    reason: $(HOME) ${NS} # why"

// changesOnlyTheList checks that a list changes no object but its ConfigMap, and so restarts no pod.
func changesOnlyTheList(t *testing.T, without, with objects, want string) {
	t.Helper()
	const key = "ConfigMap netchecker/netchecker-accepted-findings"
	data := with[key].(*corev1.ConfigMap).Data
	if data["accepted.yaml"] != want {
		t.Errorf("the ConfigMap has %q, want %q", data, want)
	}
	data["accepted.yaml"] = "[]"
	same(t, without, with)
}

// overlayWith returns a directory with the base, a list and a kustomization.
func overlayWith(t *testing.T, kustomization string) string {
	dir := t.TempDir()
	if err := os.CopyFS(filepath.Join(dir, "base"), os.DirFS(root+"/base")); err != nil {
		t.Fatal(err)
	}
	files := map[string]string{
		"kustomization.yaml": "resources: [base]\n" + kustomization, "accepted.yaml": acceptedList,
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestKustomize_ListChangesOnlyItsConfigMap(t *testing.T) {
	_, generator, _ := strings.Cut(read(root+"/../docs/accepted-findings.md"), "\nconfigMapGenerator:")
	generator, _, _ = strings.Cut(generator, "```")
	with := kustomized(t, overlayWith(t, "configMapGenerator:"+generator))
	changesOnlyTheList(t, kustomized(t, root+"/base"), with, acceptedList)
}

func TestHelm_LeavesTheListToAFileOfTheUser(t *testing.T) {
	for _, given := range []string{
		"server: {args: [-accepted-findings-file=/mine]}",
		"server: {extraEnv: [{name: NETCHECKER_ACCEPTED_FINDINGS_FILE, value: /mine}]}",
	} {
		args := strings.Join(argsOf(t, installed(t, valuesOf(t, given)), "netchecker-server"), " ")
		if strings.Contains(args, "accepted.yaml") {
			t.Errorf("%s: the chart's file is used: %s", given, args)
		}
	}
}

func TestScript_ListChangesOnlyItsConfigMap(t *testing.T) {
	without, file := script(t, nil, nil).written(t), filepath.Join(t.TempDir(), "list")
	for _, list := range []string{acceptedList, "", "---\n[]\n---\n\t# deploy.sh: x"} {
		if err := os.WriteFile(file, []byte(list), 0o600); err != nil {
			t.Fatal(err)
		}
		changesOnlyTheList(t, without, script(t, nil, []string{"ACCEPTED_FINDINGS=" + file}).written(t), list)
	}
}

func helmedWithList(t *testing.T, list string) (objects, error) {
	var given values
	text := "{keys: {existingSecret: mine}, server: {acceptedFindings: " + list + "}}"
	if err := yaml.Unmarshal([]byte(text), &given); err != nil {
		t.Fatal(err)
	}
	return rendering{dir: "templates", namespace: "netchecker", values: given, secrets: []string{passwordSecret}}.run(t)
}

func TestHelm_ListChangesOnlyItsConfigMap(t *testing.T) {
	const list = `[{"kind":"link_slow","reason":"$(HOME)"}]`
	without, err := helmedWithList(t, "null")
	if err != nil {
		t.Fatal(err)
	}
	with, err := helmedWithList(t, list)
	if err != nil {
		t.Fatal(err)
	}
	changesOnlyTheList(t, without, with, list)
}

func TestHelm_TakesEverySpellingOfAnEntry(t *testing.T) {
	_, err := helmedWithList(t, `[
		{reason: r, Kind: " Node  Down "}, {reason: r, KINDS: "NODE-DOWN, link_slow;one_way\u00a0node_down,"},
		{reason: r, kind: [Node Down]}, {reason: r, kind: ["'node_down'", null, "one_way link_slow"], cause: null},
		{reason: 4711, causes: IP forward off}, {reason: r, kind: link_slow, cause: ""},
		{reason: r, kind: link_slow, cause: [], node_selector: {pool: a}, maxLoss: 5},
		{reason: r, kind: link_slow, scope: node, severity: [warning], maxDelay: 9ms, probes: [icmp],
			paths: pod-to-pod, family: ipv4, endpoints: [a], maxLoss: 5%}]`)
	if err != nil {
		t.Error(err)
	}
}

func TestHelm_RefusesUnknownKindsAndCauses(t *testing.T) {
	for keys, want := range map[string]string{
		"kind: partiton":                   `kind "partiton" is unknown`,
		"Kinds: [node_down, Nope]":         `kind "Nope" is unknown`,
		"kind: 'node, down'":               `kind "node" is unknown`,
		"kind: 7":                          `kind "7" is unknown`,
		"kind: node_down, cause: gremlins": `cause "gremlins" is unknown`,
		"kind: ip_forward_off":             `kind "ip_forward_off" is a cause`,
		"knd: node_down":                   "want a kind or a cause",
	} {
		_, err := helmedWithList(t, "[{kind: link_slow, reason: old}, {reason: new, "+keys+"}]")
		if err == nil || !strings.Contains(err.Error(), `entry 2 ("new"): `+want) {
			t.Errorf("%s: %v, want %q", keys, err, want)
		}
	}
}

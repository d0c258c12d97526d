package compat

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

const surfaceFile = "surface.txt"

func TestSurface_KeepsWhatReleasesOffered(t *testing.T) {
	t.Parallel()
	offered := surface(t, tree(t))
	for _, r := range releases {
		r.reportBroken(t, r.promised(t, surfaceFile).without(offered))
		r.reportAddedColumns(t, offered)
	}
}

// surface lists what a version offers, as far as it shows without a mesh.
func surface(t *testing.T, v version) promises {
	all := promises{}
	for i, list := range []func(*testing.T, version, promises){
		listFlags, listCommands, listUsageStatuses, listNamesInSource, listRoutes, listHelmValues,
		listScriptVariables, listManifests, listColumns,
	} {
		before := len(all)
		if list(t, v, all); len(all) == before {
			t.Fatalf("part %d of the surface of %s is empty", i+1, v.source)
		}
	}
	return all
}

// matches returns the groups of every match, after the whole match.
func matches(pattern, text string) [][]string {
	return regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1)
}

// addFlag adds a flag, and the default that its usage text ends with.
func (p promises) addFlag(command, flag, usage string) {
	p.add(command, "has the flag", flag)
	for _, m := range matches(`\(default ([^()]*)\)\s*$`, usage) {
		p.add(command, flag, "defaults to", m[1])
	}
}

func listFlags(t *testing.T, v version, p promises) {
	for _, program := range []string{serverProgram, agentProgram} {
		_, help := v.run(t, nil, program, "-h")
		for _, m := range matches(`(?m)^  (-[\w-]+)(.*(?:\n    .*)*)`, help) {
			p.addFlag(program, m[1], m[2])
		}
	}
}

func listCommands(t *testing.T, v version, p promises) {
	// netcheck lists the command demo only if its program is installed.
	path := t.TempDir()
	writeProgram(t, filepath.Join(path, "netchecker-demo"), []byte("#!/bin/sh\n"))
	_, help := v.run(t, []string{"PATH=" + path}, netcheck, "--help")
	help, _, _ = strings.Cut(help, "\nFlags:")
	for _, m := range matches(`(?m)^  ([a-z-]+)  `, help) {
		p.add("netcheck has the command", m[1])
		_, help := v.run(t, nil, netcheck, m[1], "--help")
		for _, flag := range matches(`(?m)^ +(?:(-\w), )?(--[\w-]+)(.*)`, help) {
			p.addFlag("netcheck "+m[1], flag[2], flag[3])
			if flag[1] != "" {
				p.add("netcheck", m[1], flag[1], "is short for", flag[2])
			}
		}
	}
}

// listUsageStatuses covers wrong command lines, flags from the environment, and a server that cannot answer.
func listUsageStatuses(t *testing.T, v version, p promises) {
	broken := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"error":"broken"}`, http.StatusInternalServerError)
	}))
	defer broken.Close()
	exit := func(env, program, args string) {
		status, _ := v.run(t, []string{"NETCHECKER_SERVER=" + broken.URL, env}, program, strings.Fields(args)...)
		p.add(env, program, args, "exits with", fmt.Sprint(status))
	}
	for _, program := range []string{serverProgram, agentProgram} {
		for _, args := range []string{"-h", "--version", "-version -bad", "-version -v bad", "-version bad"} {
			exit("NETCHECKER_GOSSIP_PORT=8096", program, args)
		}
		exit("NETCHECKER_GOSSIP_PORT=bad", program, "-version")
	}
	for _, args := range []string{
		"--help", "--version", "bad", "check --bad", "pairs -o bad", "explain", "check", "matrix",
	} {
		exit("NO_COLOR=1", netcheck, args)
	}
}

// listNamesInSource covers the variables and metrics that have an effect or appear only on Kubernetes or in a fault.
func listNamesInSource(t *testing.T, v version, p promises) {
	source := v.goSource(t)
	for _, m := range matches(`"((?:NETCHECKER|MY)_[A-Z_]+|NO_COLOR)"`, source) {
		p.add("the source names the environment variable", m[1])
	}
	for _, m := range matches(`"((?:netchecker|ncagent)_[a-z0-9_]+)"`, source) {
		p.add("the source names the metric", m[1])
	}
}

func listRoutes(t *testing.T, v version, p promises) {
	c := newCluster(t, 0)
	c.startServer(v, "-gossip-port=0")
	defer c.server.kill()
	_, text := c.get("/api/v1/openapi.yaml")
	parseDocument(t, text, p).addRoutes()
}

func listHelmValues(t *testing.T, v version, p promises) {
	chart := os.DirFS(filepath.Join(v.source, "deploy/helm/netchecker"))
	values := parseDocument(t, readFile(t, chart, "values.yaml"), p)
	values.addKeys("Helm value ", values.root)
	schema := parseDocument(t, readFile(t, chart, "values.schema.json"), p)
	schema.addSchema("Helm schema ", schema.root)
}

func listScriptVariables(t *testing.T, v version, p promises) {
	scripts := concatenate(t, filepath.Join(v.source, "deploy"), func(name string) bool {
		return strings.HasSuffix(name, ".sh")
	})
	for _, m := range matches(`\$\{([A-Z_]+):?-([^{}]*)\}`, scripts) {
		p.add("deploy.sh reads", m[1])
		if m[2] != "" && m[1] != "IMAGE_TAG" { // every release has its own tag
			p.add("deploy.sh", m[1], "defaults to", m[2])
		}
	}
}

// scriptSettings have values that occur in the manifests only if deploy.sh applies them.
var scriptSettings = []string{
	"NS=ns-set", "NODE_PORT=31999", "AGENT_REPORT_INTERVAL=7777", "SERVER_IMAGE_NAME=server-image-set",
	"AGENT_IMAGE_NAME=agent-image-set", "IMAGE_TAG=tag-set", "AGENT_IMAGE_TAG=agent-set", "SERVER_PORT=18881",
	"ETCD_ENDPOINT=https://etcd.invalid:2379", "ETCD_SECRET=etcd-secret-set", "SERVER_NODE=node-set",
	"PROBE_PORT=18885", "GOSSIP_PORT=18886", "READ_PODS_IN=pods-set", "WEB_CONFIG_SECRET=web-secret-set",
	"ALERTMANAGER_URLS=http://alerts.invalid", "ALERTMANAGER_SECRET=alerts-secret-set",
	"WEBHOOK_URL=http://hook.invalid", "WEBHOOK_SECRET=hook-secret-set", "OTLP_ENDPOINT=http://otlp.invalid",
	"OTLP_SECRET=otlp-secret-set", "SERVER_ARGS=-v=6661", "AGENT_ARGS=-v=6662", "MON_NS=monitoring-set",
	"MON_ACCOUNT=account-set", "MON_CA_SECRET=ca-secret-set", "MON_AUTH_SECRET=auth-secret-set",
}

// listManifests runs deploy.sh with a kubectl that does nothing, and reads what it rendered.
func listManifests(t *testing.T, v version, p promises) {
	bin, out := t.TempDir(), t.TempDir()
	kubectl := "#!/bin/sh\ncase \"$*\" in *'-f -'*) cat >/dev/null ;; esac\n"
	writeProgram(t, filepath.Join(bin, "kubectl"), []byte(kubectl))
	cmd := exec.CommandContext(t.Context(), filepath.Join(v.source, "deploy/deploy.sh"))
	cmd.Env = append([]string{"PATH=" + bin + ":" + os.Getenv("PATH"), "KUBE_DIR=" + out,
		"USE_ETCD_ENDPOINT=true", "WEB_CONFIG_TLS=true"}, scriptSettings...)
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("deploy.sh: %v\n%s", err, output)
	}
	var rendered strings.Builder
	files, err := os.ReadDir(out)
	check(t, err)
	for _, file := range files {
		rendered.WriteString("---\n" + readFile(t, os.DirFS(out), file.Name()))
	}
	for _, setting := range scriptSettings {
		if name, value, _ := strings.Cut(setting, "="); strings.Contains(rendered.String(), value) {
			p.add("deploy.sh puts", name, "into the manifests")
		}
	}
	const alert = `(?m)\balert: "?(\w+)"?$`
	for _, m := range matches(alert, rendered.String()) {
		p.add("deploy.sh renders the alert", m[1])
	}
	// The rules that only some installs load are not rendered.
	all := concatenate(t, filepath.Join(v.source, "deploy"), func(string) bool { return true })
	for _, m := range matches(alert, all) {
		p.add("deploy/ has the alert", m[1])
	}
	listCustomResources(t, rendered.String(), p)
}

// listCustomResources lists the fields of Agent objects: the API server drops those that the schema lacks.
func listCustomResources(t *testing.T, manifests string, p promises) {
	for decoder := yaml.NewDecoder(strings.NewReader(manifests)); ; {
		var node yaml.Node
		err := decoder.Decode(&node)
		if errors.Is(err, io.EOF) {
			return
		}
		check(t, err)
		d := document{node.Content[0], p}
		if d.text(d.root, "kind") != "CustomResourceDefinition" {
			continue
		}
		for _, version := range d.items(d.root, "spec", "versions") {
			at := fmt.Sprintf("resource %s/%s ", d.text(d.root, "metadata", "name"), d.text(version, "name"))
			p.add(at+"served:", d.text(version, "served"))
			d.addSchema(at, d.find(version, "schema", "openAPIV3Schema"))
		}
	}
}

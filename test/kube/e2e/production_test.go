package e2e

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/test/kube/cluster"
)

// production is an installation by the steps of docs/install.md.
type production struct {
	*world
	// home is the home and working directory of the person who follows them.
	home string
	hook *proxiedWebhook
	// leader and follower have a server each. follower also has DNS and Prometheus, and spare has none of them.
	leader, follower, spare *cluster.Node
	prometheus              *prometheus
}

// TestProduction_IsClosedAndOutlivesANode runs values-production.yaml where kube-router enforces policies.
func TestProduction_IsClosedAndOutlivesANode(t *testing.T) {
	w := bringUp(t, cluster.Config{Network: cluster.KubeRouter})
	w.withOperator(t)
	p := &production{world: w, home: t.TempDir(), hook: serveProxiedWebhook(t, w)}
	p.install(t)
	p.assignNodes(t)
	p.read = p.readerOf(t, p.follower)
	p.prometheus = p.prometheusInPod(t)
	step := func(name string, run func(*testing.T)) part {
		return part{name, func(t *testing.T, _ *world) { run(t) }}
	}
	w.try(t, []part{
		{"AllPathsAreOK", allPathsAreOK},
		step("StrangersCannotRead", p.strangersCannotRead),
		step("PrometheusScrapes", p.prometheusScrapes),
		step("TheChartsOtherObjectsWork", p.otherObjectsWork),
		step("NothingWasFound", p.nothingWasFound),
		step("AFaultIsNamedAndAlerted", p.faultIsAlerted),
		step("LogsAreJSON", p.logsAreJSON),
		step("TheLeadersNodeDies", p.leaderDies),
	})
}

// codeBlocks returns the blocks of one language in a section of docs/install.md.
func (p *production) codeBlocks(t *testing.T, heading, language string) string {
	_, section, _ := strings.Cut(readFile(t, p.root, "docs", "install.md"), "# "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n##")
	var code strings.Builder
	for _, match := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(section, -1) {
		code.WriteString(match[1])
	}
	if code.Len() == 0 {
		t.Fatalf("install.md has no %s under %s", language, heading)
	}
	return code.String()
}

func readFile(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func (p *production) write(t *testing.T, name, text string) string {
	t.Helper()
	file := filepath.Join(p.home, name)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// install follows the steps with this cluster's addresses, and adds a webhook behind a proxy.
func (p *production) install(t *testing.T) {
	ours := strings.NewReplacer("registry.example.org/team", `""`, "192.0.2.0/24", "10.200.0.0/24")
	p.write(t, "values.yaml", ours.Replace(p.codeBlocks(t, "Production", "yaml"))+p.hook.values())
	if err := os.Symlink(filepath.Join(p.root, "deploy"), filepath.Join(p.home, "deploy")); err != nil {
		t.Fatal(err)
	}
	steps := strings.Replace(p.codeBlocks(t, "Production", "sh"), "\nhelm install", `
kubectl -n netchecker create secret generic webhook --from-literal=secret=0123456789abcdef \
  --from-file=ca.crt=`+p.write(t, "webhook.crt", p.hook.certificate)+"\nhelm install", 1)
	env := []string{"HOME=" + p.home, "PATH=" + filepath.Join(p.root, "bin") + ":" + p.Bin() + ":" + os.Getenv("PATH")}
	out, err := p.ExecEnv(t.Context(), env, "bash", "-eo", "pipefail", "-c", "cd\n"+steps)
	if err != nil {
		p.showState(t)
		t.Fatal(err)
	}
	_, notes, _ := strings.Cut(out, "NOTES:")
	t.Log(notes)
}

func (p *production) assignNodes(t *testing.T) {
	leader := p.kubectl(t, "-n", "netchecker", "get", "lease/netchecker-server", "-o=jsonpath={.spec.holderIdentity}")
	serverOn := map[string]string{}
	for _, pod := range p.pods(t, "netchecker-server") {
		serverOn[pod.Spec.NodeName] = pod.Name
	}
	for _, n := range p.Nodes {
		switch serverOn[n.Name] {
		case "":
			p.spare = n
		case leader:
			p.leader = n
		default:
			p.follower = n
		}
	}
	if p.leader == nil || p.follower == nil {
		t.Fatalf("servers %v, leader %q: want two on different nodes", serverOn, leader)
	}
	p.kubectl(t, "-n", "kube-system", "patch", "deployment/coredns", "-p",
		fmt.Sprintf(`{"spec": {"template": {"spec": {"nodeName": %q}}}}`, p.follower.Name))
	p.kubectl(t, "-n", "kube-system", "rollout", "status", "deployment/coredns", "--timeout=180s")
}

func (p *production) password(t *testing.T) string {
	return readFile(t, p.home, "netchecker-secrets", "password")
}

// readerOf reads the server of a node from that node, with TLS and the password.
func (p *production) readerOf(t *testing.T, n *cluster.Node) func(context.Context, string) (int, string, error) {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(readFile(t, p.home, "netchecker-secrets", "ca.crt")))
	client := n.HTTP()
	client.Transport.(*http.Transport).TLSClientConfig = &tls.Config{RootCAs: roots, ServerName: "netchecker-service"}
	address := p.kubectl(t, "-n", "netchecker", "get", "pods", "-l=app=netchecker-server",
		"--field-selector=spec.nodeName="+n.Name, "-o=jsonpath={.items[0].status.podIP}")
	base := "https://netchecker:" + p.password(t) + "@" + address + ":8081"
	return func(ctx context.Context, path string) (int, string, error) { return fetch(ctx, client, base+path) }
}

// strangersCannotRead sends the same requests from a tenant's pod and from that of Prometheus.
func (p *production) strangersCannotRead(t *testing.T) {
	p.kubectl(t, "create", "namespace", "tenant")
	p.startPod(t, "tenant", "stranger", p.leader, "/pause")
	addresses := []string{p.kubectl(t, "-n", "netchecker", "get", "service/netchecker-service",
		"-o=jsonpath={.spec.clusterIP}")}
	for _, pod := range p.pods(t, "netchecker-server") {
		addresses = append(addresses, pod.Status.PodIP)
	}
	status := func(namespace, pod string, args ...string) string {
		// curl fails where it gets no answer, and then prints the status 000.
		out, _ := p.Exec(t.Context(), "kubectl", append([]string{"-n", namespace, "exec", pod, "--", "/usr/bin/curl",
			"--silent", "--insecure", "--max-time", "5", "--output", "/dev/null", "--write-out", "%{http_code} "},
			args...)...)
		code, _, _ := strings.Cut(out, " ")
		return code
	}
	agent := "http://" + p.agentOf(t, p.follower).Status.PodIP + ":8095/healthz"
	await(t, "the stranger has a network", func() error {
		if got := status("tenant", "stranger", agent); got != "200" {
			return fmt.Errorf("status %s", got)
		}
		return nil
	})
	user := "netchecker:" + p.password(t)
	for _, address := range addresses {
		url := "https://" + address + ":8081/api/v1/matrix?detail=full"
		for _, c := range []struct{ namespace, pod, user, want string }{
			{"monitoring", "prometheus", user, "200"},
			{"monitoring", "prometheus", "netchecker:wrong", "401"},
			{"tenant", "stranger", user, "000"},
		} {
			if got := status(c.namespace, c.pod, "--user", c.user, url); got != c.want {
				t.Errorf("%s gets status %s from %s, want %s", c.pod, got, url, c.want)
			}
		}
	}
	for _, n := range p.Nodes {
		if _, _, err := p.getVia(t.Context(), n, "/api/v1/ping"); err == nil {
			t.Errorf("%s has the node port", n.Name)
		}
	}
}

func (p *production) prometheusScrapes(t *testing.T) {
	await(t, "targets", func() error { return p.prometheus.scrapes(t.Context(), 2, len(p.Nodes)) })
	p.prometheus.quiet(t)
}

// otherObjectsWork runs helm test, and has the API server validate an Ingress and an HTTPRoute.
func (p *production) otherObjectsWork(t *testing.T) {
	p.helm(t, "test", "netchecker")
	p.withGatewayAPI(t)
	manifests := p.helm(t, "template", "netchecker", p.chart(),
		"--values", filepath.Join(p.chart(), "values-production.yaml"),
		"--values", filepath.Join(p.home, "values.yaml"),
		"--values", p.write(t, "ingress.yaml", p.codeBlocks(t, "Ingress", "yaml")),
		"--set=route.main.enabled=true,route.main.parentRefs[0].name=web,route.main.hostnames={a.example.org}",
		"--show-only=templates/ingress.yaml", "--show-only=templates/route.yaml")
	out, err := p.Kubectl(t.Context(), manifests, "create", "--dry-run=server", "-f", "-")
	if err != nil || strings.Count(out, "/netchecker created") != 2 {
		t.Errorf("want an Ingress and an HTTPRoute: %v\n%s", err, out)
	}
	allowed := p.kubectl(t, "-n", "netchecker", "get", "pdb/netchecker-server",
		"-o=jsonpath={.status.disruptionsAllowed}")
	if allowed != "1" {
		t.Errorf("a drain may evict %s servers, want 1", allowed)
	}
}

// nothingWasFound wants no finding since the installation, no relay, and a note on the unchecked NodePorts.
func (p *production) nothingWasFound(t *testing.T) {
	for _, e := range p.hook.since(time.Time{}) {
		t.Errorf("the webhook got %s", e.Finding.Headline())
	}
	_, text, err := p.get(t.Context(), "/api/v1/matrix?format=text&detail=full")
	t.Log(text)
	if err != nil || strings.Contains(text, "only through") || !strings.Contains(text, "has no NodePort") {
		t.Errorf("want no relay, and the reason why NodePorts are not checked: %v", err)
	}
}

func (p *production) faultIsAlerted(t *testing.T) {
	began := time.Now()
	p.kubectl(t, "label", "node", p.spare.Name, cluster.NetworkLabel+"-")
	p.awaitPage(t, began, "routing_broken", p.spare)
	p.kubectl(t, "label", "node", p.spare.Name, cluster.NetworkLabel+"=true")
	p.awaitAllOK(t)
	p.prometheus.quiet(t)
}

// leaderDies is the worst case: the other server must first win the election.
func (p *production) leaderDies(t *testing.T) {
	began := time.Now()
	p.leader.Kill()
	p.awaitPage(t, began, "node_down", p.leader)
}

// awaitPage waits until the webhook and Prometheus both report a finding of that kind about the node.
func (p *production) awaitPage(t *testing.T, began time.Time, kind string, n *cluster.Node) {
	defer func() {
		for _, e := range p.hook.since(began) {
			t.Logf("after %.1f s, %s: %s", e.at.Sub(began).Seconds(), e.Event, e.Finding.Headline())
		}
	}()
	await(t, "an alert", func() error {
		alerts, err := p.prometheus.firing(t.Context())
		isAbout := func(alert string) bool {
			return strings.HasPrefix(alert, "NetCheckerFindingOpen") && strings.Contains(alert, "node="+n.Name)
		}
		if !slices.ContainsFunc(alerts, isAbout) {
			return errors.Join(fmt.Errorf("firing: %q", alerts), err)
		}
		t.Logf("FIGURE Prometheus alerts after %.1f s: %q", time.Since(began).Seconds(), alerts)
		return nil
	})
	await(t, "the webhook", func() error {
		for _, e := range p.hook.since(began) {
			if string(e.Finding.Kind) == kind && strings.Contains(e.Finding.Headline(), n.Name) {
				t.Logf("FIGURE the webhook has %s after %.1f s", kind, e.at.Sub(began).Seconds())
				return nil
			}
		}
		return fmt.Errorf("no %s on %s", kind, n.Name)
	})
}

func (p *production) logsAreJSON(t *testing.T) {
	for _, app := range []string{"netchecker-server", "netchecker-agent", "netchecker-agent-hostnet"} {
		for _, pod := range p.pods(t, app) {
			log := p.kubectl(t, "-n", "netchecker", "logs", pod.Name)
			for line := range strings.SplitSeq(strings.TrimSpace(log), "\n") {
				if !json.Valid([]byte(line)) {
					t.Errorf("%s logs %q", pod.Name, line)
				}
			}
		}
	}
}

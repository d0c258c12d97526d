package e2e

import (
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"netchecker/test/kube/cluster"
)

// proxiedWebhook is an HTTPS webhook that the cluster reaches only through a web proxy.
type proxiedWebhook struct {
	webhook
	proxy, certificate string
}

// webhookHost is a name in the certificate of package httptest. Only the proxy knows where it is.
const webhookHost = "example.com:443"

func serveProxiedWebhook(t *testing.T, w *world) *proxiedWebhook {
	h := &proxiedWebhook{}
	receiver := httptest.NewTLSServer(&h.webhook)
	t.Cleanup(receiver.Close)
	h.certificate = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: receiver.Certificate().Raw}))
	listener, err := w.Listen(beside + ":0")
	if err != nil {
		t.Fatal(err)
	}
	h.proxy = "http://" + listener.Addr().String()
	proxy := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodConnect || r.Host != webhookHost {
			t.Errorf("the proxy got %s %s", r.Method, r.Host)
			http.Error(w, "forbidden", http.StatusForbidden)
			return
		}
		tunnel(w, receiver.Listener.Addr().String())
	})}
	go func() { _ = proxy.Serve(listener) }()
	t.Cleanup(func() { proxy.Close() })
	return h
}

// tunnel answers a CONNECT request.
func tunnel(w http.ResponseWriter, address string) {
	far, err := net.Dial("tcp", address)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	defer far.Close()
	near, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer near.Close()
	fmt.Fprint(near, "HTTP/1.1 200 OK\r\n\r\n")
	go func() { _, _ = io.Copy(far, near) }()
	_, _ = io.Copy(near, far)
}

// values returns the chart's values for this webhook. They need the Secret webhook, with secret and ca.crt.
func (h *proxiedWebhook) values() string {
	return fmt.Sprintf(`
notifications:
  webhook: {url: "https://%s/hook", secretName: webhook}
server:
  extraEnv:
    - {name: HTTPS_PROXY, value: %q}
    - {name: NO_PROXY, value: .example.net}
    - {name: SSL_CERT_FILE, value: /private-ca/ca.crt}
  extraVolumes: [{name: private-ca, secret: {secretName: webhook}}]
  extraVolumeMounts: [{name: private-ca, mountPath: /private-ca}]
`, webhookHost, h.proxy)
}

// startPod runs a command in a pod that has the node's programs. If its namespace has the ConfigMap prometheus or the
// Secret netchecker-scrape, their files are in /config.
func (w *world) startPod(t *testing.T, namespace, name string, n *cluster.Node, command string) {
	t.Helper()
	manifest := fmt.Sprintf(`
apiVersion: v1
kind: Pod
metadata: {name: %s, namespace: %s}
spec:
  nodeName: %s
  containers:
  - name: main
    image: localhost/pause:1
    command: [%s]
    volumeMounts: [{name: usr, mountPath: /usr, readOnly: true}, {name: config, mountPath: /config}]
  volumes:
  - {name: usr, hostPath: {path: /usr}}
  - name: config
    projected:
      sources: [{configMap: {name: prometheus, optional: true}}, {secret: {name: netchecker-scrape, optional: true}}]
`, name, namespace, n.Name, command)
	await(t, "the namespace admits pods", func() error {
		_, err := w.Kubectl(t.Context(), manifest, "apply", "-f", "-")
		return err
	})
	w.kubectl(t, "-n", namespace, "wait", "pod/"+name, "--for=condition=Ready", "--timeout=120s")
}

// prometheusInPod stands in for the operator. It uses the shipped prometheus.yml with its lines for TLS and a password,
// and the Secret and the rules of the installation.
func (p *production) prometheusInPod(t *testing.T) *prometheus {
	config := strings.NewReplacer(
		"- alerts.rules.yml\n  - dashboards.rules.yml", "- '*.rules.yml'",
		"- job_name: netchecker-server\n", `- job_name: netchecker-server
    scheme: https
    tls_config: {ca_file: ca.crt, server_name: netchecker-service}
    basic_auth: {username: netchecker, password_file: password}
`).Replace(readFile(t, p.root, "deploy", "monitoring", "prometheus.yml"))
	args := []string{"-n", "monitoring", "create", "configmap", "prometheus", "--from-literal=prometheus.yml=" + config}
	for _, name := range []string{"netchecker", "netchecker-dashboards"} {
		rules := p.kubectl(t, "-n", "monitoring", "get", "prometheusrule", name, "-o=jsonpath={.spec}")
		args = append(args, "--from-file="+p.write(t, name+".rules.yml", rules))
	}
	p.kubectl(t, args...)
	p.startPod(t, "monitoring", "prometheus", p.follower,
		"/usr/bin/prometheus, --config.file=/config/prometheus.yml, --storage.tsdb.path=/data")
	address := p.kubectl(t, "-n", "monitoring", "get", "pod/prometheus", "-o=jsonpath={.status.podIP}")
	return &prometheus{node: p.follower, url: "http://" + address + ":9090"}
}

package e2e

import (
	_ "embed"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"netchecker/test/kube/programs"
)

//go:embed testdata/traefik.yaml
var traefikManifest string

// ingress leads NAME.test/canary/x, which a serverPod answers with 200, to a backend.
func ingress(name, backend, more string) string {
	return fmt.Sprintf(`---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: %[1]s, namespace: data}
spec: {rules: [{host: %[1]s.test, http: {paths: [{path: /canary/x, pathType: Prefix, backend: {service: %s}}]}}], %s}
`, name, backend, more)
}

func httpRoute(name, host, gateway, backend string) string {
	return fmt.Sprintf(`---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: %s, namespace: data}
spec:
  hostnames: [%s]
  parentRefs: [{name: %s, namespace: edge}]
  rules: [{matches: [{path: {value: /canary/x}}], backendRefs: [%s]}]
`, name, host, gateway, backend)
}

const ingressToDB = "{name: db, port: {number: 80}}"

func routes() string {
	const class, toDB = "ingressClassName: traefik", "{name: db, port: 80}"
	return serverPod("shop", "browser", "node1",
		"  hostAliases: [{ip: 10.202.0.1, hostnames: [good.test, port.test, typo.test, port.gw.test]}]") +
		ingress("good", ingressToDB, class) +
		ingress("port", "{name: wrong-port, port: {number: 80}}", class) +
		ingress("empty", "{name: nobody, port: {number: 80}}", class) +
		ingress("absent", "{name: dbb, port: {number: 80}}", class) +
		ingress("named", "{name: db, port: {name: web}}", class) +
		ingress("secure", ingressToDB, class+", tls: [{hosts: [secure.test], secretName: missing}]") +
		ingress("foreign", ingressToDB, "ingressClassName: nginx") +
		httpRoute("good", "good.gw.test", "main", toDB) +
		httpRoute("port", "port.gw.test", "main", toDB+", {name: wrong-port, port: 80}") +
		httpRoute("host", "elsewhere.test", "main", toDB) +
		httpRoute("orphan", "orphan.gw.test", "mian", toDB) +
		httpRoute("grant", "grant.gw.test", "main", "{name: kubernetes, namespace: default, port: 443}")
}

func reachWithoutAController(t *testing.T, w *world) {
	defer w.apply(t, ingress("lonely", ingressToDB, ""))()
	reachAll(t, w, []reachCase{
		{"ingress/data/lonely", 2, "no_controller", "the cluster has no IngressClass"},
		{"ingress/data/none", 2, "no_such_name", "There is no Ingress data/none"},
		{"httproute/data/good", 1, "setup_failed", "does not serve the Gateway API"},
	})
}

func reachThroughTraefik(t *testing.T, w *world) {
	w.apply(t, ingress("classless", ingressToDB, ""))
	installTraefik(t, w)
	w.apply(t, routes())
	w.kubectl(t, "-n", "shop", "wait", "pod/browser", "--for=condition=Ready", "--timeout=120s")
	w.kubectl(t, "-n", "data", "wait", "httproute/grant", "--for=jsonpath={.status.parents[0]}", "--timeout=120s")
	awaitRoute(t, w, "good.test", http.StatusOK)
	awaitRoute(t, w, "grant.gw.test", http.StatusInternalServerError)
	reachAll(t, w, []reachCase{
		{"-n data ingress/good", 0, "", "reaches http://good.test/canary/x"},
		{"ing/data/port", 2, "wrong_target_port", "502 Bad Gateway. Ingress data/port sends port.test/canary/x to"},
		{"ing/data/empty", 2, "selector_matches_nothing", "503 Service Unavailable"},
		{"ing/data/absent", 2, "name_misspelt", "There is no Service data/dbb"},
		{"ing/data/named", 2, "no_such_port", "no port named web"},
		{"ing/data/secure", 2, "tls_failed", "at the controller"},
		{"ing/data/foreign", 2, "no_ingress_class", "its class nginx does not exist"},
		{"ing/data/classless", 2, "no_ingress_class", "has no class"},
		{"ing/data/good --no-probe", 1, "not_probed", "--no-probe"},
		{"ing/data/empty --kubeconfig=" + kubeconfigAs(t, w, "viewer"), 2, "selector_matches_nothing", ""},
		{"http://port.test/canary/x", 2, "wrong_target_port", "does not resolve in the cluster"},
		{"http://" + w.Nodes[0].Address + ":30080/", 2, "no_matching_rule", "404 Not Found"},
		{"shop/browser http://good.test/canary/x", 0, "", "reaches"},
		{"shop/browser http://port.test/canary/x", 2, "wrong_target_port", "Service data/wrong-port:80"},
		{"shop/browser http://good.test/other", 2, "no_matching_rule", "rules for good.test/canary/x."},
		{"shop/browser http://typo.test/", 2, "no_matching_rule", "No Ingress or HTTPRoute matches"},
		{"shop/browser http://port.gw.test/canary/x", 2, "wrong_target_port", "HTTPRoute data/port"},
		{"httproute/data/good", 0, "", "reaches http://good.gw.test/canary/x"},
		{"httproute/data/host", 2, "route_not_accepted", "NoMatchingListenerHostname"},
		{"httproute/data/orphan", 2, "route_not_accepted", "Gateway edge/mian, which does not exist"},
		{"httproute/data/grant", 2, "route_not_accepted", "RefNotPermitted"},
	})
	out, _ := w.Exec(t.Context(), filepath.Join(w.root, "bin", "netcheck"), "reach", "-n", "data", "ingress/port", "-y")
	if t.Log(out); !strings.Contains(out, "\nroute      ok ") || !strings.Contains(out, "\nbackend    failing ") {
		t.Error("want a line for each link")
	}
	w.kubectl(t, "-n", "edge", "delete", "pod/traefik")
	reachCase{"ing/data/good", 2, "selector_matches_nothing", "The controller of Ingress data/good fails"}.run(t, w)
}

func awaitRoute(t *testing.T, w *world, host string, status int) {
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet,
		"http://"+w.Nodes[2].Address+":30080/canary/x", nil)
	if err != nil {
		t.Fatal(err)
	}
	request.Host = host
	await(t, "Traefik serves "+host, func() error {
		response, err := w.HTTP().Do(request)
		if err != nil {
			return err
		}
		if response.Body.Close(); response.StatusCode != status {
			return errors.New(response.Status)
		}
		return nil
	})
}

// installTraefik also installs the Gateway API.
func installTraefik(t *testing.T, w *world) {
	bin, err := programs.Traefik(t.Context(), t.Output())
	if errors.Is(err, programs.ErrNoMicromamba) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	w.withGatewayAPI(t)
	w.apply(t, strings.ReplaceAll(traefikManifest, "TRAEFIK_BIN", bin))
	w.kubectl(t, "-n", "edge", "wait", "pod/traefik", "--for=condition=Ready", "--timeout=120s")
}

// withGatewayAPI installs its types, from the module that netcheck is built with.
func (w *world) withGatewayAPI(t *testing.T) {
	module, err := exec.Command("go", "-C", w.root, "list", "-m", "-f={{.Dir}}", "sigs.k8s.io/gateway-api").Output()
	if err != nil {
		t.Fatal(err)
	}
	w.kubectl(t, "create", "-f", filepath.Join(strings.TrimSpace(string(module)), "config", "crd", "standard"))
	w.kubectl(t, "wait", "crd", "--all", "--for=condition=Established", "--timeout=120s")
}

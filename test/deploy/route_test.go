package deploy

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestService_TakesAnAppProtocol(t *testing.T) {
	all := installed(t, valuesOf(t, "service: {appProtocol: HTTPS}"))
	wantYAML(t, all["Service netchecker/netchecker-service"].(*corev1.Service).Spec.Ports[0].AppProtocol, "HTTPS")
}

// Argo CD would see a difference in each field that the API server adds.
func TestRoute_SpellsOutItsParents(t *testing.T) {
	files, err := rendering{namespace: "netchecker", values: valuesOf(t, `
route: {main: {enabled: true, parentRefs: [{name: a, namespace: b}, {name: c, group: "", kind: Service}]}}`)}.files(t)
	if err != nil {
		t.Fatal(err)
	}
	route := valuesOf(t, files["netchecker/templates/route.yaml"])
	wantYAML(t, route["spec"].(values)["parentRefs"], `
- {group: gateway.networking.k8s.io, kind: Gateway, name: a, namespace: b}
- {group: "", kind: Service, name: c}`)
}

package deploy

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	monitoringv1 "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
)

const (
	passwordSecret = "netchecker-password"
	passwordKey    = "Secret netchecker/" + passwordSecret
	passwordCopy   = "netchecker-monitor-password"
	copyKey        = "Secret monitoring/" + passwordCopy
)

func TestScript_CopiesThePasswordForPrometheus(t *testing.T) {
	t.Parallel()
	c := operator()
	c["*'get secret netchecker-password -o jsonpath={.data.password}'"] = "printf c2VjcmV0"
	applied := func(env ...string) objects { return parse(t, "stdin", []byte(script(t, c, env).stdin)) }
	secret, _ := applied()[copyKey].(*corev1.Secret)
	if secret == nil || string(secret.Data["password"]) != "secret" || string(secret.Data["username"]) != "netchecker" {
		t.Errorf("the copy is %+v", secret)
	}
	written := script(t, c, nil).written(t)
	monitor := written["ServiceMonitor monitoring/netchecker-server"].(*monitoringv1.ServiceMonitor)
	if auth := monitor.Spec.Endpoints[0].BasicAuth; auth == nil || auth.Password.Name != passwordCopy {
		t.Errorf("the monitor has %+v", auth)
	}
	if applied("MON_AUTH_SECRET=mine")[copyKey] != nil {
		t.Error("the password is copied beside a Secret of the user")
	}
}

// dropPasswordCopy removes the Secret for Prometheus, and the monitor's reference to it.
func dropPasswordCopy(all objects) {
	for key, o := range all {
		if strings.Contains(key, "/"+passwordCopy) {
			delete(all, key)
		}
		monitor, isMonitor := o.(*monitoringv1.ServiceMonitor)
		if !isMonitor {
			continue
		}
		endpoint := &monitor.Spec.Endpoints[0]
		if endpoint.BasicAuth != nil && strings.HasPrefix(endpoint.BasicAuth.Password.Name, passwordCopy) {
			endpoint.BasicAuth = nil
		}
	}
}

func TestPassword_ReachesPrometheusWhereItIsKnown(t *testing.T) {
	t.Parallel()
	const monitorKey = "ServiceMonitor monitoring/netchecker-server"
	authOf := func(all objects) *monitoringv1.BasicAuth {
		return all[monitorKey].(*monitoringv1.ServiceMonitor).Spec.Endpoints[0].BasicAuth
	}
	monitored := values{"monitoring": values{"enabled": true}}
	all := rendering{values: monitored}.must(t)
	copied := all[copyKey].(*corev1.Secret).Data["password"]
	if !slices.Equal(copied, all[passwordKey].(*corev1.Secret).Data["password"]) ||
		authOf(all).Password.Name != passwordCopy {
		t.Errorf("the monitor has %+v, and the copy %q is not the password", authOf(all), copied)
	}
	all = rendering{values: monitored, secrets: []string{passwordSecret}}.must(t)
	if copied := all[copyKey].(*corev1.Secret).Data["password"]; string(copied) != existingPassword {
		t.Errorf("an upgrade copies %q", copied)
	}
	// The operator ignores a monitor whose Secret is missing.
	if all = (rendering{values: monitored, isOffline: true}).must(t); authOf(all) != nil || all[copyKey] != nil {
		t.Errorf("without a cluster, the monitor has %+v", authOf(all))
	}
	all = rendering{values: values{"monitoring": values{"enabled": true, "authSecret": "mine"}}}.must(t)
	if authOf(all).Password.Name != "mine" || all[copyKey] != nil {
		t.Errorf("with a Secret of the user, the monitor has %+v", authOf(all))
	}
}

func TestPassword_IsGeneratedOnce(t *testing.T) {
	t.Parallel()
	first := rendering{}.must(t)[passwordKey].(*corev1.Secret)
	other := installed(t, values{"keys": values{"existingSecret": "mine"}})[passwordKey].(*corev1.Secret)
	if password := first.Data["password"]; len(password) != 32 || slices.Equal(password, other.Data["password"]) {
		t.Errorf("two installations have the passwords %q and %q", password, other.Data["password"])
	}
	// Helm deletes an object that an upgrade no longer renders, unless it is a hook.
	if hook := first.Annotations["helm.sh/hook"]; hook != "pre-install,pre-upgrade" {
		t.Errorf("its hook is %q", hook)
	}
	if (rendering{secrets: []string{passwordSecret}}).must(t)[passwordKey] != nil {
		t.Error("an existing password is replaced")
	}
}

func TestPassword_ComesFromTheJobWithoutACluster(t *testing.T) {
	t.Parallel()
	const jobKey = "Job netchecker/netchecker-keys"
	all := rendering{isOffline: true, values: valuesOf(t, "keys: {existingSecret: mine}")}.must(t)
	if all[passwordKey] != nil {
		t.Error("each render has another password")
	}
	wantYAML(t, all[jobKey].(*batchv1.Job).Spec.Template.Spec.Containers[0].Args, "[--only-password]")
	wantYAML(t, rights("own", all["Role netchecker/netchecker-keys"].(*rbacv1.Role).Rules), "['own: create /secrets']")

	withoutRoles := valuesOf(t, "{keys: {existingSecret: mine}, rbac: {create: false}}")
	all = rendering{isOffline: true, values: withoutRoles}.must(t)
	if all[jobKey] != nil {
		t.Error("a Job without rights would fail each sync")
	}
}

func TestNotes_SayHowToReadThePassword(t *testing.T) {
	t.Parallel()
	const command = "kubectl -n ops get secret netchecker-password -o jsonpath='{.data.password}' | base64 -d\n"
	for _, given := range []values{nil, production(t)} {
		files, err := rendering{namespace: "ops", values: given}.files(t)
		if notes := files["netchecker/templates/NOTES.txt"]; err != nil || !strings.Contains(notes, command) {
			t.Errorf("%v: %s", err, notes)
		}
	}
}

func TestPassword_IsOptionalAndOnlyTheServers(t *testing.T) {
	t.Parallel()
	for install, all := range defaults(t) {
		server := workloads(t, all)["netchecker-server"]
		volume := mounted(t, server, "/etc/netchecker/password")
		if volume.SecretName != passwordSecret || volume.Optional == nil || !*volume.Optional ||
			!slices.Contains(server.Spec.Containers[0].Args, "-password-file=/etc/netchecker/password/password") {
			t.Errorf("%s: volume %+v, flags %q", install, volume, server.Spec.Containers[0].Args)
		}
		want := []string{"Deployment netchecker/netchecker-server"}
		if got := mentioning(t, all, passwordSecret); !slices.Equal(got, want) {
			t.Errorf("%s: it is named by %q", install, got)
		}
	}
}

// mentioning returns the objects other than Secrets that contain a text.
func mentioning(t *testing.T, all objects, text string) (keys []string) {
	t.Helper()
	for key, o := range all {
		encoded, err := json.Marshal(o)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.HasPrefix(key, "Secret ") && strings.Contains(string(encoded), text) {
			keys = append(keys, key)
		}
	}
	return keys
}

const urlsWithTokens = `
notifications:
  webhook: {url: "https://hooks.example.org/TOKEN", secretName: hook}
  alertmanager: {urls: ["https://a.example.org/TOKEN", "https://b.example.org"]}
  otlp: {endpoint: "https://otel.example.org/TOKEN"}
server: {args: ["-services=old=tcp://a:1", "--services=shop=https://shop.example.org/?key=TOKEN#401", -v=2]}
agent: {args: ["-probeurls=https://me:TOKEN@example.org/"]}
`

func TestURLs_ReachTheirPodsFromSecrets(t *testing.T) {
	t.Parallel()
	all := installed(t, valuesOf(t, urlsWithTokens))
	if got := mentioning(t, all, "TOKEN"); len(got) > 0 {
		t.Errorf("a token is in %q", got)
	}
	for name, pod := range workloads(t, all) {
		want := map[string]string{"NETCHECKER_PROBEURLS": "https://me:TOKEN@example.org/"}
		if name == "netchecker-server" {
			want = map[string]string{
				"NETCHECKER_WEBHOOK_URL":       "https://hooks.example.org/TOKEN",
				"NETCHECKER_ALERTMANAGER_URLS": "https://a.example.org/TOKEN,https://b.example.org",
				"NETCHECKER_OTLP_ENDPOINT":     "https://otel.example.org/TOKEN",
				"NETCHECKER_SERVICES":          "shop=https://shop.example.org/?key=TOKEN#401",
			}
		}
		secret := all["Secret netchecker/"+pod.Spec.Containers[0].EnvFrom[0].SecretRef.Name].(*corev1.Secret)
		if !maps.EqualFunc(secret.Data, want, func(got []byte, want string) bool { return string(got) == want }) {
			t.Errorf("%s gets %q", name, secret.Data)
		}
	}
	args := argsOf(t, all, "netchecker-server")
	if strings.Contains(strings.Join(args, " "), "-services=") || args[len(args)-1] != "-v=2" {
		t.Errorf("want no flag that overrides the Secret, and the user's other flag: %q", args)
	}
}

func TestURLs_RestartTheirPodsWhenTheyChange(t *testing.T) {
	t.Parallel()
	before := workloads(t, installed(t, valuesOf(t, urlsWithTokens)))
	for old, restarts := range map[string]string{"hooks.example": "netchecker-server", "me:TOKEN": "netchecker-agent"} {
		after := workloads(t, installed(t, valuesOf(t, strings.Replace(urlsWithTokens, old, "new"+old, 1))))
		for name, pod := range after {
			if hasChanged := !maps.Equal(pod.Annotations, before[name].Annotations); hasChanged !=
				strings.HasPrefix(name, restarts) {
				t.Errorf("after a change of %s, %s restarts: %v", old, name, hasChanged)
			}
		}
	}
}

func TestURLs_StayFlagsWithoutATokenOrWithAVariable(t *testing.T) {
	t.Parallel()
	for _, arg := range []string{"-services=db=tcp://db:5432", "-services=shop=https://example.org/?key=$(KEY)"} {
		all := installed(t, values{"server": values{"args": []any{arg}}})
		if !slices.Contains(argsOf(t, all, "netchecker-server"), arg) ||
			all["Secret netchecker/netchecker-server-urls"] != nil {
			t.Errorf("%s is no argument", arg)
		}
	}
}

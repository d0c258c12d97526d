//go:build lab

package e2e

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/test/fakekube"
	"netchecker/test/lab"
	"netchecker/test/lab/cluster"
	"netchecker/test/oracle"
)

// serviceReport is a fault of Services from a public report. It is on all four nodes before any program starts.
type serviceReport struct {
	name, fault, plane string
	// followsAPI makes the server use the API server's ClusterIP.
	followsAPI bool
	// services replace those that the lab names.
	services string
	// culprit is the node to blame; "" for the cluster.
	culprit      string
	hops, causes []string
	want         []requirement
}

func serviceReports() []serviceReport {
	const dnsVIP = "dns-vip=dns://" + lab.DNSVIP + "/netchecker-service"
	ownRules, arrival := []string{oracle.IntoNode, oracle.Routing}, []string{oracle.IntoNode, oracle.Arrival}
	apiServer := "apiserver-vip=tcp://" + lab.APIServerVIP + ",apiserver-endpoint=tcp://" + lab.APIServerAddr().String()
	noRules, firewall := []string{"service_rules_missing"}, []string{"host_firewall_drops"}
	return []serviceReport{
		{name: "no-rules", fault: "kubeproxy-never-ran", followsAPI: true, hops: ownRules, causes: noRules,
			want: []requirement{mentions(`kube-proxy`), mentions(lab.APIServerVIP)}},
		{name: "no-rules-no-endpoints", fault: "kubeproxy-never-ran", followsAPI: true, services: dnsVIP,
			hops: ownRules, causes: noRules,
			want: []requirement{mentions(`kube-proxy`), mentions(`pod addresses work`)}},
		{name: "input-api-server", fault: "input-admits-nodes", plane: "calico-vxlan", services: apiServer,
			culprit: "node1", hops: arrival, causes: firewall,
			want: []requirement{mentions(`INPUT on node1 drops requests from pods`), admits("6443", "10.244.")}},
		{name: "input-dns-cache", fault: "input-admits-nodes", plane: "flannel-vxlan+nodelocal",
			hops: arrival, causes: firewall,
			want: []requirement{mentions(`INPUT on all nodes drops requests from pods`), admits("53", "10.244.")}},
		{name: "shared-source", fault: "hosts-share-source", hops: ownRules, causes: []string{"masquerade_missing"},
			want: []requirement{mentions(`shared address 10\.0\.2\.15`), mentions(`clusterCIDR`)}},
	}
}

// admits requires a step that names all parts of some traffic.
func admits(parts ...string) requirement {
	return require(fmt.Sprint("a step with ", parts), func(f *oracle.Finding) bool {
		return slices.ContainsFunc(f.Remedy, func(s oracle.Step) bool {
			return !slices.ContainsFunc(parts, func(p string) bool { return !strings.Contains(s.Text+s.Command, p) })
		})
	})
}

func TestReportedServiceFaults(t *testing.T) {
	t.Parallel()
	reports := serviceReports()
	inLabs(faultLabs(t), len(reports), func(i int) { t.Run(reports[i].name, reports[i].try) })
}

func (r *serviceReport) try(t *testing.T) {
	c, kube, heal := r.start(t)
	startListedAgents(t, c, kube)
	j := newJudged(t, c)
	damage := oracle.Damage{Nodes: j.Nodes, Hops: r.hops, Causes: r.causes}
	j.broke(damage)
	expected := reportedFault{want: append(r.want, hasCause(r.causes[0]), r.isAlone), verdict: isNotOK}
	met, missing := expected.await(j)
	t.Logf("met after %.0f s:\n%s", met.Seconds(), strings.Join(j.report, "\n"))
	for _, failure := range append(missing, failuresOf(j.Verdict())...) {
		t.Error(failure)
	}
	must(t, heal())
	for began := time.Now(); !t.Failed(); pause(t.Context()) {
		m, err := j.c.Matrix(t.Context(), nil)
		must(t, err)
		if m.Verdict == "ok" {
			return
		}
		if time.Since(began) > patience {
			t.Errorf("after the repair: %s: %s", m.Verdict, m.Summary)
		}
	}
}

// With the chart's defaults, agents need DNS to find the server, and so none reports.
func TestReportedServiceFault_WithoutAnyAgent(t *testing.T) {
	t.Parallel()
	c, _, heal := (&serviceReport{fault: "kubeproxy-never-ran", followsAPI: true}).start(t)
	awaitVerdict := func(verdict, says string) {
		for began := time.Now(); ; time.Sleep(time.Second) {
			m, err := c.Matrix(t.Context(), nil)
			_, findings, _ := c.Get(t.Context(), "/api/v1/findings") // the next round asks again
			if err == nil && m.Verdict == verdict && strings.Contains(string(findings), says) {
				t.Logf("after %.0f s: %s", time.Since(began).Seconds(), m.Summary)
				return
			}
			if err == nil && m.Verdict == "ok" || time.Since(began) > 2*patience {
				t.Fatalf("want %s with %q, got %+v, %v", verdict, says, m, err)
			}
		}
	}
	awaitVerdict("failing", "missing Service rules (kube-proxy)")
	must(t, heal())
	awaitVerdict("unknown", "")
}

// isAlone requires one finding, at the right place.
func (r *serviceReport) isAlone(j *observed) string {
	if len(j.open) != 1 {
		return "a single finding"
	}
	at := j.open[0].Location
	return unless(r.culprit == "" && at.Scope == "cluster" || slices.Equal(at.Nodes, []string{r.culprit}), "the place")
}

// start breaks a new lab with an API server on node1, and then starts netchecker's server.
func (r *serviceReport) start(t *testing.T) (_ *cluster.Cluster, _ *fakekube.Server, heal func() error) {
	cfg := lab.Config{Nodes: 4}
	must(t, cfg.SetPlane(r.plane))
	l, logs := startLab(t, cfg)
	must(t, l.AddAPIService())
	listener, err := l.Listen(l.Node(1).Namespace, "tcp", lab.APIServerAddr().String())
	must(t, err)
	kube, err := fakekube.Start(listener, logs)
	must(t, err)
	t.Cleanup(kube.Close)
	heal, err = l.Inject(t.Context(), r.fault)
	must(t, err)

	programs := trial(cfg)
	programs.WithoutAgents = true
	if r.services != "" {
		programs.ServerArgs = append(programs.ServerArgs, "-services="+r.services)
	}
	if r.followsAPI {
		text, err := os.ReadFile(kube.Kubeconfig)
		must(t, err)
		byClusterIP := strings.Replace(string(text), lab.APIServerAddr().String(), lab.APIServerVIP, 1)
		must(t, os.WriteFile(kube.Kubeconfig, []byte(byClusterIP), 0o644))
		programs.ServerArgs = append(programs.ServerArgs, "-kubeconfig="+kube.Kubeconfig)
	}
	return launch(t, l, logs, programs), kube, heal
}

func startListedAgents(t *testing.T, c *cluster.Cluster, kube *fakekube.Server) {
	for i := 1; i <= c.Lab.Nodes(); i++ {
		m := &machine{Machine: registrationOf(c.Lab, i), c: c, kube: kube, number: i}
		kube.AddOldNode(m.Machine)
		m.createPods()
		m.startAgent(t, mesh.Host)
		m.startAgent(t, mesh.Pod)
	}
}

package rules

import (
	"fmt"
	"strings"
	"testing"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/remedy"
)

// daemonSet has pods in the host network of the nodes n1 to n9.
func daemonSet(role mesh.WorkloadRole, namespace, name string) mesh.Workload {
	w := mesh.Workload{Kind: "DaemonSet", Namespace: namespace, Name: name, Role: role, IsHostNetwork: true}
	w.ByNode = map[string]mesh.WorkloadPod{}
	for n := 1; n <= 9; n++ {
		w.ByNode[fmt.Sprint("n", n)] = mesh.WorkloadPod{Name: fmt.Sprint(name, "-", n)}
	}
	return w
}

func TestContext_RestartsTheRightPods(t *testing.T) {
	canal, cilium := daemonSet(mesh.ConnectsPods, "net", "canal"), daemonSet(mesh.ConnectsPods, "net", "cilium")
	delete(cilium.ByNode, "n3")
	tenant := daemonSet(mesh.ConnectsPods, "shop", "flannel")
	tenant.IsHostNetwork = false
	static := daemonSet(mesh.TranslatesServices, "sys", "kube-proxy")
	static.Kind = ""
	static.ByNode["n2"] = mesh.WorkloadPod{Name: "kube-proxy-n2", Container: "0123456789abc"}
	dns := mesh.Workload{Kind: "Deployment", Namespace: "sys", Name: "coredns", Role: mesh.AnswersDNS}
	tenantDNS := mesh.Workload{Kind: "Deployment", Namespace: "shop", Name: "my-coredns", Role: mesh.AnswersDNS}
	cache := daemonSet(mesh.AnswersDNS, "sys", "node-local-dns")
	const (
		deletes = "kubectl -n net delete pod --ignore-not-found "
		rolls   = "kubectl -n net rollout restart daemonset/canal"
		unknown = "kubectl -n <CNI_NAMESPACE> delete pod -l <CNI_LABEL> --field-selector spec.nodeName="
		agent   = "kubectl -n own delete pod -l app=netchecker-agent --field-selector spec.nodeName="
	)
	type workloads = []mesh.Workload
	for name, c := range map[string]struct {
		program     remedy.Program
		workloads   workloads
		nodes, want string
	}{
		"one node":          {remedy.CNI, workloads{canal}, "n2", deletes + "canal-2"},
		"a few":             {remedy.CNI, workloads{canal}, "n2 n4", deletes + "canal-2 canal-4"},
		"many":              {remedy.CNI, workloads{canal}, "n1 n2 n3 n4 n5 n6 n7 n8 n9", rolls},
		"the cluster":       {remedy.CNI, workloads{canal}, "", rolls},
		"embedded":          {remedy.CNI, nil, "n2", unknown + "n2"},
		"no pod there":      {remedy.CNI, workloads{cilium}, "n3", unknown + "n3"},
		"two on the node":   {remedy.CNI, workloads{canal, cilium}, "n2", unknown + "n2"},
		"one of two":        {remedy.CNI, workloads{canal, cilium}, "n3", deletes + "canal-3"},
		"only a tenant's":   {remedy.CNI, workloads{tenant}, "n2", unknown + "n2"},
		"beside a tenant's": {remedy.CNI, workloads{tenant, canal}, "n2", deletes + "canal-2"},
		"an agent":          {remedy.PodAgent, nil, "n2", agent + "n2"},
		"two agents":        {remedy.PodAgent, nil, "n2 n3", agent + "n2\n" + agent + "n3"},
		"a bad name":        {remedy.PodAgent, nil, "n2;id", agent + "<NODE>"},
		"static":            {remedy.Proxy, workloads{static}, "n2", "crictl stop 0123456789abc"},
		"DNS": {remedy.DNS, workloads{tenantDNS, dns, cache}, "n2",
			"kubectl -n sys rollout restart deployment/coredns"},
		"its cache": {remedy.DNSCache, workloads{dns, cache}, "n2",
			"kubectl -n sys delete pod --ignore-not-found node-local-dns-2"},
	} {
		r := Round{Workloads: c.workloads, Names: mesh.ClusterNames{Namespace: "own", DNSNamespace: "sys"}}
		step := remedy.Step{Action: causes.Fix, Where: remedy.Kubectl, Restarts: c.program}
		advice := remedy.Advice{Remedy: &remedy.Remedy{Steps: []remedy.Step{step}}, Nodes: strings.Fields(c.nodes)}
		steps := r.Context("n1", false).Steps(advice)
		var commands []string
		for _, s := range steps {
			commands = append(commands, s.Command)
		}
		got := steps[0]
		if strings.Join(commands, "\n") != c.want || got.Ready == strings.Contains(c.want, "<") {
			t.Errorf("%s: got %+v, want %s", name, steps, c.want)
		}
		if isOnNode := got.Place == causes.OnNodes; isOnNode != (name == "static") {
			t.Errorf("%s: the place is %s", name, got.Place)
		}
	}
}

package remedy

import (
	"slices"
	"strings"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
)

// Program is a part of the cluster that runs in pods. For the program cni, a template can name {cni}, {cniNamespace}
// and {cniPod}, which is the pod on a node with the fault.
type Program string

// The programs.
const (
	CNI      Program = "cni"
	Proxy    Program = "proxy"
	DNS      Program = "dns"
	DNSCache Program = "cache"
	// Agent is netchecker's agents that the values of OfAgents select, and PodAgent that in the pod network.
	Agent    Program = "agent"
	PodAgent Program = "podAgent"
)

// The steps that have Kubernetes replace the pods on the nodes with the fault.
var (
	// RestartCNI has the CNI agent write its devices, routes and rules again.
	RestartCNI = restart(CNI, "Restart {cni|the CNI agent, or the service that embeds it}.")
	// RestartProxy has the service proxy write its rules again.
	RestartProxy = restart(Proxy, "Restart {proxy|kube-proxy, or what does its work}.")
	// RecreateAgentPod gives the pod agent a new network namespace and link.
	RecreateAgentPod = restart(PodAgent, "Re-create the agent's pod.")
)

// The checks of whether netchecker's agents run.
var (
	ShowAgents = checkAt(Kubectl, "List netchecker's pods on the node.",
		"kubectl -n {namespace} get pods -o wide --field-selector spec.nodeName={node}",
		"An agent that is missing, is not Running or has restarted.")
	ShowAgentUnit = Step{
		Action: causes.Check, Only: OnPlainHosts, Text: "Read the agent's state and log.",
		Command: "systemctl --no-pager -l status netchecker-agent",
		LookFor: "A unit that is not active, and the last errors.",
	}
)

func restart(p Program, text string) Step {
	return Step{Action: causes.Fix, Where: Kubectl, Text: text, Restarts: p}
}

// maxDeleted is the number of pods that a command deletes at once. More get a rolling restart.
const maxDeleted = 8

// workloadOn returns the workload that runs a program on some nodes, or on all if there are none. It returns nil if
// several do, since the wrong one must not be restarted.
func (c Context) workloadOn(p Program, nodes []string) (only *mesh.Workload) {
	for _, w := range c.Workloads[p] {
		hasPod := func(node string) bool { return w.ByNode[node].Name != "" }
		if w.ByNode != nil && len(nodes) > 0 && !slices.ContainsFunc(nodes, hasPod) {
			continue
		}
		if only != nil {
			return nil
		}
		only = w
	}
	return only
}

// workloadValues returns the values of the programs whose workloads are known.
func (c Context) workloadValues() Values {
	values, node := Values{}, c.example()
	for _, p := range []Program{CNI, Proxy, DNS, DNSCache} {
		if w := c.workloadOn(p, c.Nodes); w != nil {
			values[string(p)], values[string(p)+"Namespace"] = Name(w.Name), Name(w.Namespace)
			values[string(p)+"Pod"] = Name(w.ByNode[node].Name)
		} else if m := c.manifestOn(p, node); m != nil {
			values = values.With(m.values(p, node, c.Systems[node]))
		}
	}
	values["policyKinds"] = Words("networkpolicies")
	if c.CNI != nil && !c.isInK3s(CNI, node) {
		values["cniConfig"], values["policyKinds"] = Words(c.CNI.config), Words("networkpolicies"+c.CNI.policies)
	}
	if !values["cni"].IsKnown() {
		values["cni"] = values["cniName"]
	}
	if c.IsProxyInCNI {
		values["proxy"] = Name("cilium-agent")
	}
	return values
}

// withRestart gives a step the command that restarts its program, and returns the further values of that command.
// Known pods are deleted by name, since a label might match others.
func (c Context) withRestart(s Step) (Step, Values) {
	p, nodes := s.Restarts, c.Nodes
	if len(nodes) > maxDeleted || p == DNS {
		nodes = nil
	}
	w, m := c.workloadOn(p, c.Nodes), s.manifest
	switch {
	case p == PodAgent:
		s.Command = restartByLabel("{namespace}", "app=netchecker-agent", "daemonset/netchecker-agent", len(nodes))
	case p == Agent:
		s.Command = restartByLabel("{namespace}", "{agentLabel}", "{agentDaemonSets}", len(nodes))
	case w == nil && p == DNS:
		s.Command = "kubectl -n {dnsNamespace} rollout restart " + dnsDeployment
	case m != nil && m.daemonSet != "":
		s.Command = restartByLabel("{@Namespace}", "{@Label}", "daemonset/{@Name}", len(nodes))
		if len(m.namespaces) > 1 {
			s.Text += " It runs in " + strings.Join(m.namespaces, " or ") + "."
		}
	case w != nil && w.Kind == "Deployment":
		s.Command = "kubectl -n {@Namespace} rollout restart deployment/{@}"
	case w == nil, w.Kind == "": // fitRestart has taken the nodes that have the static pod
		s.Command = restartByLabel("{@Namespace}", "{@Label}", "daemonset/{@Name}", len(nodes))
		s.Text += " `kubectl get ds -A -o wide` shows the values."
	case len(nodes) == 0:
		s.Command = "kubectl -n {@Namespace} rollout restart daemonset/{@}"
	default:
		s.Command = "kubectl -n {@Namespace} delete pod --ignore-not-found {pods}"
	}
	s.Command = strings.ReplaceAll(s.Command, "@", string(p))
	return s, c.restartValues(s, w, nodes)
}

// restartValues returns those of the command that restarts a step's program on some nodes. w may be nil.
func (c Context) restartValues(s Step, w *mesh.Workload, nodes []string) Values {
	p, m := s.Restarts, s.manifest
	var pods []Value
	for _, node := range nodes {
		if w != nil && w.ByNode[node].Name != "" {
			pods = append(pods, Name(w.ByNode[node].Name))
		}
	}
	values := Values{"pods": Join(" ", pods...)}
	switch {
	case m != nil:
		values = values.With(onEachNode(nodes, string(p)+"Namespace", m.namespaces))
	case len(nodes) > 0:
		values["node"] = Each(allNames(nodes)...)
	}
	return values
}

// onEachNode returns the lists that pair each node with each item of a value, since a field selector takes only one
// node.
func onEachNode(nodes []string, name string, items []string) Values {
	if len(nodes) == 0 {
		return Values{name: Each(allNames(items)...)}
	}
	var eachNode, eachItem []string
	for _, node := range nodes {
		eachNode = append(eachNode, slices.Repeat([]string{node}, max(len(items), 1))...)
		eachItem = append(eachItem, items...)
	}
	return Values{"node": Each(allNames(eachNode)...), name: Each(allNames(eachItem)...)}
}

func allNames(list []string) (values []Value) {
	for _, name := range list {
		values = append(values, Name(name))
	}
	return values
}

// restartByLabel returns the template that restarts a DaemonSet on a number of nodes, or on all for 0.
func restartByLabel(namespace, label, daemonSet literal, nodes int) string {
	if nodes == 0 {
		return string("kubectl -n " + namespace + " rollout restart " + daemonSet)
	}
	return string("kubectl -n " + namespace + " delete pod -l " + label + " --field-selector spec.nodeName={node}")
}

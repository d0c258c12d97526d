package remedy

// The checks of a service. {address} is the name or address at which requests fail, {addressIP} its IP address, and
// {request} a command that sends one. {service} names the Service for kubectl.
var (
	CheckRequest = checkAt(Node, "Repeat the request.", "{request}",
		"A refusal may come from the server or a filter; a timeout, from a drop or a server that hangs.")
	CheckRequestElsewhere = checkAt(Anywhere, "Repeat the request from a machine next to the server.", "{request}",
		"If it fails there too, suspect the server, and otherwise the way to it.")
	CheckRequestsLeave = checkAt(Node, "Capture the requests.", "timeout 10 tcpdump -nn -c 20 -i any {requestFilter}",
		"Requests that leave by the uplink or the tunnel and get no reply: look beyond this node, and at their source.")
	CheckRequestsArrive = checkAt(Node, "Capture the arriving requests.", CheckRequestsLeave.Command,
		"If none arrive from other nodes, they are lost on the way, and otherwise on this node.")
	CheckServiceRoute = either(
		checkAt(Node, "Look up the route.", "ip route get {addressIP}",
			"An error, or a device or source address unlike those of healthy nodes."),
		checkAt(Node, "List the routes.", "{ip} route", "A route that differs from healthy nodes, or no default one."))
	CheckServiceHops = checkAt(Node, "Trace the route.", "timeout 20 tracepath -n -m 8 {address}",
		"The last router that answers, one that healthy nodes do not use, or a pmtu that falls.")
	CheckName = checkAt(Node, "Resolve the name.", "dig +time=3 +tries=1 +noall +comments +answer {address}",
		"NXDOMAIN: this server does not know the name. SERVFAIL or a timeout: it or the way to it fails.")
	CheckResolver = checkAt(Node, "Read the resolver's configuration.", "grep -v '^#' /etc/resolv.conf",
		"A name server or search domain that healthy nodes do not have.")
	CheckClock = checkAt(Node, "Read the clock.", "date -u", "A wrong time, at which certificates are not valid.")

	CheckEndpoints = either(checkAt(Kubectl, "Show the Service.",
		"kubectl describe service {service} | grep -E '^Name|Selector|Port|Endpoints|Policy'",
		"No Endpoints (no ready pod matches the selector), a wrong TargetPort, or the traffic policy Local."),
		findService)
	findService = checkAt(Kubectl, "Find the Service with that address.",
		"kubectl get services -A | grep -wF {address}",
		"Its name. `kubectl describe service` then shows its endpoints, target port and traffic policy.")
	CheckBackend = checkAt(Kubectl, "Show the pod behind the endpoint.",
		"kubectl get pods -A -o wide --field-selector status.podIP={backend}",
		"No such pod, or one that is not ready or has restarted.")
	CheckEgressPolicies = checkAt(Kubectl, "List the network policies.", "kubectl get {policyKinds} -A",
		"One that selects the agents or the service's pods, and does not admit these requests.")

	CheckServiceRules = inspect("List the rules for the Service.", "'rules for {ruleWord}'",
		"None, fewer than on a healthy node, or some in both iptables-legacy and nftables.")
	CheckTranslation = listRequests("See where the unanswered requests are sent.",
		"The second src should be a current endpoint. If it is {address|the Service address}, no rule redirects them.")
	CheckHostMasquerading = listRequests("See which source address the unanswered requests get.",
		"If the second dst is not unique to this node, replies miss it: set kube-proxy's clusterCIDR "+
			"(--cluster-cidr) to the pods' range, so that it masquerades them.")
	CheckPodMasquerading = listRequests(CheckHostMasquerading.Text,
		"If the second dst is a pod's address, they are not masqueraded.")
	CheckIPVS = checkAt(Node, "Show the virtual server.", "ipvsadm -Ln | grep -wF -A5 {ruleWord}",
		"No line, no destination, or one that is no endpoint of the Service.")
	CheckCiliumServices = checkAt(Kubectl, "Show how Cilium translates the address.",
		inCNIPod+"cilium-dbg service list | grep -wF -A3 {ruleWord}",
		"No line, no backend, or one that is no endpoint of the Service.")
	CheckTunnelChecksum = either(
		checkAt(Node, "Read the tunnel's checksum offload.", "ethtool -k {tunnel} | grep tx-checksum-ip-generic",
			"If it is on, test with it off: some kernels miscalculate the checksums of masqueraded packets."),
		checkAt(Node, "Find the tunnel.", "ip -br link show type vxlan",
			"Its name. If `ethtool -k` shows that its tx-checksum-ip-generic is on, test with it off."))
	CheckInsertRaces = checkAt(Node, CheckConntrack.Text, CheckConntrack.Command,
		"An insert_failed that grows, as when simultaneous queries race for one entry.")
)

// listRequests leaves out the conntrack entries from before the fault, which would look right. conntrack resolves no
// names, so a target with a name is found by its port.
func listRequests(text, lookFor string) Step {
	const list, first = "conntrack -L -f {family} ", " | grep -m 5 UNREPLIED"
	return either(checkAt(Node, text, list+"-d {addressIP}"+first, lookFor),
		checkAt(Node, text, list+"{requestFlows}"+first, lookFor))
}

// The checks of the pods that the network depends on.
var (
	CheckNodePods = checkAt(Kubectl, "List the node's pods that are not running well.",
		"kubectl get pods -A --field-selector spec.nodeName={node} | grep -vE ' ([0-9]+)/\\1 +Running +0 |Completed'",
		"A CNI agent or kube-proxy that is not ready or has restarted.")
	CheckCNILog = checkAt(Kubectl, "Read the log of {cni|the CNI agent}.",
		"kubectl -n {cniNamespace} logs --tail=20 {cniPod}",
		"Errors, above all about its connection to the API server, or no recent line.")
	CheckUnreadyPod = checkAt(Kubectl, "Start with that pod.",
		"kubectl -n {ofNamespace} describe pod {pod} | grep -A20 ^Events",
		"The events that explain why it is not ready.")
	CheckMissingPod = checkAt(Kubectl, "Start with that pod.",
		"kubectl -n {ofNamespace} describe daemonset {workload} | grep -E -A3 '^ *(Node-Selector|Tolerations|Events)'",
		"A selector or a missing toleration that excludes the node, or an event about a refused pod.")
	CheckStaticPod = checkAt(Node, "Start with that pod.", "crictl ps -a --name {workload}",
		"Without a container, look for this static pod's manifest, and read the kubelet's log.")
	CheckUnreadyPods = checkAt(Kubectl, "Start with these pods.",
		"kubectl -n {ofNamespace} get pods -o wide | grep -F {workload}", "Their status and restarts.")
	CheckPodCIDR = checkAt(Kubectl, "Start with that podCIDR.",
		"kubectl get node {node} -o custom-columns=CREATED:.metadata.creationTimestamp,CIDR:.spec.podCIDRs",
		"A Node that is younger than its pods was registered anew, and they kept their old addresses.")
	CheckCiliumHealth = checkAt(Node, "Start with the health of cilium-agent.",
		"curl -isS -m 5 -H require-k8s-connectivity:true localhost:9879/healthz", unhealthyPart)
	CheckFelixHealth = checkAt(Node, "Start with the health of calico-node.",
		"curl -isS -m 5 localhost:9099/readiness", unhealthyPart)
)

const unhealthyPart = "The part that is not ready. The log of its pod has the reason."

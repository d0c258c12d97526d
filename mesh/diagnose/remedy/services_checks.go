package remedy

// The checks of a service. {address} is the name or address at which requests fail, {addressIP} its IP address, and
// {request} a command that sends one. {service} names the Service for kubectl.
var (
	CheckRequest = checkAt(Node, "Repeat the request.", "{request}",
		"A refusal or an error shows that it arrives; a timeout, that it is dropped or the server hangs.")
	CheckRequestElsewhere = checkAt(Anywhere, "Repeat the request from a machine next to the server.", "{request}",
		"If it fails there too, the server is at fault, and otherwise the way to it.")
	CheckRequestsLeave = checkAt(Node, "Capture the requests.", "timeout 10 tcpdump -nn -c 20 -i any {requestFilter}",
		"Requests that leave by the uplink or the tunnel and get no reply are lost beyond this node.")
	CheckRequestsArrive = checkAt(Node, "Capture the arriving requests.", CheckRequestsLeave.Command,
		"If none arrive from other nodes, they are lost on the way, and otherwise on this node.")
	CheckServiceRoute = checkAt(Node, "Look up the route.", "ip route get {addressIP}",
		"An error, or a device or source address unlike those of healthy nodes.")
	CheckServiceHops = checkAt(Node, "Trace the route.", "timeout 20 tracepath -n -m 8 {address}",
		"The last router that answers, one that healthy nodes do not use, or a pmtu that falls.")
	CheckName = checkAt(Node, "Resolve the name.", "dig +time=3 +tries=1 +noall +comments +answer {address}",
		"NXDOMAIN means a wrong name, and SERVFAIL or a timeout a failing DNS server.")
	CheckClock = checkAt(Node, "Read the clock.", "date -u", "A wrong time, at which certificates are not valid.")

	CheckEndpoints = checkAt(Kubectl, "Show the Service.",
		"kubectl describe service {service} | grep -E '^Name|Selector|Port|Endpoints|Policy'",
		"No Endpoints (no ready pod matches the selector), a wrong TargetPort, or the traffic policy Local.")
	CheckBackend = checkAt(Kubectl, "Show the pod behind the endpoint.",
		"kubectl get pods -A -o wide --field-selector status.podIP={backend}",
		"No such pod, or one that is not ready or has restarted.")
	CheckEgressPolicies = checkAt(Kubectl, CheckPolicies.Text, CheckPolicies.Command,
		"One that selects the agents or the service's pods, and does not admit these requests.")

	CheckServiceRules = checkAt(Node, "Search the rules for the Service.",
		"{ nft list ruleset; {iptables}-legacy-save; } 2>/dev/null | grep -wF {ruleWord} | head",
		"No line means that its rules are missing.")
	CheckTranslation = checkAt(Node, "See where the requests are sent.", listRequests,
		"The second src should be a current endpoint. If it is {address|the Service address}, no rule translates them.")
	CheckHostMasquerading = checkAt(Node, "See which source address the requests get.", listRequests,
		"If the second dst is not unique to this node, replies miss it: set kube-proxy's clusterCIDR "+
			"(--cluster-cidr) to the pods' range, so that it masquerades them.")
	CheckPodMasquerading = checkAt(Node, CheckHostMasquerading.Text, listRequests,
		"If the second dst is a pod's address, they are not masqueraded.")
	CheckIPVS = checkAt(Node, "Show the virtual server.", "ipvsadm -Ln | grep -wF -A5 {ruleWord} | head -20",
		"No line, no destination, or one that is no endpoint of the Service.")
	CheckCiliumServices = checkAt(Kubectl, "Show how Cilium translates the address.",
		inCNIPod+"cilium-dbg service list | grep -wF -A3 {ruleWord}",
		"No line, no backend, or one that is no endpoint of the Service.")
	CheckTunnelChecksum = checkAt(Node, "Read the tunnel's checksum offload.",
		`for dev in $(ip -br link show type vxlan | awk '{ print $1 }'); do `+
			`echo "$dev"; ethtool -k "$dev" | grep tx-checksum-ip-generic; done`,
		"If it is on, test with it off: some kernels miscalculate the checksums of masqueraded packets.")
	CheckInsertRaces = checkAt(Node, CheckConntrack.Text, CheckConntrack.Command,
		"insert_failed grows if simultaneous queries race for one entry.")
)

const listRequests = "conntrack -L -f {family} -d {addressIP} | head -5"

// The checks of the pods that the network depends on.
var (
	CheckNodePods = checkAt(Kubectl, "List the node's pods that are not running well.",
		"kubectl get pods -A --field-selector spec.nodeName={node} | grep -vE ' ([0-9]+)/\\1 +Running +0 |Completed'",
		"A CNI agent or kube-proxy that is not ready or has restarted.")
	CheckCNILog = checkAt(Kubectl, "Read the log of {cni|the CNI agent}.",
		"kubectl -n {cniNamespace} logs --tail=20 {cniPod}",
		"Errors, above all about its connection to the API server, or no recent line.")
	CheckUnreadyPod = checkAt(Kubectl, "Start with that pod.", "kubectl -n {ofNamespace} describe pod {pod} | tail -20",
		"The events that explain why it is not ready.")
	CheckMissingPod = checkAt(Kubectl, "Start with that pod.",
		"kubectl -n {ofNamespace} describe daemonset {workload} | grep -E -A3 '^ *(Node-Selector|Tolerations|Events)'",
		"A selector or a missing toleration that excludes the node, or an event about a refused pod.")
	CheckStaticPod = checkAt(Node, "Start with that pod.", "crictl ps -a --name {workload}",
		"No container means that the kubelet lacks the manifest of this static pod.")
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

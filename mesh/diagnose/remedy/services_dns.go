package remedy

import "netchecker/mesh/diagnose/causes"

// onlyDNSPods leaves out the node-local caches.
const onlyDNSPods = " | grep -E 'coredns|kube-dns|dns-default'"

var (
	checkDNSPods = checkAt(Kubectl, "List the DNS pods.", "kubectl -n {dnsNamespace} get pods -o wide"+onlyDNSPods,
		"Pods that are missing, are not ready or have restarted.")
	checkDNSLog = checkAt(Kubectl, "Read the log of a DNS pod.",
		"kubectl -n {dnsNamespace} logs --tail=20 service/{dnsService}",
		"Timeouts of an upstream server, a forwarding loop, or errors about the API server.")
	checkDNSAnswer = checkAt(Node, "Query the DNS server.", "{request}",
		"The status and the query time. The server's log has the reason.")
	checkDNSListener = checkAt(Node, "See what listens for DNS.", "ss -lntup sport = :53",
		"The cache, at {address|its address}, for both UDP and TCP.")
)

var dnsRemedies = []*Remedy{
	{Kinds: ofKinds(causes.DNSFailing), Steps: []Step{checkDNSAnswer, checkDNSPods}},
	{Causes: of(causes.DNSUDPBlocked), Steps: []Step{
		advise(Anywhere, "Allow UDP port 53 to the DNS servers where it is dropped."),
	}},
	{Causes: of(causes.DNSTCPBlocked), Steps: []Step{
		advise(Anywhere, "Allow TCP port 53, which large answers need, where it is dropped."),
	}},
	{Causes: of(causes.DNSQueriesLost), Steps: []Step{ShowFilter, CheckInsertRaces}},
	{Causes: of(causes.DNSCacheDown, causes.DNSCacheAddressMissing), Steps: []Step{
		restart(DNSCache, "Restart {cache|the cache's pod}."), advise(Node, "Restart the cache.").only(OnPlainHosts),
		checkDNSListener,
	}},
	{Causes: of(causes.DNSServerDown), Steps: []Step{
		checkDNSPods, checkDNSLog, restart(DNS, "Restart the DNS pods."),
	}},
	{Causes: of(causes.DNSServerError), Steps: []Step{checkDNSLog, checkDNSAnswer}},
	{Causes: of(causes.DNSServerSlow), Steps: []Step{
		checkDNSLog,
		checkAt(Kubectl, "Read the load of the DNS pods.",
			"kubectl -n {dnsNamespace} top pods --sort-by=cpu"+onlyDNSPods,
			"CPU use at the pods' limit: raise it, or add replicas."),
	}},
	{Causes: of(causes.DNSForwardingFails), Steps: []Step{
		checkDNSLog, checkDNSAnswer.only(OnPlainHosts),
		advise(Kubectl, "Correct the upstream servers in the Corefile, or in /etc/resolv.conf on the DNS pods' nodes."),
		advise(Anywhere, "Correct the upstream servers in its configuration.").only(OnPlainHosts),
	}},
	{Causes: of(causes.DNSSearchWildcard), Steps: []Step{
		advise(Anywhere, "Remove the wildcard record, or remove the domain from the kubelet's resolvConf and "+
			"re-create the pods, including the agents."),
		checkAt(Node, "Read the search domains that pods inherit.", "grep ^search /etc/resolv.conf",
			"The domain with the wildcard."),
	}},
	{Causes: of(causes.DNSSearchEmptyAnswer), Steps: []Step{
		advise(Anywhere, "Make the zone answer unknown names with NXDOMAIN, or remove the domain from the kubelet's "+
			"resolvConf and re-create the pods, including the agents."),
		checkAt(Node, "Read the search domains that pods inherit.", "grep ^search /etc/resolv.conf",
			"The domain with the empty answers."),
	}},
	{Causes: of(causes.DNSRecordsStale), Steps: []Step{
		checkAt(Kubectl, "Read the pod's log.", "kubectl -n {ofNamespace} logs --tail=20 {pod}",
			"Errors about the API server. Repair that connection first: a new pod needs it to become ready."),
		restart(DNS, "Restart the DNS pods."),
	}},
	StartDNS, AskDNSServer, AskDNSCache, CompareResolvers, RepeatLookup,
}

// The remedies that the rules of DNS select.
var (
	StartDNS = &Remedy{
		Causes: of(causes.DNSServerDown), When: "If the Service has no endpoints",
		Steps: []Step{
			checkAt(Kubectl, "List the DNS workload and its pods.",
				"kubectl -n {dnsNamespace} get deployments,daemonsets,pods"+onlyDNSPods,
				"READY 0/0 means that it is scaled to zero. The log or the events of an unready pod have the reason."),
			{
				Action: causes.Fix, Where: Kubectl,
				Text:    "Scale it up. This changes nothing unless it has no replicas.",
				Command: "kubectl -n {dnsNamespace} scale " + dnsDeployment + " --current-replicas=0 --replicas=2",
			},
			advise(Kubectl, "If it has pods that are not ready, correct what their log reports, such as the Corefile."),
		},
	}
	AskDNSServer = &Remedy{
		Causes: of(causes.DNSServerDown, causes.DNSServerError, causes.DNSServerSlow),
		When:   "If it is not the cluster's DNS", Steps: []Step{checkDNSAnswer},
	}
	AskDNSCache = &Remedy{
		Causes: of(causes.DNSServerError), When: "If it is a node's cache",
		Steps: []Step{checkDNSAnswer, checkCacheLog},
	}
	CompareResolvers = &Remedy{
		Kinds: ofKinds(causes.DNSFailing), When: "If only the name server in resolv.conf fails",
		Steps: []Step{CheckResolver, checkAt(Kubectl, "Read the kubelet's clusterDNS.",
			`kubectl get --raw /api/v1/nodes/{node}/proxy/configz | grep -o '"clusterDNS":[^]]*]'`,
			"An address that is neither the DNS Service nor a cache on the node.")},
	}
	RepeatLookup = &Remedy{
		Kinds: ofKinds(causes.DNSFailing), When: "If only lookups with the search list fail",
		Steps: []Step{
			checkAt(Node, "Query an AAAA record and an unknown name.",
				"dig @{resolver} +time=3 +tries=1 kubernetes.default.svc.cluster.local AAAA "+
					"kubernetes.default.cluster.local A | grep -E 'status|error'",
				"In the domain cluster.local, NOERROR and then NXDOMAIN. A timeout points to lost queries."),
			checkDNSLog,
		},
	}
)

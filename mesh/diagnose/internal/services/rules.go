package services

import (
	"net/netip"
	"slices"
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/internal/nodestate"
	"netchecker/mesh/diagnose/internal/policy"
	"netchecker/mesh/diagnose/internal/rules"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/remedy"
	"netchecker/probe"
)

const (
	vipFails    = "ClusterIP requests to {service} fail from {clients}"
	partFails   = "{share} of requests to {service} fail from {clients}"
	notResolved = "The name of {service} is not resolved for {clients}"
)

// The possible causes that several rules share. Those without a text are left out.
var (
	filter        = message.Possible{Text: "a firewall rule on {nodes}", Step: remedy.ShowFilter}
	outerFilter   = message.Possible{Text: "a security group or ACL on the way", Step: remedy.CheckRequestsLeave}
	vipFilter     = message.Possible{Text: "a filter for Service addresses", Step: remedy.ShowFilter}
	networkPolicy = message.Possible{Text: "[[a NetworkPolicy||]]", Step: remedy.CheckEgressPolicies}
	wrongRoute    = message.Possible{Text: "a missing or wrong route", Step: remedy.CheckServiceRoute}
	missingRules  = message.Possible{
		Text: "missing Service rules", Cause: causes.ServiceRulesMissing, Step: remedy.CheckServiceRules,
	}
	staleRules = message.Possible{
		Text: "[[stale NAT rules that point to a removed pod||]]", Cause: causes.EndpointGone,
		Step: remedy.CheckTranslation,
	}
	unmasqueradedPods = message.Possible{
		Text: "missing masquerading", Cause: causes.MasqueradeMissing, Step: remedy.CheckPodMasquerading,
	}
	unmasqueradedHosts = message.Possible{
		Text: "missing masquerading (kube-proxy's cluster CIDR)", Cause: causes.MasqueradeMissing,
		Step: remedy.CheckHostMasquerading,
	}
	deadServer      = message.Possible{Text: "a dead or overloaded [[pod||server]]", Step: remedy.CheckBackend}
	failingUpstream = message.Possible{Text: "a failing upstream DNS server", Step: remedy.CheckName}
)

func possible(list ...message.Possible) []message.Possible { return list }

// tables have the rules in the order of evaluation; the first match counts. Each finding also states the probes'
// results. A rule without a title gets one that says where requests fail.
var tables = [][]rule{
	addressRules, cniRules, hostFilterRules, ipvsRules, serverRules, dnsRules, vipRules, lossRules, masqueradingRules,
	otherRules,
}

// addressRules are about where the address of a service leads.
var addressRules = []rule{
	{
		Cause: causes.RouteMissing, Kind: causes.ServiceBroken, Symptoms: unrouted,
		Eval:  lacksRoute,
		Title: "No route to {service} from {clients}",
		Detail: "No route on {nodes} covers {address}, and there is no default route.[[ The kernel needs one for a " +
			"Service address too, before it translates it.||]]",
		Remedy: remedy.RouteToServices,
		For:    withCause, Longer: ofFailure,
	},
	{
		Kind: causes.ServiceBroken, Symptoms: down | partlyDown | unspecific, Eval: heldByIPVS,
		Title:  "IPVS holds the address of {service} on {clients}",
		Detail: "{address} is on the link {link} there, so these requests never leave the node.",
		Remedy: remedy.ReleaseExternalIP,
		For:    withoutCause, Longer: ofAddress,
	},
	{
		Kind: causes.ServiceBroken, Symptoms: down | partlyDown | unspecific, Eval: coveredByBridge,
		Title:  "Bridge {link} hides {service} from {clients}",
		Detail: "Its network {network} contains {address}, so these requests never leave the node.",
		Remedy: remedy.RenumberBridge,
		For:    withoutCause, Longer: ofAddress,
	},
	{
		Cause: causes.NetworkPolicy, Symptoms: blocked, Eval: deniedByPolicy,
		Title:  "A NetworkPolicy blocks {service} for {clients}",
		Detail: "{denial}. Pods in other namespaces are not affected by it.",
		Remedy: remedy.AdmitRequests,
		For:    withCause, Longer: ofFailure,
	},
}

// serverRules are about a service that fails for nearly all nodes.
var serverRules = []rule{
	{
		Symptoms: down, Eval: when(answersFew),
		Title: "Only a few nodes reach {service}", Possible: possible(networkPolicy, outerFilter),
		Longer: ofAllNodes(whileUndecided),
	},
	{
		Cause: causes.DNSForwardingFails, Kind: causes.DNSFailing, Symptoms: down, Eval: when(resolvesClusterNames),
		Title:  "DNS resolves cluster names but not external ones",
		Detail: "The same address answers for names of the cluster.",
		For:    withCause, Longer: ofFailure,
	},
	{
		Cause: causes.DNSServerDown, Symptoms: down, Eval: when(isDNS, failsWith(probe.CodeRefused)),
		Title: "{service} is probably down: queries are refused",
		For:   withCause, Longer: ofFailure,
	},
	{
		Cause: causes.DNSServerError, Symptoms: down | partlyDown,
		Eval:  answered(isDNS, failsWith(probe.CodeBadAnswer)),
		Title: "{service} answers with errors",
		For:   withCause, Longer: ofAddress,
	},
	{
		Cause: causes.DNSServerSlow, Symptoms: down | allSlow, Eval: when(isDNS, isLate),
		Title: "{service} answers too slowly",
		For:   withCause, Longer: ofFailure,
	},
	{
		Cause: causes.DNSServerDown, Symptoms: down, Eval: when(isDNS, hangs),
		Title: "{service} probably hangs: it takes connections and answers no query",
		For:   withCause, Longer: ofFailure,
	},
	{
		Cause: causes.ServiceError, Kind: causes.ServiceBroken, Symptoms: down | partlyDown,
		Eval:  answered(failsWith(probe.CodeBadAnswer)),
		Title: "{service} answers with errors",
		For:   withCause, Longer: ofAddress,
	},
	{
		Cause: causes.ServerDown, Symptoms: down, Eval: when(func(in *input) bool { return in.service.isServer() }),
		Title:    "A netchecker server is probably down",
		Possible: possible(deadServer, outerFilter),
		For:      withCause, Longer: ofFailure,
	},
	{
		Cause: causes.ServiceDown, Symptoms: down, Eval: when(failsWith(probe.CodeRefused)),
		Title: "{service} is probably down: connections are refused",
		For:   withCause, Longer: ofFailure,
	},
	{
		Cause: causes.ServiceSlow, Kind: causes.ServiceBroken, Symptoms: allSlow, Eval: when(),
		Title: "{service} answers too slowly",
		For:   withCause, Longer: ofFailure,
	},
	{
		Symptoms: down, Eval: when(failsWith(probe.CodeLookup)),
		Title:    "The name of {service} is not resolved",
		Possible: possible(message.Possible{Text: "a misspelt name", Step: remedy.CheckName}, failingUpstream),
		For:      withoutCause, Longer: ofFailure,
	},
	{
		Symptoms: down, Eval: when(failsWith(probe.CodeHung)),
		Title: "{service} accepts connections and does not answer",
		Possible: possible(deadServer,
			message.Possible{Text: "an MTU black hole", Step: remedy.CheckServiceHops}),
		For: withoutCause, Longer: ofFailure,
	},
	{
		Symptoms: down, Eval: when(func(in *input) bool { return len(in.service.names) > 1 }),
		Possible: possible(message.Possible{
			Text: "a fault of the gateway or NAT that they share", Step: remedy.CheckServiceHops,
		}, outerFilter),
		For: withoutCause, Longer: ofFailure,
	},
	{
		Symptoms: down, Eval: when(isOnlyKnownVIP), Title: vipFails, Detail: "Its endpoints are not known.",
		Possible: possible(message.Possible{
			Text: "missing Service rules (kube-proxy)", Cause: causes.ServiceRulesMissing,
			Step: remedy.CheckServiceRules,
		}, deadServer, outerFilter),
		For: withoutCause, Longer: ofFailure,
	},
	{
		Symptoms: down, Eval: when(), Possible: possible(deadServer, outerFilter, wrongRoute),
		For: withoutCause, Longer: ofFailure,
	},
	{
		Symptoms: partlyDown, Eval: partlyDownIf(true), Title: "An endpoint of {service} is unreachable",
		Possible: possible(deadServer, outerFilter),
		For:      withCause, Longer: ofAddress,
	},
	{
		Symptoms: partlyDown, Eval: partlyDownIf(false), Title: vipFails,
		Possible: possible(message.Possible{Text: "a wrong port in the Service", Step: remedy.CheckEndpoints},
			staleRules, filter),
		For: withCause, Longer: ofAddress,
	},
}

// dnsRules are about DNS that fails over one protocol, or at a node's own resolver.
var dnsRules = []rule{
	{
		Cause: causes.DNSUDPBlocked, Symptoms: udpOnly, Eval: blockedAtBackends,
		Title: "DNS over UDP is {probably}blocked for {clients}", Detail: "{shared}",
		Possible: possible(filter, networkPolicy, outerFilter),
		For:      withCause, Longer: ofFailure,
	},
	{
		Cause: causes.DNSTCPBlocked, Symptoms: tcpOnly, Eval: blockedAtBackends,
		Title: "DNS over TCP is {probably}blocked for {clients}", Detail: "{shared}",
		Possible: possible(filter, networkPolicy, outerFilter),
		For:      withCause, Longer: ofFailure,
	},
	{
		Cause: causes.DNSCacheDown, Symptoms: cacheSilent, Eval: proven(causes.Shown),
		Title: "The DNS cache does not answer on {clients}", Detail: "{address} is on the local link {link}.",
		For: withCause, Longer: ofFailure,
	},
	{
		Cause: causes.DNSServerError, Symptoms: cacheErrors, Eval: proven(causes.Shown),
		Title: "The DNS cache answers with errors on {clients}", Detail: "{address} is on the local link {link}.",
		Remedy: remedy.AskDNSCache,
		For:    withCause, Longer: ofFailure,
	},
	{
		Cause: causes.DNSCacheAddressMissing, Symptoms: cacheMissing, Eval: cacheAddressMissing,
		Title:  "The DNS cache's address is missing on {clients}",
		Detail: "Programs send their queries to {address}, which other nodes have on {link}.",
		For:    withCause, Longer: ofFailure,
	},
	{
		Symptoms: resolverSilent, Eval: when(), Title: "The name server in resolv.conf fails from {clients}",
		Detail: "The cluster's DNS answers there.",
		Remedy: remedy.CompareResolvers,
		For:    withoutCause, Longer: ofFailure,
	},
}

// vipRules are about Service addresses that fail while the backends answer.
var vipRules = []rule{
	{
		Kind: causes.ServiceBroken, Symptoms: onBackendNodes, Eval: when(),
		Title: "The ClusterIP of {service} works only where its pods run",
		Possible: possible(message.Possible{
			Text: "internalTrafficPolicy: Local", Step: remedy.CheckEndpoints,
		}, outerFilter),
		Longer: ofAllNodes(whileUndecided),
	},
	{
		Cause: causes.NoEndpoints, Kind: causes.ServiceBroken, Symptoms: rejected, Eval: when(),
		Title: "Service {service} probably has no ready endpoints",
		For:   withCause, Longer: ofFailure,
	},
	{
		Cause: causes.ServiceRulesMissing, Kind: causes.ServiceBroken, Symptoms: vipsSilent, Eval: rulesNotThere,
		Title:  "Service rules are missing on {clients}",
		Detail: "The chain KUBE-SERVICES is shorter than on other nodes.",
		For:    withCause, Longer: ofFailure,
	},
	{
		Cause: causes.ServiceRulesMissing, Kind: causes.ServiceBroken, Symptoms: vipsSilent, Eval: withoutEndpoints,
		Title:  "Service rules are probably missing on {clients}",
		Detail: "No probed ClusterIP answers there. {pods} {server}",
		Possible: possible(message.Possible{
			Text: "a failure of {proxy}", Cause: causes.ServiceRulesMissing, Step: remedy.CheckServiceRules,
		}, vipFilter),
		For: withoutCause, Longer: ofFailure,
	},
	{
		Cause: causes.ServiceRulesMissing, Kind: causes.ServiceBroken, Symptoms: vipsSilent, Eval: rulesSuspected,
		Title: "Service rules are probably missing or stale on {clients}", Detail: "{absent}",
		Possible: possible(missingRules, staleRules, vipFilter),
		For:      withCause, Longer: ofFailure,
	},
	{
		Kind: causes.ServiceBroken, Symptoms: vipsSilent, Eval: when(), Title: vipFails,
		Possible: possible(staleRules, missingRules, vipFilter),
		Longer:   ofAllNodes(3 * time.Second),
	},
	{
		Symptoms: vipOnly, Eval: badChecksums, Title: vipFails,
		Detail: "The nodes of its pods discard some UDP packets for a wrong checksum.",
		Possible: possible(
			message.Possible{Text: "the tunnel's checksum offload on {nodes}", Cause: causes.TunnelChecksum,
				Step: remedy.CheckTunnelChecksum},
			unmasqueradedHosts, wrongRoute, staleRules, filter),
		For: withoutCause, Longer: ofFailure,
	},
	{
		Cause: causes.BridgeSkipsRules, Symptoms: vipOnly, Eval: bridgeSkipsRules, Title: vipFails,
		Detail: "The endpoint is on the same bridge, where its replies bypass NAT.",
		For:    withCause, Longer: ofFailure,
	},
	{
		Cause: causes.MasqueradeMissing, Kind: causes.ServiceBroken, Symptoms: vipOnly, Eval: sourceIsShared,
		Title: "Nodes send ClusterIP requests from the shared address {source}",
		Detail: "The route to ClusterIPs on {node} selects that address of {link}, which {other} has too. Replies " +
			"miss the sender unless kube-proxy masquerades the requests, which needs its clusterCIDR.",
		Remedy: remedy.MasqueradeHosts,
		For:    withoutCause, Longer: ofFailure,
	},
	{
		Symptoms: vipOnly, Eval: when(fromHosts, isBalancedByIPVS), Title: vipFails,
		Detail:   "IPVS has destinations for them, but a node's own requests must also be masqueraded.",
		Possible: possible(unmasqueradedHosts, filter, wrongRoute),
		For:      withoutCause, Longer: ofFailure,
	},
	{
		Symptoms: vipOnly, Eval: fromHostsWithSource, Title: vipFails, Detail: "{origin}",
		Possible: possible(unmasqueradedHosts, wrongRoute, staleRules, filter),
		For:      withoutCause, Longer: ofFailure,
	},
	{
		Symptoms: vipOnly, Eval: when(), Title: vipFails, Possible: possible(staleRules, missingRules, filter),
		For: withoutCause, Longer: ofFailure,
	},
}

// lossRules are about a service that loses a part of its requests.
var lossRules = []rule{
	{
		Cause: causes.DNSQueriesLost, Symptoms: losing | losingAtVIP, Eval: when(isDNS, onSomeNodes),
		Title:  "{share} of DNS queries are lost on {clients}",
		Detail: "Each lost query delays a lookup, usually by 5 s.",
		Possible: possible(filter, staleRules,
			message.Possible{Text: "conntrack races", Step: remedy.CheckInsertRaces}),
		Longer: ofLoss,
	},
	{
		Cause: causes.EndpointGone, Kind: causes.ServiceBroken, Symptoms: losingAtVIP, Eval: when(onSomeNodes),
		Title:    partFails,
		Possible: possible(staleRules, filter),
		Longer:   ofLoss,
	},
	{
		Symptoms: losingAtVIP, Eval: stillReachable, Title: partFails, Possible: possible(staleRules, deadServer),
		Longer: ofLoss,
	},
	{
		Symptoms: losing, Eval: when(onSomeNodes), Title: partFails, Possible: possible(filter, outerFilter),
		Longer: ofLoss,
	},
	{
		Symptoms: losing, Eval: when(func(in *input) bool { return in.counted != nil && in.counted.Backend != "" }),
		Title:    "{share} of requests to {service} fail at its endpoint {address}",
		Possible: possible(deadServer, outerFilter), Longer: ofLoss,
	},
	{
		Symptoms: losing, Eval: when(), Title: partFails, Possible: possible(deadServer, staleRules, outerFilter),
		Longer: ofLoss,
	},
}

// otherRules are about a service that fails from some nodes in no particular way.
var otherRules = []rule{
	{
		Cause: causes.LocalPortsUsedUp, Symptoms: unspecific, Eval: answered(lacksLocalPorts),
		Title: "All local ports are in use on {clients}",
		For:   withCause, Longer: ofFailure,
	},
	{
		Symptoms: unspecific, Eval: when(failsWith(probe.CodeBadAnswer), func(in *input) bool { return !isDNS(in) }),
		Title: "{service} answers {clients} with errors",
		Possible: possible(message.Possible{Text: "a wrong clock", Step: remedy.CheckClock},
			message.Possible{Text: "a proxy on the way", Step: remedy.CheckServiceHops}),
		For: withoutCause, Longer: ofFailure,
	},
	{
		// Both agents of a node have the same resolver configuration.
		Symptoms: unspecific, Eval: when(failsWith(probe.CodeLookup), fromPods), Title: notResolved,
		Possible: possible(networkPolicy, failingUpstream),
		For:      withoutCause, Longer: ofFailure,
	},
	{
		Symptoms: unspecific, Eval: when(failsWith(probe.CodeLookup)), Title: notResolved,
		Possible: possible(failingUpstream,
			message.Possible{Text: "another resolver configuration on {nodes}", Step: remedy.CheckResolver}),
		For: withoutCause, Longer: ofFailure,
	},
	{
		Symptoms: unspecific, Eval: when(fromPods, func(in *input) bool { return in.service.isTarget() }),
		Possible: possible(networkPolicy, filter, unmasqueradedPods),
		For:      withoutCause, Longer: ofFailure,
	},
	{
		Symptoms: unspecific, Eval: when(onSomeNodes),
		Possible: possible(filter, networkPolicy, outerFilter, wrongRoute),
		For:      withoutCause, Longer: ofFailure,
	},
	{
		Symptoms: unspecific, Eval: when(), Possible: possible(deadServer, outerFilter),
		For: withoutCause, Longer: ofFailure,
	},
}

type condition = func(*input) bool

// proven makes an Eval that matches if all conditions hold.
func proven(proof causes.Proof, conditions ...condition) func(*input) *rules.Result {
	return func(in *input) *rules.Result {
		if slices.ContainsFunc(conditions, func(holds condition) bool { return !holds(in) }) {
			return nil
		}
		return &rules.Result{Proof: proof}
	}
}

func when(conditions ...condition) func(*input) *rules.Result {
	return proven(causes.Unproven, conditions...)
}

func answered(conditions ...condition) func(*input) *rules.Result {
	return proven(causes.Answered, conditions...)
}

// shown returns the result that some facts prove, or nil without any.
func shown(facts []causes.Fact) *rules.Result {
	if len(facts) == 0 {
		return nil
	}
	return &rules.Result{Proof: causes.Shown, Facts: facts}
}

func isDNS(in *input) bool       { return in.service.isDNS }
func fromPods(in *input) bool    { return in.clients.arePods() }
func fromHosts(in *input) bool   { return in.clients.areHosts() }
func onSomeNodes(in *input) bool { return !in.isWhole }

// failing returns the endpoints that fail for the clients; of a service that is down, those that are nearest to it.
func (in *input) failing() endpoints {
	switch in.symptom {
	case down:
		return in.service.nearest()[:1]
	case partlyDown:
		return in.service.filter((*endpoint).failsForAll)
	}
	return in.results.with(failed)
}

func failsWith(code probe.Code) condition {
	return func(in *input) bool { return in.failing().all(mostly(code)) }
}

func lacksRoute(in *input) *rules.Result {
	out := shown(in.missingRoutes())
	if out != nil {
		out.Advice.Values = remedy.Values{"gateway": remedy.Addr(in.gatewayTo(in.worst()[0].Addr()))}
	}
	return out
}

// heldByIPVS matches a target whose address all failing nodes have on the link where IPVS keeps Service addresses.
func heldByIPVS(in *input) *rules.Result {
	state, failing, link := in.state(), in.results.with(unanswered), ""
	isHeld := func(p *endpoint) bool {
		return p.isBackend() && mostly(probe.CodeRefused)(p) &&
			!slices.ContainsFunc(in.clients.nodes, func(n string) bool {
				link = state.all.ServiceLinkWith(state.numbers[n], p.Addr())
				return link == ""
			})
	}
	if state.all == nil || !failing.all(isHeld) {
		return nil
	}
	out := shown(in.fact("address "+failing[0].host(), "on "+link, "on no client"))
	out.Arguments = map[string]string{"link": link}
	return out
}

// fact returns one that holds on all the clients' nodes.
func (in *input) fact(what, value, expected string) []causes.Fact {
	return []causes.Fact{{Node: causes.EnumerateNodes(in.clients.nodes), Fact: what, Value: value, Expected: expected}}
}

// coveredByBridge matches a target in the network of a bridge, such as docker0, on exactly the nodes where it fails.
func coveredByBridge(in *input) *rules.Result {
	state, link, own := in.state(), "", netip.Prefix{}
	isCovered := func(p *endpoint) bool {
		fits := func(node string) bool {
			bridge, network := state.all.BridgeOver(state.numbers[node], p.Addr())
			if bridge != "" {
				link, own = bridge, network
			}
			_, fails := slices.BinarySearch(in.clients.nodes, node)
			return fails == (bridge != "")
		}
		return p.isBackend() && p.Addr().IsValid() && mostly(probe.CodeTimeout, probe.CodeHostUnreachable)(p) &&
			!slices.ContainsFunc(in.service.nodes(anyStatus), func(n string) bool { return !fits(n) })
	}
	if state.all == nil || !in.results.with(unanswered).all(isCovered) {
		return nil
	}
	out := shown(in.fact("address of "+link, own.String(), "in another network"))
	out.Arguments = map[string]string{"link": link, "network": own.Masked().String()}
	return out
}

// deniedByPolicy matches if enforced NetworkPolicies deny all failing connections from pods to the backends. What a
// Service address is translated to is not known for certain.
func deniedByPolicy(in *input) *rules.Result {
	if in.Policies == nil || !in.clients.arePods() {
		return nil
	}
	out, failing := &rules.Result{Severity: causes.Warning, Proof: causes.Shown}, in.failing().backends()
	var began time.Time
	for _, p := range slices.Concat(failing.over("UDP"), failing.over("TCP")) {
		if !p.AddrPort().IsValid() {
			continue
		}
		first := endpoints{p}.reports(failed)[0]
		denials, _ := policy.Denials(in.Policies, p.connection(first.agent))
		if len(denials) == 0 {
			return nil
		}
		if began = p.began(&first); out.Arguments == nil {
			out.Arguments, out.Advice.Values = map[string]string{"denial": denials[0].String()}, denials[0].Values()
		}
		for i := range denials {
			out.Facts = append(out.Facts, denials[i].Fact())
		}
	}
	if len(out.Facts) == 0 || in.Snapshots.Baseline.EnforcesPolicies(began) != nodestate.Yes {
		return nil
	}
	return out
}

// answersFew reports whether a service that is down without a sign of life still answers some nodes.
func answersFew(in *input) bool {
	return !isLate(in) && !hangs(in) && in.service.nearest().count(well|lossy) > 0 &&
		!in.failing().all(mostly(probe.CodeBadAnswer, probe.CodeReset))
}

// isLate reports whether answers were seen to come late. DNS waits longer over TCP than over UDP.
func isLate(in *input) bool {
	isSlow := func(p *endpoint) bool { return mostly(probe.CodeSlow)(p) || 2*p.count(slow) > len(p.reports) }
	return in.symptom == allSlow || in.service.any(isSlow)
}

// hangs reports whether the service takes connections and then does not answer.
func hangs(in *input) bool { return in.service.nearest().any(mostly(probe.CodeHung)) }

// resolvesClusterNames reports whether a server that is asked for an outside name answers for those of the cluster.
func resolvesClusterNames(in *input) bool {
	first := in.failing()[0]
	isHealthyThere := func(p *endpoint) bool { return p.Address == first.Address && p.isHealthy() }
	return first.isOutside() && first.IsDNS() &&
		slices.ContainsFunc(in.services, func(s *service) bool { return s.isDNS && s.any(isHealthyThere) })
}

// stillReachable matches a service that fails in part. If that is the server, it is not unreachable.
func stillReachable(in *input) *rules.Result {
	if in.service.isServer() {
		return &rules.Result{Kind: causes.ServiceBroken}
	}
	return &rules.Result{}
}

func partlyDownIf(isBackend bool) func(*input) *rules.Result {
	return func(in *input) *rules.Result {
		if in.failing().any((*endpoint).isBackend) != isBackend {
			return nil
		}
		return stillReachable(in)
	}
}

// blockedAtBackends blames the node of the backends that fail for all clients, if they run on one.
func blockedAtBackends(in *input) *rules.Result {
	if !in.isWhole {
		return &rules.Result{}
	}
	out := &rules.Result{Severity: causes.Critical}
	if nodes := in.nodesRunning(in.service.backends().filter((*endpoint).failsForAll)); len(nodes) == 1 &&
		nodes[0] != "" {
		out.Blamed, out.Arguments = nodes, map[string]string{"shared": "All failing servers run on " + nodes[0] + "."}
	}
	return out
}

func cacheAddressMissing(in *input) *rules.Result {
	return shown(in.fact("address "+in.results[0].host(), "missing", "on "+in.link+", as on other nodes"))
}

// rulesNotThere matches a node whose chain for Services is shorter than that of others.
func rulesNotThere(in *input) *rules.Result {
	if nodes := in.nodes(); len(nodes) == 1 {
		if c, numbers := in.compare(nodes[0]); c != nil {
			return shown(c.MissingTranslation(numbers[0]))
		}
	}
	return nil
}

// rulesSuspected matches if more than timeouts of one Service point to the rules: several Services fail, the proxy does
// not run, or a router has no route for what it received. It has one to the backends, which answer.
func rulesSuspected(in *input) *rules.Result {
	if nodes := in.nodes(); len(nodes) == 1 && in.isProxyAbsent(nodes[0]) {
		absent := in.proxy().Name + " listens on other nodes, but not there."
		return &rules.Result{Arguments: map[string]string{"absent": absent}}
	}
	unrouted := in.results.filter(func(p *endpoint) bool {
		return p.isVIP() && p.failures(probe.CodeNetUnreachable) > 0
	})
	if len(in.service.names) == 1 && len(unrouted) == 0 || unrouted.any(in.mayLackRoute) {
		return nil
	}
	return &rules.Result{}
}

// badChecksums matches if the nodes of the backends discard UDP packets, and only the nodes themselves are affected.
// The packets may be those of any workload.
func badChecksums(in *input) *rules.Result {
	var facts []causes.Fact
	for _, node := range in.nodesRunning(in.service.backends()) {
		if n, isKnown := in.state().numbers[node]; isKnown && in.clients.areHosts() {
			facts = append(facts, in.state().all.BadChecksums(n)...)
		}
	}
	if facts == nil {
		return nil
	}
	return &rules.Result{Facts: facts}
}

// bridgeSkipsRules matches if a backend shares a bridge with the failing pods, and its answers bypass netfilter.
func bridgeSkipsRules(in *input) *rules.Result {
	if !in.clients.arePods() || len(in.clients.nodes) > 1 {
		return nil
	}
	for _, p := range in.service.backends() {
		if node := in.clients.nodes[0]; in.nodeRunning(p) == node {
			if out := shown(in.state().all.SkippedRules(in.state().numbers[node], p.Addr())); out != nil {
				out.Advice.Values = remedy.OfSysctl(out.Facts[0].Fact, 0, 1)
				return out
			}
		}
	}
	return nil
}

// lacksLocalPorts reports whether the kernel had no local port for most failed connections.
func lacksLocalPorts(in *input) bool {
	lacking := locate.Count(in.results.reports(failed), func(r report) bool { return r.Detail == probe.NoLocalPort })
	return !in.clients.arePods() && 2*lacking > in.results.count(failed)
}

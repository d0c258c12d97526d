package checks

import (
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/remedy"
)

var clientIsDenied = rule{
	Kind: causes.PolicyMisapplied, Eval: always(causes.Unproven),
	Title: "NetworkPolicies do not match the agent's pod on {nodes}",
	Detail: "Canaries on {hosts} answer the pod on {node} at a port that is open to all, but not at one that is " +
		"open to the agents' label.",
	Remedy:   remedy.RefreshIdentity,
	Possible: []message.Possible{unmanagedClient, {Text: "a stale identity of that pod"}},
}

var unmanagedClient = message.Possible{Text: "an agent's pod that started before the CNI"}

// deniersByClient returns the nodes that deny each client and not all others, sorted.
func (p *policyHistory) deniersByClient() map[string][]string {
	hosts := map[string][]string{}
	for _, host := range p.denying.failing() {
		for client := range p.denying[host].clients {
			hosts[client] = append(hosts[client], host)
		}
	}
	return hosts
}

// blame returns the verdicts on the clients that several nodes deny, and those on the nodes that deny other clients.
func (p *policyHistory) blame() (clients, hosts verdicts) {
	deniers := p.deniersByClient()
	for _, host := range p.denying.failing() {
		ofHost := p.denying[host]
		if len(ofHost.clients) == 0 {
			hosts.set(host, ofHost)
		}
		for client, v := range ofHost.clients {
			if len(deniers[client]) == 1 {
				hosts.set(host, ofHost)
			} else if v.renewed.After(clients[client].renewed) {
				v.args = map[string]string{"hosts": causes.EnumerateNodes(deniers[client])}
				clients.set(client, v)
			}
		}
	}
	return clients, hosts
}

// forgetClients drops the denials of the blamed clients that meet a condition.
func (p *policyHistory) forgetClients(isChosen func(client string, last verdict) bool) {
	blamed, _ := p.blame()
	for client, last := range blamed {
		if !isChosen(client, last) {
			continue
		}
		for host, v := range p.denying {
			delete(v.clients, client)
			if v.clients != nil && len(v.clients) == 0 {
				p.denying[host] = verdict{renewed: v.renewed}
			}
		}
	}
}

// hostDenial is the verdict on a canary's node that denies some clients.
func (r *policyRound) hostDenial(in *Input) verdict {
	v := denial(in, r.denied)
	if len(r.admitted) > 0 || len(r.denied) == 1 {
		for i, client := range r.denied {
			v.clients.set(client.node, denial(in, r.denied[i:i+1]))
		}
	}
	return v
}

package proof

import (
	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/nodestate"
	"netchecker/mesh/diagnose/internal/paths/advice"
	"netchecker/mesh/diagnose/internal/policy"
	"netchecker/mesh/diagnose/locate"
)

var policyRules = []Rule{{
	Cause:    causes.NetworkPolicy,
	Symptoms: atOverlay | atForwarding | atPodIngress | atPodEgress | atPair | atGroups | atCluster | atConnections,
	Eval:     policyDenies, At: advice.PodPolicy.At,
	Title:  "A NetworkPolicy blocks the agents' probes {scope}",
	Detail: "{denial}. It does not apply to pods in other namespaces.",
}}

// PolicyAnswer is what the NetworkPolicies of the agents' namespace say of a suspect's paths.
type PolicyAnswer struct {
	// Denials are those of one failing path, none unless the policies can be why these paths fail, and no others.
	Denials []policy.Denial
	// isEnforced says that the policies mean something: paths that they admit are well, or were before the trouble.
	isEnforced bool
	// Admitting is the namespace whose policies admit all the failing paths that were looked at; "" where they do not.
	Admitting string
}

// Perhaps names the policies that are the cause if the CNI enforces them, which is not known; "" for none.
func (a *PolicyAnswer) Perhaps() string {
	if len(a.Denials) == 0 || a.isEnforced {
		return ""
	}
	return a.Denials[0].Name() + " (if the CNI enforces it)"
}

// askPolicies asks the policies about failing paths of the suspect, and about healthy ones beside them.
func (in *Input) askPolicies(p mesh.Policies, left *int) PolicyAnswer {
	if p == nil || in.Network == "host" || in.Class != locate.Unreachable && in.Class != locate.TCPOnly {
		return PolicyAnswer{}
	}
	t := policyTally{policies: p}
	for _, d := range in.toFollow() {
		if *left--; *left < 0 {
			break
		}
		for _, d := range append(in.healthyBeside(d), d) {
			if class, isKnown := in.classOf(d, in.KindToFollow()); isKnown {
				t.add(class, in.connection(d, class != locate.Unreachable))
			}
		}
	}
	return t.sum(in.baseline.EnforcesPolicies(in.began))
}

// connection is what fails on a path: small packets, or where these still pass, new connections.
func (in *Input) connection(d direction, isTCP bool) mesh.Connection {
	p := in.Stats
	from, to, _ := p.Ends(d.from, d.to, in.KindToFollow())
	return mesh.ConnectionBetween(&p.View.Agent(from).Agent, &p.View.Agent(to).Agent, p.Family, isTCP)
}

// policyTally counts paths by how they are, and by what the policies say of them.
type policyTally struct {
	policies mesh.Policies
	denials  []policy.Denial
	failing  struct{ denied, admitted, unknown int }
	well     struct{ denied, admitted int }
}

func (t *policyTally) add(class locate.Class, c mesh.Connection) {
	denials, isKnown := policy.Denials(t.policies, c)
	isFailing := class == locate.Unreachable || class == locate.TCPOnly
	switch {
	case isFailing && len(denials) > 0:
		t.denials = denials
		t.failing.denied++
	case isFailing && isKnown:
		t.failing.admitted++
	case isFailing:
		t.failing.unknown++
	case class == locate.Fine && len(denials) > 0:
		t.well.denied++
	case class == locate.Fine && isKnown:
		t.well.admitted++
	}
}

// sum is what all of it means. What fails although it is admitted has another cause, and a path that is well although
// it is denied shows that nobody enforces the policies.
func (t *policyTally) sum(isEnforced nodestate.Answer) (out PolicyAnswer) {
	if t.failing.admitted+t.well.denied == 0 && isEnforced != nodestate.No {
		out.Denials, out.isEnforced = t.denials, t.well.admitted > 0 || isEnforced == nodestate.Yes
	}
	if t.failing.admitted > 0 && t.failing.denied+t.failing.unknown == 0 {
		out.Admitting = t.policies.Namespace()
	}
	return out
}

// policyDenies names the policies that deny the failing paths.
func policyDenies(in *Input) *Result {
	denials := in.policies.Denials
	isScattered := in.Scope == locate.ScopeCluster && in.Partial // the rest may have another cause
	if len(denials) == 0 || !in.policies.isEnforced || isScattered {
		return nil
	}
	v := in.shown(none)
	v.Severity = causes.Warning // only the agents are known to suffer
	if v.Kind != causes.PodIngressBlocked && v.Kind != causes.PodEgressBlocked {
		if v.Kind = causes.PodIngressBlocked; denials[0].IsEgress {
			v.Kind = causes.PodEgressBlocked
		}
	}
	for i := range denials {
		v.Facts = append(v.Facts, denials[i].Fact())
	}
	return v
}

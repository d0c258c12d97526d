// Package policy describes the NetworkPolicies that deny a connection.
package policy

import (
	"fmt"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/remedy"
)

// Denial is a connection, and the NetworkPolicies that deny it at one of its ends.
type Denial struct {
	namespace string
	mesh.Connection
	mesh.PolicyDenial
}

// Denials returns the ends at which policies deny a connection, none if that is not known.
func Denials(p mesh.Policies, c mesh.Connection) (list []Denial, isKnown bool) {
	denials, isKnown := p.Judge(c)
	for _, d := range denials {
		list = append(list, Denial{p.Namespace(), c, d})
	}
	return list, isKnown
}

// selected is the agent whose pod the policies select.
func (d *Denial) selected() *mesh.Agent {
	if d.IsEgress {
		return d.From
	}
	return d.To
}

// String says who denies what to whom.
func (d *Denial) String() string { return d.Name() + " " + d.does() }

// Name names the policies and their namespace.
func (d *Denial) Name() string {
	kind := "NetworkPolicy"
	if len(d.Policies) > 1 {
		kind = "NetworkPolicies"
	}
	return fmt.Sprintf("%s %s in namespace %s", kind, causes.Enumerate(d.Policies), d.namespace)
}

func (d *Denial) does() string {
	selects, admits := "selects", "admits"
	if len(d.Policies) > 1 {
		selects, admits = "select", "admit"
	}
	own := d.selected()
	return fmt.Sprintf("%s %s on %s and %s nothing %s", selects, own.Name, own.Node, admits, d.what())
}

// what is the port, and who is at the other end.
func (d *Denial) what() string {
	port := fmt.Sprintf("UDP port %d", d.Dst.Port())
	if d.IsTCP {
		port = fmt.Sprintf("TCP port %d", d.Dst.Port())
	}
	switch {
	case !d.IsEgress:
		return fmt.Sprintf("on %s from %s on %s", port, d.From.Name, d.From.Node)
	case d.To == nil:
		return fmt.Sprintf("to %s of %s", port, d.Dst.Addr())
	}
	return fmt.Sprintf("to %s of %s on %s", port, d.To.Name, d.To.Node)
}

// Fact is the denial as evidence.
func (d *Denial) Fact() causes.Fact {
	return causes.Fact{Node: d.selected().Node, Fact: d.Name(), Value: d.does(), Expected: "a rule that admits it",
		IsExternal: true}
}

// Values are those of the command that shows the policies.
func (d *Denial) Values() remedy.Values {
	var names []remedy.Value
	for _, name := range d.Policies[:min(len(d.Policies), maxPolicies)] {
		names = append(names, remedy.Name(name))
	}
	return remedy.Values{"deniedNamespace": remedy.Name(d.namespace), "denyingPolicies": remedy.Join(" ", names...)}
}

// maxPolicies is how many policies a command names.
const maxPolicies = 5

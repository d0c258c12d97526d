package rules

import "netchecker/mesh/diagnose/remedy"

// Context returns what the steps of any finding can name, for a node that shows the fault.
func (r *Round) Context(node string, isIPv6 bool) remedy.Context {
	values := remedy.OfFamily(isIPv6).With(remedy.Values{"node": remedy.Name(node)})
	return remedy.Context{Example: node, Values: values, IsPlainHosts: r.IsPlainHosts}
}

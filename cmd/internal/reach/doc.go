// Package reach is netcheck reach: it says whether a pod reaches a target, and why not.
//
// A run reads what the API server says of the pod, the target and their NetworkPolicies, has an ephemeral container try
// the target from inside the pod (package probe/reach), and asks an installed server about the nodes. All of that goes
// into facts. steps.go and rules.go judge the facts and do no I/O.
package reach

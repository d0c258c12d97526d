package server

import (
	"slices"
	"time"

	"netchecker/internal/role"
	"netchecker/mesh/kube"
)

// readyWithin is how long after its start a server may wait for the kubelet to mark it ready.
const readyWithin = time.Minute

// withoutStartingService leaves out the server's own Service while it has no ready endpoint and this server has just
// started. kube-proxy rejects connections to it until then, which would open a finding at every start.
func withoutStartingService(targets []kube.Target, uptime time.Duration) []kube.Target {
	isServer := func(r role.Role) func(kube.Target) bool {
		return func(t kube.Target) bool {
			class := role.Of(role.Target{Name: t.Name, Kind: t.Kind, Address: t.Address})
			return class.Service == role.Server && class.Role == r
		}
	}
	if uptime >= readyWithin || slices.ContainsFunc(targets, isServer(role.Endpoint)) {
		return targets
	}
	return slices.DeleteFunc(slices.Clone(targets), isServer(role.ClusterIP))
}

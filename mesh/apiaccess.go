package mesh

import (
	"net/netip"
	"time"
)

// APIAccess is the state of a server's own connection to the API server. It is zero without Kubernetes.
type APIAccess struct {
	// URL is that of the API server, and ClusterIP its address if that is the Service kubernetes.
	URL       string
	ClusterIP netip.AddrPort
	// Node is that of the server.
	Node string
	// IsListed is set once the API server has listed the agents' pods.
	IsListed bool
	// FailingSince is when the requests began to get no response; zero while they get one. Failure is the last error.
	FailingSince time.Time
	Failure      string
}

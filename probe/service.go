package probe

import (
	"strings"
	"time"
)

// Service is what one agent says about one service it depends on: the cluster's DNS, the server
// behind its Service address, a configured target. It is data like a path's Status and says
// nothing about the path to an agent.
type Service struct {
	// Name is the target's name, unique among the agent's services, for instance "dns-vip-udp".
	Name string
	// Kind is how the service is probed: one of the constants below.
	Kind string
	// Address is the target: host:port for DNS, TCP, TLS and NTP, the host for ICMP, the redacted URL for HTTP.
	Address string
	State   State
	// Code is the class of the last failure, CodeSlow for a late answer, CodeNone when all is well.
	Code Code
	// Reason is set only by application checks. HasWorked is set with it if the agent has seen the same thing work.
	Reason    Reason
	HasWorked bool
	// RTT is the time of the last good probe from the first packet to the last byte; 0 when there is none.
	RTT time.Duration
	// Loss is the share of the last probes (20 at most) that failed; if many do, of those since the loss began.
	Loss Loss
	// Detail says in a word or a short clause what was wrong, for instance "servfail" or "status 503"; "" when ok.
	Detail string
	// Age is how long State has lasted.
	Age time.Duration
	// Counts is zero for application checks.
	Counts ServiceCounts
}

// NoLocalPort is the Detail of a probe that the kernel refused since all ports for its own end are in use.
const NoLocalPort = "all local ports are in use"

// The kinds of service probes, as they stand in JSON and metrics.
const (
	ServiceDNSUDP = "dns-udp"
	ServiceDNSTCP = "dns-tcp"
	ServiceHTTP   = "http"
	ServiceTCP    = "tcp"
	ServiceTLS    = "tls"
	ServiceICMP   = "icmp"
	ServiceNTP    = "ntp"
)

// OutsidePrefix begins the names of services that belong to others, whom it would trouble to be asked as often as what
// one runs oneself. Each agent that asks them does so every OutsideInterval.
const (
	OutsidePrefix   = "outside-"
	OutsideInterval = 32 * time.Second
)

// The pace of NTP probes. Rate limits apply per address, which both agents of a node may share: chrony's default is one
// query in 8 s on average, and ntpd also rejects queries less than 2 s apart.
const (
	// NTPInterval is how often each agent queries a time server.
	NTPInterval = 32 * time.Second
	// NTPGap is the time before a query that confirms a change.
	NTPGap = 4 * time.Second
)

// IsOutside reports whether a service of a name belongs to others.
func IsOutside(name string) bool { return strings.HasPrefix(name, OutsidePrefix) }

// AnyCertificate is the name that stands for whatever certificate a TLS server shows, as long as it has not expired.
const AnyCertificate = "*"

// HTTPResult is one HTTP probe of the original agent's report, with its JSON names. Times are in
// whole milliseconds, 0 where the phase did not happen.
type HTTPResult struct {
	// URL is redacted.
	URL string
	// ConnectionResult is 1 when a whole answer came, whatever its status, and 0 when not.
	ConnectionResult int
	// HTTPCode is the status of the answer; 0 when none came.
	HTTPCode int
	// Total is the time from the start of the lookup to the last byte of the body.
	Total int
	// ContentTransfer is the time from the first byte of the answer to the last.
	ContentTransfer int
	// TCPConnection is the time of the TCP handshake alone.
	TCPConnection int
	// DNSLookup is the time of the name lookup; 0 for an address.
	DNSLookup int
	// Connect is the time from the start until the connection stood: lookup and handshake, without TLS.
	Connect int
	// ServerProcessing is the time from the sent request to the first byte of the answer.
	ServerProcessing int
}

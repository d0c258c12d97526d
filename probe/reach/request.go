// Package reach tries one destination the way an application does: by the resolver, over TCP, and for a URL with TLS
// and HTTP. The agent runs it once in the ephemeral container of netcheck reach, which judges the result.
package reach

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"time"
)

// Version is that of Request and Result. It changes when a field changes its meaning.
const Version = 1

// Revision counts the additions within a version. netcheck rejects the result of an earlier revision.
const Revision = 1

const (
	// MaxAddrs bounds Request.Addrs.
	MaxAddrs = 32
	// MaxMore bounds Request.More.
	MaxMore = 256
)

// Request says what to try.
type Request struct {
	Version int `json:"version"`
	// Host is a name to resolve, or "". The first few of its addresses are tried at Port.
	Host string `json:"host,omitempty"`
	Port uint16 `json:"port,omitempty"`
	// Addrs are tried in any case.
	Addrs []netip.AddrPort `json:"addrs,omitempty"`
	// IPv4 and IPv6 are the families that the pod has. Applications skip the host's addresses in another one.
	IPv4 bool `json:"ipv4,omitempty"`
	IPv6 bool `json:"ipv6,omitempty"`
	// URL is fetched from an address of its host that accepts connections.
	URL string `json:"url,omitempty"`

	// The remaining fields need revision 1.

	// More are further addresses, which get fewer connections.
	More []netip.AddrPort `json:"more,omitempty"`
	// Backends is the number of servers behind each address that balances connections. It gets more of them.
	Backends map[netip.AddrPort]int `json:"backends,omitempty"`
	// FetchAll fetches the URL from every address except those in ConnectOnly, whatever the URL's host.
	FetchAll    bool             `json:"fetch_all,omitempty"`
	ConnectOnly []netip.AddrPort `json:"connect_only,omitempty"`
	// Proxy is the HOST:PORT of an HTTP proxy through which the URL is fetched as well.
	Proxy string `json:"proxy,omitempty"`
	// Listeners asks for the pod's listening sockets.
	Listeners bool `json:"listeners,omitempty"`
}

// Encode returns the request as one word, in which the kubelet finds no variable to expand.
func (r Request) Encode() string {
	r.Version = Version
	text, _ := json.Marshal(r) // no field can fail
	return base64.RawURLEncoding.EncodeToString(text)
}

// DecodeRequest reads what Encode returns.
func DecodeRequest(word string) (r Request, err error) {
	text, err := base64.RawURLEncoding.DecodeString(word)
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	switch {
	case err != nil:
		return r, fmt.Errorf("want a request of netcheck reach: %w", err)
	case r.Version != Version:
		return r, fmt.Errorf("request of version %d, want %d: use the image of netcheck's release", r.Version, Version)
	case len(r.Addrs) > MaxAddrs:
		return r, fmt.Errorf("%d addresses, want at most %d", len(r.Addrs), MaxAddrs)
	case len(r.More) > MaxMore:
		return r, fmt.Errorf("%d further addresses, want at most %d", len(r.More), MaxMore)
	}
	return r, nil
}

// Failure says how an attempt failed; "" for success.
type Failure string

// The failures.
const (
	Timeout  Failure = "timeout"
	Refused  Failure = "refused"
	NotFound Failure = "not_found"
	// BadCertificate is one for another name, or outside its time.
	BadCertificate Failure = "bad_certificate"
	Other          Failure = "other"
)

// Outcome is how an attempt ended. Detail may quote the other side, and is bounded.
type Outcome struct {
	Failure Failure `json:"failure,omitempty"`
	Detail  string  `json:"detail,omitempty"`
}

// Result is what was observed. A step that was not tried is nil.
type Result struct {
	Version  int     `json:"version"`
	Revision int     `json:"revision,omitempty"`
	Lookup   *Lookup `json:"lookup,omitempty"`
	Search   *Search `json:"search,omitempty"`
	// Control is the look-up of a name that every cluster has.
	Control *Lookup `json:"control,omitempty"`
	// Resolvers are the pod's name servers.
	Resolvers   []netip.Addr  `json:"resolvers,omitempty"`
	Connections []Connections `json:"connections"`
	// TLS and HTTP are the exchange at the address that Primary returns.
	TLS       *TLS       `json:"tls,omitempty"`
	HTTP      *HTTP      `json:"http,omitempty"`
	Proxied   *Proxied   `json:"proxied,omitempty"`
	Listeners *Listeners `json:"listeners,omitempty"`
}

// Lookup is the answer to a name.
type Lookup struct {
	Outcome
	// Addrs are the first addresses, and Count is the number of all.
	Addrs []netip.Addr `json:"addrs,omitempty"`
	Count int          `json:"count,omitempty"`
}

// Connections are the attempts at one address. The outcome is that of one that failed.
type Connections struct {
	Outcome
	Addr   netip.AddrPort `json:"addr"`
	Tried  int            `json:"tried"`
	Opened int            `json:"opened"`
	// ClosedAtOnce counts those that the other side closed before anything was said.
	ClosedAtOnce int `json:"closed_at_once,omitempty"`
	// EndsInPod is set if the socket that accepted a connection is in the pod's own network namespace.
	EndsInPod bool `json:"ends_in_pod,omitempty"`
	Exchange
}

// Exchange is one attempt to fetch the URL. A step that was not tried is nil.
type Exchange struct {
	TLS  *TLS  `json:"tls,omitempty"`
	HTTP *HTTP `json:"http,omitempty"`
}

// TLS is a handshake. The certificate's issuer is not checked, since the application's roots are not known.
type TLS struct {
	Outcome
	Issuer       string    `json:"issuer,omitempty"`
	Expires      time.Time `json:"expires,omitzero"`
	IsSelfSigned bool      `json:"self_signed,omitempty"`
	// Speaks is set if the server was recognised as one of another protocol.
	Speaks Protocol `json:"speaks,omitempty"`
}

// HTTP is a GET request. Redirects are not followed.
type HTTP struct {
	Outcome
	Status int `json:"status,omitempty"`
	// Bytes is how much of the body was read, and Body why the rest was not.
	Bytes int  `json:"bytes,omitempty"`
	Body  Body `json:"body,omitempty"`
	// Speaks is set if the server was recognised as one of another protocol.
	Speaks Protocol `json:"speaks,omitempty"`
	// IsMisdirected is set if the answer states that the server has no route for the URL.
	IsMisdirected bool `json:"misdirected,omitempty"`
}

// Body says why a body was not read to its end; "" if it was, or if the request has a failure.
type Body string

// The reasons.
const (
	// Continues is a body that exceeds the bounds of size or time, or a declared stream that has begun.
	Continues Body = "continues"
	// Paused is a body that has stopped, and that may be an idle stream.
	Paused Body = "paused"
)

// To returns the attempts at an address, or nil. A nil result has none.
func (r *Result) To(addr netip.AddrPort) *Connections {
	if r == nil {
		return nil
	}
	for i := range r.Connections {
		if r.Connections[i].Addr == addr {
			return &r.Connections[i]
		}
	}
	return nil
}

// Covers reports whether a result has all that the agent of any release returns for a request.
func (r *Result) Covers(request Request) bool {
	if request.Host != "" && (r.Lookup == nil || r.Control == nil) {
		return false
	}
	isMissing := func(addr netip.AddrPort) bool { return r.To(addr) == nil }
	return !slices.ContainsFunc(slices.Concat(request.Addrs, request.Usable(r.Lookup)), isMissing)
}

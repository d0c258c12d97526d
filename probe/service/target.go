package service

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"netchecker/internal/parse"
	"netchecker/internal/redact"
	"netchecker/internal/role"
	"netchecker/probe"
)

// Target is one service to probe. Targets are comparable with ==. Their text form, which is also
// their JSON form, is NAME=KIND://ADDRESS:
//
//	dns-vip-udp=dns-udp://10.96.0.10:53/kubernetes.default.svc.cluster.local
//	dns-vip-tcp=dns-tcp://10.96.0.10:53/kubernetes.default.svc.cluster.local
//	server-vip=http://10.96.0.81:8081/api/v1/ping
//	registry=tcp://registry.example.org:5000
//	ldap=tls://192.0.2.7:636/ldap.example.org
//	login=https://login.example.org/#401
//	gateway=icmp://192.0.2.1
//	time=ntp://time.example.org:123
type Target struct {
	// Name is unique among the targets of an agent.
	Name string
	// Kind is one of the service kinds of package probe.
	Kind string
	// Address is IP:port for DNS, host:port for TCP, TLS and NTP, the host for ICMP, and the URL for HTTP.
	Address string
	// Query is what the answer is held against. For DNS it is the name that the server must know, without the final
	// dot. For TLS it is the name in the certificate, "" for the host's, or probe.AnyCertificate. For HTTP it is the
	// status, "" for any below 400.
	Query string
	// Told says that a server handed it out: it is confined, see Config.Allow. No text form has it.
	Told bool
	// Stranger DNS servers need not know the name: whatever they say is an answer. No text form has it.
	Stranger bool
}

// Check returns the error that Parse would have for the target, so that what comes from elsewhere keeps to
// what the flag allows. Kinds that this program does not know are fine: they are not probed.
func (t Target) Check() error {
	var parsed Target
	if err := parsed.UnmarshalText([]byte(t.String())); err != nil {
		return err
	}
	parsed.Told = t.Told
	if parsed != t {
		return fmt.Errorf("service %q: want it as %q", redacted(t.String()), redacted(parsed.String()))
	}
	return nil
}

// MaxTargets bounds the targets of one agent; a row carries no more.
const MaxTargets = 256

// maxText bounds one target's text: a URL with a query has room.
const maxText = 1024

const syntax = "want NAME=KIND://ADDRESS with dns-udp://IP[:PORT]/QUERY, dns-tcp://IP[:PORT]/QUERY, " +
	"dns://IP[:PORT]/QUERY for both, tcp://HOST:PORT, tls://HOST:PORT[/NAME], icmp://HOST, ntp://HOST[:PORT], " +
	"http://…[#STATUS] or https://…[#STATUS]"

// maxLabel is the length of the longest name, and of the longest label in DNS.
const maxLabel = 63

var (
	goodStatus = regexp.MustCompile(`^[1-5][0-9][0-9]$`)
	goodName   = regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9])?$`)
	goodLabel  = regexp.MustCompile(`^[A-Za-z0-9_]([A-Za-z0-9_-]*[A-Za-z0-9_])?$`)

	// targetStart matches NAME[:ROLE]=KIND://, and nextTarget the same after another separator than a comma.
	targetStart = regexp.MustCompile(`^` + startPattern)
	nextTarget  = regexp.MustCompile(`([;\s]+)` + startPattern)
)

const startPattern = `([\w.-]+)( *: *(?:[A-Za-z][\w-]*)?)? *= *([\w-]+)://`

// Parse reads targets in text form, separated by commas. "NAME=dns://…" stands for the two targets
// NAME-udp and NAME-tcp. "NAME:ROLE=…" gives the service NAME a target with a role, clusterip, endpoint or external,
// and is named NAME.ROLE, then NAME.ROLE.2 and so on. Errors name the target and what is allowed.
func Parse(text string) ([]Target, error) {
	var out []Target
	seen, withRole := map[string]bool{}, map[string]int{}
	for _, item := range splitTargets(parse.Trim(text)) {
		if item = parse.Trim(item); item == "" {
			continue
		}
		if n := len(out); n > 0 && strings.Contains(out[n-1].Address, "?") && !targetStart.MatchString(item) {
			// The item is not quoted, since it may be the rest of that query.
			return nil, fmt.Errorf("after service %s: %s, and %%2C for a comma in a query", out[n-1].Name, syntax)
		}
		targets, err := parseItem(item, withRole)
		if err != nil {
			return nil, fmt.Errorf("service %q: %w", redacted(item), err)
		}
		for _, t := range targets {
			if seen[t.Name] {
				return nil, fmt.Errorf("service %q: the name %s is taken, want unique names", redacted(item),
					t.Name)
			}
			seen[t.Name] = true
		}
		if out = append(out, targets...); len(out) > MaxTargets {
			return nil, fmt.Errorf("%d services, want at most %d", len(out), MaxTargets)
		}
	}
	return out, nil
}

// redacted returns the text form of a target for an error.
func redacted(item string) string {
	name, address, hasName := strings.Cut(item, "=")
	if !hasName || strings.ContainsAny(name, "/?@") {
		return redact.URL(item)
	}
	return name + "=" + redact.URL(address)
}

// splitTargets splits at commas, and at semicolons and white space where a target follows. Unlike parse.List it leaves
// these inside a URL, whose query may even contain ;next=http://.
func splitTargets(text string) (items []string) {
	for part := range strings.SplitSeq(text, ",") {
		start := 0
		for _, m := range nextTarget.FindAllStringSubmatchIndex(part, -1) {
			item := part[start:m[2]]
			inQuery := part[m[2]:m[3]] == ";" && strings.Contains(item, "?")
			if strings.Contains(item, "://") && !inQuery {
				items, start = append(items, item), m[3]
			}
		}
		items = append(items, part[start:])
	}
	return items
}

// parseItem reads one entry of a list. withRole counts the earlier ones by service and role.
func parseItem(item string, withRole map[string]int) ([]Target, error) {
	if m := targetStart.FindStringSubmatch(item); m != nil {
		name := m[1]
		if m[2] != "" {
			r, err := role.Parse(strings.Trim(m[2], ": "))
			if err != nil {
				return nil, err
			}
			first := r.Name(name, 1)
			withRole[first]++
			name = r.Name(name, withRole[first])
		}
		item = name + "=" + strings.ToLower(m[3]) + "://" + item[len(m[0]):]
	}
	name, rest, found := strings.Cut(item, "=")
	if found {
		if plain, both := strings.CutPrefix(rest, "dns://"); both {
			udp, err := parseTarget(name + "-udp=" + probe.ServiceDNSUDP + "://" + plain)
			if err != nil {
				return nil, err
			}
			tcp, err := parseTarget(name + "-tcp=" + probe.ServiceDNSTCP + "://" + plain)
			return []Target{udp, tcp}, err
		}
	}
	t, err := parseTarget(item)
	return []Target{t}, err
}

func parseTarget(item string) (Target, error) {
	if len(item) > maxText {
		return Target{}, fmt.Errorf("%d bytes, want at most %d", len(item), maxText)
	}
	name, rest, found := strings.Cut(item, "=")
	kind, address, schemed := strings.Cut(rest, "://")
	if !found || !schemed {
		return Target{}, errors.New(syntax)
	}
	if len(name) > maxLabel || !goodName.MatchString(name) {
		return Target{}, fmt.Errorf("name %q: want 1 to 63 letters, digits, dots, dashes and underscores",
			redact.URL(name))
	}
	if before, after, hasRole := strings.Cut(kind, ":"); hasRole { // NAME=ROLE:KIND://
		return Target{}, fmt.Errorf("kind %q: a role follows the name, as in %s:%s=%s://…", kind, name, before, after)
	}
	switch kind {
	case probe.ServiceDNSUDP, probe.ServiceDNSTCP:
		return parseDNS(name, kind, address)
	case probe.ServiceTCP:
		if err := checkHostPort(address); err != nil {
			return Target{}, err
		}
		return Target{Name: name, Kind: kind, Address: address}, nil
	case probe.ServiceTLS:
		return parseTLS(name, address)
	case probe.ServiceICMP:
		return parseICMP(name, address)
	case probe.ServiceNTP:
		return parseNTP(name, address)
	case "http", "https":
		return parseHTTP(name, rest)
	}
	return Target{Name: name, Kind: kind, Address: address}, fmt.Errorf("kind %q: %w: %s", kind, errKind, syntax)
}

// errKind says that a target is well formed but of a kind that this program does not know.
var errKind = errors.New("not known here")

func parseDNS(name, kind, rest string) (Target, error) {
	host, query, _ := strings.Cut(rest, "/")
	server, err := netip.ParseAddrPort(host)
	if err != nil {
		addr, err := netip.ParseAddr(strings.TrimSuffix(strings.TrimPrefix(host, "["), "]"))
		if err != nil {
			return Target{}, fmt.Errorf("DNS server %q: want IP or IP:PORT", host)
		}
		server = netip.AddrPortFrom(addr, 53)
	}
	if server.Port() == 0 || server.Addr().Zone() != "" {
		return Target{}, fmt.Errorf("DNS server %q: want IP or IP:PORT", host)
	}
	server = netip.AddrPortFrom(server.Addr().Unmap(), server.Port())
	query = strings.TrimSuffix(query, ".")
	if err := checkName(query); err != nil {
		return Target{}, err
	}
	return Target{Name: name, Kind: kind, Address: server.String(), Query: query}, nil
}

func parseTLS(name, rest string) (Target, error) {
	address, subject, _ := strings.Cut(rest, "/")
	if err := checkHostPort(address); err != nil {
		return Target{}, err
	}
	subject = strings.TrimSuffix(subject, ".")
	if subject != "" && subject != probe.AnyCertificate && checkName(subject) != nil {
		return Target{}, fmt.Errorf("certificate of %q: want a DNS name, or %s for any", subject, probe.AnyCertificate)
	}
	return Target{Name: name, Kind: probe.ServiceTLS, Address: address, Query: subject}, nil
}

func parseICMP(name, host string) (Target, error) {
	addr, err := netip.ParseAddr(strings.TrimSuffix(strings.TrimPrefix(host, "["), "]"))
	if err == nil && addr.Zone() == "" {
		host = addr.Unmap().String()
	} else if checkName(host) != nil {
		return Target{}, fmt.Errorf("address %q: want a host without a port", host)
	}
	return Target{Name: name, Kind: probe.ServiceICMP, Address: host}, nil
}

// parseNTP adds the usual port where none is named.
func parseNTP(name, address string) (Target, error) {
	if ping, err := parseICMP(name, address); err == nil {
		address = net.JoinHostPort(ping.Address, "123")
	}
	if err := checkHostPort(address); err != nil {
		return Target{}, err
	}
	return Target{Name: name, Kind: probe.ServiceNTP, Address: address}, nil
}

// checkName accepts what a host or a service may be called in DNS.
func checkName(name string) error {
	if len(name) > 253 {
		return fmt.Errorf("query of %d bytes: want at most 253", len(name))
	}
	for label := range strings.SplitSeq(name, ".") {
		if len(label) > maxLabel || !goodLabel.MatchString(label) {
			return fmt.Errorf("query %q: want a DNS name that must exist", name)
		}
	}
	return nil
}

func checkHostPort(text string) error {
	if addr, err := netip.ParseAddrPort(text); err == nil {
		if addr.Port() == 0 {
			return fmt.Errorf("address %q: want a port from 1 to 65535", text)
		}
		return nil
	}
	host, port, _ := strings.Cut(text, ":")
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 || checkName(host) != nil {
		return fmt.Errorf("address %q: want HOST:PORT", redact.URL(text))
	}
	return nil
}

// parseHTTP brings the URL into the one form that parses to itself, without what would break the list of targets or
// show a password in a report. The fragment, which no request carries, is the expected status.
func parseHTTP(name, text string) (Target, error) {
	u, err := url.Parse(text)
	if err != nil {
		return Target{}, errors.New("bad URL: want a host, a numeric port, and %25 for a percent sign")
	}
	status := u.Fragment
	if u.User != nil { // the error's URL is shown without them
		return Target{}, errors.New("want no user or password before the host; to expect a refusal, end it in #401")
	}
	if u.Hostname() == "" || status != "" && !goodStatus.MatchString(status) {
		return Target{}, errors.New("want a host, and after # only a status such as 401")
	}
	if port := u.Port(); port != "" {
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			return Target{}, errors.New("want a port from 1 to 65535")
		}
	}
	u.Fragment, u.RawFragment = "", ""
	address := strings.ReplaceAll(strings.ReplaceAll(u.String(), ",", "%2C"), " ", "%20")
	return Target{Name: name, Kind: probe.ServiceHTTP, Address: address, Query: status}, nil
}

// String returns the text form; Parse reads it back.
func (t Target) String() string {
	text := t.Address
	if t.Kind != probe.ServiceHTTP {
		text = t.Kind + "://" + text
	}
	switch {
	case t.Query == "":
	case t.Kind == probe.ServiceHTTP:
		text += "#" + t.Query
	default:
		text += "/" + t.Query
	}
	return t.Name + "=" + text
}

// MarshalText returns the text form.
func (t Target) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

// UnmarshalText reads the text form and checks it as Parse does, but takes kinds that this program
// does not know: a newer server may hand them out, and they must not cost an agent the others.
func (t *Target) UnmarshalText(text []byte) error {
	parsed, err := parseTarget(string(text))
	if err != nil && !errors.Is(err, errKind) {
		return fmt.Errorf("service %q: %w", redacted(string(text)), err)
	}
	*t = parsed
	return nil
}

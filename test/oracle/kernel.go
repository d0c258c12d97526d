package oracle

import (
	"cmp"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Kernel is the true configuration of one network namespace.
type Kernel struct {
	Links  []Link
	Routes []Route // of all tables
	// Rules are the priorities of the policy rules of both families.
	Rules []int
	// Sysctl returns a setting by a name such as net.ipv4.ip_forward; "" if there is none.
	Sysctl func(name string) string
}

// Link is a network device.
type Link struct {
	Name, MAC   string
	Up, Carrier bool
	MTU         int
	Addrs       []netip.Addr
}

// Route is a route of any type. Via is invalid and Dev is empty where it has none.
type Route struct {
	Dst netip.Prefix
	Via netip.Addr
	Dev string
}

// reading is a form of subject whose value can be compared with a Kernel. Counters and neighbour states have none:
// they change from one moment to the next.
type reading struct {
	subject *regexp.Regexp
	value   *regexp.Regexp
	// holds gets the submatches of both.
	holds func(k *Kernel, subject, value []string) bool
}

func newReading(subject, value string, holds func(k *Kernel, subject, value []string) bool) reading {
	return reading{regexp.MustCompile("^" + subject + "$"), regexp.MustCompile("^" + value + "$"), holds}
}

// ofLink is a reading of the link that the subject names.
func ofLink(subject, value string, holds func(l *Link, value string) bool) reading {
	return newReading(subject, value, func(k *Kernel, subject, value []string) bool {
		l := k.link(subject[1])
		return l != nil && holds(l, value[0])
	})
}

const address = `([0-9a-f.:]+)`

var readings = []reading{
	newReading(`net\.\S+`, `\d+`, func(k *Kernel, s, v []string) bool {
		return strings.HasSuffix(s[0], "_count") || k.Sysctl(s[0]) == v[0]
	}),
	ofLink(`MTU of (\S*\d\S*)`, `\d+`, func(l *Link, v string) bool { return strconv.Itoa(l.MTU) == v }),
	ofLink(`link (\S+)`, `up|down`, func(l *Link, v string) bool { return l.Up == (v == "up") }),
	ofLink(`carrier of (\S+)`, `none`, func(l *Link, _ string) bool { return !l.Carrier }),
	ofLink(`link address of ([a-z][\w.-]*\d)`, `[0-9a-f:]{17}`, func(l *Link, v string) bool { return l.MAC == v }),
	ofLink(`address of (\S*\d)`, address+`(/\d+)?`, func(l *Link, v string) bool {
		v, _, _ = strings.Cut(v, "/")
		return slices.Contains(l.Addrs, parse(v))
	}),
	newReading(`link (\S+)`, `does not exist`, func(k *Kernel, s, _ []string) bool { return k.link(s[1]) == nil }),
	newReading(`address `+address, `missing|on none of its links`, func(k *Kernel, s, _ []string) bool {
		return !k.owns(parse(s[1]))
	}),
	newReading(`(?:route|way) (?:back )?to (?:its own pod )?`+address, `(?:via (\S+) )?dev ([^\s,]+).*`,
		func(k *Kernel, s, v []string) bool {
			to := parse(s[1])
			return v[2] == "lo" && k.owns(to) || slices.ContainsFunc(k.Routes, func(r Route) bool {
				// Without a gateway, the destination is the next hop.
				return r.Dst.Contains(to) && cmp.Or(r.Via, to) == cmp.Or(parse(v[1]), to) && r.Dev == v[2]
			})
		}),
	newReading(`ip rule`, `(\d+):.*`, func(k *Kernel, _, v []string) bool {
		return slices.ContainsFunc(k.Rules, func(priority int) bool { return strconv.Itoa(priority) == v[1] })
	}),
}

// parse returns the invalid address for text that is none.
func parse(text string) netip.Addr {
	addr, _ := netip.ParseAddr(text)
	return addr
}

func (k *Kernel) link(name string) *Link {
	if at := slices.IndexFunc(k.Links, func(l Link) bool { return l.Name == name }); at >= 0 {
		return &k.Links[at]
	}
	return nil
}

func (k *Kernel) owns(addr netip.Addr) bool {
	return slices.ContainsFunc(k.Links, func(l Link) bool { return slices.Contains(l.Addrs, addr) })
}

// comparison returns the test of an observed value; nil if it is of no form that can be compared.
func comparison(subject, value string) func(*Kernel) bool {
	for _, r := range readings {
		if s, v := r.subject.FindStringSubmatch(subject), r.value.FindStringSubmatch(value); s != nil && v != nil {
			return func(k *Kernel) bool { return r.holds(k, s, v) }
		}
	}
	return nil
}

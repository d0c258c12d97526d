package remedy

import (
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Value is text that adds neither a command nor an option to a command line. The zero Value is unknown, and so is the
// result of a constructor for an argument that is not valid.
type Value struct {
	items []string
	// needsQuotes is set if an item has characters that a shell interprets.
	needsQuotes bool
}

// IsKnown reports whether a command can use the value.
func (v Value) IsKnown() bool { return len(v.items) > 0 }

// Values are values by the names that templates use.
type Values map[string]Value

// With returns a copy in which other values replace those of the same name.
func (v Values) With(others Values) Values {
	all := make(Values, len(v)+len(others))
	maps.Copy(all, v)
	maps.Copy(all, others)
	return all
}

// literal is a constant of the source code: other packages cannot convert a variable to it.
type literal string

var (
	plainName = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]{0,252}$`)
	// oddDevice has no + or *, which are wildcards for firewalls, and no comma, which makes a list.
	oddDevice    = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.@#$&;|()<>=~^-]{0,14}$`)
	hardwareAddr = regexp.MustCompile(`^[0-9a-f]{2}(:[0-9a-f]{2}){5}$`)
	plainURL     = regexp.MustCompile(`^https?://[A-Za-z0-9][A-Za-z0-9.:-]*(/[A-Za-z0-9_./-]*)?$`)
	sysctlKey    = regexp.MustCompile(`^net([./][A-Za-z0-9_-]+){2,10}$`)
	label        = regexp.MustCompile(`^([a-z0-9][a-z0-9.-]*/)?[A-Za-z0-9][A-Za-z0-9_.-]*=[A-Za-z0-9_.-]*$`)
)

func valueIf(isValid bool, text string) Value {
	if !isValid {
		return Value{}
	}
	return Value{items: []string{text}}
}

// Name is the name of a node, host, pod, namespace, table, chain or the like.
func Name(name string) Value { return valueIf(plainName.MatchString(name), name) }

// Device is the name of a network device. One with special characters is quoted where that is enough.
func Device(name string) Value {
	v := valueIf(oddDevice.MatchString(name), name)
	v.needsQuotes = v.IsKnown() && !plainName.MatchString(name)
	return v
}

// Sysctl is the key of a network setting, as the program sysctl takes it.
func Sysctl(key string) Value { return valueIf(sysctlKey.MatchString(key), key) }

// Label selects the objects that have a label of Kubernetes.
func Label(key, value string) Value { return valueIf(label.MatchString(key+"="+value), key+"="+value) }

// URL is an HTTP address without a user, a query or special characters.
func URL(url string) Value { return valueIf(plainURL.MatchString(url), url) }

// Addr is an IP address. It drops the zone, which may be any text.
func Addr(addr netip.Addr) Value { return valueIf(addr.IsValid(), addr.WithZone("").String()) }

// Prefix is an address with a length. One that covers all addresses is unknown, so that no command admits them.
func Prefix(prefix netip.Prefix) Value { return valueIf(prefix.Bits() > 0, prefix.String()) }

// MAC is a hardware address.
func MAC(text string) Value { return valueIf(hardwareAddr.MatchString(text), text) }

// Number is a number. A negative one is unknown, since it would be an option.
func Number[T ~int | ~int32 | ~int64 | ~uint8 | ~uint16 | ~uint32](n T) Value {
	return valueIf(int64(n) >= 0, strconv.FormatInt(int64(n), 10))
}

// Words is a part of a command, in which a value replaces each %s. It is unknown if one of the values is, or needs
// quotes. The format may be empty.
func Words(format literal, values ...Value) Value {
	parts := strings.Split(string(format), "%s")
	if len(parts) != len(values)+1 {
		return Value{}
	}
	for i, v := range values {
		if len(v.items) != 1 || v.needsQuotes {
			return Value{}
		}
		parts[i] += v.items[0]
	}
	return valueIf(true, strings.Join(parts, ""))
}

// Each is a list: a fix that names it becomes a step for each item, and a check takes the first. It is unknown if it is
// empty, or an item is unknown. The lists of one step advance together.
func Each(values ...Value) (list Value) {
	for _, v := range values {
		if !v.IsKnown() {
			return Value{}
		}
		list.items, list.needsQuotes = append(list.items, v.items...), list.needsQuotes || v.needsQuotes
	}
	return list
}

// Join makes one value of several, and leaves out the empty ones. It is unknown where Words or Each would be.
func Join(separator literal, values ...Value) Value {
	list := Each(values...)
	items := slices.DeleteFunc(slices.Clone(list.items), func(item string) bool { return item == "" })
	return valueIf(list.IsKnown() && !list.needsQuotes, strings.Join(items, string(separator)))
}

// OfFamily returns the programs and the name of an address family.
func OfFamily(isIPv6 bool) Values {
	if isIPv6 {
		return Values{
			"ip": Words("ip -6"), "iptables": Words("ip6tables"), "family": Words("ipv6"),
		}
	}
	return Values{
		"ip": Words("ip"), "iptables": Words("iptables"), "family": Words("ipv4"),
	}
}

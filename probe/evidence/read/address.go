package read

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"netchecker/probe/evidence"
)

// ErrNoDefaultRoute says that there is no default route of the family, so that no interface is
// better than another.
var ErrNoDefaultRoute = errors.New("no default route")

// dumpTries is how often retryDump asks.
const dumpTries = 5

// retryDump repeats a dump that a change of the table interrupted. If the table never rests, it returns the last
// result: that may lack entries, but those in it are right.
func retryDump[T any](dump func() ([]T, error)) (list []T, err error) {
	for range dumpTries {
		if list, err = dump(); !errors.Is(err, netlink.ErrDumpInterrupted) {
			return list, err
		}
	}
	return list, nil
}

// DefaultAddress returns the address that this node is known by when nobody says otherwise, and
// the MTU of the interface that holds it: the interface of the default route with the best metric.
// The route's preferred source comes first, then the interface's first address of global scope.
func DefaultAddress(v6 bool) (netip.Addr, int, error) {
	family := netlink.FAMILY_V4
	if v6 {
		family = netlink.FAMILY_V6
	}
	routes, err := retryDump(func() ([]netlink.Route, error) { return netlink.RouteList(nil, family) })
	if err != nil {
		return netip.Addr{}, 0, fmt.Errorf("list routes: %w", err)
	}
	var last error
	for _, r := range defaults(routes) {
		addr, mtu, err := addressFor(r, family)
		if err == nil {
			return addr, mtu, nil
		}
		last = err
	}
	return netip.Addr{}, 0, cmp.Or(last, ErrNoDefaultRoute)
}

// OwnAddresses returns at most one address to advertise: DefaultAddress of IPv4, else of IPv6. With orFirst, a machine
// without a default route gets the first address of global scope on an interface with a carrier, again IPv4 first.
func OwnAddresses(orFirst bool) []netip.Addr {
	for _, v6 := range []bool{false, true} {
		if addr, _, err := DefaultAddress(v6); err == nil {
			return []netip.Addr{addr}
		}
	}
	if !orFirst {
		return nil
	}
	links, _ := retryDump(netlink.LinkList) // the caller reports that there is no address
	for _, family := range []int{netlink.FAMILY_V4, netlink.FAMILY_V6} {
		for _, l := range links {
			if l.Attrs().Flags&(net.FlagRunning|net.FlagLoopback) != net.FlagRunning {
				continue
			}
			if addr, _, err := addressFor(netlink.Route{LinkIndex: l.Attrs().Index}, family); err == nil {
				return []netip.Addr{addr}
			}
		}
	}
	return nil
}

// defaults picks the usable default routes, best metric first. A route over several gateways
// counts with the first.
func defaults(routes []netlink.Route) []netlink.Route {
	var out []netlink.Route
	for _, r := range routes {
		if r.Dst != nil {
			if ones, _ := r.Dst.Mask.Size(); ones != 0 || !r.Dst.IP.IsUnspecified() {
				continue
			}
		}
		if r.LinkIndex == 0 && len(r.MultiPath) > 0 {
			r.LinkIndex = r.MultiPath[0].LinkIndex
		}
		if r.LinkIndex != 0 { // else it is a blackhole or the like
			out = append(out, r)
		}
	}
	slices.SortStableFunc(out, func(a, b netlink.Route) int { return cmp.Compare(a.Priority, b.Priority) })
	return out
}

func addressFor(r netlink.Route, family int) (netip.Addr, int, error) {
	link, err := netlink.LinkByIndex(r.LinkIndex)
	if err != nil {
		return netip.Addr{}, 0, fmt.Errorf("link %d of the default route: %w", r.LinkIndex, err)
	}
	if addr, ok := netip.AddrFromSlice(r.Src); ok {
		return addr.Unmap(), link.Attrs().MTU, nil
	}
	addrs, err := retryDump(func() ([]netlink.Addr, error) { return netlink.AddrList(link, family) })
	if err != nil {
		return netip.Addr{}, 0, fmt.Errorf("addresses of %s: %w", link.Attrs().Name, err)
	}
	for _, a := range addrs {
		addr, ok := netip.AddrFromSlice(a.IP)
		if ok && a.Scope == int(netlink.SCOPE_UNIVERSE) && a.Flags&unusable == 0 {
			return addr.Unmap(), link.Attrs().MTU, nil
		}
	}
	return netip.Addr{}, 0, fmt.Errorf("%s has the default route but no address of global scope", link.Attrs().Name)
}

// unusable marks IPv6 addresses that change (temporary), are on their way out (deprecated), or are
// somebody else's (failed or unfinished duplicate detection).
const unusable = ifaTemporary | ifaDeprecated | ifaTentative | ifaDADFailed

// The flags of an address, from linux/if_addr.h. An IPv4 address with ifaTemporary is a secondary
// one, which comes after the primary anyway.
const (
	ifaTemporary  = 0x01
	ifaDADFailed  = 0x08
	ifaDeprecated = 0x20
	ifaTentative  = 0x40
)

// MTUOf returns the MTU in bytes of the interface that holds an address.
func MTUOf(addr netip.Addr) (int, error) {
	_, mtu, err := HolderOf(addr)
	return mtu, err
}

// HolderOf returns the name of the interface that holds an address, and its MTU in bytes.
func HolderOf(addr netip.Addr) (name string, mtu int, err error) {
	index, addr := 0, addr.Unmap().WithZone("")
	err = dumpAddrs(func() {}, func(a heldAddr) {
		if index == 0 && a.Addr() == addr {
			index = a.link
		}
	})
	if index == 0 {
		return "", 0, cmp.Or(err, fmt.Errorf("no interface holds %v", addr))
	}
	l, err := LinkAt(index)
	return l.Name, l.MTU, err
}

// LinkAt returns the link with an index, without its addresses. Its cost does not depend on the size of the node.
func LinkAt(index int) (l evidence.Link, err error) {
	c, err := dialNetlink(unix.NETLINK_ROUTE, time.Now().Add(patience))
	if err != nil {
		return l, err
	}
	defer c.close()
	request := make([]byte, ifInfoSize)
	binary.NativeEndian.PutUint32(request[4:], uint32(index))
	err = c.ask(unix.RTM_GETLINK, 0, request, func(_ uint16, b []byte) {
		if d := parseLink(b); d != nil {
			l = d.Link
		}
	})
	if err != nil {
		return l, fmt.Errorf("link %d: %w", index, err)
	}
	return l, nil
}

// patience bounds a question to the kernel that is no part of a reading.
const patience = 10 * time.Second

// heldAddr is an address of the link with an index.
type heldAddr struct {
	netip.Prefix
	link         int
	flags, scope byte
}

// dumpAddrs calls each for all addresses. If they keep changing some may be missing, but the others are right.
func dumpAddrs(reset func(), each func(heldAddr)) error {
	request := make([]byte, unix.SizeofIfAddrmsg)
	err := dump(time.Now().Add(patience), unix.RTM_GETADDR, request, reset, func(b []byte) {
		if link, prefix := parseAddr(b); prefix.IsValid() {
			each(heldAddr{prefix, link, b[2], b[3]})
		}
	})
	if err != nil && !errors.Is(err, errInterrupted) {
		return fmt.Errorf("list addresses: %w", err)
	}
	return nil
}

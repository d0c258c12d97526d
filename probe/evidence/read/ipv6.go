package read

import (
	"net/netip"

	"golang.org/x/sys/unix"
)

// IPv6Beside returns the stable IPv6 addresses of global scope on the interface that holds an address. Those with a
// prefix come first, since a single address may be a virtual IP that moves between nodes.
func IPv6Beside(addr netip.Addr) ([]netip.Addr, error) {
	holder := 0
	var stable []heldAddr
	err := dumpAddrs(func() { stable = nil }, func(a heldAddr) {
		if holder == 0 && a.Addr() == addr {
			holder = a.link
		}
		if a.Addr().Is6() && a.scope == unix.RT_SCOPE_UNIVERSE && a.flags&unusable == 0 {
			stable = append(stable, a)
		}
	})
	var prefixed, single []netip.Addr
	for _, a := range stable {
		switch {
		case a.link != holder:
		case a.IsSingleIP():
			single = append(single, a.Addr())
		default:
			prefixed = append(prefixed, a.Addr())
		}
	}
	return append(prefixed, single...), err
}

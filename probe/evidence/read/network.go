package read

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"netchecker/probe"
)

// Attachment is a host's place in one of its networks.
type Attachment struct {
	Addr netip.Addr
	// Device and Index name the interface that holds the address.
	Device string
	Index  int
}

// AttachmentTo returns the one address that this host has in a network. IPv6 addresses that change do not count.
func AttachmentTo(network netip.Prefix) (Attachment, error) {
	addrs, err := retryDump(func() ([]netlink.Addr, error) { return netlink.AddrList(nil, netlink.FAMILY_ALL) })
	if err != nil {
		return Attachment{}, fmt.Errorf("list addresses: %w", err)
	}
	var found []Attachment
	var texts []string
	for _, a := range addrs {
		addr, _ := netip.AddrFromSlice(a.IP)
		if addr = addr.Unmap(); !network.Contains(addr) || addr.Is6() && a.Flags&unusable != 0 {
			continue
		}
		link, err := netlink.LinkByIndex(a.LinkIndex)
		if err != nil {
			return Attachment{}, fmt.Errorf("link %d of %v: %w", a.LinkIndex, addr, err)
		}
		if link.Type() != "dummy" { // kube-ipvs0 holds the addresses of Services
			found = append(found, Attachment{addr, link.Attrs().Name, a.LinkIndex})
			texts = append(texts, fmt.Sprintf("%v on %s", addr, link.Attrs().Name))
		}
		if len(found) > 1 {
			slices.Sort(texts)
			return Attachment{}, fmt.Errorf("this host has several addresses in %v, %s and %s: want a network with one",
				network, texts[0], texts[1])
		}
	}
	if len(found) == 0 {
		return Attachment{}, fmt.Errorf("this host has no address in %v", network)
	}
	return found[0], nil
}

// IsReplaced reports whether the interface has been created anew. Sockets that are bound to the old one never work
// again.
func (a Attachment) IsReplaced() bool {
	link, err := netlink.LinkByName(a.Device)
	return err == nil && link.Attrs().Index != a.Index
}

// Route returns ENETUNREACH unless the kernel routes the attachment's packets for an address by its interface. It
// returns probe.ErrNotSent if it cannot ask.
func (a Attachment) Route(to netip.Addr) error {
	c, err := dialNetlink(unix.NETLINK_ROUTE, time.Now().Add(time.Second))
	if err != nil {
		return probe.ErrNotSent
	}
	defer c.close()
	own := &device{}
	own.Name = a.Device
	l, err := lookup(c, to, a.Addr, map[int]*device{a.Index: own})
	switch {
	case err != nil:
		return probe.ErrNotSent
	case l.Err != probe.CodeNone || l.Dev != a.Device:
		return unix.ENETUNREACH
	}
	return nil
}

package damage

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"netchecker/test/lab"
	"netchecker/test/oracle"
)

// ReadKernel reads the configuration of a namespace, without any code of the agents.
func ReadKernel(l *lab.Lab, namespace string) (*oracle.Kernel, error) {
	k := &oracle.Kernel{Sysctl: func(name string) string {
		var value []byte
		// As in sysctl(8), a slash stands for a dot in a device's name.
		file := "/proc/sys/" + strings.NewReplacer(".", "/", "/", ".").Replace(name)
		_ = l.Do(namespace, func() (err error) { // a setting that cannot be read has no value
			value, err = os.ReadFile(file)
			return err
		})
		return strings.TrimSpace(string(value))
	}}
	err := l.Do(namespace, func() error {
		devices, err := readLinks(k)
		return errors.Join(err, readRoutes(k, devices), readRules(k))
	})
	if err != nil {
		return k, fmt.Errorf("read %s: %w", namespace, err)
	}
	return k, nil
}

// readLinks also returns the names of the links by index.
func readLinks(k *oracle.Kernel) (map[int]string, error) {
	links, err := netlink.LinkList()
	if err != nil {
		return nil, err
	}
	devices := map[int]string{}
	for _, link := range links {
		a := link.Attrs()
		devices[a.Index] = a.Name
		addrs, err := netlink.AddrList(link, netlink.FAMILY_ALL)
		if err != nil {
			return nil, err
		}
		l := oracle.Link{Name: a.Name, MAC: a.HardwareAddr.String(), MTU: a.MTU,
			Up: a.RawFlags&unix.IFF_UP != 0, Carrier: a.RawFlags&unix.IFF_LOWER_UP != 0}
		for _, addr := range addrs {
			l.Addrs = append(l.Addrs, addrOf(addr.IP))
		}
		k.Links = append(k.Links, l)
	}
	return devices, nil
}

func readRoutes(k *oracle.Kernel, devices map[int]string) error {
	routes, err := netlink.RouteListFiltered(netlink.FAMILY_ALL, &netlink.Route{Table: unix.RT_TABLE_UNSPEC},
		netlink.RT_FILTER_TABLE)
	for _, r := range routes {
		if r.Dst != nil {
			bits, _ := r.Dst.Mask.Size()
			k.Routes = append(k.Routes, oracle.Route{
				Dst: netip.PrefixFrom(addrOf(r.Dst.IP), bits), Via: addrOf(r.Gw), Dev: devices[r.LinkIndex]})
		}
	}
	return err
}

func readRules(k *oracle.Kernel) error {
	ipv4, err4 := netlink.RuleList(netlink.FAMILY_V4)
	ipv6, err6 := netlink.RuleList(netlink.FAMILY_V6)
	for _, r := range append(ipv4, ipv6...) {
		k.Rules = append(k.Rules, max(r.Priority, 0))
	}
	return errors.Join(err4, err6)
}

func addrOf(ip net.IP) netip.Addr {
	addr, _ := netip.AddrFromSlice(ip)
	return addr.Unmap()
}

package read

import (
	"encoding/binary"

	"golang.org/x/sys/unix"

	"netchecker/probe/evidence"
)

// The attributes with the port of FOU, from linux/if_tunnel.h. It is 0 for a tunnel without FOU.
const iptunEncapPort, greEncapPort = 18, 17

// portAttributes have the UDP port in IFLA_INFO_DATA, by the kind of link. That of vxlan is in evidence.VXLAN.
var portAttributes = map[string]uint16{
	"geneve": unix.IFLA_GENEVE_PORT, "bareudp": unix.IFLA_BAREUDP_PORT,
	"ipip": iptunEncapPort, "sit": iptunEncapPort, "ip6tnl": iptunEncapPort,
	"gre": greEncapPort, "ip6gre": greEncapPort,
}

// tunnelPort returns the port in the IFLA_INFO_DATA of a link, or 0.
func tunnelPort(kind string, data []byte) uint16 {
	if attribute, hasPort := portAttributes[kind]; hasPort {
		if value := field(data, attribute); len(value) >= 2 {
			return binary.BigEndian.Uint16(value)
		}
	}
	return 0
}

func tunnelPorts(kept []evidence.Link, links map[int]*device) (list []evidence.TunnelPort) {
	for i := range kept {
		if d := links[kept[i].Index]; d.tunnelPort != 0 {
			list = append(list, evidence.TunnelPort{Dev: d.Name, Port: d.tunnelPort})
		}
	}
	return list
}

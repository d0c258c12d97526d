package evidence

import "net/netip"

// The limits of IPVS in a snapshot.
const (
	MaxVirtualServers = 16
	MaxDestinations   = 32 // of one virtual server
)

// The sysctls of IPVS that kube-proxy sets to 1.
const (
	// IPVSConntrack keeps the conntrack entries of balanced connections, which masquerading needs.
	IPVSConntrack = "net.ipv4.vs.conntrack"
	// IPVSExpireNoDest ends a flow whose destination was removed. Without it, the flow's packets are dropped.
	IPVSExpireNoDest = "net.ipv4.vs.expire_nodest_conn"
	// IPVSExpireQuiescent ends the session affinity to a destination of weight 0.
	IPVSExpireQuiescent = "net.ipv4.vs.expire_quiescent_template"
)

// ServicePort is one port of a Service address.
type ServicePort struct {
	Address netip.AddrPort
	IsUDP   bool
}

// String returns the port as "UDP 10.96.0.10:53".
func (p ServicePort) String() string {
	if p.IsUDP {
		return "UDP " + p.Address.String()
	}
	return "TCP " + p.Address.String()
}

// VirtualServer is what IPVS has for a port of a Service.
type VirtualServer struct {
	ServicePort
	// Exists is false if the whole table was read and has no such virtual server.
	Exists bool
	// Destinations get new connections. LeftOut counts those beyond MaxDestinations.
	Destinations []netip.AddrPort
	LeftOut      int
	// Draining counts the destinations of weight 0, which only keep their connections.
	Draining int
}

// VirtualServer returns nil if the agent did not look for the port, or could not read far enough.
func (s *Snapshot) VirtualServer(port ServicePort) *VirtualServer {
	for i := range s.orEmpty().VirtualServers {
		if s.VirtualServers[i].ServicePort == port {
			return &s.VirtualServers[i]
		}
	}
	return nil
}

func (w *wire) virtualServer(v *VirtualServer) {
	w.addrPort(&v.Address)
	w.flags(&v.IsUDP, &v.Exists)
	w.count(&v.LeftOut)
	w.count(&v.Draining)
	list(w, &v.Destinations, (*wire).addrPort)
	if w.writing && len(v.Destinations) == 0 {
		w.b = append(w.b, 0)
	}
}

func (w *wire) addrPort(a *netip.AddrPort) {
	addr, port := a.Addr(), a.Port()
	w.addr(&addr)
	number(w, &port)
	if !w.writing {
		*a = netip.AddrPortFrom(addr, port)
	}
}

package diagnose

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
	"netchecker/probe/evidence"
	"netchecker/test/oracle"
	"netchecker/test/support/sweep"
)

// damage is something wrong at a hop of the packets that the sick node sends to others, or that others send to it.
type damage struct {
	name string
	do   func(at place, s *evidence.Snapshot)
	// isOnOthers is set if all other nodes are damaged, not the sick one.
	isOnOthers bool
	// path says which paths suffer.
	path func(from, to place) (effect, bool)
	// hops lose the packets. causes name the damage, and effects a true consequence; any other cause is false.
	hops, causes, effects string
}

// onSick is damage of what the host agent of the sick node reads, onOthers of what all others read.
func onSick(do func(s *evidence.Snapshot)) func(at place, s *evidence.Snapshot) {
	return func(at place, s *evidence.Snapshot) {
		if hostOf(at, sick) {
			do(s)
		}
	}
}

func onOthers(do func(s *evidence.Snapshot)) func(at place, s *evidence.Snapshot) {
	return func(at place, s *evidence.Snapshot) {
		if at.network == mesh.Host && at.node != sick {
			do(s)
		}
	}
}

func podOfSick(do func(s *evidence.Snapshot)) func(at place, s *evidence.Snapshot) {
	return func(at place, s *evidence.Snapshot) {
		if at == (place{sick, mesh.Pod}) {
			do(s)
		}
	}
}

func cutPods(from, to place) (effect, bool) {
	return dies(true, true), forwardingHit(sick, from, to) || from.node == sick && to.node == sick
}

func eachRoute(s *evidence.Snapshot, is func(*evidence.Route) bool, do func(*evidence.Route)) {
	for i := range s.Routes {
		if is(&s.Routes[i]) {
			do(&s.Routes[i])
		}
	}
}

func toPods(r *evidence.Route) bool { return r.Dev == "flannel.1" }
func toSick(r *evidence.Route) bool { return r.Dst == podNet(sick) }

// outward is a tunnel that carries nothing from the sick node.
func outward(from, to place) (effect, bool) {
	return dies(from.node == sick, to.node == sick), touches(from, to, sick) && kindIs(from, to, pp, hp)
}

func damagesOfHops() []damage {
	const (
		gone     = "route_missing routes_withdrawn overlay_routes_missing overlay_peers_missing"
		astray   = "routing outer_route fabric"
		podsLink = "source_pod into_node delivery destination_pod"
	)
	inward := toward(sick)
	routes := func(is func(*evidence.Route) bool, do func(*evidence.Route)) func(*evidence.Snapshot) {
		return func(s *evidence.Snapshot) { eachRoute(s, is, do) }
	}
	without := func(is func(*evidence.Route) bool) func(*evidence.Snapshot) {
		return func(s *evidence.Snapshot) { dropRoutes(s, func(r evidence.Route) bool { return is(&r) }) }
	}
	blackhole := func(r *evidence.Route) { r.Type, r.Dev = evidence.RouteBlackhole, "" }
	elsewhere := func(r *evidence.Route) { r.Dev, r.Via = "eth0", hostAddr(200) }
	neighbor := func(n evidence.Neighbor) func(*evidence.Snapshot) {
		return func(s *evidence.Snapshot) { s.Neighbors = append(s.Neighbors, n) }
	}
	return []damage{
		{name: "routes to others gone", do: onSick(without(toPods)), path: outward, hops: astray, causes: gone},
		{name: "routes to others are blackholes", do: onSick(routes(toPods, blackhole)), path: outward,
			hops: "routing", causes: "route_blackholed"},
		{name: "routes to others lead elsewhere", do: onSick(routes(toPods, elsewhere)), path: outward,
			hops: astray, causes: "route_wrong pod_cidr_overlaps_lan", effects: "overlay_routes_missing"},
		{name: "neighbours of the tunnel gone", do: onSick(func(s *evidence.Snapshot) {
			dropNeighbors(s, func(n evidence.Neighbor) bool { return n.Dev == "flannel.1" })
		}), path: outward, hops: "encapsulation", causes: "overlay_peers_missing neighbor_entry_missing"},
		{name: "entries of the tunnel gone", do: onSick(func(s *evidence.Snapshot) { s.FDB = nil }), path: outward,
			hops: "encapsulation", causes: "overlay_peers_missing fdb_entry_missing"},
		{name: "entries of the tunnel point elsewhere", do: onSick(func(s *evidence.Snapshot) {
			for i := range s.FDB {
				s.FDB[i].Dst = hostAddr(200)
			}
		}), path: outward, hops: "encapsulation outer_route fabric", causes: "vtep_address_wrong"},
		{name: "tunnel down", do: onSick(func(s *evidence.Snapshot) { s.Link("flannel.1").Up = false }),
			path: outward, hops: "encapsulation arrival", causes: "overlay_device_down"},
		{name: "tunnel with another port",
			do:   onSick(func(s *evidence.Snapshot) { s.Link("flannel.1").VXLAN.Port = 4789 }),
			path: outward, hops: "encapsulation arrival", causes: "vxlan_port_mismatch", isOnOthers: true},
		{name: "checksums", do: onOthers(func(s *evidence.Snapshot) { grow(s, evidence.UDPInCsumErrors, 80) }),
			path: outward, hops: "encapsulation outer_route arrival", causes: "tunnel_checksum", isOnOthers: true},
		{name: "routes of others to it gone", do: onOthers(without(toSick)), isOnOthers: true, path: inward,
			hops: astray, causes: gone},
		{name: "routes of others to it are blackholes", do: onOthers(routes(toSick, blackhole)), isOnOthers: true,
			path: inward, hops: "routing", causes: "route_blackholed"},
		{name: "routes of others to it lead elsewhere", do: onOthers(routes(toSick, elsewhere)), isOnOthers: true,
			path: inward, hops: astray, causes: "route_wrong pod_cidr_overlaps_lan"},
		{name: "entries of others for it point elsewhere", do: onOthers(func(s *evidence.Snapshot) {
			for i := range s.FDB {
				if s.FDB[i].Dst == hostAddr(sick) {
					s.FDB[i].Dst = hostAddr(200)
				}
			}
		}), isOnOthers: true, path: inward, hops: "encapsulation outer_route fabric", causes: "vtep_address_wrong"},
		{name: "forwarding off for the tunnel",
			do:   onSick(func(s *evidence.Snapshot) { s.Sysctls["net.ipv4.conf.flannel/1.forwarding"] = 0 }),
			path: forwarding, hops: "arrival delivery", causes: "ip_forward_off"},
		{name: "forwarding off", do: onSick(func(s *evidence.Snapshot) { s.Sysctls["net.ipv4.ip_forward"] = 0 }),
			path: forwarding, hops: "into_node routing arrival delivery", causes: "ip_forward_off"},
		{name: "the pods' bridge down", do: onSick(func(s *evidence.Snapshot) { s.Link("cni0").Up = false }),
			path: cutPods, hops: podsLink, causes: "bridge_down"},
		{name: "the pod does not answer ARP",
			do:   onSick(neighbor(evidence.Neighbor{IP: podAddr(sick), Dev: "cni0", State: evidence.NeighborFailed})),
			path: cutPods, hops: podsLink, causes: "pod_link_down neighbor_unresolved"},
		{name: "another pod has the address", do: onSick(neighbor(evidence.Neighbor{
			IP: podAddr(sick), MAC: macOf(7, 7), Dev: "cni0", State: evidence.NeighborReachable,
		})), path: cutPods, hops: podsLink, causes: "duplicate_pod_ip neighbor_wrong"},
		{name: "the pod lost its address", do: podOfSick(func(s *evidence.Snapshot) { s.Links[0].Addrs = nil }),
			causes: "pod_address_missing", path: cutPods, hops: podsLink},
		{name: "the pod has no route", do: podOfSick(func(s *evidence.Snapshot) {
			for i := range s.Lookups {
				s.Lookups[i] = evidence.Lookup{Dst: s.Lookups[i].Dst, Err: probe.CodeNetUnreachable}
			}
		}), path: cutPods, hops: "source_pod destination_pod", causes: "route_missing"},
		{name: "the tunnel has no socket", do: onSick(func(s *evidence.Snapshot) { s.Listeners = s.Listeners[1:] }),
			path: inward, hops: "arrival", causes: "overlay_device_down"},
		{name: "the node drops the tunnel's packets", do: onSick(func(s *evidence.Snapshot) { vanish(s, 400) }),
			path: inward, hops: "arrival", causes: "vxlan_port_blocked host_firewall_drops"},
		{name: "the fabric drops the tunnel's packets", do: func(place, *evidence.Snapshot) {},
			path: inward, hops: "fabric", causes: "vxlan_port_blocked underlay_filtered policy_or_filter"},
	}
}

// truth describes the damage for the oracle.
func (d *damage) truth(w *world) oracle.Damage {
	truth := oracle.Damage{Nodes: []string{w.names[sick]}, Hops: strings.Fields(d.hops),
		Causes: strings.Fields(d.causes), Effects: strings.Fields(d.effects)}
	if d.isOnOthers {
		truth.Nodes = w.names
	}
	return truth
}

// kernel returns the true configuration of a namespace. The pods of a world have lookups in place of routes.
func (w *world) kernel(node string, inPod bool) *oracle.Kernel {
	at := place{slices.Index(w.names, node), mesh.Host}
	if inPod {
		at.network = mesh.Pod
	}
	s := w.snapshotOf(at)
	k := &oracle.Kernel{Sysctl: func(name string) string {
		if value, isSet := s.Sysctls[name]; isSet {
			return fmt.Sprint(value)
		}
		return ""
	}}
	for _, l := range s.Links {
		link := oracle.Link{Name: l.Name, MAC: l.MAC.String(), Up: l.Up, Carrier: l.LowerUp, MTU: int(l.MTU)}
		for _, p := range l.Addrs {
			link.Addrs = append(link.Addrs, p.Addr())
		}
		k.Links = append(k.Links, link)
	}
	for _, r := range s.Routes {
		k.Routes = append(k.Routes, oracle.Route{Dst: r.Dst, Via: r.Via, Dev: r.Dev})
	}
	for _, l := range s.Lookups {
		if inPod {
			k.Routes = append(k.Routes, oracle.Route{Dst: netip.PrefixFrom(l.Dst, 32), Via: l.Via, Dev: l.Dev})
		}
	}
	for _, r := range s.Rules {
		k.Rules = append(k.Rules, int(r.Priority))
	}
	return k
}

// results returns the true state of every probe.
func (w *world) results() (list []oracle.Result) {
	for from := range w.agents {
		for to := range w.agents {
			if from == to {
				continue
			}
			for kind, s := range w.status(from, to, time.Minute) {
				list = append(list, oracle.Result{State: s.State.String(), Selector: oracle.Selector{
					Path: mesh.KindOf(from.network, to.network).String(), Family: "ipv4",
					Source: w.names[from.node], Destination: w.names[to.node], Probe: probe.Kind(kind).String(),
				}})
			}
		}
	}
	return list
}

// judge does the damage and passes the findings of each second to the oracle, as JSON.
func (w *world) judge(d *damage) oracle.Verdict {
	trial := oracle.Trial{Nodes: w.names, Kernel: w.kernel, Damage: []oracle.Damage{d.truth(w)}}
	w.inject(fault{path: d.path, evidence: d.do})
	for range 14 {
		var open []oracle.Finding
		text, err := json.Marshal(w.run(time.Second))
		if err := errors.Join(err, json.Unmarshal(text, &open)); err != nil {
			w.t.Fatal(err)
		}
		trial.Observe(w.now.Sub(epoch), w.results(), open)
	}
	if open := trial.Open(); len(open) != 1 || !slices.Contains(open[0].Location.Nodes, w.names[sick]) {
		w.t.Errorf("want one finding about %s, got %+v", w.names[sick], open)
	}
	return trial.Verdict()
}

func TestRandomDamage(t *testing.T) { judgeDamage(t, 0, 1) }

func TestRandomDamage_Sweep(t *testing.T) {
	sweep.Only(t)
	judgeDamage(t, 1, 6)
}

// judgeDamage does each damage in clusters whose size, and whose agents without evidence, follow from seeds.
func judgeDamage(t *testing.T, fromSeed, toSeed uint64) {
	var totals oracle.Totals
	for i, d := range damagesOfHops() {
		for seed := fromSeed; seed < toSeed; seed++ {
			t.Run(fmt.Sprintf("%s/seed%d", d.name, seed), func(t *testing.T) {
				rng := rand.New(rand.NewPCG(seed, uint64(i)))
				w := newWorld(t, 4+rng.IntN(6), nil)
				w.evidence = true
				if share := rng.IntN(3); share > 0 {
					w.tells = func(at place) bool { return at.node == sick || (at.node*7+int(at.network))%4 != share }
				}
				v := w.start().judge(&d)
				totals.Add(v)
				if !v.Located {
					t.Error(v)
				}
				for _, e := range v.Errors {
					t.Errorf("%s: %s; in %q", e.Rule, e.Detail, e.Summary)
				}
			})
		}
	}
	t.Log(totals)
}

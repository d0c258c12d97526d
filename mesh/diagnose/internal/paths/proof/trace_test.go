package proof

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
)

// fabric is a network of racks, each with a leaf router, and spines between them.
type fabric struct {
	racks, spines, perRack int
	// drops says whether a flow of a direction is lost between two routers, or in the first one.
	drops func(from, to netip.Addr, d direction, flow int) bool
	// sees changes what a sender hears of the routers that its packets came to.
	sees func(d direction, routers []netip.Addr)
	rng  *rand.Rand
}

func leafAt(rack int) netip.Addr   { return netip.AddrFrom4([4]byte{10, 0, 7, byte(rack)}) }
func spineAt(spine int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 9, byte(spine)}) }

// traces are what all agents say who see dead flows: three dead ones and three others of each pair. Both ends of a pair
// see them, since answers go the other way.
func (f *fabric) traces() (r flowRoutes) {
	nodes := f.racks * f.perRack
	dead, living := map[direction][]flowRoute{}, map[direction][]flowRoute{}
	for i := range nodes * nodes * 16 {
		d := direction{i / 16 / nodes, i / 16 % nodes}
		one, isDead := f.follow(d)
		if f.sees != nil {
			f.sees(d, one.routers)
		}
		if !isDead {
			living[d] = append(living[d], one)
			continue
		}
		for n := len(one.routers); n > 0 && !one.routers[n-1].IsValid(); n-- {
			one.routers = one.routers[:n-1]
		}
		dead[d] = append(dead[d], one)
	}
	for i := range nodes * nodes {
		d := direction{i / nodes, i % nodes}
		r.dead = append(r.dead, dead[d][:min(3, len(dead[d]))]...)
		if len(dead[d])+len(dead[direction{d.to, d.from}]) > 0 {
			r.living = append(r.living, living[d][:min(3, len(living[d]))]...)
		}
	}
	return r
}

// follow sends one flow.
func (f *fabric) follow(d direction) (route flowRoute, isDead bool) {
	a, b := d.from/f.perRack, d.to/f.perRack
	way := []netip.Addr{leafAt(a)}
	if a == b {
		return flowRoute{direction: d}, false
	}
	way = append(way, spineAt(f.rng.IntN(f.spines)), leafAt(b))
	flow := f.rng.IntN(1 << 16)
	for i := range way {
		next := netip.Addr{}
		if i+1 < len(way) {
			next = way[i+1]
		}
		if f.drops(way[i], next, d, flow) {
			return flowRoute{d, slices.Clone(way[:i+1])}, true
		}
	}
	return flowRoute{d, way}, false
}

func TestTheRouterBehindWhichFlowsAreLostIsFound(t *testing.T) {
	const runs = 40
	none := netip.Addr{}
	link := func(x, y netip.Addr) func(netip.Addr, netip.Addr, direction, int) bool {
		return func(from, to netip.Addr, _ direction, _ int) bool { return from == x && to == y }
	}
	some := func(x netip.Addr) func(netip.Addr, netip.Addr, direction, int) bool {
		return func(from, _ netip.Addr, _ direction, flow int) bool { return from == x && flow%8 == 0 }
	}
	silent := func(x netip.Addr) func(direction, []netip.Addr) {
		return func(_ direction, routers []netip.Addr) {
			for i := range routers {
				if routers[i] == x {
					routers[i] = none
				}
			}
		}
	}
	for _, c := range []struct {
		name     string
		drops    func(from, to netip.Addr, d direction, flow int) bool
		sees     func(d direction, routers []netip.Addr)
		at, next netip.Addr
	}{
		{"a link up is dead", link(leafAt(1), spineAt(0)), nil, leafAt(1), spineAt(0)},
		{"a link down is dead", link(spineAt(1), leafAt(2)), nil, spineAt(1), leafAt(2)},
		{"so is what the spine says to that rack", link(spineAt(1), leafAt(2)),
			func(d direction, routers []netip.Addr) {
				if i := slices.Index(routers, spineAt(1)); i >= 0 && d.from/2 == 2 {
					routers[i] = none
				}
			}, spineAt(1), none},
		{"a spine drops some flows", some(spineAt(1)), nil, spineAt(1), none},
		{"a link up drops some flows", func(from, to netip.Addr, _ direction, flow int) bool {
			return from == leafAt(1) && to == spineAt(0) && flow%8 == 0
		}, nil, leafAt(1), none},
		{"a spine is dead", func(_, to netip.Addr, _ direction, _ int) bool { return to == spineAt(0) },
			nil, none, none},
		{"two links are dead", func(from, to netip.Addr, _ direction, _ int) bool {
			return from == leafAt(1) && to == spineAt(0) || from == spineAt(1) && to == leafAt(2)
		}, nil, none, none},
		{"the router behind it is silent", link(spineAt(1), leafAt(2)), silent(spineAt(1)), none, none},
		{"a router elsewhere is silent", link(spineAt(1), leafAt(2)), silent(spineAt(0)), none, none},
		{"all are silent", link(spineAt(1), leafAt(2)), func(_ direction, routers []netip.Addr) { clear(routers) },
			none, none},
		{"all leaves have the gateway's address, and a spine is dead",
			func(_, to netip.Addr, _ direction, _ int) bool { return to == spineAt(0) },
			func(d direction, routers []netip.Addr) {
				for i := range routers { // each link of a spine has an address of its own
					if i == 0 {
						routers[i] = leafAt(99)
					} else if i == 1 {
						routers[i] = netip.AddrFrom4([4]byte{10, 1, byte(d.from / 2), routers[i].As4()[3]})
					}
				}
			}, none, none},
		{"only one sender says so", func(from, to netip.Addr, d direction, _ int) bool {
			return d.from == 2 && from == leafAt(1) && to == spineAt(0)
		}, nil, none, none},
	} {
		t.Run(c.name, func(t *testing.T) {
			found := 0
			for seed := range uint64(runs) {
				f := &fabric{4, 2, 2, c.drops, c.sees, rand.New(rand.NewPCG(seed, 1))}
				r := f.traces()
				at, next := r.heard().lastRouter()
				if at.IsValid() && at != c.at || next.IsValid() && next != c.next {
					t.Fatalf("seed %d: %v -> %v, want %v -> %v", seed, at, next, c.at, c.next)
				}
				if at == c.at && next == c.next {
					found++
				}
			}
			if found < runs*9/10 {
				t.Errorf("found in %d of %d runs", found, runs)
			}
		})
	}
}

// TestNoRouterIsBlamedByNoise has routers that now and then say nothing, that send each packet by another route, and
// an agent that makes up all it says.
func TestNoRouterIsBlamedByNoise(t *testing.T) {
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 2))
		f := &fabric{2 + rng.IntN(4), 1 + rng.IntN(4), 1 + rng.IntN(3), nil, nil, rng}
		bad, towards := spineAt(rng.IntN(f.spines)), leafAt(rng.IntN(f.racks))
		f.drops = func(from, to netip.Addr, _ direction, _ int) bool { return from == bad && to == towards }
		liar, noise := -1, rng.IntN(3)
		if noise == 2 {
			liar = rng.IntN(f.racks * f.perRack)
		}
		f.sees = func(d direction, routers []netip.Addr) {
			for i := range routers {
				switch {
				case noise == 0 && rng.IntN(6) == 0:
					routers[i] = netip.Addr{}
				case noise == 1 && routers[i].As4()[2] == 9:
					routers[i] = spineAt(rng.IntN(f.spines))
				case d.from == liar:
					routers[i] = leafAt(50 + rng.IntN(2))
				}
			}
		}
		r := f.traces()
		if at, next := r.heard().lastRouter(); at.IsValid() && at != bad || next.IsValid() && next != towards {
			t.Errorf("seed %d, noise %d: %v -> %v, want %v -> %v\n%v", seed, noise, at, next, bad, towards, r.dead)
		}
	}
}

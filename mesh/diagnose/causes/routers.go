package causes

import (
	"net/netip"
	"slices"
)

// flowRoute is the trace of one flow between the hosts of two nodes.
type flowRoute struct {
	direction
	// routers are those that packets came to, nearest first; the zero Addr is one that does not say so.
	routers []netip.Addr
}

// flowRoutes are those of flows of which nothing arrives, and of others.
type flowRoutes struct{ dead, living []flowRoute }

const (
	// leastDead is how many dead flows must agree on a router, of two senders at least: what one node says of its own
	// packets nobody else can confirm.
	leastDead = 3
	// enough is how many living flows must have passed a router, for each way onward that it may have, before it means
	// anything that none took one of them.
	enough = 5
)

// isSilent reports whether packets pass a router that does not say so. The last one that answers is then not the last
// one that they come to.
func (r *flowRoutes) isSilent() bool {
	h := r.heard()
	return len(h.dead)+len(h.living) < len(r.dead)+len(r.living)
}

// heard is what those senders say who hear all routers on the way. A link that is dead in one direction also loses what
// the routers before it say to the nodes behind it.
func (r *flowRoutes) heard() *flowRoutes {
	unanswered := map[int]bool{}
	for _, f := range slices.Concat(r.dead, r.living) {
		if slices.Contains(f.routers, netip.Addr{}) {
			unanswered[f.from] = true
		}
	}
	isUnanswered := func(f flowRoute) bool { return unanswered[f.from] }
	return &flowRoutes{
		dead:   slices.DeleteFunc(slices.Clone(r.dead), isUnanswered),
		living: slices.DeleteFunc(slices.Clone(r.living), isUnanswered),
	}
}

// lastRouter is the one that all dead flows come to and no further, while others pass it or take another one in its
// place; the zero Addr where there is no such. next is the router that comes next for them, where that is certain. All
// routers must be heard.
func (r *flowRoutes) lastRouter() (at, next netip.Addr) {
	if len(r.dead) < leastDead {
		return at, next
	}
	from := map[int]bool{}
	for _, f := range r.dead {
		n := len(f.routers)
		if n == 0 || at.IsValid() && f.routers[n-1] != at || slices.Contains(f.routers[:n-1], f.routers[n-1]) {
			return netip.Addr{}, next
		}
		at = f.routers[n-1]
		from[f.from] = true
	}
	if len(from) < 2 || r.passing(at) == 0 && r.avoiding(at) < enough || !r.isOne(at) {
		return netip.Addr{}, next
	}
	return at, r.unused(at)
}

// passing counts the living flows that pass a router.
func (r *flowRoutes) passing(at netip.Addr) (n int) {
	for _, f := range r.living {
		if slices.Contains(f.routers, at) {
			n++
		}
	}
	return n
}

// avoiding counts the living flows that go further between the same nodes as dead ones, by other routers.
func (r *flowRoutes) avoiding(at netip.Addr) (n int) {
	for _, f := range r.living {
		isBeside := func(d flowRoute) bool { return d.direction == f.direction && len(d.routers) < len(f.routers) }
		if !slices.Contains(f.routers, at) && slices.ContainsFunc(r.dead, isBeside) {
			n++
		}
	}
	return n
}

// isOne reports whether an address is that of one router. All first routers of a fabric may have the same, the default
// gateway's: that of two senders is one if living flows of both go on from it to the same next one.
func (r *flowRoutes) isOne(at netip.Addr) bool {
	var common map[netip.Addr]bool
	for _, d := range r.dead {
		if d.routers[0] != at {
			continue
		}
		next := map[netip.Addr]bool{}
		for _, f := range r.living {
			if f.from == d.from && len(f.routers) > 1 && f.routers[0] == at && (common == nil || common[f.routers[1]]) {
				next[f.routers[1]] = true
			}
		}
		if len(next) == 0 {
			return false
		}
		common = next
	}
	return true
}

// unused is the router behind another one to which that sends none of the living flows. Packets come from it the other
// way, and it stands where the next one must stand for the dead flows.
func (r *flowRoutes) unused(at netip.Addr) (next netip.Addr) {
	places := r.behind()
	onward := 0
	for _, f := range r.living {
		if i := slices.Index(f.routers, at); i >= 0 && i+1 < len(f.routers) {
			onward++
		}
	}
	unused := slices.DeleteFunc(slices.Clone(places), func(a netip.Addr) bool {
		return r.follows(at, a) || !r.follows(a, at)
	})
	if len(unused) != 1 || onward < enough*len(places) {
		return netip.Addr{}
	}
	return unused[0]
}

// behind are the routers that living flows between the same nodes, either way, have where the next one of a dead flow
// would be.
func (r *flowRoutes) behind() (list []netip.Addr) {
	type place struct {
		direction
		at int
	}
	next := map[place]bool{}
	for _, d := range r.dead {
		for _, f := range r.living {
			if rest := len(f.routers) - len(d.routers); f.direction == d.direction && rest > 0 {
				next[place{d.direction, len(d.routers)}] = true
				next[place{direction{d.to, d.from}, rest - 1}] = true
			}
		}
	}
	for _, f := range r.living {
		for i, a := range f.routers {
			if next[place{f.direction, i}] && !slices.Contains(list, a) {
				list = append(list, a)
			}
		}
	}
	return list
}

// follows reports whether some living flow goes from one router to the other.
func (r *flowRoutes) follows(from, to netip.Addr) bool {
	return slices.ContainsFunc(r.living, func(f flowRoute) bool {
		i := slices.Index(f.routers, from)
		return i >= 0 && i+1 < len(f.routers) && f.routers[i+1] == to
	})
}

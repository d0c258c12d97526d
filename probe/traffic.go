package probe

import (
	"net/netip"
	"time"
)

// DefaultBudget is the traffic budget of an agent in bytes per second: its regular probes, its service checks and
// their replies.
const DefaultBudget = 22_000

// Zone says where a target is, seen from the agent. Clouds charge for traffic between zones.
type Zone uint8

const (
	// ZoneUnknown means that one of the two nodes has no zone. Such a target is probed like one in the same zone.
	ZoneUnknown Zone = iota
	// ZoneSame is the agent's own zone, or its own node.
	ZoneSame
	// ZoneOther is any other zone.
	ZoneOther
	// Zones is the number of values.
	Zones = 3
)

// String returns the value of the metric label.
func (z Zone) String() string { return [Zones]string{"unknown", "same", "other"}[z%Zones] }

// shares divide the budget among the kinds. At an MTU of 1500 the default budget pays for 69 udp probes a second and
// 1.5 of each other kind. An unused share goes to no other kind, so jumbo frames make the mtu probe rarer and cost
// nothing more.
var shares = [Kinds]float64{UDP: 0.68, MTU: 0.112, TCP: 0.128, ICMP: 0.011}

// serviceShare is the rest of the budget.
const serviceShare = 0.069

// ServiceBudget returns the bytes per second that the budget reserves for service checks, and those that the regular
// probes of the present targets leave unused. Both are 0 without a budget.
func (e *Engine) ServiceBudget() (reserved, spare float64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	reserved = serviceShare * float64(e.cfg.Budget)
	spare = float64(e.cfg.Budget) - reserved
	for _, t := range e.order {
		for _, k := range AllKinds() {
			if period := e.period(t, k); period > 0 {
				spare -= t.cost(k) / period.Seconds()
			}
		}
	}
	return reserved, max(spare, 0)
}

const (
	// fullShareTargets is the number of targets from which mtu, tcp and icmp use their whole share. Smaller meshes use
	// a proportional part.
	fullShareTargets = 8
	// otherZoneFactor is how many times longer the interval is between zones.
	otherZoneFactor = 2
	// largeEvery is the ratio of all tcp probes to those with a body of bigBody bytes.
	largeEvery = 8
)

// wireBytes returns the IP bytes of a probe with a payload of the given length: those that are sent in any case, and
// those that follow if the target answers. For tcp they are estimates: the kernel chooses segments and options.
func wireBytes(k Kind, length int, to netip.Addr) (request, rest int) {
	headers := Headers(to)
	switch k {
	case ICMP:
		return icmpData + headers, icmpData + headers
	case TCP:
		const (
			segment   = 1400
			tcpExtra  = 24  // a TCP header with timestamps is this much longer than that of UDP
			synExtra  = 8   // further options of SYN and SYN-ACK
			httpHeads = 137 // of request and response
		)
		header := headers + tcpExtra
		packets := 6 + 2*(length/segment) // ACK, request, ACK, response, ACK, RST; further segments and their ACKs
		return header + synExtra, header + synExtra + packets*header + httpHeads + length + PacketSize
	}
	return length + headers, PacketSize + headers
}

// cost returns the mean IP bytes of an answered probe of kind k.
func (t *target) cost(k Kind) float64 {
	total := func(length int) float64 {
		request, rest := wireBytes(k, length, t.Addr.Addr())
		return float64(request + rest)
	}
	switch {
	case t.probes[k].off:
		return 0
	case k == MTU:
		const step = 1536 // rounding up gives pod and host agents the same period, which keeps them in phase
		return total((int(t.Bytes)+step-1)/step*step - Headers(t.Addr.Addr()))
	case k == TCP:
		return (total(bigBody) + (largeEvery-1)*total(PacketSize)) / largeEvery
	}
	return total(PacketSize)
}

// intervals returns how often a kind can probe targets in the own zone (near) and in others (far) with share bytes a
// second, where one probe of each target costs nearBytes and farBytes in all. Neither is shorter than least.
func intervals(nearBytes, farBytes, share float64, least time.Duration) (near, far time.Duration) {
	seconds := func(s float64) time.Duration { return max(least, time.Duration(s*float64(time.Second))) }
	near = seconds((nearBytes + farBytes/otherZoneFactor) / share)
	switch {
	case farBytes == 0:
		return near, near
	case near > least:
		return near, otherZoneFactor * near
	}
	return near, seconds(farBytes / (share - nearBytes/least.Seconds()))
}

// countRequest counts the first packet of the probe in e.out.
func (e *Engine) countRequest(t *target, k Kind) {
	request, _ := wireBytes(k, len(e.out.Packet), t.Addr.Addr())
	e.stats.Traffic[k][t.Zone%Zones] += uint64(request)
	if k != TCP {
		e.stats.BytesOut += uint64(request)
	}
}

// countReply counts the bytes that followed the first packet of p.
func (e *Engine) countReply(p *pending) {
	length := PacketSize
	if p.flags&pendingBig != 0 {
		length = bigBody
	}
	_, rest := wireBytes(p.kind, length, p.t.Addr.Addr())
	e.stats.Traffic[p.kind][p.t.Zone%Zones] += uint64(rest)
}

// reserveTime is how many seconds of the budget the reserve holds.
const reserveTime = 90

// priority ranks what spends the reserve. Each may only use what is above its own number of thirds, so that a lasting
// fault leaves enough to find the next one.
type priority int

const (
	forSuspect priority = iota // a path to a node that is suspected
	forSweep                   // any path, since the own node is suspected
	forLasting                 // a path that is known to be bad
)

// reserve is a token bucket for the mtu, tcp and icmp probes that faults add to the regular ones. It refills at the
// rate of the budget, so faults that last can double these bytes and no more.
type reserve struct {
	rate  float64 // bytes a second; 0: unlimited
	spent float64
	at    time.Duration
}

func (r *reserve) refill(now time.Duration) {
	const overdraft = 1.2 // a probe that allows has let through must be paid in full
	r.spent, r.at = min(max(0, r.spent-r.rate*(now-r.at).Seconds()), overdraft*r.size()), now
}

// size is no smaller for a small budget, since one recheck costs the same.
func (r *reserve) size() float64 { return reserveTime * max(r.rate, DefaultBudget) }

// allows reports whether a probe may be sent. Its size does not matter, or small probes would starve large ones.
func (r *reserve) allows(p priority) bool {
	return r.rate == 0 || r.spent < r.size()*float64(3-p)/3
}

// sendExtra is send for a probe that the reserve pays for.
func (e *Engine) sendExtra(t *target, k Kind) sendResult {
	if result := e.send(t, k, 0, 0); result != wasSent {
		return result
	}
	request, rest := wireBytes(k, len(e.out.Packet), t.Addr.Addr())
	e.reserve.spent += float64(request + rest)
	return wasSent
}

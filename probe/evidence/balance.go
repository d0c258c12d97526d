package evidence

// Balance is a difference of counters: the packets that entered a part of the IP stack, less those that left it. A
// packet filter counts its drops nowhere, so they show only in such a difference.
//
// Kernels differ in where they count. Linux 6.7 made the first two changes below, and distributions backport each by
// itself, so nothing here depends on a version:
//
//   - ForwDatagrams moved from after the FORWARD hook to before it. A drop there is Undelivered on an older kernel and
//     Unsent on a newer one. So is a packet that is too large to forward. Undelivered thus never tells INPUT from
//     FORWARD; only the packet's destination and the counters of links do.
//   - OutTransmits is new, and counts after POSTROUTING. Where it exists, OutRequests counts the node's own packets
//     before the OUTPUT hook. Elsewhere, OutRequests of IPv4 counts own and forwarded packets between OUTPUT and
//     POSTROUTING, and only OutDiscards shows what OUTPUT drops: UDP and ICMP, but neither TCP nor a tunnel's packets.
//   - On all kernels, InECT1Pkts counts before any hook, and a tunnel counts a send error for each outer packet that
//     a hook drops. Some network cards update their counters only every few seconds.
type Balance struct {
	In, Out []Counter
	// Explained are drops that have a counter of their own. They count as 0 where the kernel lacks it.
	Explained []Counter
	// Fallback, which may be nil, takes its place where the kernel lacks one of In and Out.
	Fallback *Balance
}

// Undelivered are the packets that came in and were neither delivered, nor forwarded, nor counted as an error. Rules in
// PREROUTING and INPUT drop in this way, and on some kernels those in FORWARD. IPVS takes packets in the same way.
func Undelivered(isIPv6 bool) Balance {
	if isIPv6 {
		return Balance{
			In: []Counter{IP6InReceives},
			Out: []Counter{IP6InDelivers, IP6Forwarded, IP6InHdrErrors, IP6InTooBigErrors, IP6InNoRoutes,
				IP6InAddrErrors, IP6InDiscards},
			Explained: []Counter{ConntrackDrop, ConntrackInsertFailed},
		}
	}
	return Balance{
		In: []Counter{IPInReceives, IPReasmOKs},
		Out: []Counter{IPInDelivers, IPForwarded, IPInHdrErrors, IPInAddrErrors, IPInUnknownProtos, IPInDiscards,
			IPInNoRoutes, IPInTruncated, IPReasmReqds},
		Explained: []Counter{ConntrackDrop, ConntrackInsertFailed, IPReversePathFilter},
	}
}

// Unsent are the packets that were made or accepted for forwarding and were not handed to a link. Rules in OUTPUT and
// POSTROUTING drop in this way, and on some kernels those in FORWARD. What IPsec encrypts counts as made twice.
//
// The fallback also has the packets that wait for a neighbour or a key.
func Unsent(isIPv6 bool) Balance {
	explained := []Counter{ConntrackDrop, ConntrackInsertFailed}
	byLinks := &Balance{Out: []Counter{LinkTransmits}, Explained: explained}
	if isIPv6 {
		byLinks.In = []Counter{IP6OutRequests, IP6Forwarded, IPOutRequests}
		made := []Counter{IP6OutRequests, IP6Forwarded}
		return Balance{made, []Counter{IP6OutTransmits, IP6InTooBigErrors}, explained, byLinks}
	}
	byLinks.In = []Counter{IPOutRequests, IPOutDiscards}
	return Balance{[]Counter{IPOutRequests, IPForwarded}, []Counter{IPOutTransmits, IPFragFails}, explained, byLinks}
}

// Of returns the difference for the growths of counters; false if the kernel lacks them. It can be negative, since
// counters are read one by one while packets pass.
func (b Balance) Of(growth func(Counter) (uint64, bool)) (sum int64, isKnown bool) {
	if sum, isKnown = b.sum(growth); !isKnown && b.Fallback != nil {
		return b.Fallback.Of(growth)
	}
	return sum, isKnown
}

func (b Balance) sum(growth func(Counter) (uint64, bool)) (sum int64, isKnown bool) {
	for _, c := range b.In {
		n, isKnown := growth(c)
		if !isKnown {
			return 0, false
		}
		sum += int64(n)
	}
	for _, c := range b.Out {
		n, isKnown := growth(c)
		if !isKnown {
			return 0, false
		}
		sum -= int64(n)
	}
	for _, c := range b.Explained {
		n, _ := growth(c)
		sum -= int64(n)
	}
	return sum, true
}

// GrowthOf returns how much a balance grew over Interval; 0 if that is unknown.
func (s *Snapshot) GrowthOf(b Balance) uint64 {
	sum, _ := b.Of(func(c Counter) (uint64, bool) { return s.Counters[c].Growth, s.Counters[c].Known })
	return uint64(max(sum, 0))
}

// RateOf is GrowthOf per second.
func (s *Snapshot) RateOf(b Balance) float64 {
	if s.orEmpty().Interval <= 0 {
		return 0
	}
	return float64(s.GrowthOf(b)) / s.Interval.Seconds()
}

package evidence

// Balance is a difference of counters: the packets that entered a part of the IP stack, less those that left it. A
// packet filter counts its drops nowhere, so they show only in such a difference.
type Balance struct {
	In, Out []Counter
	// Explained are drops that have a counter of their own. They count as 0 where the kernel lacks it.
	Explained []Counter
}

// Undelivered are the packets that came in and were neither delivered, nor forwarded, nor counted as an error. Rules in
// PREROUTING and INPUT drop in this way, and with Snapshot.ForwardedLate those in FORWARD. IPVS takes packets in the
// same way.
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

// Unsent are the packets that were made or accepted for forwarding and were not handed to a link. Rules in OUTPUT,
// FORWARD and POSTROUTING drop in this way. Linux has the counters since 6.7. It counts a packet that IPsec encrypts as
// made twice.
func Unsent(isIPv6 bool) Balance {
	explained := []Counter{ConntrackDrop, ConntrackInsertFailed}
	if isIPv6 {
		made := []Counter{IP6OutRequests, IP6Forwarded}
		return Balance{made, []Counter{IP6OutTransmits, IP6InTooBigErrors}, explained}
	}
	return Balance{[]Counter{IPOutRequests, IPForwarded}, []Counter{IPOutTransmits, IPFragFails}, explained}
}

// Of returns the difference for the growths of counters; false if one of In and Out is unknown. It can be negative,
// since counters are read one by one while packets pass.
func (b Balance) Of(growth func(Counter) (uint64, bool)) (sum int64, isKnown bool) {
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

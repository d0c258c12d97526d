package evidence

import "testing"

func TestUndeliveredIsWhatNoCounterExplains(t *testing.T) {
	grow := func(by map[Counter]uint64) *Snapshot {
		var s Snapshot
		for c := range s.Counters {
			s.Counters[c] = Count{Growth: by[Counter(c)], Known: true}
		}
		return &s
	}
	for name, c := range map[string]struct {
		by   map[Counter]uint64
		want uint64
	}{
		"all is delivered or sent on": {map[Counter]uint64{IPInReceives: 100, IPInDelivers: 60, IPForwarded: 40},
			0},
		"rp_filter has its own counter": {map[Counter]uint64{IPInReceives: 100, IPReversePathFilter: 100}, 0},
		"a rule drops":                  {map[Counter]uint64{IPInReceives: 100, IPInDelivers: 60}, 40},
		"five fragments make one packet": {map[Counter]uint64{
			IPInReceives: 50, IPInDelivers: 10, IPReasmReqds: 50, IPReasmOKs: 10,
		}, 0},
		"fragments wait for the last one": {map[Counter]uint64{IPInReceives: 4, IPReasmReqds: 4}, 0},
		"packets are made of earlier fragments": {
			map[Counter]uint64{IPInReceives: 9, IPInDelivers: 2, IPReasmReqds: 1, IPReasmOKs: 2}, 8},
	} {
		if got := grow(c.by).GrowthOf(Undelivered(false)); got != c.want {
			t.Errorf("%s: %d undelivered, want %d", name, got, c.want)
		}
	}
}

// The counters are those of Linux 7.3 for 20 packets that a rule of each hook drops.
func TestDropsShowInTheCounters(t *testing.T) {
	for hook, c := range map[string]struct {
		grown            []Counter
		vanished, unsent uint64
	}{
		"none": {grown: []Counter{
			IPInReceives, IPForwarded, IPOutTransmits, IP6InReceives, IP6Forwarded, IP6OutTransmits,
		}},
		"input":   {[]Counter{IPInReceives, IP6InReceives}, 20, 0},
		"forward": {[]Counter{IPInReceives, IPForwarded, IP6InReceives, IP6Forwarded}, 0, 20},
		"output":  {[]Counter{IPOutRequests, IPOutDiscards, IP6OutRequests, IP6OutDiscards}, 0, 20},
	} {
		var s Snapshot
		for i := range s.Counters {
			s.Counters[i].Known = true
		}
		for _, counter := range c.grown {
			s.Counters[counter].Growth = 20
		}
		got := [...]uint64{
			s.GrowthOf(Undelivered(false)), s.GrowthOf(Undelivered(true)),
			s.GrowthOf(Unsent(false)), s.GrowthOf(Unsent(true)),
		}
		if want := [...]uint64{c.vanished, c.vanished, c.unsent, c.unsent}; got != want {
			t.Errorf("%s: got %v, want %v", hook, got, want)
		}
		s.Counters[LinkTransmits].Known = false
		if s.Counters[IPOutTransmits].Known = false; s.GrowthOf(Unsent(false)) != 0 {
			t.Errorf("%s: packets are unsent without Ip.OutTransmits", hook)
		}
	}
}

func TestUnsent_WithoutOutTransmits(t *testing.T) {
	for hook, c := range map[string]struct {
		grown map[Counter]uint64
		want  int64
	}{
		"none":        {map[Counter]uint64{IPForwarded: 20, IPOutRequests: 20, LinkTransmits: 20}, 0},
		"postrouting": {map[Counter]uint64{IPForwarded: 20, IPOutRequests: 20}, 20},
		"output":      {map[Counter]uint64{IPOutDiscards: 20}, 20},
	} {
		got, isKnown := Unsent(false).Of(func(of Counter) (uint64, bool) { return c.grown[of], of != IPOutTransmits })
		if !isKnown || got != c.want {
			t.Errorf("%s: got %d (known: %t), want %d", hook, got, isKnown, c.want)
		}
	}
}

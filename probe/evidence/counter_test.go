package evidence

import "testing"

func TestVanishedIsWhatNoCounterExplains(t *testing.T) {
	grow := func(by map[Counter]uint64) *Snapshot {
		var s Snapshot
		for c, n := range by {
			s.Counters[c].Growth = n
		}
		return &s
	}
	for name, c := range map[string]struct {
		by   map[Counter]uint64
		want uint64
	}{
		"all is delivered or sent on": {map[Counter]uint64{IPInReceives: 100, IPInDelivers: 60, IPForwarded: 40},
			0},
		"a rule drops": {map[Counter]uint64{IPInReceives: 100, IPInDelivers: 60}, 40},
		"five fragments make one packet": {map[Counter]uint64{
			IPInReceives: 50, IPInDelivers: 10, IPReasmReqds: 50, IPReasmOKs: 10,
		}, 0},
		"fragments wait for the last one": {map[Counter]uint64{IPInReceives: 4, IPReasmReqds: 4}, 0},
		"packets are made of earlier fragments": {
			map[Counter]uint64{IPInReceives: 9, IPInDelivers: 2, IPReasmReqds: 1, IPReasmOKs: 2}, 7},
	} {
		if got := grow(c.by).Vanished(); got != c.want {
			t.Errorf("%s: %d vanished, want %d", name, got, c.want)
		}
	}
	s := grow(map[Counter]uint64{IPInReceives: 100})
	if s.Links = []Link{{Name: "kube-ipvs0"}}; s.Vanished() != 0 {
		t.Error("what IPVS takes is said to vanish")
	}
}

package diagnose

import (
	"testing"
	"time"

	"netchecker/mesh/coverage"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
)

func TestTracker_FindsDNSFaultsByTheResolverAlone(t *testing.T) {
	const allNodes = -1
	for _, node := range []int{allNodes, 2} {
		for _, code := range []probe.Code{probe.CodeRefused, probe.CodeTimeout, probe.CodeBadAnswer} {
			w := newWorld(t, 4, nil)
			w.services = true
			w.asked = []probe.Service{
				{Name: coverage.SoleResolver, Kind: probe.ServiceDNSUDP, Address: "172.30.0.10:53"}}
			w.start()
			broken := brokenService("dns", node, code, "servfail")
			w.inject(fault{service: func(at place, s *probe.Service) {
				broken.service(at, s)
				s.RTT = time.Millisecond // a real agent keeps the RTT of the last answer while probes fail
			}})
			found := w.run(15 * time.Second)
			if len(found) != 1 || found[0].Kind != causes.DNSFailing {
				t.Fatalf("node %d, %v: got %+v", node, code, found)
			}
			t.Log(found[0].Summary)
		}
	}
}

func TestTracker_LeavesAResolverThatNeverAnsweredToCoverage(t *testing.T) {
	w := newWorld(t, 4, nil)
	w.services = true
	w.asked = []probe.Service{{Name: coverage.SoleResolver, Kind: probe.ServiceDNSUDP, Address: "10.96.0.10:53"}}
	w.startBroken(brokenService("dns", -1, probe.CodeTimeout, "no answer in time"))
	if found := w.run(time.Minute); len(found) != 0 {
		t.Errorf("got %+v", found)
	}
}

package attack

import (
	"fmt"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"netchecker/mesh"
)

// TestReflectedProbesAreFew has somebody who holds the gossip key make up members at the address of a machine that has
// nothing to do with the mesh: a DNS server, say. The agents send it small packets, and few of them.
func TestReflectedProbesAreFew(t *testing.T) {
	newIDMesh(t)
	victim := netip.AddrPortFrom(idAddr(200), idProbe)
	conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(victim))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	var packets, large atomic.Int64
	go func() {
		for buffer := make([]byte, 1<<16); ; {
			n, err := conn.Read(buffer)
			if err != nil {
				return
			}
			packets.Add(1)
			if n > 200 {
				large.Add(1)
			}
		}
	}()
	liar := idSocket(t)
	for i := range 200 {
		a := mesh.Agent{
			Name: fmt.Sprintf("made-up-%d", i),
			Key:  mesh.Key{Node: fmt.Sprintf("m%d", i/2), Network: mesh.Network(i % 2)},
			IPv4: victim.Addr(), ProbePort: victim.Port(), GossipPort: 9, MTU: 1500, Boot: 1,
		}
		idTell(t, liar, idAlive(t, a.Name, netip.AddrPortFrom(a.IPv4, 9), 1, a.SealMeta(nil, false)))
		time.Sleep(2 * time.Millisecond)
	}
	for deadline := time.Now().Add(time.Minute); packets.Load() < 400; time.Sleep(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("%d packets: the agents do not believe in the members", packets.Load())
		}
	}
	time.Sleep(5 * time.Second) // all members have had their first probe
	before := packets.Load()
	time.Sleep(10 * time.Second)
	sent := packets.Load() - before
	t.Logf("four agents sent %d packets in 10 s, %d large ones in all", sent, large.Load())
	if sent > 1000 || large.Load() > 0 {
		t.Errorf("four agents sent %d packets in 10 s to an address where nobody answers, %d large ones in all",
			sent, large.Load())
	}
}

package read

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"netchecker/probe/evidence"
)

// The states of a TCP connection that stands, and of one whose first packet is not answered yet.
const stateEstablished, stateSynSent = 1, 2

// readBGP returns the peers to which a BGP session is connected. Either end may have opened it.
func readBGP(stop time.Time) (*evidence.BGP, error) {
	found := &evidence.BGP{}
	for _, family := range []byte{unix.AF_INET, unix.AF_INET6} {
		for _, end := range []int{8, 10} { // our port, and that of the peer, in struct inet_diag_req_v2
			peers, err := askPeers(stop, family, end)
			if err != nil {
				return nil, err
			}
			found.Peers = append(found.Peers, peers...)
		}
	}
	slices.SortFunc(found.Peers, netip.Addr.Compare)
	found.Peers = slices.Compact(found.Peers)
	if len(found.Peers) > evidence.MaxSessions {
		return nil, errMany
	}
	return found, nil
}

// askPeers asks for the connections whose port at one end, which is at an offset of the request, is that of BGP.
func askPeers(stop time.Time, family byte, end int) (peers []netip.Addr, err error) {
	request := socketsIn(family, stateEstablished)
	binary.BigEndian.PutUint16(request[end:], evidence.BGPPort)
	err = askSockets(stop, request, func(b []byte) {
		if len(peers) <= evidence.MaxSessions {
			peers = append(peers, socketAddr(b, 24))
		}
	})
	return peers, err
}

// readBGPAttempts returns some of the connections that wait for an answer from the port of BGP.
func readBGPAttempts(stop time.Time) (attempts []evidence.BGPAttempt, err error) {
	for _, family := range []byte{unix.AF_INET, unix.AF_INET6} {
		request := socketsIn(family, stateSynSent)
		binary.BigEndian.PutUint16(request[10:], evidence.BGPPort)
		err := askSockets(stop, request, func(b []byte) {
			if len(attempts) < evidence.MaxAttempts {
				attempts = append(attempts, evidence.BGPAttempt{Source: socketAddr(b, 8), Peer: socketAddr(b, 24)})
			}
		})
		if err != nil {
			return nil, err
		}
	}
	return attempts, nil
}

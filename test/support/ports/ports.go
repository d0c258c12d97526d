// Package ports finds ports for programs that tests start, end and start again.
package ports

import (
	"fmt"
	"math/rand/v2"
	"net"
)

// The ports are below those that the kernel gives to whoever asks for any (32768 and above) and below the node ports of
// Kubernetes. While a program is away, others connect from such ports; who keeps asking for the program even gets
// its port in the end, and speaks to itself. Then the program cannot come back.
const lowest, highest = 10000, 29999

// Free returns n different ports that nobody uses on any address of this machine, neither for TCP nor for UDP.
func Free(n int) ([]int, error) {
	found := make([]int, 0, n)
	var err error
	for range 100 * n {
		if len(found) == n {
			return found, nil
		}
		port := lowest + rand.IntN(highest-lowest+1)
		var release func()
		if release, err = take(port); err != nil {
			continue
		}
		defer release() // not before all are found
		found = append(found, port)
	}
	return nil, fmt.Errorf("find %d free ports from %d to %d: %w", n, lowest, highest, err)
}

// take has a port until it is released.
func take(port int) (release func(), err error) {
	address := fmt.Sprintf(":%d", port)
	tcp, err := net.Listen("tcp", address)
	if err != nil {
		return nil, err
	}
	udp, err := net.ListenPacket("udp", address)
	if err != nil {
		tcp.Close()
		return nil, err
	}
	return func() {
		tcp.Close()
		udp.Close()
	}, nil
}

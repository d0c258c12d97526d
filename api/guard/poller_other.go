//go:build !linux

package guard

import "net"

// poller watches nothing, so each parked connection gets a goroutine. Servers and agents run only on Linux.
type poller struct{}

func newPoller() (poller, error)          { return poller{}, nil }
func (poller) watch(net.Conn, int32) bool { return false }
func (poller) run(func(int32))            {}
func (poller) close()                     {}

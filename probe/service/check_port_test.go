package service

import (
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"netchecker/probe"
)

// startAgent returns a server that answers as an agent's probe port does.
func startAgent(t *testing.T) (*httptest.Server, netip.AddrPort) {
	s := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(s.Close)
	return s, netip.MustParseAddrPort(s.Listener.Addr().String())
}

// boundPort returns a socket that keeps a port on loopback closed.
func boundPort(t *testing.T) (fd int, port uint16) {
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { syscall.Close(fd) })
	if err := syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}); err != nil {
		t.Fatal(err)
	}
	at, err := syscall.Getsockname(fd)
	if err != nil {
		t.Fatal(err)
	}
	return fd, uint16(at.(*syscall.SockaddrInet4).Port)
}

func TestCommonPort_PassesOnAResetAndWaitsMinutes(t *testing.T) {
	_, agent := startAgent(t)
	_, port := boundPort(t)
	if got, pause := CommonPort(agent, port).step(t.Context()); got.State != probe.OK || pause < time.Minute {
		t.Errorf("got %+v and a pause of %v", got, pause)
	}
}

func TestCommonPort_ConcludesNothingFromAListener(t *testing.T) {
	_, agent := startAgent(t)
	_, proxy := startAgent(t)
	got, _ := CommonPort(agent, proxy.Port()).step(t.Context())
	if got.State != probe.Unknown || got.Code != probe.CodeOff {
		t.Errorf("got %+v", got)
	}
}

func TestCommonPort_SparesAnAddressWithoutAnAgent(t *testing.T) {
	gone, agent := startAgent(t)
	var connections atomic.Int32
	tenant := httptest.NewUnstartedServer(nil)
	tenant.Config.ConnState = func(net.Conn, http.ConnState) { connections.Add(1) }
	tenant.Start()
	gone.Close()
	got, _ := CommonPort(agent, netip.MustParseAddrPort(tenant.Listener.Addr().String()).Port()).step(t.Context())
	tenant.Close()
	if got.State != probe.Unknown || got.Code == probe.CodeOff || connections.Load() > 0 {
		t.Errorf("got %+v, and %d events of connections", got, connections.Load())
	}
}

func TestCommonPort_FailsAfterFourTimeoutsInARow(t *testing.T) {
	t.Parallel()
	_, agent := startAgent(t)
	fd, port := boundPort(t)
	if err := syscall.Listen(fd, 0); err != nil {
		t.Fatal(err)
	}
	// A listener whose queue is full drops each SYN.
	queued, err := net.Dial("tcp", netip.AddrPortFrom(agent.Addr(), port).String())
	if err != nil {
		t.Fatal(err)
	}
	defer queued.Close()
	check := CommonPort(agent, port)
	for i, want := range []probe.State{probe.Unknown, probe.Unknown, probe.Unknown, probe.Failing} {
		if got, _ := check.step(t.Context()); got.State != want {
			t.Fatalf("step %d: got %+v, want %v", i+1, got, want)
		}
	}
}

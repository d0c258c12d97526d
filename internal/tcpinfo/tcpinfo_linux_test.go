package tcpinfo

import (
	"crypto/tls"
	"net"
	"net/netip"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestAPeerThatDoesNotRead(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	server, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()

	client.Write([]byte("request"))
	wrapped := tls.Client(client, &tls.Config{})
	for end := time.Now().Add(time.Minute); !Acknowledged(wrapped) || SinceData(server) < 50*time.Millisecond; {
		if time.Now().After(end) {
			t.Fatalf("acknowledged: %v, waiting for %v", Acknowledged(wrapped), SinceData(server))
		}
		time.Sleep(10 * time.Millisecond)
	}
	for n := 1; n > 0 || Acknowledged(client); { // until the buffers are full
		client.SetWriteDeadline(time.Now().Add(50 * time.Millisecond))
		n, _ = client.Write(make([]byte, 1<<20))
	}
	if client.Close(); Acknowledged(client) {
		t.Error("a closed connection counts as acknowledged")
	}
}

func TestIsRedirected_ComparesWithTheRealPeer(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	peer := l.Addr().(*net.TCPAddr).AddrPort()
	if IsRedirected(conn, peer) {
		t.Error("a connection to the dialled address is redirected")
	}
	hasDiag := diagRequest{Family: unix.AF_INET, Protocol: unix.IPPROTO_TCP}.send(unix.NLM_F_DUMP) == nil
	if got := IsRedirected(conn, netip.AddrPortFrom(peer.Addr().Next(), peer.Port())); got != hasDiag {
		t.Errorf("a connection to another address: redirected %v, in a kernel with tcp_diag: %v", got, hasDiag)
	}
}

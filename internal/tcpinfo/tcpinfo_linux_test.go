package tcpinfo

import (
	"crypto/tls"
	"net"
	"testing"
	"time"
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

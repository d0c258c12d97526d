package ports

import (
	"fmt"
	"net"
	"testing"
)

func TestFree(t *testing.T) {
	found, err := Free(50)
	if err != nil || len(found) != 50 {
		t.Fatalf("%d ports: %v", len(found), err)
	}
	for _, port := range found { // all at once: they differ
		address := fmt.Sprintf("127.0.0.1:%d", port)
		tcp, err := net.Listen("tcp", address)
		if err != nil {
			t.Error(err)
			continue
		}
		defer tcp.Close()
		udp, err := net.ListenPacket("udp", address)
		if err != nil {
			t.Error(err)
			continue
		}
		defer udp.Close()
	}
}

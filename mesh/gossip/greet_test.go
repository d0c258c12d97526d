package gossip

import (
	"io"
	"net"
	"testing"
	"time"

	"netchecker/mesh"
)

// TestStrangersAreSentNoList has somebody name the address of a machine that has nothing to do with the mesh: each
// member sent it the list of all members, again and again, which is megabytes in a big mesh.
func TestStrangersAreSentNoList(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	first := make(chan []byte, 1)
	go func() {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		conn.SetDeadline(time.Now().Add(time.Second))
		got, _ := io.ReadAll(conn) // until the time is up
		first <- got
	}()
	g := start(t, Config{Self: loopAgent(0), Bind: loopback})
	victim := loopAgent(7)
	victim.GossipPort = uint16(l.Addr().(*net.TCPAddr).Port)
	g.Hint([]mesh.Agent{victim})
	select {
	case got := <-first:
		if len(got) == 0 || got[0] != msgPing || len(got) > 100 {
			t.Errorf("%d bytes: %.200q", len(got), got)
		}
	case <-time.After(20 * time.Second):
		t.Error("nobody looks for the member")
	}
}

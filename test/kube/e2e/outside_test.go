package e2e

import (
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"netchecker/test/kube/cluster"
	"netchecker/test/kube/pki"
)

// beside is the machine beside the nodes to which all lead that is outside the cluster.
const beside = "10.200.0.1"

// outsideIsWatched gives the cluster what nodes need from outside: names, the time, the cloud's metadata, and a
// registry, between which and the nodes somebody reads along.
func outsideIsWatched(t *testing.T, w *world) {
	serveMetadata(t, w)
	serveTime(t, w)
	serveRegistry(t, w)
	stopNames := serveNames(t, w)
	defer func() { stopNames() }()

	watch := func(names string) {
		t.Helper()
		if _, err := w.script(t.Context(), "SERVER_ARGS="+names); err != nil {
			t.Fatal(err)
		}
		w.rolledOut(t)
	}
	defer watch("")
	watch("-outside=dns,metadata,registry,time")
	isOf := func(names ...string) func(_, _ string, s service) bool {
		return func(_, _ string, s service) bool {
			for _, name := range names {
				if s.Name == "outside-"+name {
					return true
				}
			}
			return false
		}
	}
	proxy := fault{"AProxyReadsWhatIsAskedOfTheRegistry", nothing, func(t *testing.T, _ *world, _ *cluster.Node) {
		watch("-outside=dns,metadata,time")
	}, noPath, isOf("registry"), "service_broken", "certificate"}
	t.Run(proxy.name, func(t *testing.T) { proxy.run(t, w) })
	asked := map[string]int{}
	await(t, "all that is outside is asked", func() error {
		m, err := w.matrix(t.Context())
		if err != nil {
			return err
		}
		clear(asked)
		for _, n := range m.Nodes {
			for _, a := range n.Agents {
				for _, s := range a.Services {
					asked[s.Name]++
				}
			}
		}
		if asked["outside-dns"] != 6 || asked["outside-time"] != 6 || asked["outside-metadata"] != 3 ||
			asked["outside-registry"] != 0 {
			return fmt.Errorf("agents ask %v", asked)
		}
		return nil
	})
	names := fault{"NamesFromOutsideAreNotResolved", func(*testing.T, *world, *cluster.Node) { stopNames() },
		func(t *testing.T, w *world, _ *cluster.Node) { stopNames = serveNames(t, w) },
		noPath, isOf("dns", "time"), "dns_failing", "DNS resolves cluster names but not external ones"}
	t.Run(names.name, func(t *testing.T) { names.run(t, w) })
}

func nothing(*testing.T, *world, *cluster.Node) {}

// serveMetadata takes connections at the address of clouds' metadata.
func serveMetadata(t *testing.T, w *world) {
	if _, err := w.Exec(t.Context(), "ip", "addr", "add", "169.254.169.254/32", "dev", "kbr0"); err != nil {
		t.Fatal(err)
	}
	l, err := w.Listen("169.254.169.254:80")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go hangUp(l, func(net.Conn) {})
}

// serveRegistry shakes hands with a certificate for the registry that only this cluster's authority stands for.
func serveRegistry(t *testing.T, w *world) {
	folder, err := pki.New(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	if err := folder.Issue("registry", pki.Subject{Name: "registry", Hosts: []string{"registry.k8s.io"}}); err != nil {
		t.Fatal(err)
	}
	own, err := tls.LoadX509KeyPair(folder.Path("registry.crt"), folder.Path("registry.key"))
	if err != nil {
		t.Fatal(err)
	}
	l, err := w.Listen(beside + ":443")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go hangUp(tls.NewListener(l, &tls.Config{Certificates: []tls.Certificate{own}}), func(conn net.Conn) {
		_, _ = io.Copy(io.Discard, conn) // the handshake, and until the other end hangs up
	})
}

// hangUp serves connections until the port is closed.
func hangUp(l net.Listener, serve func(net.Conn)) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		go func() {
			defer conn.Close()
			serve(conn)
		}()
	}
}

// serveTime answers NTP as a server of the first stratum; see RFC 5905, section 7.3.
func serveTime(t *testing.T, w *world) {
	conn, err := w.ListenPacket(beside + ":123")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	go func() {
		packet := make([]byte, 512)
		for {
			n, from, err := conn.ReadFrom(packet)
			if err != nil {
				return
			}
			if n < 48 {
				continue
			}
			answer := make([]byte, 48)
			answer[0], answer[1] = 4<<3|4, 1
			copy(answer[24:32], packet[40:48])
			binary.BigEndian.PutUint64(answer[40:], 1)
			_, _ = conn.WriteTo(answer, from)
		}
	}()
}

// serveNames resolves every name from outside to the machine beside the nodes, until stop is called. It refuses the
// root zone: once the check of the upstream has worked, its finding would outlast every restart in later tests.
func serveNames(t *testing.T, w *world) (stop func()) {
	conn, err := w.ListenPacket(beside + ":53")
	if err != nil {
		t.Fatal(err)
	}
	server := &dns.Server{PacketConn: conn, Handler: dns.HandlerFunc(func(to dns.ResponseWriter, query *dns.Msg) {
		answer := new(dns.Msg).SetReply(query)
		if query.Question[0].Name == "." {
			answer.Rcode = dns.RcodeRefused
		}
		if q := query.Question[0]; q.Qtype == dns.TypeA && strings.Contains(q.Name, ".") {
			answer.Answer = []dns.RR{
				&dns.A{Hdr: dns.RR_Header{Name: q.Name, Rrtype: dns.TypeA, Class: dns.ClassINET, Ttl: 1},
					A: net.ParseIP(beside)},
			}
		}
		_ = to.WriteMsg(answer)
	})}
	go func() { _ = server.ActivateAndServe() }()
	return func() { _ = server.Shutdown() }
}

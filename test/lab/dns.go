package lab

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/net/dns/dnsmessage"
)

const clusterDomain = "cluster.local."

// serviceNames are the names that the DNS pod knows, below svc.cluster.local.
var serviceNames = map[string][4]byte{
	"netchecker-service.netchecker": {10, 96, 0, 81},
	"kubernetes.default":            {10, 96, 0, 1},
	"kube-dns.kube-system":          {10, 96, 0, 10},
}

// resolvConf is what kubelet writes for a pod of the namespace netchecker. With a DNS cache on every node it
// names that one's own address, as it has to where the Service address cannot be the cache's as well.
func (l *Lab) resolvConf() string {
	_, server := l.VIPs()
	if l.cfg.NodeLocalDNS {
		server = LocalDNS
	}
	return "nameserver " + server + `
search netchecker.svc.cluster.local svc.cluster.local cluster.local
options ndots:5
`
}

// DNS is the server in the DNS pod, or the cache of a node. It answers for the cluster's services, over
// UDP and TCP.
type DNS struct {
	lab *Lab
	ns  string
	at  []string // addresses that it listens on

	// upstream answers in place of this server; nil where it answers by itself.
	upstream func(query []byte) []byte

	hasWildcard atomic.Bool

	mu       sync.Mutex
	sockets  []io.Closer
	delay    time.Duration
	servfail bool
	// isCutOff is set while the servers to which it would forward do not answer.
	isCutOff bool
	work     sync.WaitGroup
	stop     chan struct{}
}

// DNS returns the server in the DNS pod.
func (l *Lab) DNS() *DNS { return l.dns }

// SetDelay makes every answer late.
func (d *DNS) SetDelay(delay time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.delay = delay
}

// SetServfail makes every answer SERVFAIL, or no longer so.
func (d *DNS) SetServfail(on bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.servfail = on
}

// SetCutOff leaves queries for the root zone unanswered, as if the upstream servers were dead, or no longer so.
func (d *DNS) SetCutOff(on bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.isCutOff = on
}

// SetWildcard adds or removes a record for *.cluster.local, the last search domain.
func (d *DNS) SetWildcard(on bool) { d.hasWildcard.Store(on) }

// Start opens the sockets. A running server stays as it is.
func (d *DNS) Start() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.sockets != nil {
		return nil
	}
	stop := make(chan struct{})
	err := d.lab.Do(d.ns, func() error {
		for _, addr := range d.at {
			pc, err := net.ListenPacket("udp", addr+":53")
			if err != nil {
				return err
			}
			d.sockets = append(d.sockets, pc)
			ln, err := net.Listen("tcp", addr+":53")
			if err != nil {
				return err
			}
			d.sockets = append(d.sockets, ln)
			d.work.Go(func() { d.serveUDP(pc, stop) })
			d.work.Go(func() { d.serveTCP(ln, stop) })
		}
		return nil
	})
	if err != nil {
		for _, s := range d.sockets {
			s.Close()
		}
		d.sockets = nil
		return fmt.Errorf("dns in %s: %w", d.ns, err)
	}
	d.stop = stop
	return nil
}

// Stop closes the sockets, as if the process had died, and waits for its goroutines.
func (d *DNS) Stop() {
	d.mu.Lock()
	if d.sockets != nil {
		close(d.stop)
	}
	for _, s := range d.sockets {
		s.Close()
	}
	d.sockets = nil
	d.mu.Unlock()
	d.work.Wait()
}

func (d *DNS) serveUDP(pc net.PacketConn, stop <-chan struct{}) {
	buf := make([]byte, 4096)
	for {
		n, from, err := pc.ReadFrom(buf)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			continue
		}
		query := bytes.Clone(buf[:n])
		d.work.Go(func() {
			answer, delay := d.answer(query)
			if answer != nil && d.pause(delay, stop) {
				pc.WriteTo(answer, from) // lost answers are part of life
			}
		})
	}
}

func (d *DNS) serveTCP(ln net.Listener, stop <-chan struct{}) {
	for {
		conn, err := ln.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			continue
		}
		d.work.Go(func() { d.serveConn(conn, stop) })
	}
}

func (d *DNS) serveConn(conn net.Conn, stop <-chan struct{}) {
	defer conn.Close()
	for {
		conn.SetDeadline(time.Now().Add(5 * time.Second))
		var size [2]byte
		if _, err := io.ReadFull(conn, size[:]); err != nil {
			return
		}
		query := make([]byte, binary.BigEndian.Uint16(size[:]))
		if _, err := io.ReadFull(conn, query); err != nil {
			return
		}
		answer, delay := d.answer(query)
		if answer == nil || !d.pause(delay, stop) {
			return
		}
		conn.SetDeadline(time.Now().Add(5 * time.Second))
		framed := append(binary.BigEndian.AppendUint16(nil, uint16(len(answer))), answer...)
		if _, err := conn.Write(framed); err != nil {
			return
		}
	}
}

// pause reports false when the server stopped meanwhile.
func (d *DNS) pause(delay time.Duration, stop <-chan struct{}) bool {
	select {
	case <-stop:
		return false
	case <-time.After(delay):
		return true
	}
}

// answer returns nil for what is no query, and where upstream does not answer.
func (d *DNS) answer(query []byte) ([]byte, time.Duration) {
	if d.upstream != nil {
		return d.upstream(query), 0
	}
	d.mu.Lock()
	delay, servfail, isCutOff := d.delay, d.servfail, d.isCutOff
	d.mu.Unlock()
	var p dnsmessage.Parser
	header, err := p.Start(query)
	if err != nil || header.Response {
		return nil, 0
	}
	question, err := p.Question()
	if err != nil {
		return nil, 0
	}
	reply := dnsmessage.Message{
		Header: dnsmessage.Header{ID: header.ID, Response: true, Authoritative: true,
			RecursionDesired: header.RecursionDesired, RecursionAvailable: true},
		Questions: []dnsmessage.Question{question},
	}
	switch isRoot := question.Name.String() == "."; {
	case servfail:
		reply.RCode = dnsmessage.RCodeServerFailure
	case isRoot && isCutOff:
		return nil, 0
	case isRoot:
		reply.Answers = record(question.Name, &dnsmessage.NSResource{NS: dnsmessage.MustNewName("a.root.example.")})
	default:
		reply.Answers, reply.RCode = d.resolve(question)
	}
	packed, err := reply.Pack()
	if err != nil {
		return nil, 0
	}
	return packed, delay
}

func (d *DNS) resolve(question dnsmessage.Question) (answers []dnsmessage.Resource, code dnsmessage.RCode) {
	addr, known := lookup(question.Name.String())
	below, isBelow := strings.CutSuffix(question.Name.String(), "."+clusterDomain)
	if !known && isBelow && !strings.HasSuffix(below, ".svc") && d.hasWildcard.Load() {
		addr, known = [4]byte{10, 96, 0, 99}, true
	}
	switch {
	case !known:
		code = dnsmessage.RCodeNameError
	case question.Type == dnsmessage.TypeA && !d.lab.cfg.IPv6Only:
		answers = record(question.Name, &dnsmessage.AResource{A: addr})
	case question.Type == dnsmessage.TypeAAAA && d.lab.cfg.IPv6:
		answers = record(question.Name, &dnsmessage.AAAAResource{AAAA: serviceAddr6(addr[3]).As16()})
	}
	return answers, code
}

func record(name dnsmessage.Name, body dnsmessage.ResourceBody) []dnsmessage.Resource {
	return []dnsmessage.Resource{{
		Header: dnsmessage.ResourceHeader{Name: name, Class: dnsmessage.ClassINET, TTL: 5}, Body: body,
	}}
}

// lookup knows a service by its full name and by its short forms.
func lookup(name string) ([4]byte, bool) {
	name = strings.TrimSuffix(strings.ToLower(name), clusterDomain)
	name = strings.TrimSuffix(strings.TrimSuffix(name, "."), ".svc")
	if name == "netchecker-service" {
		name += ".netchecker"
	}
	addr, known := serviceNames[name]
	return addr, known
}

package e2e

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/vishvananda/netlink"

	"netchecker/test/kube/cluster"
)

// natSearchAndPolicyFail begins with a rollout, which must be silent. It then injects three faults at once that leave
// all paths and services ok. Flannel enforces no policies, so a rule on the canary's node stands in for that.
func natSearchAndPolicyFail(t *testing.T, w *world) {
	hasWildcard := serveSearchDomain(t, w)
	setDNSConfig := func(config string) {
		w.kubectl(t, "-n", "netchecker", "patch", "daemonset/netchecker-agent", "-p",
			`{"spec": {"template": {"spec": {"dnsConfig": `+config+`}}}}`)
		w.rolledOut(t)
	}
	defer w.scheduleCanaries(t)
	x := w.watch(t)
	w.runCanary(t)
	w.kubectl(t, "-n", "netchecker", "rollout", "restart", "deployment/netchecker-server")
	setDNSConfig(`{"searches": ["corp.test"]}`)
	defer setDNSConfig("null")
	await(t, "a note says that policies are not enforced", func() error {
		_, text, err := w.get(t.Context(), "/api/v1/matrix?detail=full")
		if err == nil && !strings.Contains(text, "Policies are not enforced on that node") {
			return errors.New("the matrix has no such note")
		}
		return err
	})
	x.end(t)

	victim := w.victim(t)
	host, canary := w.runCanaryAwayFrom(t, victim)
	var agents []string
	for _, p := range w.pods(t, "netchecker-agent") {
		agents = append(agents, p.Status.PodIP)
	}
	nft(t, host, fmt.Sprintf(`chain selector { type filter hook forward priority 0
		ip daddr %s tcp dport 8096 ip saddr != { %s } drop; }`, canary, strings.Join(agents, ", ")))
	defer mend(t, w, host)
	stopMasquerading, stopFlushing := masquerade(t, w, victim, canary), keepFlushingConntrack(t, victim)
	defer stopMasquerading()
	hasWildcard.Store(true)
	w.awaitFindings(t, patience,
		"Established connections through Services break on "+victim.Name+".",
		"A search domain captures external names in pods on most nodes. A made-up name shows that *.corp.test ",
		"NetworkPolicies deny masqueraded traffic from pods on "+victim.Name+".")
	stopMasquerading()
	stopFlushing()
	hasWildcard.Store(false)
	w.awaitFindings(t, patience)
}

// selectorIsMisapplied lets Calico deny what the canary's policy allows: first because a node masquerades, and then
// because a set lacks an agent's address.
func selectorIsMisapplied(t *testing.T, w *world) {
	defer w.scheduleCanaries(t)
	victim := w.victim(t)
	_, canary := w.runCanaryAwayFrom(t, victim)
	stopMasquerading := masquerade(t, w, victim, canary)
	defer stopMasquerading()
	w.awaitFindings(t, patience, "NetworkPolicies deny masqueraded traffic from pods on "+victim.Name+".")
	stopMasquerading()
	w.awaitFindings(t, patience)

	host, canary := w.runCanaryAwayFrom(t, victim)
	await(t, "Felix has programmed the canary", func() error {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, _, err := fetch(ctx, victim.HTTP(), "http://"+canary+":8095/")
		return err
	})
	signalFelix(t, host, "STOP") // it would repair the set
	defer signalFelix(t, host, "CONT")
	agent := w.agentOf(t, victim).Status.PodIP
	sets, err := host.Exec(t.Context(), "sh", "-c", `ipset save | awk '$3 == "`+agent+`" { print $2 }'`)
	if err != nil || sets == "" {
		t.Fatalf("no set on %s has %s: %v", host.Name, agent, err)
	}
	changeSets := func(verb string) {
		for set := range strings.FieldsSeq(sets) {
			if _, err := host.Exec(t.Context(), "ipset", verb, set, agent); err != nil {
				t.Fatal(err)
			}
		}
	}
	changeSets("del")
	w.awaitFindings(t, patience, "Traffic that a NetworkPolicy allows is denied on "+host.Name+
		". From the agent's pod on "+victim.Name+",")
	changeSets("add")
	w.awaitFindings(t, patience)
}

// runCanaryAwayFrom returns the node and the address of a new canary. Agents ask it 30 s later.
func (w *world) runCanaryAwayFrom(t *testing.T, avoided *cluster.Node) (host *cluster.Node, address string) {
	w.kubectl(t, "cordon", avoided.Name)
	defer w.kubectl(t, "uncordon", avoided.Name)
	w.runCanary(t)
	await(t, "the canary has an address", func() error {
		for _, p := range w.pods(t, "netchecker-canary") {
			if address = p.Status.PodIP; address != "" && p.DeletionTimestamp == nil {
				isHost := func(n *cluster.Node) bool { return n.Name == p.Spec.NodeName }
				host = w.Nodes[slices.IndexFunc(w.Nodes, isHost)]
				return nil
			}
		}
		return errors.New("none runs")
	})
	return host, address
}

func masquerade(t *testing.T, w *world, n *cluster.Node, destination string) (stop func()) {
	nft(t, n, "chain hide { type nat hook postrouting priority 90; ip daddr "+destination+" masquerade; }")
	return sync.OnceFunc(func() { mend(t, w, n) })
}

func keepFlushingConntrack(t *testing.T, n *cluster.Node) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var flushing sync.WaitGroup
	flushing.Go(func() {
		for ctx.Err() == nil {
			if err := n.Do(func() error { return netlink.ConntrackTableFlush(netlink.ConntrackTable) }); err != nil {
				t.Error(err)
			}
			select {
			case <-ctx.Done():
			case <-time.After(12 * time.Second):
			}
		}
	})
	t.Cleanup(flushing.Wait)
	return cancel
}

// serveSearchDomain is the upstream server of CoreDNS for corp.test. It refuses other names, so that its end is no
// fault.
func serveSearchDomain(t *testing.T, w *world) (hasWildcard *atomic.Bool) {
	conn, err := w.ListenPacket(beside + ":53")
	if err != nil {
		t.Fatal(err)
	}
	hasWildcard = new(atomic.Bool)
	server := &dns.Server{PacketConn: conn, Handler: dns.HandlerFunc(func(to dns.ResponseWriter, query *dns.Msg) {
		answer := new(dns.Msg).SetReply(query)
		answer.RecursionAvailable = true
		switch q := query.Question[0]; {
		case !strings.HasSuffix(q.Name, ".corp.test."):
			answer.Rcode = dns.RcodeRefused
		case !hasWildcard.Load():
			answer.Rcode = dns.RcodeNameError
		case q.Qtype == dns.TypeA:
			header := dns.RR_Header{Name: q.Name, Rrtype: dns.TypeA, Class: dns.ClassINET, Ttl: 1}
			answer.Answer = []dns.RR{&dns.A{Hdr: header, A: net.ParseIP(beside)}}
		}
		_ = to.WriteMsg(answer)
	})}
	go func() { _ = server.ActivateAndServe() }()
	t.Cleanup(func() { _ = server.Shutdown() })
	return hasWildcard
}

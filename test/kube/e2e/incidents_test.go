package e2e

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"

	"netchecker/mesh/diagnose"
	"netchecker/mesh/diagnose/causes"
	"netchecker/test/kube/cluster"
)

// afterDisruption is how long an incident is watched after each disruption: longer than a finding takes to close.
const afterDisruption = 20 * time.Second

// lastingFault is one that outlasts netchecker's processes.
type lastingFault struct {
	name        string
	kind        causes.Kind
	begin, heal func(*testing.T, *world, *cluster.Node)
}

// TestIncidents_OutliveProcesses disrupts a Helm install without a volume during each of three faults.
func TestIncidents_OutliveProcesses(t *testing.T) {
	w := bringUp(t, cluster.Config{})
	hook, upstream := serveWebhook(t, w), serveUpstream(t, w)
	w.kubectl(t, "create", "namespace", "netchecker")
	w.kubectl(t, "-n", "netchecker", "create", "secret", "generic", "webhook", "--from-literal=secret=0123456789abcdef")
	// The server stays on the node that the test asks first, and so never moves behind a fault.
	w.helm(t, "install", "netchecker", w.chart(), "--set=server.node="+w.Nodes[0].Name,
		"--set=notifications.webhook.url="+hook.url, "--set=notifications.webhook.secretName=webhook")
	for _, f := range []lastingFault{
		{"BlockedTunnel", causes.OverlayBroken, cutOverlay, mend},
		{"LightLoss", causes.PartialLoss, loseLightly, mend},
		{"DeadUpstreamDNS", causes.DNSFailing, upstream.stop, upstream.resume},
	} {
		t.Run(f.name, func(t *testing.T) { f.run(t, w, hook) })
	}
}

func (f lastingFault) run(t *testing.T, w *world, hook *webhook) {
	scaleServer(1)(t, w, nil) // also after a failed fault
	w.rolledOut(t)
	defer w.followServerLogs(t)()
	defer func() {
		if t.Failed() {
			w.showState(t)
			t.Log(w.Kubectl(t.Context(), "", "get", "events", "--field-selector=source=netchecker-server"))
		}
	}()
	w.awaitAllOK(t)
	victim, began := w.victim(t), time.Now()
	f.begin(t, w, victim)
	heal := sync.OnceFunc(func() { f.heal(t, w, victim) })
	defer heal()
	id := f.awaitOpening(t, w)
	defer hook.wantOneIncident(t, began, id)

	for _, p := range []part{
		{"HelmUpgrade", upgradeAllPods},
		{"AllAgentsRestart", restartAllAgents},
		{"ServerIsKilled", crashServer},
		{"Failover", failOver},
	} {
		t.Run(p.name, func(t *testing.T) {
			defer w.watchIncident(t, id)()
			p.run(t, w)
			w.rolledOut(t)
			time.Sleep(afterDisruption)
			w.awaitObserved(t)
		})
	}

	if hook.count(began, id, "closed") > 0 {
		t.Error("the webhook got a close before the repair")
	}
	w.withoutServer(t, heal)
	took := await(t, "the close", func() error {
		open, err := w.findings(t)
		if slices.ContainsFunc(open, counts) || hook.count(began, id, "closed") == 0 {
			return fmt.Errorf("%d closes, open: %s", hook.count(began, id, "closed"), describeFindings(open))
		}
		return err
	})
	t.Logf("FIGURE %s, repaired without a server, closes %.1f s after its return", f.name, took.Seconds())
	w.awaitAllOK(t)
}

func (f lastingFault) awaitOpening(t *testing.T, w *world) (id string) {
	took := await(t, string(f.kind), func() error {
		open, err := w.findings(t)
		for _, found := range open {
			if found.Kind == f.kind && found.Counts() {
				id = found.ID
				return nil
			}
		}
		return fmt.Errorf("open: %s, %v", describeFindings(open), err)
	})
	t.Logf("%s opened after %.1f s", id, took.Seconds())
	return id
}

// awaitObserved waits until probes have confirmed what the server has restored.
func (w *world) awaitObserved(t *testing.T) {
	await(t, "the fault is observed again", func() error {
		open, err := w.findings(t)
		if slices.ContainsFunc(open, func(f diagnose.Finding) bool { return f.Counts() && !f.LastObserved.IsZero() }) {
			return errors.New(describeFindings(open))
		}
		return err
	})
}

func upgradeAllPods(t *testing.T, w *world) {
	w.helm(t, "upgrade", "netchecker", w.chart(), "--reuse-values",
		fmt.Sprint("--set-string=podAnnotations.upgraded=", time.Now().Unix()))
}

func restartAllAgents(t *testing.T, w *world) {
	w.kubectl(t, "-n", "netchecker", "delete", "pods", "-l=app in (netchecker-agent, netchecker-agent-hostnet)")
}

func crashServer(t *testing.T, w *world) {
	before := w.pods(t, "netchecker-server")[0]
	w.killServer(t, before.Name)
	await(t, "the server runs again", func() error {
		status := w.pods(t, "netchecker-server")[0].Status.ContainerStatuses[0]
		if !status.Ready || status.RestartCount == before.Status.ContainerStatuses[0].RestartCount {
			return fmt.Errorf("its state is %v", status.State)
		}
		return nil
	})
}

// failOver adds a follower, and then kills the leader and removes its pod.
func failOver(t *testing.T, w *world) {
	leader := func() string {
		return strings.TrimSpace(w.kubectl(t, "-n", "netchecker", "get", "lease/netchecker-server",
			"-o=jsonpath={.spec.holderIdentity}"))
	}
	scaleServer(2)(t, w, nil)
	w.rolledOut(t)
	old := leader()
	w.kubectl(t, "-n", "netchecker", "annotate", "pod", old, "controller.kubernetes.io/pod-deletion-cost=-1")
	w.killServer(t, old)
	scaleServer(1)(t, w, nil)
	await(t, "another leader", func() error {
		if now := leader(); now == old || now == "" {
			time.Sleep(time.Second)
			return fmt.Errorf("the lease names %q", now)
		}
		return nil
	})
}

// killServer sends SIGKILL to the process of one pod, from within the PID namespace of its node.
func (w *world) killServer(t *testing.T, pod string) {
	const script = `kill -9 $(grep -slzxF "HOSTNAME=$1" /proc/[0-9]*/environ | cut -d/ -f3)`
	if _, err := w.serverNode(t).Exec(t.Context(), "sh", "-c", script, "sh", pod); err != nil {
		t.Fatal(err)
	}
}

// withoutServer calls do while no server runs, and returns when one is ready again.
func (w *world) withoutServer(t *testing.T, do func()) {
	scaleServer(0)(t, w, nil)
	await(t, "no server", func() error {
		if left := len(w.pods(t, "netchecker-server")); left > 0 {
			return fmt.Errorf("%d are left", left)
		}
		return nil
	})
	do()
	scaleServer(1)(t, w, nil)
	w.awaitReplacement(t, "")
}

// loseLightly drops 4% of what other nodes send to a node. That leaves its paths ok, so only pooled counts show it.
func loseLightly(t *testing.T, _ *world, n *cluster.Node) {
	nft(t, n, `chain loss { type filter hook prerouting priority -300
		iifname eth0 ip saddr != `+beside+` numgen random mod 100 < 4 drop; }`)
}

// upstreamDNS is the server that CoreDNS forwards to. It has only the root zone.
type upstreamDNS struct {
	isDead atomic.Bool
	// checks has the names that agents have asked for, which change with each of their checks.
	checks sync.Map
}

func serveUpstream(t *testing.T, w *world) *upstreamDNS {
	conn, err := w.ListenPacket(beside + ":53")
	if err != nil {
		t.Fatal(err)
	}
	u := &upstreamDNS{}
	server := &dns.Server{PacketConn: conn, Handler: u}
	go func() { _ = server.ActivateAndServe() }()
	t.Cleanup(func() { _ = server.Shutdown() })
	return u
}

func (u *upstreamDNS) ServeDNS(to dns.ResponseWriter, query *dns.Msg) {
	if u.isDead.Load() {
		return
	}
	answer, name := new(dns.Msg).SetRcode(query, dns.RcodeNameError), query.Question[0].Name
	answer.RecursionAvailable = true
	if name == "." {
		header := dns.RR_Header{Name: name, Rrtype: dns.TypeNS, Class: dns.ClassINET, Ttl: 1}
		answer.Rcode, answer.Answer = dns.RcodeSuccess, []dns.RR{&dns.NS{Hdr: header, Ns: "root.test."}}
	}
	if strings.HasSuffix(name, ".netchecker.invalid.") {
		u.checks.Store(name, true)
	}
	_ = to.WriteMsg(answer)
}

// stop first waits for a whole interval of the check, since an upstream that has never worked is no fault.
func (u *upstreamDNS) stop(t *testing.T, _ *world, _ *cluster.Node) {
	await(t, "agents check the upstream", func() error {
		names := 0
		for range u.checks.Range {
			names++
		}
		if names < 3 {
			return fmt.Errorf("%d names were asked for", names)
		}
		return nil
	})
	u.isDead.Store(true)
}

func (u *upstreamDNS) resume(*testing.T, *world, *cluster.Node) { u.isDead.Store(false) }

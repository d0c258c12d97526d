package main

import (
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"time"

	"netchecker/api/client"
	"netchecker/api/wire"
	"netchecker/mesh"
	core "netchecker/mesh/agent"
	"netchecker/probe"
	"netchecker/probe/evidence"
	"netchecker/probe/evidence/read"
)

const (
	// reportTimeout bounds the delivery of a report.
	reportTimeout  = 2 * core.RowTimeout
	reportInterval = time.Minute
	// relays is how many peers an agent knows to relay through; its client asks no more.
	relays = 6
)

// agent is one agent as the server knows it: with a name, an address, keys, a session and connections of its own.
type agent struct {
	crowd    *crowd
	squad    *squad
	number   int // in the squad
	self     mesh.Agent
	identity *mesh.Identity
	client   *client.Client
	relay    *client.Relay
	// oldClient posts in place of client for an agent of the first version, which has no identity; nil for others.
	oldClient *http.Client

	// These belong to the goroutine that sends rows.
	sequence  uint64
	knows     mesh.TableHash // the table that the server has seen
	roster    uint64         // the version that the server's last answer told
	questions []wire.LookUp
	pace      core.Pace
	telling   core.Telling
	said      time.Time     // when what the last row says was measured
	read      *core.Reading // the last one; it is packed only while a row carries it
	isAsked   bool          // the server wants it
}

// newAgent makes agent number serial of all that ever start. The caller holds the crowd's mu.
func newAgent(s *squad, node, serial int) *agent {
	c := s.crowd
	a := &agent{crowd: c, squad: s, number: len(s.agents)}
	a.self = mesh.Agent{
		Name:       c.name("netchecker-agent-%05d", serial),
		Key:        mesh.Key{Node: c.nodeName(node), Network: s.network},
		IPv4:       podAddr(node, serial),
		ProbePort:  c.port,
		GossipPort: c.members.port,
		MTU:        1450,
		Boot:       uint64(c.now(node).UnixNano()),
	}
	if s.network == mesh.Host {
		a.self.Name = c.name("netchecker-agent-hostnet-%05d", serial)
		a.self.IPv4, a.self.MTU = hostAddr(node), 1500
	}
	seed := sha256.Sum256([]byte(a.self.Name))
	a.identity = &mesh.Identity{Private: ed25519.NewKeyFromSeed(seed[:])}
	a.client = client.New(client.Config{
		Name: a.self.Name, Keys: c.keys, MeshKeys: c.keys, Boot: a.self.Boot, Local: a.self.IPv4,
		Private: a.identity.Private,
	})
	a.relay = client.NewRelay(client.RelayConfig{
		Self: a.self.Key, Servers: func() []string { return []string{c.server} }, MeshKeys: c.keys,
		Known: func(netip.Addr) bool { return true }, Client: a.client, Log: slog.New(slog.DiscardHandler),
	})
	if c.isOld(node) {
		a.identity, a.oldClient = nil, clientFrom(a.self.IPv4)
	}
	return a
}

// now is what the agent's clock says.
func (a *agent) now() time.Time { return a.crowd.now(nodeAt(a.self.IPv4)) }

func (a *agent) probePort() netip.AddrPort { return netip.AddrPortFrom(a.self.IPv4, a.self.ProbePort) }

// sendRows sends rows at the pace of a real agent until ctx ends, and a last one when the squad leaves.
func (a *agent) sendRows(ctx context.Context) {
	defer a.client.Close()
	a.pace = core.NewPace(time.Now(), a.self.ID())
	a.telling = core.NewTelling(time.Now(), a.self.ID(), a.crowd.size())
	for a.await(ctx) {
		began := time.Now()
		a.deliver(ctx, false)
		a.pace.Sent(began, time.Now(), a.crowd.size())
	}
	if ctx.Err() == nil {
		a.deliver(ctx, true)
	}
}

// await waits until the next row is due; false says that there is none.
func (a *agent) await(ctx context.Context) bool {
	changed, news := a.squad.since(a.said)
	if !changed && !a.isAsked {
		if !a.sleep(ctx, a.pace.Due(), news) {
			return false
		}
		changed, _ = a.squad.since(a.said)
	}
	if changed || a.isAsked {
		a.pace.Changed(time.Now(), a.crowd.size())
	}
	if !a.sleep(ctx, a.pace.Due(), nil) {
		return false
	}
	a.crowd.figures.late(time.Since(a.pace.Due()))
	return true
}

// sleep returns at a moment, or when news is closed; false says that the agent is to go.
func (a *agent) sleep(ctx context.Context, until time.Time, news <-chan struct{}) bool {
	timer := time.NewTimer(time.Until(until))
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-a.squad.leaving:
		return false
	case <-news:
	case <-timer.C:
	}
	return true
}

// deliver posts a row as a real agent does. Where no packet gets through there is nothing to post: each way to the
// server would time out.
func (a *agent) deliver(ctx context.Context, leaving bool) {
	a.sequence++
	if !a.crowd.reaches(0, nodeAt(a.self.IPv4)) {
		return
	}
	row, measured := a.squad.row(a.number)
	a.said = measured
	row.Source, row.Sequence, row.Leaving, row.Services = a.self, a.sequence, leaving, a.crowd.services
	row.Known = *a.crowd.known.Load()
	if a.oldClient != nil {
		row.Known, row.Heeds = mesh.Known{}, false
	}
	now := time.Now()
	if a.read == nil || now.Sub(a.read.At) >= a.readingPause(&row) {
		a.read = &core.Reading{At: now}
	}
	var told *core.Reading
	if a.telling.Wants(a.read, now) {
		packed := core.Reading{Packed: evidence.Pack(a.reading()), At: a.read.At}
		told, row = a.read, *packed.In(&row, now)
	}
	answer, err := a.post(ctx, &row)
	if err != nil {
		a.crowd.figures.refuse(a.crowd.server, err)
		return
	}
	a.knows, a.roster, a.questions = row.Table.Hash(), answer.Roster.Version, answer.LookUps
	a.telling.Told(told, answer.Session, time.Now())
	a.telling.Hold(answer.HoldEvidence, a.crowd.size())
	a.isAsked = a.telling.Hurries(a.read, time.Now())
}

// readingPause is how long an agent does not read evidence again: while bad paths change it does so more often.
func (a *agent) readingPause(row *mesh.Row) time.Duration {
	if changed, _ := a.squad.since(a.read.At); changed && len(row.Details) > 0 {
		return read.Spacing
	}
	return read.Every
}

// post posts a row, with its table where the server does not know that.
func (a *agent) post(ctx context.Context, row *mesh.Row) (*wire.RowAnswer, error) {
	for withTable := core.SendsTable(row.Table, a.knows); ; withTable = true {
		codec := <-a.crowd.codecs
		body := codec.Encode(nil, row, withTable)
		a.crowd.codecs <- codec
		answer, err := a.postBody(ctx, row.Sequence, body)
		if withTable || !errors.Is(err, mesh.ErrUnknownTable) {
			return answer, err
		}
	}
}

// postBody posts an encoded row. The time until this process has encoded it is not the server's.
func (a *agent) postBody(ctx context.Context, sequence uint64, body []byte) (answer *wire.RowAnswer, err error) {
	ctx, cancel := context.WithTimeout(ctx, core.RowTimeout)
	defer cancel()
	began := time.Now()
	if a.oldClient != nil {
		answer, err = a.postOld(ctx, wire.ForRow, sequence, body)
	} else {
		answer, _, err = a.client.PostRow(ctx, a.crowd.server, a.peers(), sequence, body, a.roster)
	}
	if !errors.Is(err, mesh.ErrUnknownTable) {
		a.crowd.figures.note("rows", time.Since(began), 0, err)
	}
	return answer, err
}

// peers are some agents to relay through, others for each: those on the hosts that can be reached.
func (a *agent) peers() (out []string) {
	agents := a.crowd.roster.Load().Agents
	for i := range relays * mesh.Networks {
		m := &agents[(int(a.self.ID()%uint64(len(agents)))+i)%len(agents)]
		if m.Network == mesh.Host && m.Key != a.self.Key && a.crowd.reaches(nodeAt(a.self.IPv4), nodeAt(m.IPv4)) {
			out = append(out, netip.AddrPortFrom(m.IPv4, m.ProbePort).String())
		}
	}
	return out
}

// sendReports sends the original agent's reports until ctx ends.
func (a *agent) sendReports(ctx context.Context) {
	luck := rand.New(rand.NewPCG(a.crowd.seed, a.self.ID()))
	wait := time.NewTimer(time.Duration(luck.Int64N(int64(2 * time.Second))))
	defer wait.Stop()
	for sequence := uint64(1); ; sequence++ {
		select {
		case <-ctx.Done():
			return
		case <-a.squad.leaving:
			return
		case <-wait.C:
			wait.Reset(reportInterval)
		}
		if sequence == 1 && a.crowd.size() > mesh.AllTell {
			wait.Reset(core.Stagger(reportInterval, a.self.ID()))
		}
		if a.crowd.reaches(0, nodeAt(a.self.IPv4)) {
			began := time.Now()
			err := a.report(ctx, sequence)
			a.crowd.figures.note("reports", time.Since(began), 0, err)
		}
	}
}

func (a *agent) report(ctx context.Context, sequence uint64) error {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	body, err := json.Marshal(wire.Report{
		ReportInterval: int64(reportInterval / time.Second),
		NodeName:       a.self.Node,
		PodName:        a.self.Name,
		HostDate:       a.now().UTC(),
		Network:        a.self.Network.String(),
		Uptime:         100_000,
		LookupHost:     map[string][]string{"netchecker-service": {"10.96.0.81"}},
		IPs:            map[string][]string{"eth0": {a.self.IPv4.String() + "/24"}, "lo": {"127.0.0.1/8"}},
		NetworkProbes: []probe.HTTPResult{{URL: "http://netchecker-service:8081/api/v1/ping",
			ConnectionResult: 1, HTTPCode: 200, Total: 2, Connect: 1}},
	})
	if err != nil {
		return err
	}
	if a.oldClient != nil {
		_, err = a.postOld(ctx, wire.ForReport, sequence, body)
		return err
	}
	_, err = a.client.PostReport(ctx, a.crowd.server, a.peers(), sequence, body)
	return err
}

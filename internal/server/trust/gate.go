package trust

import (
	"errors"
	"log/slog"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"netchecker/api/guard"
	"netchecker/api/wire"
	"netchecker/mesh"
	"netchecker/mesh/roster"
)

// Config says whom to believe.
type Config struct {
	// Auth is how agents prove who they are, Keys holds their keys and MeshKeys those of the mesh, with
	// which peers sign what they relay. AuthNone needs neither.
	Auth     Auth
	Keys     KeySource
	MeshKeys *wire.Keys
	// AllowUnsigned takes reports, not rows, without a signature: those of old agents.
	AllowUnsigned bool
	// CheckSender returns why a message of AuthNone is rejected; nil accepts all.
	CheckSender func(m *wire.Message) error
	// PodAddrs returns the addresses of a pod, none where they are not known; nil where they never are.
	PodAddrs func(name string) []netip.Addr
	// PodGone reports whether Kubernetes had the pod of an agent and has it no longer; nil where it is not known.
	PodGone func(name string, at mesh.Key) bool
	// MaxAgents bounds the names remembered.
	MaxAgents func() int
	Now       func() time.Time
	Log       *slog.Logger
}

// Gate decides on each row and report whether its sender is believed. Any goroutine may use it.
type Gate struct {
	cfg  Config
	log  *slog.Logger
	runs runs
	// sessions are what messages must be signed for.
	sessions *sessions
	owners   *wire.Owners
	// said bounds the log lines on what was well signed and is refused.
	said *rate.Limiter
	// rates bound how often one agent has the server read and answer.
	rates    *guard.Rates[stream]
	refusals *refusals
}

// stream is what one agent sends. Copies count apart: anybody on the way can send them, and must not use up the rate of
// what the agent itself has to say.
type stream struct {
	name   string
	isCopy bool
}

// messageRate is how many messages of one agent are read a second, messageBurst how many at once. An agent sends five
// rows a second at most, each to all addresses by which it knows the server.
const messageRate, messageBurst = 20, 100

// NewGate returns a gate that has seen no message yet.
func NewGate(cfg Config) *Gate {
	return &Gate{cfg: cfg, log: cfg.Log, runs: newRuns(cfg.MaxAgents),
		sessions: newSessions(cfg.Now()), owners: wire.NewOwners(cfg.MaxAgents), said: rate.NewLimiter(1, 20),
		rates: guard.NewRates[stream](messageRate, messageBurst), refusals: newRefusals()}
}

// Admit reads the message's signature, before its body is. Without a valid one nothing is read but
// what may come without.
func (g *Gate) Admit(m *wire.Message, header http.Header) (wire.Refusal, error) {
	if g.cfg.Auth == AuthNone {
		return g.admitSender(m)
	}
	text := header.Get(wire.SignatureHeader)
	if text == "" {
		if m.Purpose == wire.ForReport && g.cfg.AllowUnsigned {
			return 0, nil
		}
		return wire.Unsigned, wire.Failf(http.StatusUnauthorized,
			"%s of %q: no %s header: this server accepts only signed ones (-auth %s)",
			m.Purpose, m.Name, wire.SignatureHeader, g.cfg.Auth)
	}
	var err error
	if m.Signature, err = wire.ParseSignature(text); err != nil {
		return wire.WrongSignature, wire.Fail(http.StatusUnauthorized, err)
	}
	m.Signed, m.Proven = true, g.cfg.Auth == AuthKubernetes
	if !m.Proven { // only a key that was made for them makes these true
		m.Signature.Agent, m.Signature.UID = mesh.Key{}, ""
	}
	if m.Signature.Version != 2 { // on a 403, an agent of the last release signs again for the answer's session
		return wire.OldVersion, wire.Failf(http.StatusForbidden, "%s of %q: want a v2 signature", m.Purpose, m.Name)
	}
	if why, err := g.admitSession(m, header, text); err != nil {
		return why, err
	}
	err = g.runs.check(m, g.cfg.Now())
	m.IsCopy = errors.Is(err, wire.ErrDuplicate)
	if err != nil && !m.IsCopy {
		return g.refused(m, err)
	}
	if !g.rates.Allow(stream{m.Name, m.IsCopy}, g.cfg.Now()) {
		g.sayRefused(m, "it sends more often than agents do")
		return wire.Overloaded, wire.Failf(http.StatusServiceUnavailable,
			"%s of %q: more than %d messages a second", m.Purpose, m.Name, messageRate)
	}
	return 0, nil
}

// admitSender decides on a message to a server without keys.
func (g *Gate) admitSender(m *wire.Message) (wire.Refusal, error) {
	if g.cfg.CheckSender == nil {
		return 0, nil
	}
	if err := g.cfg.CheckSender(m); err != nil {
		return wire.Unsigned, wire.Failf(http.StatusForbidden, "%s of %q: %w", m.Purpose, m.Name, err)
	}
	return 0, nil
}

// admitSession checks the signature, which needs no body.
func (g *Gate) admitSession(m *wire.Message, header http.Header, text string) (wire.Refusal, error) {
	if !g.keysOf(m).VerifyHead(m.Purpose, m.Name, m.Signature) {
		return g.wrongSignature(m)
	}
	m.Verified = true
	latest, before := g.sessions.at(g.cfg.Now())
	switch {
	case m.Signature.Session == wire.Session{}: // its first message to this server
		return wire.WrongSession, wire.Failf(http.StatusConflict, "%s of %q: signed for no session", m.Purpose, m.Name)
	case m.Signature.Session != latest && m.Signature.Session != before:
		g.sayRefused(m, "it is signed for another session: the server or the agent has restarted, "+
			"the agent has had no answer for a while, or it is a recording")
		return wire.WrongSession, wire.Failf(http.StatusConflict,
			"%s of %q: signed for another session of this server", m.Purpose, m.Name)
	case m.Proven && g.cfg.PodGone != nil && g.cfg.PodGone(m.Name, m.Signature.Agent):
		g.sayRefused(m, "its pod is gone")
		return wire.PodGone, wire.Failf(http.StatusForbidden, "%s of %q: its pod is gone", m.Purpose, m.Name)
	}
	if masters, ok := g.cfg.Keys.(*Masters); ok {
		masters.remember(identityOf(m), g.cfg.MaxAgents())
	}
	if g.cfg.Auth == AuthSecret { // last, since it costs most: after a restart, all agents sign for another session
		var err error
		if m.Owner, err = g.owners.Parse(header.Get(wire.OwnerHeader), m.Purpose, m.Name, text); err != nil {
			return wire.WrongSignature, wire.Fail(http.StatusForbidden, err)
		}
	}
	return 0, nil
}

// OwnerKey returns the key with which the agent of a message can prove its process more cheaply; nil if it does so
// already, or need not.
func (g *Gate) OwnerKey(m *wire.Message, header http.Header) []byte {
	if m.Owner == (roster.PublicKey{}) || wire.IsOwnerMAC(header.Get(wire.OwnerHeader)) {
		return nil
	}
	return g.owners.Public()
}

func (g *Gate) keysOf(m *wire.Message) *wire.Keys {
	if m.Keys == nil {
		m.Keys = g.cfg.Keys.KeysOf(identityOf(m))
	}
	return m.Keys
}

func identityOf(m *wire.Message) wire.Identity {
	return wire.Identity{Name: m.Name, Agent: m.Signature.Agent, UID: m.Signature.UID}
}

// Verify checks the message's signature against its body. Status 401 makes an agent enrol anew.
func (g *Gate) Verify(m *wire.Message, body []byte) (wire.Refusal, error) {
	if !m.Signed || m.Signature.Covers(body) {
		return 0, nil
	}
	return g.wrongSignature(m)
}

func (g *Gate) wrongSignature(m *wire.Message) (wire.Refusal, error) {
	if m.Proven {
		return wire.WrongSignature, wire.Failf(http.StatusUnauthorized,
			"%s of %q: not signed with its key: another master secret, or the message was altered", m.Purpose, m.Name)
	}
	return wire.WrongSignature, wire.Failf(http.StatusForbidden,
		"%s of %q: wrong signature: another secret, or the message was altered", m.Purpose, m.Name)
}

// Sign puts the session into the headers of an answer, and, where the message was verified, the
// signature that shows the agent that a server made it.
func (g *Gate) Sign(m *wire.Message, request, answer http.Header, status int, body []byte) {
	if g.cfg.Auth == AuthNone {
		return
	}
	session, _ := g.sessions.at(g.cfg.Now())
	answer.Set(wire.SessionHeader, session.String())
	if !m.Verified {
		return
	}
	r := wire.Reply{To: request.Get(wire.SignatureHeader), Status: status,
		Session: session.String(), Boot: answer.Get(wire.BootHeader), Body: body}
	answer.Set(wire.AnswerHeader, g.keysOf(m).SignReply(m.Name, &r))
}

// CheckRow refuses a row that says something else of its source than the agent has proven.
func (g *Gate) CheckRow(m *wire.Message) (wire.Refusal, error) {
	source := m.Row.Source
	if !m.Proven {
		return 0, nil
	}
	if source.Key != m.Signature.Agent {
		return wire.WrongSignature, wire.Failf(http.StatusForbidden,
			"row of %q: says it is %s, its key is of %s", m.Name, source.Key, m.Signature.Agent)
	}
	// On the host network -advertise may choose an address that Kubernetes does not list.
	if g.cfg.PodAddrs == nil || source.Network != mesh.Pod {
		return 0, nil
	}
	known := g.cfg.PodAddrs(m.Name)
	for _, addr := range []netip.Addr{source.IPv4, source.IPv6} {
		if addr.IsValid() && len(known) > 0 && !slices.Contains(known, addr) {
			return wire.AddressConflict, wire.Failf(http.StatusForbidden,
				"row of %q: says it is at %v, its pod is at %v", m.Name, addr, known)
		}
	}
	return 0, nil
}

// CheckReport refuses a report that says something else of its node and network than the agent has proven.
func (g *Gate) CheckReport(m *wire.Message, r *wire.Report) (wire.Refusal, error) {
	at := m.Signature.Agent
	isElsewhere := r.NodeName != at.Node || r.Network != "" && r.Network != at.Network.String()
	if m.Proven && isElsewhere {
		return wire.WrongSignature, wire.Failf(http.StatusForbidden,
			"report of %q: of node %q and network %q, its key is of %s", m.Name, r.NodeName, r.Network, at)
	}
	return 0, nil
}

// CheckUnsigned refuses a report without a signature under the name of an agent that signs. signed
// says that the last one kept was.
func (g *Gate) CheckUnsigned(m *wire.Message, signed bool) (wire.Refusal, error) {
	if !m.Signed && g.cfg.Auth != AuthNone && (signed || g.runs.knows(m.Name)) {
		return wire.Unsigned, wire.Failf(http.StatusForbidden,
			"agent %q: its reports are signed, this one is not", m.Name)
	}
	return 0, nil
}

// Accept remembers a message that proved readable, or says why it is refused; wire.ErrDuplicate is one
// whose answer is that of the first. fresh says that a row's agent is new or has changed.
func (g *Gate) Accept(m *wire.Message, now time.Time) (fresh bool, why wire.Refusal, err error) {
	if fresh, err = g.runs.accept(m, now); err != nil {
		why, err = g.refused(m, err)
	}
	return fresh, why, err
}

// refused answers a message that runs refused. A duplicate stays what it is.
func (g *Gate) refused(m *wire.Message, err error) (wire.Refusal, error) {
	if conflict, ok := errors.AsType[*conflictError](err); ok {
		g.sayConflict(conflict)
		return wire.AddressConflict, wire.Fail(http.StatusForbidden, err)
	}
	switch {
	case errors.Is(err, wire.ErrDuplicate):
		return wire.Replayed, err
	case errors.Is(err, errFull):
		return wire.Overloaded, wire.Fail(http.StatusServiceUnavailable, err)
	}
	g.sayRefused(m, err.Error())
	if _, ok := errors.AsType[*wire.EarlierBootError](err); ok {
		return wire.EarlierBoot, wire.Fail(http.StatusConflict, err)
	}
	_, isOwned := errors.AsType[*ownerError](err)
	if _, isHeld := errors.AsType[*holderError](err); isOwned || isHeld {
		return wire.OtherOwner, wire.Fail(http.StatusForbidden, err)
	}
	return wire.Replayed, wire.Fail(http.StatusForbidden, err)
}

// sayRefused logs, now and then, that something well signed is refused: somebody may be playing recordings.
func (g *Gate) sayRefused(m *wire.Message, reason string) {
	if g.said.AllowN(g.cfg.Now(), 1) {
		g.log.Warn("rejected authenticated message", "what", m.Purpose.String(), "agent", m.Name, "reason", reason)
	}
}

// sayConflict logs a conflict when it begins and then every hundredth row.
func (g *Gate) sayConflict(e *conflictError) {
	if e.Count%100 == 1 {
		g.log.Warn("address conflict: two agents report under the same name", "agent", e.Name,
			"first", e.First, "second", e.Second, "rows", e.Count)
	}
}

// Conflicts lists the conflicts since a moment by name; nil when there is none.
func (g *Gate) Conflicts(since time.Time) map[string]Conflict { return g.runs.conflicts(since) }

// Via returns the agent that relayed the message, "" when none did or who claims so cannot prove
// it: a relay is a clue for diagnosis, not a reason to refuse what the agent itself signed.
func (g *Gate) Via(m *wire.Message, header http.Header, body []byte) string {
	text := header.Get(wire.ViaHeader)
	if text == "" {
		return ""
	}
	via, err := wire.ParseVia(text)
	if err == nil && g.cfg.Auth != AuthNone && !via.Verify(g.cfg.MeshKeys, header.Get(wire.SignatureHeader), body) {
		err = errors.New("wrong signature")
	}
	if err != nil {
		g.log.Debug("cannot verify relay", "agent", m.Name, "error", err)
		return ""
	}
	return via.Agent.String()
}

package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"netchecker/api/guard"
	"netchecker/api/wire"
	"netchecker/mesh"
)

// RelayConfig says for whom and where to a Relay relays.
type RelayConfig struct {
	// Self is the relaying agent.
	Self mesh.Key
	// Servers returns the host:port of every server, the only destinations.
	Servers func() []string
	// MeshKeys tells members of the mesh from strangers; nil relays for everybody.
	MeshKeys *wire.Keys
	// Known tells the addresses of peers from those of strangers.
	Known func(netip.Addr) bool
	// Shares reports whether the agent of a name is on the relaying agent's own node; nil for none.
	Shares func(name string) bool
	// Client carries the messages on; it must be of this agent.
	Client *Client
	Log    *slog.Logger
}

// Relay is the handler that an agent serves at POST /relay: it carries a peer's row, report or enrolment to a
// server when the peer's own way is broken. It posts to servers, and for the other agent of its own node also to the
// relay that it uses itself: answers to a node may be lost that reach its pods. That is the last hop. The peer's
// signature travels with the message, so a relay can alter nothing.
type Relay struct {
	cfg   RelayConfig
	rate  *rate.Limiter
	peers *guard.Rates[netip.Addr]
	slots chan struct{}
	// bodies bounds the memory of the messages.
	bodies *guard.Bodies

	done, refused atomic.Uint64
}

const (
	// relayRate and relayBurst bound the messages a second: those who share a node with the server are
	// asked first, and with the overlay closed everywhere nobody else can. It is enough for the updates of
	// 1,000 nodes; who is refused asks others.
	relayRate  = 600
	relayBurst = 400
	// peerRate and peerBurst are one peer's share: it has a row a second for each server, and a report now and then.
	peerRate  = 20
	peerBurst = 100
	// relaySlots bounds the messages on their way to a server.
	relaySlots = 8
	// relayBytes bounds the bytes of messages at a time: four of the largest, or those of 1,000 nodes.
	relayBytes = 4 * wire.MaxRowBody
	relayTime  = 5 * time.Second
)

// NewRelay returns a relay. Without Known it knows nobody's address.
func NewRelay(cfg RelayConfig) *Relay {
	if cfg.Known == nil {
		cfg.Known = func(netip.Addr) bool { return false }
	}
	if cfg.Shares == nil {
		cfg.Shares = func(string) bool { return false }
	}
	return &Relay{cfg: cfg, rate: rate.NewLimiter(relayRate, relayBurst),
		peers: guard.NewRates[netip.Addr](peerRate, peerBurst), slots: make(chan struct{}, relaySlots),
		bodies: guard.NewBodies(relayBytes, relayTime)}
}

// RelayStats counts the messages of peers: brought to a server, and refused or not delivered.
type RelayStats struct{ Done, Refused uint64 }

// Stats returns the counters.
func (r *Relay) Stats() RelayStats { return RelayStats{r.done.Load(), r.refused.Load()} }

// ServeHTTP implements http.Handler.
func (r *Relay) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	a, status, err := r.carry(w, q)
	if err != nil {
		r.refused.Add(1)
		r.cfg.Log.Debug("not relayed", "from", q.RemoteAddr, "status", status, "error", err)
		body, _ := json.Marshal(wire.ErrorAnswer{Error: err.Error()}) // a string always encodes
		a = &answer{status: status, body: append(body, '\n')}
		if status == http.StatusServiceUnavailable {
			a.after = time.Second
		}
	} else {
		r.done.Add(1)
		w.Header().Set(relayedHeader, "1")
	}
	if a.after > 0 {
		w.Header().Set("Retry-After", strconv.Itoa(int(a.after/time.Second)))
	}
	signed := map[string]string{
		wire.SessionHeader: a.session, wire.BootHeader: a.boot, wire.AnswerHeader: a.signature,
	}
	for name, value := range signed {
		if value != "" {
			w.Header().Set(name, value)
		}
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(a.status)
	w.Write(a.body) // the peer may be gone by now; it has hedged
}

func (r *Relay) carry(w http.ResponseWriter, q *http.Request) (*answer, int, error) {
	m, status, err := r.admit(q)
	if err != nil {
		return nil, status, err
	}
	next, ok := r.way(m)
	if !ok { // said at once, so that the peer loses no time on it
		return nil, http.StatusBadGateway, fmt.Errorf("server %q: not reachable from here either", m.server)
	}
	done, status, err := r.read(w, q, m)
	if err != nil {
		return nil, status, err
	}
	defer done()
	// Only whole messages of the mesh use the rate and the slots: whoever sends no body stops nobody.
	if !r.peers.Allow(guard.Group(guard.SourceOf(q)), time.Now()) {
		err := fmt.Errorf("more than %d messages a second from one address", peerRate)
		return nil, http.StatusServiceUnavailable, err
	}
	if !r.rate.Allow() {
		return nil, http.StatusServiceUnavailable, fmt.Errorf("more than %d messages a second", relayRate)
	}
	select {
	case r.slots <- struct{}{}:
		defer func() { <-r.slots }()
	default:
		return nil, http.StatusServiceUnavailable, errors.New("too many messages at once")
	}
	t := &trip{via: next}
	stop := t.announce(w, r.cfg.Client.cfg.HedgeAfter/2)
	a, err := r.bring(t.trace(q.Context()), m, next)
	stop()
	if err != nil {
		return nil, http.StatusBadGateway, fmt.Errorf("server %q: %w", m.server, err)
	}
	return a, a.status, nil
}

// way returns the relay to which a message goes on, "" for the server itself, and false where there is no way.
func (r *Relay) way(m *message) (next string, ok bool) {
	if !r.cfg.Client.cutOff(m.server) {
		return "", true
	}
	if !m.isLast && r.cfg.Shares(m.name) {
		r.cfg.Client.learn(m.server, func(s *server) { next = s.peer })
	}
	return next, next != ""
}

// bring hands a message to the server, or to the next relay.
func (r *Relay) bring(ctx context.Context, m *message, next string) (a *answer, err error) {
	asked := ctx
	ctx, cancel := context.WithTimeout(ctx, relayTime)
	defer cancel()
	if next == "" {
		m.via = wire.SignVia(r.cfg.MeshKeys, r.cfg.Self, m.signature, m.body).String()
		a, err = r.cfg.Client.direct(ctx, m)
	} else {
		m.isLast = true
		a, err = r.cfg.Client.relayed(ctx, m, next)
	}
	// It may be that the peer found another way, or that the server waits for Kubernetes, which reviews a claim.
	saysNothing := asked.Err() != nil || errors.Is(err, errPeerBusy) || m.purpose == wire.ForEnrol
	if err != nil && !saysNothing {
		r.cfg.Client.broke(m.server, next)
	}
	return a, err
}

// read reads the body and checks that it comes from a member of the mesh.
func (r *Relay) read(w http.ResponseWriter, q *http.Request, m *message) (done func(), status int, err error) {
	var signature wire.Signature
	if r.cfg.MeshKeys != nil {
		if signature, err = wire.ParseSignature(q.Header.Get(wire.RelayHeader)); err != nil {
			return nil, http.StatusUnauthorized, fmt.Errorf("%s: %w", wire.RelayHeader, err)
		}
	}
	m.body, done, err = r.bodies.Read(w, q, wire.MaxRowBody, guard.Sender{Known: r.cfg.Known(guard.SourceOf(q))})
	switch {
	case errors.Is(err, guard.ErrNoRoom):
		return nil, http.StatusServiceUnavailable, err
	case errors.Is(err, guard.ErrTooSlow):
		return nil, http.StatusRequestTimeout, err
	case err != nil:
		if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
			return nil, http.StatusRequestEntityTooLarge, fmt.Errorf("body: more than %d bytes", wire.MaxRowBody)
		}
		return nil, http.StatusBadRequest, err
	}
	if r.cfg.MeshKeys != nil && !r.cfg.MeshKeys.Verify(wire.ForRelay, m.name, signature, m.body) {
		done()
		return nil, http.StatusForbidden, errors.New("no key of this mesh")
	}
	guard.Trust(q.Context())
	return done, 0, nil
}

// admit reads what is asked for, before the body.
func (r *Relay) admit(q *http.Request) (*message, int, error) {
	if q.Method != http.MethodPost {
		return nil, http.StatusMethodNotAllowed, fmt.Errorf("method %.16s: want POST", q.Method)
	}
	if q.Header.Get(wire.ViaHeader) != "" {
		return nil, http.StatusForbidden, errors.New("relayed before: one hop only")
	}
	query := q.URL.Query()
	m := &message{name: query.Get("name"), server: query.Get("server"), signature: q.Header.Get(wire.SignatureHeader),
		owner: q.Header.Get(wire.OwnerHeader), isLast: query.Has("last")}
	if err := mesh.CheckName("agent name", m.name); err != nil {
		return nil, http.StatusBadRequest, err
	}
	switch purpose := query.Get("purpose"); purpose {
	case wire.ForRow.String():
		var err error
		if m.roster, err = strconv.ParseUint(query.Get("roster"), 10, 64); err != nil {
			return nil, http.StatusBadRequest, errors.New("roster: want a version, a number")
		}
		m.purpose = wire.ForRow
	case wire.ForReport.String():
		m.purpose = wire.ForReport
	case wire.ForEnrol.String():
		m.purpose = wire.ForEnrol
	default:
		return nil, http.StatusBadRequest, fmt.Errorf("purpose %.32q: want row, report or enrol", purpose)
	}
	if len(m.signature) > wire.MaxSignature || len(m.owner) > wire.MaxOwner {
		return nil, http.StatusBadRequest, errors.New("signature too long")
	}
	if !slices.Contains(r.cfg.Servers(), m.server) {
		return nil, http.StatusForbidden, fmt.Errorf("server %.64q: not known here", m.server)
	}
	return m, 0, nil
}

package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"

	"netchecker/api/wire"
)

// attempt is how a message fared on one way.
type attempt struct {
	via    string
	answer *answer
	err    error
	// unsigned is what came directly and may not be the server's, as err says.
	unsigned *answer
}

// flight is a message on its ways. Only the goroutine that posts it uses it.
type flight struct {
	ways []string
	// doubtsDirect says that what arrived directly has not been answered for long.
	doubtsDirect bool
	// trips has an entry for each way that was begun.
	trips []*trip
	errs  []error
	// unsigned is the first answer that may not be the server's.
	unsigned *answer
}

// hasArrived reports whether the server has the message, and owes an answer.
func (f *flight) hasArrived() bool {
	counts := func(t *trip) bool { return (t.via != "" || !f.doubtsDirect) && t.hasArrived() }
	return slices.ContainsFunc(f.trips, counts)
}

// post delivers a message: directly first, then through the peer that last worked, then through others. The next way is
// begun when one has failed, or after HedgeAfter if the message has not arrived by then. It is never begun because an
// answer is slow: copies would make a busy server slower still. The first answer of a server wins, whatever its status.
func (c *Client) post(ctx context.Context, m *message, peers []string) (*answer, Way, error) {
	f := flight{ways: c.ways(m.server, peers)}
	c.learn(m.server, func(s *server) { f.doubtsDirect = s.timeouts >= maxTimeouts })
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	defer running.Wait() // after cancel: nothing outlives the call
	defer cancel()
	ends := make(chan attempt, len(f.ways))
	timer := time.NewTimer(c.cfg.HedgeAfter)
	defer timer.Stop()
	begin := func() {
		timer.Reset(c.cfg.HedgeAfter)
		if f.hasArrived() || len(f.trips) == len(f.ways) { // in this order: timedOut needs the first
			return
		}
		if len(f.trips) == 1 {
			c.closeStale(m.server)
		}
		t := &trip{via: f.ways[len(f.trips)]}
		f.trips = append(f.trips, t)
		running.Go(func() { ends <- c.attempt(ctx, m, t) })
	}
	for begin(); len(f.errs) < len(f.trips); begin() {
		select {
		case <-timer.C:
		case end := <-ends:
			if end.err == nil {
				c.worked(m, &end, f.ways[0] == "" && len(f.trips) > 1)
				return end.answer, Way{end.via}, nil
			}
			if ctx.Err() != nil {
				return nil, Way{}, c.timedOut(m.server, &f, ctx.Err())
			}
			c.failedOn(m.server, &f, &end)
		case <-ctx.Done():
			return nil, Way{}, c.timedOut(m.server, &f, ctx.Err())
		}
	}
	if f.unsigned != nil {
		c.settleFor(m.server, f.errs)
		return f.unsigned, Way{}, nil
	}
	return nil, Way{}, errors.Join(f.errs...)
}

// failedOn notes a way that has failed.
func (c *Client) failedOn(to string, f *flight, end *attempt) {
	if !errors.Is(end.err, errPeerBusy) { // a way that is only narrow is still the way
		c.broke(to, end.via)
	}
	c.sayCertificate(to, end.err)
	f.trips[slices.Index(f.ways, end.via)].hasFailed = true
	f.unsigned = cmp.Or(f.unsigned, end.unsigned)
	f.errs = append(f.errs, fmt.Errorf("%s: %w", Way{end.via}, end.err))
}

// maxTimeouts is how many messages in a row may arrive directly and get no answer before that way counts as broken. A
// server that is behind still refuses in time, but a proxy may acknowledge what it cannot deliver.
const maxTimeouts = 3

// timedOut notes that a message got no answer in time, and returns its error.
func (c *Client) timedOut(to string, f *flight, err error) error {
	for i, t := range f.trips {
		isBroken := t.wasSeen || i == 0
		if t.wasSeen && t.via == "" {
			c.learn(to, func(s *server) {
				s.timeouts++
				isBroken = s.timeouts >= maxTimeouts
			})
		}
		if isBroken {
			c.broke(to, t.via)
		} else if t.wasSeen {
			err = fmt.Errorf("%w: %w", ErrBusy, err)
		}
	}
	return errors.Join(append(f.errs, err)...)
}

// closeStale closes the idle connections when a direct way that worked until now fails or is silent. What broke it may
// have broken those to relays as well, and only a new connection can take another route: see TryDevice.
func (c *Client) closeStale(to string) {
	worked := false
	c.learn(to, func(s *server) { worked = s.directAfter.IsZero() })
	if worked {
		c.http.CloseIdleConnections()
	}
}

// settleFor has an answer believed that nobody signed, since no way brought a better one: it may be of a server without
// keys. If others brought such answers as well, the next message need not go all ways.
func (c *Client) settleFor(to string, errs []error) {
	forged := 0
	for _, err := range errs {
		if errors.Is(err, errForged) {
			forged++
		}
	}
	if forged > 1 {
		c.learn(to, func(s *server) { s.now, s.owner, s.directAfter = wire.Session{}, nil, time.Time{} })
	}
}

// count counts a message by how it came to its end.
func (c *Client) count(way Way, err error) {
	switch {
	case err != nil:
		c.failed.Add(1)
	case way.Via == "":
		c.delivered.Add(1)
	default:
		c.around.Add(1)
	}
}

// ways are the ways to a server in order, "" for the direct one. While that is broken it comes last, but
// for a try every few seconds: when all were without a server for a moment, no peer knows yet that it
// is back. The peer that relayed last comes first of all peers, those that could not come last.
func (c *Client) ways(to string, peers []string) (out []string) {
	c.learn(to, func(s *server) {
		now := time.Now()
		direct := s.directAfter.IsZero() || !now.Before(s.directAfter)
		if direct {
			out = append(out, "")
			if !s.directAfter.IsZero() {
				s.directAfter = now.Add(retryDirect)
			}
		}
		out = append(out, s.relays(peers, now)...)
		if !direct {
			out = append(out, "")
		}
	})
	return out
}

// relays are the peers that a message is handed to, in order.
func (s *server) relays(peers []string, now time.Time) (out []string) {
	first := ""
	if slices.Contains(peers, s.peer) && !now.Before(s.unfit[s.peer]) {
		first = s.peer
		out = append(out, first)
	}
	for _, last := range []bool{false, true} {
		for _, peer := range peers {
			if len(out) >= maxRelays {
				return out
			}
			if peer != first && now.Before(s.unfit[peer]) == last {
				out = append(out, peer)
			}
		}
	}
	return out
}

// LastRelays returns the peer that relayed last to each server. It is asked first as long as it is among the peers of
// a message. Any goroutine may call it.
func (c *Client) LastRelays() (out []netip.AddrPort) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.servers {
		if peer, err := netip.ParseAddrPort(s.peer); err == nil {
			out = append(out, peer)
		}
	}
	return out
}

// cutOff reports whether the direct way to a server was lately found broken.
func (c *Client) cutOff(to string) (broken bool) {
	c.learn(to, func(s *server) { broken = time.Now().Before(s.directAfter) })
	return broken
}

// worked notes the way that worked. hedged says that the direct way had begun and was silent.
func (c *Client) worked(m *message, end *attempt, hedged bool) {
	c.learn(m.server, func(s *server) {
		if end.via == "" {
			s.directAfter, s.unfit, s.timeouts = time.Time{}, nil, 0
			return
		}
		s.peer = end.via
		delete(s.unfit, end.via)
		if hedged {
			s.directAfter = time.Now().Add(retryDirect)
		}
	})
	if end.answer.isDoubtful = end.via != "" && c.isDoubtful(m, end.answer); end.answer.isDoubtful {
		c.doubt(m.server)
	}
}

// broke notes a way that did not work.
func (c *Client) broke(to, via string) {
	c.learn(to, func(s *server) {
		if via == "" {
			s.directAfter = time.Now().Add(retryDirect)
			return
		}
		pause := retryUnfit
		if s.peer == via {
			pause = retryPeer
		}
		if s.unfit == nil || len(s.unfit) >= maxUnfit {
			s.unfit = map[string]time.Time{}
		}
		s.unfit[via] = time.Now().Add(pause)
	})
}

// doubt has other peers asked before the one that relayed last, whose refusal may be its own: an agent that
// stayed with it would be silent for as long as it lies.
func (c *Client) doubt(to string) {
	last := ""
	c.learn(to, func(s *server) { last, s.peer = s.peer, "" })
	if last != "" {
		c.broke(to, last)
	}
}

func (c *Client) attempt(ctx context.Context, m *message, t *trip) attempt {
	ctx, end := t.trace(ctx), attempt{via: t.via}
	if t.via == "" {
		end.answer, end.err = c.direct(ctx, m)
		if end.err == nil && settles(end.answer.status) && c.isDoubtful(m, end.answer) {
			end.unsigned, end.err = end.answer, errForged // another program may have the server's address
		}
	} else {
		end.answer, end.err = c.relayed(ctx, m, t.via)
	}
	return end
}

// errPeerBusy says that a peer has enough to relay for now.
var errPeerBusy = errors.New("peer is busy")

// errForged says that somebody else may have answered in the server's place.
var errForged = errors.New("the answer is not the server's")

// relayedHeader marks an answer of a relay as the server's own.
const relayedHeader = "Netchecker-Relayed"

// relayed hands the message to a peer. An error means that the server did not answer the peer.
func (c *Client) relayed(ctx context.Context, m *message, peer string) (*answer, error) {
	query := url.Values{"name": {m.name}, "purpose": {m.purpose.String()}, "server": {m.server}}
	if m.purpose == wire.ForRow {
		query.Set("roster", strconv.FormatUint(m.roster, 10))
	}
	if m.isLast {
		query.Set("last", "")
	}
	to := url.URL{Scheme: "http", Host: peer, Path: "/relay", RawQuery: query.Encode()} // escapes a zone
	r, err := m.request(ctx, to.String())
	if err != nil {
		return nil, err
	}
	if c.cfg.MeshKeys != nil {
		r.Header.Set(wire.RelayHeader, c.cfg.MeshKeys.Sign(wire.ForRelay, m.name, c.cfg.Boot, 0, m.body).String())
	}
	a, header, err := c.do(r, m)
	if err != nil {
		return nil, err
	}
	if header.Get(relayedHeader) == "" {
		if a.status == http.StatusServiceUnavailable {
			return nil, fmt.Errorf("%w: %w", errPeerBusy, a.err())
		}
		return nil, a.err()
	}
	if settles(a.status) && c.isDoubtful(m, a) {
		return nil, errForged
	}
	return a, nil
}

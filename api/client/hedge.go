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

// attempt is one way's end, and how long it took.
type attempt struct {
	via    string
	took   time.Duration
	answer *answer
	err    error
	// unsigned is what came directly and may not be the server's, as err says.
	unsigned *answer
}

// mostPatience is the longest that a way of a slow server may be silent before another one is tried besides.
const mostPatience = 2 * time.Second

// mostSpread is how many times as long as its last answer those of a server are expected to take at most. One that
// accepts a message so much sooner was held up and is not slow: to wait for it would delay the rows of the next fault
// until their node is called down.
const mostSpread = 16

// patience is how long a way to a server may be silent before the next is tried besides: HedgeAfter, and twice what
// its answers took lately, or were waited for in vain. A server that is slow would get slower by every message that
// comes once more: when ten thousand agents start at once, it would never answer any.
func (c *Client) patience(to string) (wait time.Duration) {
	c.learn(to, func(s *server) { wait = max(c.cfg.HedgeAfter, min(2*s.took, mostPatience)) })
	return wait
}

// post delivers a message: directly first; once that failed or was silent for too long through the peer that
// last worked, then through others, each beginning when the one before failed or was silent as long. The first
// answer of a server wins, whatever its status: no other way would bring a better one. The server takes a
// message that comes twice for one.
func (c *Client) post(ctx context.Context, m *message, peers []string) (*answer, Way, error) {
	ways := c.ways(m.server, peers)
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	defer running.Wait() // after cancel: nothing outlives the call
	defer cancel()
	ends := make(chan attempt, len(ways))
	wait := c.patience(m.server)
	timer := time.NewTimer(wait)
	defer timer.Stop()
	begun, ended, began := 0, 0, time.Now()
	begin := func() {
		if begun < len(ways) {
			if begun == 1 {
				c.closeStale(m.server)
			}
			via := ways[begun]
			begun++
			running.Go(func() { ends <- c.attempt(ctx, m, via) })
			timer.Reset(wait)
		}
	}
	var errs []error
	var unsigned *answer
	for begin(); ended < begun; {
		select {
		case <-timer.C:
			begin()
		case end := <-ends:
			ended++
			if end.err == nil {
				c.worked(m.server, &end, ways[0] == "" && begun > 1)
				if end.answer.isDoubtful = end.via != "" && c.isDoubtful(m, end.answer); end.answer.isDoubtful {
					c.doubt(m.server)
				}
				return end.answer, Way{end.via}, nil
			}
			if !errors.Is(end.err, errBusy) { // a way that is only narrow is still the way
				c.broke(m.server, end.via)
			}
			c.sayCertificate(m.server, end.err)
			unsigned = cmp.Or(unsigned, end.unsigned)
			errs = append(errs, fmt.Errorf("%s: %w", Way{end.via}, end.err))
			begin()
		case <-ctx.Done():
			c.broke(m.server, ways[0])
			c.learn(m.server, func(s *server) { s.took = max(s.took, time.Since(began)) })
			return nil, Way{}, errors.Join(append(errs, ctx.Err())...)
		}
	}
	if unsigned != nil {
		c.settleFor(m.server, errs)
		return unsigned, Way{}, nil
	}
	return nil, Way{}, errors.Join(errs...)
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

// settleFor has an answer believed that nobody signed, since no way brought a better one: it may be of a server of an
// old version. If others brought such answers as well, the next message need not go all ways.
func (c *Client) settleFor(to string, errs []error) {
	forged := 0
	for _, err := range errs {
		if errors.Is(err, errForged) {
			forged++
		}
	}
	if forged > 1 {
		c.learn(to, func(s *server) { s.session.now, s.directAfter = wire.Session{}, time.Time{} })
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
func (c *Client) worked(to string, end *attempt, hedged bool) {
	c.learn(to, func(s *server) {
		if s.took = (3*s.took + end.took) / 4; end.answer.status == http.StatusOK {
			s.took = min(s.took, mostSpread*end.took)
		}
		if end.via == "" {
			s.directAfter, s.unfit = time.Time{}, nil
			return
		}
		s.peer = end.via
		delete(s.unfit, end.via)
		if hedged {
			s.directAfter = time.Now().Add(retryDirect)
		}
	})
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

func (c *Client) attempt(ctx context.Context, m *message, via string) attempt {
	began, end := time.Now(), attempt{via: via}
	if via == "" {
		end.answer, end.err = c.direct(ctx, m)
		if end.err == nil && settles(end.answer.status) && c.isDoubtful(m, end.answer) {
			end.unsigned, end.err = end.answer, errForged // another program may have the server's address
		}
	} else {
		end.answer, end.err = c.relayed(ctx, m, via)
	}
	end.took = time.Since(began)
	return end
}

// errBusy says that a peer has enough to relay for now.
var errBusy = errors.New("peer is busy")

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
	r, err := m.request(ctx, "http://"+peer+"/relay?"+query.Encode())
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
			return nil, fmt.Errorf("%w: %w", errBusy, a.err())
		}
		return nil, a.err()
	}
	if settles(a.status) && c.isDoubtful(m, a) {
		return nil, errForged
	}
	return a, nil
}

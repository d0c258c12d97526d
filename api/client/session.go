package client

import (
	"context"
	"math"
	"net/http"
	"strconv"

	"netchecker/api/wire"
	"netchecker/mesh"
)

// session is what is known of how a server wants messages signed.
type session struct {
	// now is the session that the server's last answer named; the zero one before.
	now wire.Session
	// owner signs in place of Config.Private for this run of the server; nil until it has shown its key.
	owner *wire.OwnerMAC
}

// maxSignings is how often one message is signed: for a session that is not known, for a boot that is too low, and once
// more for a server that restarts just then. The next update says everything anew.
const maxSignings = 4

// exchange signs a message and posts it, again where the server says how it is to be signed.
func (c *Client) exchange(
	ctx context.Context, m *message, sequence uint64, peers []string, held *credential,
) (a *answer, way Way, err error) {
	m.isProven = func(a *answer) bool { return c.made(m, a, held) }
	for range maxSignings {
		s := c.sign(m, sequence, held)
		if a, way, err = c.post(ctx, m, peers); err != nil {
			break
		}
		if held == nil || held.keys == nil || a.isDoubtful || !c.resign(m.server, a, s) {
			break
		}
		if named, _ := wire.ParseSession(a.session); a.authentic && m.baseRun != "" && named.Start() != m.baseRun {
			return nil, way, mesh.ErrNoBase // to send it again would only bring that answer
		}
	}
	c.count(way, err)
	return a, way, err
}

// sign signs a message as its server wants it, and returns the signature.
func (c *Client) sign(m *message, sequence uint64, held *credential) (s wire.Signature) {
	m.signature, m.owner = "", ""
	if held == nil || held.keys == nil {
		return s
	}
	var known session
	var boot uint64
	c.learn(m.server, func(s *server) { known, boot = s.session, c.boot })
	s = held.keys.SignFor(known.now, m.purpose, c.cfg.Name, boot, sequence, m.body)
	s.Agent, s.UID = held.agent, held.uid
	m.signature = s.String()
	switch {
	case c.cfg.Private == nil || held.uid != "":
	case known.owner != nil:
		m.owner = known.owner.Sign(m.purpose, m.signature)
	default:
		m.owner = wire.SignOwner(c.cfg.Private, m.purpose, c.cfg.Name, m.signature)
	}
	return s
}

// meet agrees on a key with a server that has shown its own.
func (c *Client) meet(to string, answer *wire.RowAnswer) {
	if c.cfg.Private == nil || !answer.Authentic || answer.OwnerKey == nil {
		return
	}
	owner, _ := wire.NewOwnerMAC(c.cfg.Private, c.cfg.Name, answer.OwnerKey) // without one, signatures do
	c.learn(to, func(s *server) {
		if s.now.Start() == answer.Session {
			s.owner = owner
		}
	})
}

// settles reports whether an agent acts on an answer of this status alone: it takes its message for delivered, or the
// server for one that takes none. Others have it try again.
func settles(status int) bool {
	return status < http.StatusBadRequest || status == http.StatusNotFound || status == http.StatusMethodNotAllowed
}

// isDoubtful reports whether a relay may have answered in the server's place: one that has named a session signs its
// answers to what it has verified.
func (c *Client) isDoubtful(m *message, a *answer) (doubtful bool) {
	if m.isProven == nil || a.authentic {
		return false
	}
	c.learn(m.server, func(s *server) { doubtful = s.session.now != wire.Session{} })
	return doubtful
}

// made reports whether the server has proven to have made the answer. Where the agent has no key nobody can.
func (c *Client) made(m *message, a *answer, held *credential) bool {
	if held == nil || held.keys == nil {
		return c.cfg.Token == nil
	}
	r := wire.Reply{To: m.signature, Status: a.status, Session: a.session, Boot: a.boot, Body: a.body}
	return held.keys.VerifyReply(c.cfg.Name, &r, a.signature)
}

// resign notes how a server wants messages signed, and reports whether one that was signed as s is to be
// signed again. A session that somebody made up only makes the server refuse the message.
func (c *Client) resign(to string, a *answer, s wire.Signature) (again bool) {
	now, err := wire.ParseSession(a.session)
	named := err == nil
	c.learn(to, func(known *server) {
		if a.status == http.StatusForbidden || now.Start() != known.now.Start() { // it may not have that key
			known.owner = nil
		}
		switch {
		case named && s.Session != now:
			known.session = session{now: now, owner: known.owner}
			again = a.status == http.StatusConflict
		case named && a.boot != "" && a.authentic:
			again = c.raiseBoot(a.boot)
		}
	})
	return again
}

// raiseBoot sets the boot that messages are signed with to one above the boot that a server knows. It reports
// false when it is above that already, or cannot be. The caller holds mu.
func (c *Client) raiseBoot(known string) bool {
	boot, err := strconv.ParseUint(known, 10, 64)
	if err != nil || boot < c.boot || boot == math.MaxUint64 {
		return false
	}
	c.boot = boot + 1
	return true
}

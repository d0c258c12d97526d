package client

import (
	"context"
	"net"
	"net/http"
	"time"

	"golang.org/x/time/rate"
)

// SetDial puts a test between the client and its connections.
func (c *Client) SetDial(dial func(ctx context.Context, network, address string) (net.Conn, error)) {
	c.http.Transport.(*http.Transport).DialContext = dial
}

// Forget makes what was learnt of a server due for another try.
func (c *Client) Forget(to string) {
	c.learn(to, func(s *server) {
		if !s.directAfter.IsZero() {
			s.directAfter = time.Now()
		}
		s.rowsAfter = time.Time{}
	})
}

// Remember keeps a server that was found cut off so, however slowly the test runs.
func (c *Client) Remember(to string) {
	c.learn(to, func(s *server) {
		if !s.directAfter.IsZero() {
			s.directAfter = s.directAfter.Add(time.Hour)
		}
	})
}

// Patient makes a client try the next way only when one has failed.
func (c *Client) Patient() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cfg.HedgeAfter = time.Minute
}

// SetHedgeAfter is called while nothing is posted.
func (c *Client) SetHedgeAfter(d time.Duration) { c.cfg.HedgeAfter = d }

// Timeouts is how many messages in a row have arrived at a server and got no answer.
func (c *Client) Timeouts(to string) (n int) {
	c.learn(to, func(s *server) { n = s.timeouts })
	return n
}

// FreezeRate leaves a relay its burst and no more, however slowly messages come.
func (r *Relay) FreezeRate() { r.rate.SetLimit(rate.Every(time.Hour)) }

// RelayBurst is how many messages a relay takes at once.
const RelayBurst = relayBurst

// ForgetEnrolment makes another enrolment at a server due, if it wants one.
func (c *Client) ForgetEnrolment(to string) {
	c.learn(to, func(s *server) { s.after = time.Time{} })
}

// EnrolsIn is how long no enrolment at a server is tried.
func (c *Client) EnrolsIn(to string) (wait time.Duration) {
	c.learn(to, func(s *server) { wait = time.Until(s.after) })
	return wait
}

// Client is what a relay posts with.
func (r *Relay) Client() *Client { return r.cfg.Client }

// LastRelay has a server be cut off, and a peer have relayed to it last.
func (c *Client) LastRelay(to, peer string) {
	c.learn(to, func(s *server) { s.peer, s.directAfter = peer, time.Now().Add(time.Minute) })
}

// PostBody posts any bytes as an update, and does not repeat it without its index.
func (c *Client) PostBody(ctx context.Context, to string, peers []string, sequence uint64, body []byte) error {
	_, _, err := c.postRow(ctx, &message{server: to, body: body}, sequence, peers)
	return err
}

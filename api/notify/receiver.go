package notify

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"netchecker/api"
	"netchecker/mesh/diagnose"
)

const (
	// lookEvery is how often the open findings are compared with what the receiver knows.
	lookEvery = time.Second
	// answerWait is how long a receiver may take to answer.
	answerWait = 10 * time.Second
	// firstRetry is the pause after a failed delivery. It doubles with each further failure, up to longestRetry.
	firstRetry, longestRetry = time.Second, time.Minute
	// maxRefusals is how often in a row a receiver may refuse before a message is given up or postponed. That takes at
	// least a minute, in which a secret that was changed on one side arrives on the other.
	maxRefusals = 8
	// maxAnswer bounds what is read of an answer, in bytes.
	maxAnswer = 1 << 10
)

// protocol is how a kind of receiver is told of findings.
type protocol interface {
	// next returns a message that tells of news in the outbox, nil if there is nothing to tell.
	next(o *outbox, now time.Time) (message, error)
	// settle notes in the outbox that the receiver has the news of the last message, or does not want them.
	settle(now time.Time)
}

// message sends itself once. An error says why it was not accepted.
type message func(ctx context.Context, client *http.Client) (outcome, error)

// outcome is how a delivery ended.
type outcome uint8

const (
	accepted outcome = iota
	refused          // the receiver will not take it, however often it is sent
	failed           // the receiver was not reached, or cannot take it now
	outcomes
)

// Receiver is one destination of findings.
type Receiver struct {
	name     string
	client   *http.Client
	protocol protocol
	attempts int // how many refusals in a row drop a message
	cfg      *Config
	log      *slog.Logger
	counts   [outcomes]atomic.Uint64

	mu     sync.Mutex // guards outbox and its entries; not held during a request
	outbox outbox

	// Run alone uses the fields below.
	last     outcome
	failures int       // since the last delivery that was accepted, refusals included
	refusals int       // in a row
	retry    time.Time // when the next delivery may be tried
}

func newReceiver(c *Config, name string, client *http.Client, p protocol) *Receiver {
	log := c.Log.With("receiver", name)
	return &Receiver{
		name: name, client: client, protocol: p, attempts: maxRefusals, cfg: c, log: log,
	}
}

// Deliveries returns how many requests the receiver was sent, by how they ended.
func (r *Receiver) Deliveries() api.Deliveries {
	return api.Deliveries{
		Receiver: r.name,
		Accepted: r.counts[accepted].Load(), Refused: r.counts[refused].Load(), Failed: r.counts[failed].Load(),
	}
}

// Run keeps the receiver informed until ctx ends, and returns nil then.
func (r *Receiver) Run(ctx context.Context) error {
	defer r.client.CloseIdleConnections()
	for ctx.Err() == nil {
		now := time.Now()
		r.observe(nil, now)
		if !now.Before(r.retry) && r.tell(ctx, now) {
			continue // there may be more to tell
		}
		select {
		case <-ctx.Done():
		case <-time.After(lookEvery):
		}
	}
	return nil
}

// Observe must get the findings of each round, the closed ones too, before Config.Open returns the open ones of them.
// A receiver that waits for a response then misses none. Observe waits for no request.
func Observe(receivers []*Receiver, round []diagnose.Finding) {
	for _, r := range receivers {
		r.observe(round, time.Now())
	}
}

func (r *Receiver) observe(round []diagnose.Finding, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.update(now)
	r.outbox.noteClosed(round, now)
}

// update brings the outbox up to date. The caller holds mu.
func (r *Receiver) update(now time.Time) { r.outbox.update(r.cfg.Open(), r.cfg.leads(), now) }

func (r *Receiver) next(now time.Time) (message, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.outbox.dropped > 0 {
		r.log.Error("too many undelivered findings: dropped the oldest closed ones", "count", r.outbox.dropped)
		r.outbox.dropped = 0
	}
	return r.protocol.next(&r.outbox, now)
}

func (r *Receiver) settle(now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.protocol.settle(now)
}

// postpone reports whether a refused message is kept for later.
func (r *Receiver) postpone(err error, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	hook, isWebhook := r.protocol.(*events)
	refusal, hasStatus := errors.AsType[statusError](err)
	return isWebhook && hasStatus && refusal.isAboutAccess() && hook.postpone(&r.outbox, now)
}

// tell sends the receiver one message if there is one, and reports whether it was accepted.
func (r *Receiver) tell(ctx context.Context, now time.Time) bool {
	result := failed
	send, err := r.next(now)
	if send == nil && err == nil {
		return false
	}
	if err == nil {
		limited, cancel := context.WithTimeout(ctx, answerWait)
		result, err = send(limited, r.client)
		cancel()
	}
	if ctx.Err() != nil && result != accepted { // the server stops, which is no fault of the receiver
		return false
	}
	r.counts[result].Add(1)
	r.report(result, err)
	if result == refused {
		r.refusals++
	} else {
		r.refusals = 0
	}
	if result == accepted {
		r.failures = 0
		r.settle(now)
		return true
	}
	wait := min(firstRetry<<min(r.failures, 10), longestRetry)
	r.retry = time.Now().Add(wait/2 + rand.N(wait/2))
	if t, ok := r.client.Transport.(*throttle); ok && t.resumesAt().After(r.retry) {
		r.retry = t.resumesAt()
	}
	r.failures++
	if r.refusals >= r.attempts && !r.postpone(err, now) {
		r.settle(now)
	}
	return false
}

// post returns the message that is one request with JSON. It reads no more of the answer than the error needs.
func post(request *http.Request) message {
	return func(ctx context.Context, client *http.Client) (outcome, error) {
		request.Header.Set("Content-Type", "application/json")
		answer, err := client.Do(request.WithContext(ctx))
		if err != nil {
			return failed, withoutURL(err)
		}
		defer answer.Body.Close()
		result := judge(answer.StatusCode)
		if result == accepted {
			return accepted, nil
		}
		text, _ := io.ReadAll(io.LimitReader(answer.Body, maxAnswer))
		line, _, _ := strings.Cut(strings.TrimSpace(string(text)), "\n")
		return result, statusError{answer.StatusCode, line}
	}
}

// statusError is a response other than a success.
type statusError struct {
	status int
	text   string
}

// Error implements error.
func (e statusError) Error() string { return fmt.Sprintf("status %d: %s", e.status, e.text) }

// isAboutAccess reports whether the same message may be accepted once a route or a secret is corrected.
func (e statusError) isAboutAccess() bool {
	switch e.status {
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound, http.StatusMethodNotAllowed,
		http.StatusProxyAuthRequired:
		return true
	}
	return e.status/100 == 3
}

// withoutURL leaves out the URL, which may hold a secret, from an error of an HTTP client.
func withoutURL(err error) error {
	if e, ok := errors.AsType[*url.Error](err); ok {
		return e.Err
	}
	return err
}

// judge says what the status of an answer means.
func judge(status int) outcome {
	switch {
	case status/100 == 2:
		return accepted
	case status >= 500 || status == http.StatusRequestTimeout || status == http.StatusTooManyRequests:
		return failed
	}
	return refused
}

// report logs a change for the worse or the better once, however long it lasts.
func (r *Receiver) report(result outcome, err error) {
	switch {
	case result == r.last:
		return
	case result == accepted:
		r.log.Info("notifications arrive again")
	case result == refused:
		r.log.Error("notifications are refused", "error", err)
	default:
		r.log.Warn("notifications do not arrive, trying again", "error", err)
	}
	r.last = result
}

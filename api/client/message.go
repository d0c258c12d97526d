package client

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"netchecker/api/wire"
)

// message is one row, report or request to enrol on its way.
type message struct {
	server, name string
	purpose      wire.Purpose
	body         []byte
	signature    string
	owner        string
	roster       uint64
	// via is set by a relay.
	via string
	// isLast forbids the relay that gets the message to hand it to another one.
	isLast bool
	// baseRun is the run of the server that acknowledged the base of a delta; "" for other messages.
	baseRun string
	// isProven reports whether the server has proven to have made an answer; nil where none is proven.
	isProven func(*answer) bool
}

// path is where the server takes the message.
func (m *message) path() string {
	p := "/api/v1/agents/" + url.PathEscape(m.name)
	switch m.purpose {
	case wire.ForRow:
		p += "/row?roster=" + strconv.FormatUint(m.roster, 10)
	case wire.ForEnrol:
		p += "/enrol"
	}
	return p
}

// answer is what a server said.
type answer struct {
	status int
	body   []byte
	// session, boot and signature are the headers of a server that signs its answers.
	session, boot, signature string
	// authentic says that the server has proven to have made it.
	authentic bool
	// isDoubtful says that the relay which brought it may have made it.
	isDoubtful bool
	// after is when to try again (Retry-After), 0 where the server did not say.
	after time.Duration
}

// longestAfter bounds what a server may ask for.
const longestAfter = 10 * time.Minute

// retryAfter reads Retry-After in seconds; our servers send nothing else.
func retryAfter(h http.Header) time.Duration {
	seconds, err := strconv.ParseUint(h.Get("Retry-After"), 10, 32)
	if err != nil {
		return 0
	}
	return min(time.Duration(seconds)*time.Second, longestAfter)
}

func (a *answer) err() error {
	var e wire.ErrorAnswer
	if json.Unmarshal(a.body, &e) != nil || e.Error == "" {
		e.Error = http.StatusText(a.status)
	}
	return fmt.Errorf("status %d: %s", a.status, e.Error)
}

// request is the message as a POST to a URL, with what its sender signed.
func (m *message) request(ctx context.Context, to string) (*http.Request, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, to, bytes.NewReader(m.body))
	if err != nil {
		return nil, err
	}
	if m.signature != "" {
		r.Header.Set(wire.SignatureHeader, m.signature)
	}
	if m.owner != "" {
		r.Header.Set(wire.OwnerHeader, m.owner)
	}
	return r, nil
}

// direct posts the message to its server.
func (c *Client) direct(ctx context.Context, m *message) (*answer, error) {
	scheme := "http://"
	if c.cfg.TLS != nil {
		scheme = "https://"
	}
	r, err := m.request(ctx, scheme+m.server+m.path())
	if err != nil {
		return nil, err
	}
	if m.via != "" {
		r.Header.Set(wire.ViaHeader, m.via)
	}
	a, _, err := c.do(r, m)
	return a, err
}

func (c *Client) do(r *http.Request, m *message) (*answer, http.Header, error) {
	r.Header.Set("Content-Type", "application/json")
	if m.purpose == wire.ForRow {
		r.Header.Set("Content-Type", "application/octet-stream")
	}
	resp, err := c.http.Do(r)
	if err != nil {
		return nil, nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswer+1))
	if err != nil {
		return nil, nil, err
	}
	if len(body) > maxAnswer {
		return nil, nil, fmt.Errorf("answer of more than %d bytes", maxAnswer)
	}
	a := &answer{
		status:    resp.StatusCode,
		body:      body,
		after:     retryAfter(resp.Header),
		session:   resp.Header.Get(wire.SessionHeader),
		boot:      resp.Header.Get(wire.BootHeader),
		signature: resp.Header.Get(wire.AnswerHeader),
	}
	a.authentic = m.isProven != nil && m.isProven(a)
	return a, resp.Header, nil
}

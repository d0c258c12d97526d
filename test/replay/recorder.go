package replay

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"netchecker/api/wire"
)

// Recorder is the transport of a reverse proxy in front of a server that runs without authentication.
type Recorder struct {
	server http.RoundTripper
	began  time.Time

	mu        sync.Mutex
	exchanges []Exchange
}

// NewRecorder returns a Recorder whose capture begins now.
func NewRecorder(server http.RoundTripper) *Recorder {
	return &Recorder{server: server, began: time.Now()}
}

// RoundTrip passes a request on, and records it if it is an update that the server accepts.
func (r *Recorder) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.Body == nil {
		return r.server.RoundTrip(request)
	}
	defer request.Body.Close()
	body, err := io.ReadAll(request.Body)
	if err != nil {
		return nil, err
	}
	request = request.Clone(request.Context())
	request.Body = io.NopCloser(bytes.NewReader(body))
	response, err := r.server.RoundTrip(request)
	if err != nil || response.StatusCode != http.StatusOK || !strings.HasSuffix(request.URL.Path, "/row") {
		return response, err
	}
	answer, err := withholdIndex(response)
	if err != nil {
		return nil, err
	}
	if answer.Ack.Sequence != 0 {
		r.add(body, request.Header, answer)
	}
	return response, nil
}

// withholdIndex removes the roster's index from an answer, so that later updates can be decoded without the roster.
func withholdIndex(response *http.Response) (*wire.RowAnswer, error) {
	defer response.Body.Close()
	var answer wire.RowAnswer
	if err := json.NewDecoder(response.Body).Decode(&answer); err != nil {
		return nil, err
	}
	answer.Ack.Index = 0
	body, err := json.Marshal(answer)
	response.Body, response.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	response.Header.Del("Content-Length")
	return &answer, err
}

func (r *Recorder) add(update []byte, header http.Header, answer *wire.RowAnswer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := Exchange{At: time.Since(r.began), Update: update, Order: answer.Experiment}
	if via, err := wire.ParseVia(header.Get(wire.ViaHeader)); err == nil {
		e.Via = via.Agent.String()
	}
	r.exchanges = append(r.exchanges, e)
}

// Capture returns what was recorded so far, given the time of the fault.
func (r *Recorder) Capture(fault time.Time) Capture {
	r.mu.Lock()
	defer r.mu.Unlock()
	return Capture{Fault: fault.Sub(r.began), Exchanges: slices.Clone(r.exchanges)}
}

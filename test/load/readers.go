package main

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"time"

	"netchecker/mesh/diagnose"
)

const (
	pages = 20
	// queryEvery is how often each of four queries is asked, findingsEvery how often the findings are.
	queryEvery, findingsEvery = 500 * time.Millisecond, 200 * time.Millisecond
	scrapeEvery               = 15 * time.Second
	// readerTimeout is how long a reader waits, as Prometheus and the page do.
	readerTimeout = 10 * time.Second
)

// read starts what people and programs ask of the first server, and the judges of all. They end with ctx.
func (l *load) read(ctx context.Context) {
	readers := byte(0)
	start := func(s *server, interval time.Duration, ask func(*reader)) {
		readers++
		r := newReader(s, readers, l.requests)
		l.running.Go(func() {
			for tick := time.Tick(interval); ctx.Err() == nil; {
				ask(r)
				select {
				case <-ctx.Done():
				case <-tick:
				}
			}
		})
	}
	for i, s := range l.servers {
		start(s, findingsEvery, func(r *reader) { r.findings(ctx, l.judges[i]) })
	}
	first, node := l.servers[0], func() string { return nodeName(rand.N(l.nodes)) }
	for range pages {
		start(first, time.Second, func(r *reader) { r.page(ctx) })
	}
	start(first, queryEvery, func(r *reader) { l.matrix.Store(r.matrix(ctx)) })
	start(first, queryEvery, func(r *reader) {
		r.get(ctx, "explain", "/api/v1/explain?source="+node()+"&destination="+node())
	})
	start(first, queryEvery, func(r *reader) {
		r.get(ctx, "history", "/api/v1/history?since=1m&limit=100&source="+node())
	})
	start(first, queryEvery, func(r *reader) { r.get(ctx, "check", "/api/v1/connectivity_check") })
	start(first, scrapeEvery, func(r *reader) { r.get(ctx, "scrape", "/metrics") })
}

// reader asks a server from an address of its own.
type reader struct {
	server   *server
	client   *http.Client
	requests *requests
	// found are the findings in the answer foundIn. Those of a partition name thousands of nodes, and seldom change.
	found   []diagnose.Finding
	foundIn []byte
}

func newReader(s *server, number byte, r *requests) *reader {
	from := netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 1, 0, number}), 0)
	d := net.Dialer{LocalAddr: net.TCPAddrFromAddrPort(from), Timeout: readerTimeout}
	transport := &http.Transport{DialContext: d.DialContext, DisableCompression: true}
	return &reader{server: s, client: &http.Client{Transport: transport}, requests: r}
}

// get asks for a path, and records how long the whole answer took.
func (r *reader) get(ctx context.Context, kind, path string) ([]byte, error) {
	limited, cancel := context.WithTimeout(ctx, readerTimeout)
	defer cancel()
	began := time.Now()
	body, err := fetch(limited, r.client, "http://"+r.server.host+path)
	if ctx.Err() == nil && r.server.wasUpSince(began) {
		r.requests.add(kind, time.Since(began), err)
	}
	return body, err
}

func fetch(ctx context.Context, client *http.Client, url string) ([]byte, error) {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	q.Header.Set("Accept-Encoding", "gzip")
	answer, err := client.Do(q)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	namesFault := answer.StatusCode == http.StatusBadRequest && bytes.HasPrefix(body, []byte(`{"Message":`))
	if err == nil && answer.StatusCode != http.StatusOK && !namesFault {
		err = fmt.Errorf("status %d", answer.StatusCode)
	}
	return body, err
}

// unpacked returns a reader of a body that may be compressed.
func unpacked(body []byte) io.Reader {
	if text, err := gzip.NewReader(bytes.NewReader(body)); err == nil {
		return text
	}
	return bytes.NewReader(body)
}

func (r *reader) findings(ctx context.Context, j *judge) {
	var answer struct{ Findings []diagnose.Finding }
	asked := time.Now()
	body, err := r.get(ctx, "findings", "/api/v1/findings")
	if err != nil {
		return
	}
	if !bytes.Equal(body, r.foundIn) {
		if json.NewDecoder(unpacked(body)).Decode(&answer) != nil {
			return
		}
		r.found, r.foundIn = answer.Findings, body
	}
	j.look(asked, r.found)
}

// matrixCounts is how many paths were in each state when the server was asked.
type matrixCounts struct {
	asked                          time.Time
	ok, degraded, failing, unknown int
}

// countsLine is a kind of path in the text of the matrix, with the numbers of all and of those in each state.
var countsLine = regexp.MustCompile(`(?m)^\w+-to-\w+ +\d+ +(\d+) +(\d+) +(\d+) +(\d+)`)

func (r *reader) matrix(ctx context.Context) *matrixCounts {
	m := &matrixCounts{asked: time.Now()}
	body, _ := r.get(ctx, "matrix", "/api/v1/matrix?format=text") // without an answer no path is ok
	text, _ := io.ReadAll(unpacked(body))
	for _, line := range countsLine.FindAllSubmatch(text, -1) {
		for i, sum := range []*int{&m.ok, &m.degraded, &m.failing, &m.unknown} {
			count, _ := strconv.Atoi(string(line[1+i])) // it has only digits
			*sum += count
		}
	}
	return m
}

// page is what an open page does until an error: it fetches the overview, then follows the events and fetches what is
// too large for one.
func (r *reader) page(ctx context.Context) {
	for version := uint64(0); ; {
		body, err := r.get(ctx, "overview", "/api/v1/overview?since="+strconv.FormatUint(version, 10))
		if err == nil {
			_, err = fmt.Fscanf(unpacked(body), `{"version":%d,`, &version)
		}
		if err == nil {
			version, err = r.follow(ctx, version)
		}
		if err != nil {
			return
		}
	}
}

// follow reads events until one asks to fetch the overview, and returns the version that the page has then.
func (r *reader) follow(ctx context.Context, version uint64) (uint64, error) {
	path := fmt.Sprintf("http://%s/api/v1/events?since=%d", r.server.host, version)
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, path, nil)
	if err != nil {
		return 0, err
	}
	answer, err := r.client.Do(q)
	if err != nil {
		return 0, err
	}
	defer answer.Body.Close()
	lines := bufio.NewScanner(answer.Body)
	lines.Buffer(nil, 1<<20)
	id := version
	for lines.Scan() {
		switch key, value, _ := strings.Cut(lines.Text(), ": "); {
		case key == "id":
			id, _ = strconv.ParseUint(value, 10, 64)
		case key == "event" && value == "reload":
			return version, nil
		case key == "data":
			version = id
		}
	}
	return 0, errors.New("the stream of events ended")
}

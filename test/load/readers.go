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
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"netchecker/mesh/diagnose"
)

const (
	pages = 20
	// scrapeEvery is how often the metrics are read, queryEvery how often one of the queries is asked, checkEvery
	// how often the connectivity check.
	scrapeEvery = 15 * time.Second
	queryEvery  = 100 * time.Millisecond
	checkEvery  = time.Second
	// readerTimeout is how long whoever asks waits, as Prometheus and the page do.
	readerTimeout = 10 * time.Second
)

// reader asks the server from an address of its own.
type reader struct {
	server  string
	client  *http.Client
	figures *figures
}

func newReader(server string, number byte, f *figures) *reader {
	return &reader{server, clientFrom(netip.AddrFrom4([4]byte{127, 1, 0, number})), f}
}

// clientFrom returns a client that connects from an address.
func clientFrom(addr netip.Addr) *http.Client {
	d := net.Dialer{LocalAddr: net.TCPAddrFromAddrPort(netip.AddrPortFrom(addr, 0)), Timeout: readerTimeout}
	return &http.Client{Transport: &http.Transport{DialContext: d.DialContext, DisableCompression: true}}
}

// get asks for a path and notes under a name how long the whole answer took and how large it was.
func (r *reader) get(ctx context.Context, name, path string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, readerTimeout)
	defer cancel()
	began := time.Now()
	body, err := r.fetch(ctx, path)
	if ctx.Err() != nil && !errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return nil, ctx.Err() // the test ends
	}
	r.figures.note(name, time.Since(began), len(body), err)
	return body, err
}

func (r *reader) fetch(ctx context.Context, path string) ([]byte, error) {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+r.server+path, nil)
	if err != nil {
		return nil, err
	}
	q.Header.Set("Accept-Encoding", "gzip")
	answer, err := r.client.Do(q)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err == nil && answer.StatusCode != http.StatusOK {
		err = fmt.Errorf("status %d", answer.StatusCode)
	}
	return body, err
}

// every calls do at a pace until ctx ends. What takes longer than an interval delays the next.
func every(ctx context.Context, interval time.Duration, do func(i int)) {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for i := 0; ; i++ {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			do(i)
		}
	}
}

// page is what an open page does: it fetches the overview, then it follows the events and fetches what is too large
// for one.
func (r *reader) page(ctx context.Context) {
	for version := uint64(0); ctx.Err() == nil; {
		body, err := r.get(ctx, "overview", "/api/v1/overview?since="+strconv.FormatUint(version, 10))
		if err == nil {
			version, err = versionOf(body)
		}
		if err == nil {
			version, err = r.follow(ctx, version)
		}
		if err != nil { // a real page tries again after as long
			sleep(ctx, time.Second)
		}
	}
}

// versionOf reads the version that a compressed overview begins with.
func versionOf(body []byte) (version uint64, err error) {
	var text io.Reader = bytes.NewReader(body)
	if bytes.HasPrefix(body, []byte{0x1f, 0x8b}) {
		if text, err = gzip.NewReader(text); err != nil {
			return 0, err
		}
	}
	_, err = fmt.Fscanf(text, `{"version":%d,`, &version)
	return version, err
}

// follow reads events until one asks to fetch the overview, and returns the version that the page has then.
func (r *reader) follow(ctx context.Context, version uint64) (uint64, error) {
	path := fmt.Sprintf("http://%s/api/v1/events?since=%d", r.server, version)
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
			r.figures.note("events", 0, len(value), nil)
		}
	}
	return 0, errors.New("the stream of events ended")
}

// mostAsked is how many queries may wait for their answers: a server that is late is not asked ever more.
const mostAsked = 8

// queries asks what people and scripts ask, in turn, until ctx ends. The judge sees matrix and findings.
func (r *reader) queries(ctx context.Context, luck *rand.Rand, nodes int, j *judge) {
	var asked errgroup.Group
	asked.SetLimit(mostAsked)
	every(ctx, queryEvery, func(i int) {
		source, destination := j.nodeName(luck.IntN(nodes)), j.nodeName(luck.IntN(nodes))
		isAsked := asked.TryGo(func() error {
			switch i % 4 {
			case 0:
				text, _ := r.get(ctx, "matrix", "/api/v1/matrix?format=text")
				if bytes.HasPrefix(text, []byte("FAILING")) {
					j.sawFailing()
				}
			case 1:
				r.findings(ctx, j.look)
			case 2:
				r.get(ctx, "explain", "/api/v1/explain?source="+source+"&destination="+destination)
			case 3:
				r.get(ctx, "history", "/api/v1/history?since=1m&limit=100&source="+source)
			}
			return nil // the figures have the errors
		})
		if !isAsked {
			r.figures.note("queries", 0, 0, errTooMany)
		}
	})
	_ = asked.Wait()
}

var errTooMany = fmt.Errorf("not asked while %d wait", mostAsked)

func (r *reader) findings(ctx context.Context, look func([]diagnose.Finding)) {
	var answer struct{ Findings []diagnose.Finding }
	body, err := r.get(ctx, "findings", "/api/v1/findings")
	if err == nil && json.Unmarshal(body, &answer) == nil {
		look(answer.Findings)
	}
}

package guard_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"netchecker/api/guard"
)

func request(from string, body io.Reader, length int64) *http.Request {
	r := httptest.NewRequest("POST", "/", body)
	r.RemoteAddr, r.ContentLength = from+":1000", length
	return r
}

func TestBodiesAreReadWhole(t *testing.T) {
	b := guard.NewBodies(1<<20, time.Minute)
	for _, size := range []int{0, 1, 511, 512, 513, 26_000, 100_000} {
		text := strings.Repeat("x", size)
		for name, length := range map[string]int64{"told": int64(size), "chunked": -1} {
			for _, s := range []guard.Sender{{}, {Known: true}, {Known: true, Length: int64(size)}} {
				body, done, err := b.Read(httptest.NewRecorder(),
					request("10.0.0.1", iotest.OneByteReader(strings.NewReader(text)), length), 200_000, s)
				if err != nil || string(body) != text {
					t.Fatalf("%d bytes, %s, %+v: got %d, %v", size, name, s, len(body), err)
				}
				done()
				if n := b.Used(); n != 0 {
					t.Fatalf("%d bytes are still held", n)
				}
			}
		}
	}
	for name, r := range map[string]*http.Request{
		"told":    request("10.0.0.1", strings.NewReader("12345"), 5),
		"chunked": request("10.0.0.1", strings.NewReader("12345"), -1),
	} {
		_, _, err := b.Read(httptest.NewRecorder(), r, 4, guard.Sender{})
		if _, ok := errors.AsType[*http.MaxBytesError](err); !ok || b.Used() != 0 {
			t.Errorf("%s: %v; %d bytes are held", name, err, b.Used())
		}
	}
}

// stalling gives its bytes, then says so and gives nothing more before end.
type stalling struct {
	given   io.Reader
	stalled chan<- struct{}
	end     <-chan struct{}
}

func (s *stalling) Read(b []byte) (int, error) {
	if n, err := s.given.Read(b); err == nil {
		return n, nil
	}
	s.stalled <- struct{}{}
	<-s.end
	return 0, io.ErrUnexpectedEOF
}

// TestBodiesThatStallTakeWhatTheySent has strangers claim 100,000 bytes each, send some and stall.
func TestBodiesThatStallTakeWhatTheySent(t *testing.T) {
	const most = 8 << 20
	read := func(b *guard.Bodies, from string, s guard.Sender, size int) error {
		_, done, err := b.Read(httptest.NewRecorder(), request(from, bytes.NewReader(make([]byte, size)), int64(size)),
			1<<20, s)
		if err == nil {
			done()
		}
		return err
	}
	for _, tt := range []struct {
		name       string
		bodies     int
		sent       int
		from       func(i int) string
		atMost     int64
		knownReads int // bytes that a known sender can still send
		strange    int // bytes that a stranger elsewhere can
	}{
		{"nothing sent", 4300, 0, func(int) string { return "10.9.0.1" }, 4300 * 512, 900_000, 100_000},
		{"one source sends", 4300, 2000, func(int) string { return "10.9.0.1" }, most/2 + 2048, 900_000, 100_000},
		{"many sources send", 4300, 2000, func(i int) string { return fmt.Sprintf("10.9.%d.%d", i/250, i%250) },
			most * 3 / 4, 900_000, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			b := guard.NewBodies(most, time.Minute)
			stalled, end, ended := make(chan struct{}), make(chan struct{}), make(chan struct{})
			for i := range tt.bodies {
				go func() {
					given := bytes.NewReader(make([]byte, tt.sent))
					_, _, _ = b.Read(httptest.NewRecorder(),
						request(tt.from(i), &stalling{given, stalled, end}, 100_000), 1<<20, guard.Sender{})
					ended <- struct{}{}
				}()
			}
			refused := 0
			for range tt.bodies {
				select {
				case <-stalled:
				case <-ended:
					refused++
				}
			}
			t.Logf("%d bodies under way hold %d bytes", tt.bodies-refused, b.Used())
			if b.Used() > tt.atMost {
				t.Errorf("%d bytes are held, want at most %d", b.Used(), tt.atMost)
			}
			err := read(b, "10.0.0.1", guard.Sender{Known: true, Length: int64(tt.knownReads)}, tt.knownReads)
			if err != nil {
				t.Errorf("a known sender: %v", err)
			}
			if tt.strange > 0 {
				if err := read(b, "10.0.0.2", guard.Sender{}, tt.strange); err != nil {
					t.Errorf("another stranger: %v", err)
				}
			}
			close(end)
			for range tt.bodies - refused {
				<-ended
			}
			if b.Used() != 0 {
				t.Errorf("%d bytes are held after all ended", b.Used())
			}
		})
	}
}

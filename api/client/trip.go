package client

import (
	"context"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/textproto"
	"sync"
	"sync/atomic"
	"time"

	"netchecker/internal/tcpinfo"
)

// trip follows a request on one way, to tell a way that is broken from a server that is slow.
type trip struct {
	// via is the relay, "" for the direct way.
	via string
	// hasFailed and wasSeen, which says that hasArrived was true, belong to the goroutine that asks.
	hasFailed, wasSeen bool

	conn atomic.Pointer[net.Conn]
	// isWritten says that the request was handed to the kernel, isProcessing that the relay said 102.
	isWritten, isProcessing atomic.Bool
}

// trace returns the context for the request.
func (t *trip) trace(ctx context.Context) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(got httptrace.GotConnInfo) {
			t.isWritten.Store(false) // the transport may try again on another connection
			t.conn.Store(&got.Conn)
		},
		WroteRequest: func(wrote httptrace.WroteRequestInfo) { t.isWritten.Store(wrote.Err == nil) },
		Got1xxResponse: func(status int, _ textproto.MIMEHeader) error {
			t.isProcessing.Store(status == http.StatusProcessing)
			return nil
		},
	})
}

// hasArrived reports whether the server's kernel has acknowledged the whole request, to us or to the relay.
func (t *trip) hasArrived() bool {
	switch {
	case t.hasFailed:
		t.wasSeen = false
	case t.via != "":
		t.wasSeen = t.isProcessing.Load()
	default:
		t.wasSeen = t.isWritten.Load() && tcpinfo.Acknowledged(*t.conn.Load())
	}
	return t.wasSeen
}

// announce has a relay say "102 Processing" once the request has arrived, so that the peer asks no other relay. It
// looks in each interval until stop is called; most answers come before the first look.
func (t *trip) announce(w http.ResponseWriter, interval time.Duration) (stop func()) {
	done := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		look := time.NewTicker(interval)
		defer look.Stop()
		for {
			select {
			case <-done:
				return
			case <-look.C:
			}
			if t.hasArrived() {
				w.WriteHeader(http.StatusProcessing)
				return
			}
		}
	})
	return func() {
		close(done)
		running.Wait()
	}
}

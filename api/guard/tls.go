package guard

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"sync/atomic"
)

// maxHandshake bounds the bytes that a client sends in a TLS handshake. crypto/tls would buffer 256 KiB.
const maxHandshake = 16 << 10

var errLongHandshake = errors.New("TLS handshake exceeds 16 KiB")

// wire is a connection below TLS, if it has any.
type wire struct {
	net.Conn
	isReading atomic.Bool
	// handshake limits reads while it is not nil.
	handshake *io.LimitedReader
	// isPaused makes reads time out at once.
	isPaused bool
	// ahead is what readAhead has read.
	ahead []byte
}

// readAhead waits until the connection is readable, without a poller.
func (w *wire) readAhead() {
	first := make([]byte, 1)
	n, _ := w.Conn.Read(first) // after an error the next read fails too
	w.ahead = first[:n]
}

// Read implements net.Conn.
func (w *wire) Read(b []byte) (int, error) {
	w.isReading.Store(true)
	defer w.isReading.Store(false)
	switch {
	case w.isPaused:
		return 0, os.ErrDeadlineExceeded
	case len(w.ahead) > 0:
		n := copy(b, w.ahead)
		w.ahead = w.ahead[n:]
		return n, nil
	case w.handshake == nil:
		return w.Conn.Read(b)
	case w.handshake.N == 0:
		return 0, errLongHandshake
	}
	return w.handshake.Read(b)
}

// stream returns the connection's plaintext.
func (c *conn) stream() net.Conn {
	if c.tls != nil {
		return c.tls
	}
	return &c.wire
}

// handshake runs at the first read, and so within the deadline of the first header.
func (c *conn) handshake() error {
	c.wire.handshake = &io.LimitedReader{R: c.Conn, N: maxHandshake}
	err := c.tls.Handshake()
	c.wire.handshake = nil
	if err == nil {
		return nil
	}
	if e, ok := errors.AsType[tls.RecordHeaderError](err); ok && e.Conn != nil {
		// The answer of net/http, which does not see this handshake.
		_, _ = io.WriteString(c.Conn,
			"HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n")
	}
	c.listener.handshakeFailed(c.RemoteAddr(), err)
	return err
}

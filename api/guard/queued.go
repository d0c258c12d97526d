package guard

import (
	"net/http"
	"time"

	"netchecker/internal/tcpinfo"
)

// Queued returns how long a request has waited for its handler since its last bytes arrived; 0 without a guard. A
// server that lacks CPU time keeps its backlog in the sockets, where no counter of its own can see it.
func Queued(r *http.Request) time.Duration {
	if c := connOf(r.Context()); c != nil {
		return tcpinfo.SinceData(c.Conn)
	}
	return 0
}

package api

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"github.com/labstack/echo/v4"

	"netchecker/probe"
)

const (
	// maxHeartbeats has room for the agents of two turns; see service.HoldsService.
	maxHeartbeats = 256
	// heartbeatEvery is less than the interval at which agents look for a heartbeat.
	heartbeatEvery = 4 * time.Second
)

// getHeartbeat serves GET /api/v1/heartbeat, which sends a line feed every few seconds.
func (s *Server) getHeartbeat(c echo.Context) error {
	w := c.Response()
	w.Header().Set(probe.ServerField, strconv.FormatInt(s.started.UnixNano(), 10))
	return serveStream(c, s.heartbeats, "text/plain", "too many heartbeat streams are open",
		func(ctx context.Context, control *http.ResponseController) error {
			for {
				_ = control.SetWriteDeadline(time.Now().Add(eventTime))
				if _, err := w.Write([]byte("\n")); err != nil || control.Flush() != nil {
					return nil // the agent went away
				}
				select {
				case <-ctx.Done():
					return nil
				case <-s.ending:
					return nil
				case <-time.After(heartbeatEvery):
				}
			}
		})
}

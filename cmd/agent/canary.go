package agent

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"netchecker/api/guard"
	"netchecker/probe"
)

// RunCanary answers requests for the pod with a UID, and for no other, until its lifetime is over or ctx ends. It has
// no keys and joins no mesh.
func RunCanary(ctx context.Context, port uint16, uid string, lifetime time.Duration) error {
	listener, err := net.Listen("tcp", fmt.Sprintf(":%d", port))
	if err != nil {
		return fmt.Errorf("-probe-port: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, lifetime)
	defer cancel()
	door := guard.ForAgent(nil)
	server := door.Server(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != probe.CanaryPath+uid {
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	server.MaxHeaderBytes = 4 << 10 // only agents ask it
	defer context.AfterFunc(ctx, func() { server.Close() })()
	if err := server.Serve(door.Listener(listener)); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

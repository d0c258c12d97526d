package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// profile writes the server's profiles of a phase into a folder: NAME.cpu of nearly its whole length, and NAME.heap at
// its end.
func (l *load) profile(ctx context.Context, dir, name string, length time.Duration) error {
	r := newReader(l.server.profiles, 1, nil)
	defer r.client.CloseIdleConnections()
	save := func(suffix, path string) error {
		body, err := r.fetch(ctx, "/debug/pprof/"+path)
		if err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(dir, name+suffix), body, 0o644)
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	seconds := max(int(length.Seconds())-2, 1)
	return errors.Join(save(".cpu", fmt.Sprintf("profile?seconds=%d", seconds)), save(".heap", "heap"))
}

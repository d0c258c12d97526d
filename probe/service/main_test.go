package service

import (
	"fmt"
	"os"
	"testing"

	"netchecker/test/support/leak"
	"netchecker/test/support/overlap"
)

// TestMain has the system believe the tests' authority, and fails when a goroutine is left: nothing here may outlive
// the call that started it.
func TestMain(m *testing.M) {
	overlap.Allow()
	folder, err := os.MkdirTemp("", "netchecker-service")
	if err == nil {
		err = trustAuthority(folder)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(leak.Run(m, func() { _ = os.RemoveAll(folder) })) // the system cleans it up otherwise
}

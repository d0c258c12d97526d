// Package sweep lets a test ask for the build tag sweep, which turns on long runs over many seeds, sizes or faults.
// A sweep can then share a file, or a table, with its quick sample.
package sweep

import "testing"

// Only skips the test unless it was built with the tag sweep.
func Only(t testing.TB) {
	t.Helper()
	if !Enabled {
		t.Skip("a sweep: run it with -tags sweep")
	}
}

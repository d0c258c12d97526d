// Package long lets a test ask for the build tag long, which turns on what is too slow for plain go test.
// The tag sweep includes it.
package long

import (
	"slices"
	"strings"
	"testing"
)

// Only skips the test unless it was built with the tag long.
func Only(t testing.TB) {
	t.Helper()
	if !Enabled {
		t.Skip("a long test: run it with -tags long")
	}
}

// Except is Only for the subtests of a table, except for the named ones.
func Except(t testing.TB, sample ...string) {
	t.Helper()
	if _, subtest, _ := strings.Cut(t.Name(), "/"); !slices.Contains(sample, subtest) {
		Only(t)
	}
}

// Package golden compares what tests get with files that hold what they got before.
package golden

import (
	"errors"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Update is set by go test -update: then Compare writes the files.
var Update = flag.Bool("update", false, "write what tests get to the files that they compare it with")

// Compare fails the test unless a file holds what it got, and names the first line that differs.
func Compare(t testing.TB, file, got string) {
	t.Helper()
	if *Update {
		err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(got), 0o644))
		if err != nil {
			t.Fatal(err)
		}
	}
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	want := string(text)
	if got == want {
		return
	}
	gotLines, wantLines := strings.Split(got, "\n"), strings.Split(want, "\n")
	n := 0
	for n < min(len(gotLines), len(wantLines))-1 && gotLines[n] == wantLines[n] {
		n++
	}
	t.Errorf("%s:%d: got\n%s\nwant\n%s\nif the change is right, write the file with go test -run %s -update",
		file, n+1, gotLines[n], wantLines[n], t.Name())
}

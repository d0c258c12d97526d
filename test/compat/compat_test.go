// Package compat checks that this tree opens what its releases stored, and that a mesh of the last release survives a
// rolling upgrade.
//
// testdata has one archive per release, recorded from that release's own programs: what it stored, and its answers
// about that. Only the upgrade and a recording need the git history. The upgrade has the build tag compat.
package compat

import (
	"archive/zip"
	"errors"
	"io/fs"
	"testing"
)

// releases are those whose stored data must open, oldest first. To add one, add its line and run
// go test ./test/compat -run TestRecord -record COMMIT.
var releases = []release{
	{commit: "bd2eb33", noProbeHistory: true, noCheckpoint: true},
	{commit: "8ae394d1", noProbeHistory: true, noCheckpoint: true},
	{commit: "b57e99d1", noProbeHistory: true, noCheckpoint: true}, // 2.0.0
	{commit: "52b6aff9", noProbeHistory: true, noCheckpoint: true}, // 2.1.0
	{commit: "d8eccc70", noCheckpoint: true},                       // 2.2.0
	{commit: "16e0f20a"},                                           // 2.3.0
	{commit: "327b8106"},                                           // 2.4.0
}

type release struct {
	commit string // or tag
	// noProbeHistory marks a release whose data directory has no probes.db.
	noProbeHistory bool
	// noCheckpoint marks a release whose open findings do not outlive its server.
	noCheckpoint bool
}

// root is the top of the tree.
const root = "../.."

func (r release) archive() string { return "testdata/" + r.commit + ".zip" }

// recorded opens the release's archive.
func (r release) recorded(t *testing.T) fs.FS {
	t.Helper()
	archive, err := zip.OpenReader(r.archive())
	if errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("%s is missing: run go test ./test/compat -run TestRecord -record %s", r.archive(), r.commit)
	}
	check(t, err)
	t.Cleanup(func() { archive.Close() })
	return archive
}

// file returns a file of the release's archive.
func (r release) file(t *testing.T, name string) string {
	t.Helper()
	return readFile(t, r.recorded(t), name)
}

func readFile(t *testing.T, files fs.FS, name string) string {
	t.Helper()
	text, err := fs.ReadFile(files, name)
	check(t, err)
	return string(text)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

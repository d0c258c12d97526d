// Package compat checks that this tree keeps what its releases offered and opens what they stored.
//
// testdata has one archive per release, recorded from that release's own programs: its surface, the behaviour of a
// small mesh, and what it stored. The tree may lose nothing of these, and add anything but a CSV column. Only the tests
// that run a release's programs or rules, or compile against it, need the git history. They have the build tag compat.
package compat

import (
	"archive/zip"
	"errors"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

// releases are what the tree must stay compatible with. To add one, add its line and run
// go test ./test/compat -run TestRecord -record COMMIT.
var releases = []release{
	{commit: "bd2eb33", noGoAPI: true, signsV1: true, noProbeHistory: true, noCheckpoint: true},
	{commit: "8ae394d1", noProbeHistory: true, noCheckpoint: true},
	{commit: "b57e99d1", noProbeHistory: true, noCheckpoint: true}, // 2.0.0
	{commit: "52b6aff9", noProbeHistory: true, noCheckpoint: true}, // 2.1.0
	{commit: "d8eccc70", noCheckpoint: true},                       // 2.2.0
	{commit: "16e0f20a"},                                           // 2.3.0
}

type release struct {
	commit string // or tag
	// noGoAPI marks a release from before the Go packages were offered.
	noGoAPI bool
	// signsV1 marks a release whose agents sign without a session.
	signsV1 bool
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

// promises is a set of one-line statements about a version, such as "netcheck has the command check".
type promises map[string]bool

func (p promises) add(words ...string) { p[strings.Join(words, " ")] = true }

func (p promises) String() string { return strings.Join(slices.Sorted(maps.Keys(p)), "\n") + "\n" }

func readPromises(t *testing.T, files fs.FS, name string) promises {
	t.Helper()
	p := promises{}
	for line := range strings.Lines(readFile(t, files, name)) {
		if line = strings.TrimSuffix(line, "\n"); line != "" && line[0] != '#' {
			p.add(line)
		}
	}
	return p
}

// promised returns the promises of one file of the release's archive, without the waived ones.
func (r release) promised(t *testing.T, name string) promises {
	t.Helper()
	p := readPromises(t, r.recorded(t), name)
	if len(p) == 0 {
		t.Fatalf("%s of %s is empty", name, r.archive())
	}
	return p.without(waived(t))
}

func waived(t *testing.T) promises { return readPromises(t, os.DirFS("testdata"), "waived.txt") }

func (p promises) without(other promises) promises {
	rest := maps.Clone(p)
	maps.DeleteFunc(rest, func(line string, _ bool) bool { return other[line] })
	return rest
}

// reportBroken fails the test if there are any broken promises.
func (r release) reportBroken(t *testing.T, broken promises) {
	t.Helper()
	if len(broken) > 0 {
		t.Errorf("%d promises of %s no longer hold (if one was a wrong result, list it in testdata/waived.txt):\n%s",
			len(broken), r.commit, broken)
	}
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

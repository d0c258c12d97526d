package main

import (
	"bytes"
	"crypto/sha256"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

//go:embed testdata/recorder.go.txt
var recorder []byte

// suites are the packages whose tests drive the diagnosis in simulated time, with a pattern for these tests.
var suites = []struct{ dir, tests string }{
	{"mesh/diagnose", "^Test"},
	{"test/sim", "^Test"},
	{"test/e2e", "^TestReplay"},
}

type options struct {
	repository, run string
	hasSweeps       bool
}

// transcript runs the tests of one commit on the code of another, unless the cache has the result.
func (o *options) transcript(code, tests string) (t transcript, _ error) {
	commits, err := output(o.repository, "git", "rev-parse", code+"^{tree}", tests+"^{tree}")
	if err != nil {
		return nil, err
	}
	id := sha256.Sum256(fmt.Append(commits, o.run, o.hasSweeps, suites, recorder))
	cached := filepath.Join(o.repository, ".cache", "rounds", fmt.Sprintf("%x.json", id[:8]))
	if text, err := os.ReadFile(cached); err == nil && json.Unmarshal(text, &t) == nil {
		return t, nil
	}
	tree, err := os.MkdirTemp("", "rounds")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(tree)
	if err := o.checkOut(tree, code, tests); err != nil {
		return nil, err
	}
	t = transcript{}
	for _, suite := range suites {
		log.Printf("recording %s at %s", suite.dir, code)
		if err := o.record(t, filepath.Join(tree, suite.dir), suite.tests); err != nil {
			return nil, fmt.Errorf("%s at %s: %w", suite.dir, code, err)
		}
	}
	text, err := json.Marshal(t)
	return t, errors.Join(err, os.MkdirAll(filepath.Dir(cached), 0o755), os.WriteFile(cached, text, 0o644))
}

// checkOut fills a directory with the code of one commit, the tests of another, and the recorder.
func (o *options) checkOut(tree, code, tests string) error {
	moved, err := o.movedHelpers(code, tests)
	if err != nil {
		return err
	}
	archive := filepath.Join(tree, "archive.tar")
	for _, files := range [][]string{
		{code, ".", ":!*_test.go"},
		append([]string{tests, "*_test.go", "*/testdata/*"}, moved...),
	} {
		if _, err := output(o.repository, "git", append([]string{"archive", "-o", archive}, files...)...); err != nil {
			return err
		}
		if _, err := output(tree, "tar", "-xf", archive); err != nil {
			return err
		}
	}
	return addRecorder(filepath.Join(tree, "mesh", "diagnose"))
}

// movedHelpers returns the directories in test that only the tests' commit has. Its tests import them by these paths.
func (o *options) movedHelpers(code, tests string) ([]string, error) {
	inCode, codeErr := output(o.repository, "git", "ls-tree", "-d", "--name-only", code, "test/")
	inTests, testsErr := output(o.repository, "git", "ls-tree", "-d", "--name-only", tests, "test/")
	isInCode := func(dir string) bool { return slices.Contains(strings.Fields(string(inCode)), dir) }
	return slices.DeleteFunc(strings.Fields(string(inTests)), isInCode), errors.Join(codeErr, testsErr)
}

// addRecorder edits a copy of the package, so that the product needs no hook and any commit can be recorded.
func addRecorder(dir string) error {
	file := filepath.Join(dir, "tracker.go")
	source, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	for old, edited := range map[string]string{
		"func (t *Tracker) Round(": "func (t *Tracker) unrecordedRound(",
		"type Tracker struct {":    "type Tracker struct { recording recording;",
	} {
		if !bytes.Contains(source, []byte(old)) {
			return fmt.Errorf("tracker.go lacks %q", old)
		}
		source = bytes.Replace(source, []byte(old), []byte(edited), 1)
	}
	return errors.Join(os.WriteFile(file, source, 0o644),
		os.WriteFile(filepath.Join(dir, "recorder.go"), recorder, 0o644))
}

// makeSequential lets a package's tests run one at a time, so that each line belongs to a known test. With -parallel 1,
// subtests still overlap.
func makeSequential(dir string) error {
	files, err := filepath.Glob(filepath.Join(dir, "*_test.go"))
	for _, file := range files {
		source, readErr := os.ReadFile(file)
		source = bytes.ReplaceAll(source, []byte("t.Parallel()"), []byte("_ = t"))
		err = errors.Join(err, readErr, os.WriteFile(file, source, 0o644))
	}
	return err
}

// record adds the rounds of a package's tests.
func (o *options) record(t transcript, dir, pattern string) error {
	wanted, err := regexp.Compile(o.run)
	if err != nil {
		return fmt.Errorf("-run: %w", err)
	}
	if err := makeSequential(dir); err != nil {
		return err
	}
	// Commits up to release 2.2.0 select their sweeps with -short, and later ones with a tag.
	tags, short := "-tags=long", "-test.short=true"
	if o.hasSweeps {
		tags, short = "-tags=sweep", "-test.short=false"
	}
	if _, err := output(dir, "go", "test", "-c", "-trimpath", "-vet=off", tags, "-o", "recorded.test"); err != nil {
		return err
	}
	listed, err := output(dir, "./recorded.test", "-test.list", pattern)
	if err != nil {
		return err
	}
	var names []string
	for name := range strings.FieldsSeq(string(listed)) {
		if wanted.MatchString(name) {
			names = append(names, name)
		}
	}
	events, err := output(dir, "go", "tool", "test2json", "-p", filepath.Base(dir), "./recorded.test", short,
		"-test.v=test2json", "-test.run=^("+strings.Join(names, "|")+")$")
	if err != nil && !bytes.Contains(events, []byte(`"Output":"FAIL\n"`)) { // the rounds of a failed test still count
		return fmt.Errorf("the tests did not finish: %w", err)
	}
	return t.read(bytes.NewReader(events))
}

// output returns what a program prints, also if it fails.
func output(dir, program string, args ...string) ([]byte, error) {
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Stderr = dir, os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return out, fmt.Errorf("%s %s: %w", program, args[0], err)
	}
	return out, nil
}

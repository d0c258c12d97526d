package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

// collectIn runs the command in a module and returns the file that it writes.
func collectIn(t *testing.T, dir, targets string) (string, error) {
	t.Chdir(dir)
	for _, name := range []string{"GOOS", "GOARCH", "CGO_ENABLED"} {
		t.Setenv(name, os.Getenv(name)) // restores what run changes
	}
	out := filepath.Join(t.TempDir(), "licenses.txt")
	if err := run(t.Context(), []string{"-targets", targets, "-out", out, "./cmd/..."}); err != nil {
		return "", err
	}
	text, err := os.ReadFile(out)
	return string(text), err
}

func TestLicenses_CoverEveryModuleOfTheProduct(t *testing.T) {
	text, err := collectIn(t, "../..", "linux/amd64")
	if err != nil {
		t.Fatal(err)
	}
	modules, err := exec.CommandContext(t.Context(), "go", "list", "-deps", "-f",
		"{{with .Module}}{{if not .Main}}{{.Path}}{{end}}{{end}}", "./cmd/...").Output()
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range append(strings.Fields(string(modules)), "The Go runtime", "Copyright 2009 The Go Authors",
		"Mozilla Public License, version 2.0", "Prometheus instrumentation library" /* from a NOTICE */) {
		if !strings.Contains(text, "\n"+want) {
			t.Errorf("no line begins with %q", want)
		}
	}
}

func TestLicenses_RejectAnUnlicensedLibraryOfAnyTarget(t *testing.T) {
	dir := t.TempDir()
	err := os.CopyFS(dir, fstest.MapFS{
		"go.mod": {Data: []byte("module netchecker\ngo 1.26.0\nrequire lib.test v0.0.0\nreplace lib.test => ./lib\n")},

		"cmd/a.go":         {Data: []byte("package a\n")},
		"cmd/a_windows.go": {Data: []byte("package a\nimport _ \"lib.test\"\n")},
		"lib/go.mod":       {Data: []byte("module lib.test\n")},
		"lib/lib.go":       {Data: []byte("package lib\n")},
	})
	if err != nil {
		t.Fatal(err)
	}
	_, err = collectIn(t, dir, "linux/amd64 windows/amd64")
	if err == nil || err.Error() != "lib.test has no known licence" {
		t.Errorf("got %v", err)
	}
}

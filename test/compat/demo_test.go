package compat

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestDemoCommand_StartsTheDemoProgram(t *testing.T) {
	t.Parallel()
	binary, err := os.ReadFile(filepath.Join(tree(t).bin, netcheck))
	check(t, err)
	v, path := version{bin: t.TempDir()}, t.TempDir()
	writeProgram(t, filepath.Join(v.bin, netcheck), binary)
	want := func(wantStatus int, wantOutput string, args ...string) {
		t.Helper()
		status, output := v.run(t, []string{"PATH=" + path}, netcheck, append([]string{"demo"}, args...)...)
		if status != wantStatus || !strings.Contains(output, wantOutput) {
			t.Errorf("netcheck demo %s: status %d and %q, want %d and %q", args, status, output, wantStatus, wantOutput)
		}
	}
	wantListed := func(isListed bool) {
		t.Helper()
		status, help := v.run(t, []string{"PATH=" + path}, netcheck, "--help")
		if status != 0 || strings.Contains(help, "\n  demo ") != isListed {
			t.Errorf("status %d; want 0, and demo listed: %t\n%s", status, isListed, help)
		}
	}
	wantListed(false)
	want(1, "make build")
	writeProgram(t, filepath.Join(path, "netchecker-demo"), []byte("#!/bin/sh\necho \"in PATH [$*]\"\nexit 7\n"))
	wantListed(true)
	want(7, "in PATH []")
	want(7, "in PATH [-seconds 5 -h]", "--seconds", "5", "--", "-h")
	writeProgram(t, filepath.Join(v.bin, "netchecker-demo"), []byte("#!/bin/sh\necho \"beside [$*]\"\n"))
	want(0, "beside [-seconds 9]", "--seconds=9")
}

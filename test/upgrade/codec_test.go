package upgrade

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestBothVersionsReadRowsAlike encodes random rows with each version and decodes them with each. All must say what the
// first version reads in its own.
func TestBothVersionsReadRowsAlike(t *testing.T) {
	p := build(t, "./"+rowsProgram)
	rows := func(version, verb, input string) string {
		cmd := exec.CommandContext(t.Context(), filepath.Join(version, "rows"), verb)
		cmd.Stdin, cmd.Stderr = strings.NewReader(input), t.Output()
		out, err := cmd.Output()
		if err != nil || len(out) == 0 {
			t.Fatalf("%s: %d bytes, %v", cmd, len(out), err)
		}
		return string(out)
	}
	read := func(agent, server string) []string {
		return strings.Split(rows(server, "decode", rows(agent, "encode", "")), "\n")
	}
	want := read(p.old, p.old)
	for name, got := range map[string][]string{
		"old agent, new server": read(p.old, p.next),
		"new agent, old server": read(p.next, p.old),
		"new agent, new server": read(p.next, p.next),
	} {
		if len(got) != len(want) {
			t.Fatalf("%s: %d lines, want %d", name, len(got), len(want))
		}
		for i := range want {
			if got[i] != want[i] {
				t.Fatalf("%s: line %d is %q, want %q", name, i+1, got[i], want[i])
			}
		}
	}
}

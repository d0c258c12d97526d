//go:build lab

package e2e

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"netchecker/test/locked"
)

// demoStory is what a demonstration must have said when it has shown everything.
var demoStory = []string{
	"all 56 paths ok after", "all failing paths named after", "FAILING", "all 56 paths ok again after",
	"curl http://127.0.0.1:31081/api/v1/connectivity_check",
}

// runDemo runs the demonstration as a user and interrupts it once it has told its story, as Ctrl-C does.
// It gets a network namespace of its own, since another demonstration on this machine may hold its port.
func runDemo(t *testing.T, uid int) string {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("needs root: network namespaces")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	defer cancel()
	var out locked.Buffer
	const script = `ip link set lo up && exec setpriv --reuid="$1" --regid="$1" --clear-groups "$0"`
	cmd := exec.CommandContext(ctx, "sh", "-c", script, filepath.Join(bin, "netchecker-demo"), strconv.Itoa(uid))
	cmd.Dir = "/"
	cmd.Stdout, cmd.Stderr = &out, &out
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	for ctx.Err() == nil && !strings.Contains(out.String(), "Ctrl-C ends it") {
		time.Sleep(100 * time.Millisecond)
	}
	if err := cmd.Process.Signal(os.Interrupt); err != nil {
		t.Error(err)
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("demo: %v", err)
	}
	for _, part := range demoStory {
		if !strings.Contains(out.String(), part) {
			t.Errorf("the demonstration did not say %q", part)
		}
	}
	if t.Failed() {
		t.Log(out.String())
	}
	return out.String()
}

// TestTheDemonstration runs it as root and without root.
func TestTheDemonstration(t *testing.T) {
	t.Parallel()
	t.Run("as root it breaks a real overlay", func(t *testing.T) {
		out := runDemo(t, 0)
		if !strings.Contains(out, "UDP port 8472 (vxlan) is blocked inbound at node3") {
			t.Errorf("it does not say what is broken:\n%s", out)
		}
		if !strings.Contains(out, "iptables -I INPUT -p udp --dport 8472 -j DROP") {
			t.Errorf("it does not say how it breaks the overlay:\n%s", out)
		}
		if !strings.Contains(out, "-j ACCEPT") || strings.Contains(out, "Now we heal it") {
			t.Errorf("it does not repair the overlay with the finding's command:\n%s", out)
		}
		t.Log(out)
	})
	t.Run("without root it says what it cannot show", func(t *testing.T) {
		if out := runDemo(t, 65534); !strings.Contains(out, "it cannot show a real network break") {
			t.Errorf("it does not say what it cannot show:\n%s", out)
		}
	})
}

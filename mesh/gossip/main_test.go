package gossip

import (
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"netchecker/test/support/overlap"
)

// TestMain fails when a goroutine of ours is left. Memberlist's pings in flight give up within
// 20 s of its shutdown.
func TestMain(m *testing.M) {
	overlap.Allow()
	code := m.Run()
	if code == 0 {
		if left := leftGoroutines(30 * time.Second); left != "" {
			fmt.Fprintf(os.Stderr, "goroutines left:\n%s\n", left)
			code = 1
		}
	}
	os.Exit(code)
}

func leftGoroutines(limit time.Duration) string {
	for end := time.Now().Add(limit); ; time.Sleep(100 * time.Millisecond) {
		buf := make([]byte, 1<<20)
		var left []string
		for _, stack := range strings.Split(string(buf[:runtime.Stack(buf, true)]), "\n\n")[1:] {
			if strings.Contains(stack, "memberlist") || strings.Contains(stack, "mesh/gossip") {
				left = append(left, stack)
			}
		}
		if len(left) == 0 || time.Now().After(end) {
			return strings.Join(left, "\n\n")
		}
	}
}

// Package leak fails the tests of a package if a goroutine outlives them.
package leak

import (
	"flag"
	"fmt"
	"os"
	"runtime"
	"testing"
	"time"
)

// Run runs the tests, then the functions that clean up after them, and returns the exit status: 1 if goroutines are
// still there after 5 s.
func Run(m *testing.M, after ...func()) int {
	before := runtime.NumGoroutine()
	status := m.Run()
	for _, f := range after {
		f()
	}
	if flag.Lookup("test.fuzz").Value.String() != "" {
		return status // the fuzzer's workers leave package os/signal running
	}
	for end := time.Now().Add(5 * time.Second); runtime.NumGoroutine() > before; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			stacks := make([]byte, 1<<20)
			fmt.Fprintf(os.Stderr, "%d goroutines before the tests, %d after:\n%s\n",
				before, runtime.NumGoroutine(), stacks[:runtime.Stack(stacks, true)])
			return 1
		}
	}
	return status
}
